"""A board that serves the page imports this before its app.

The import has ended by then, so the code that defines and constructs the server leaves the heap.
"""

from raft import Node
from raft_page.access import Access
from raft_page.api import Api
from raft_page.server import Server

node = Node.from_config()
config = node.settings.pop("_page")  # see host_tools/ops/page.py
node.task(Server(node, config, __file__.rpartition(".")[0] + ".http").page_server)
Server.__init__ = Access.__init__ = Api.__init__ = None  # type: ignore[assignment, method-assign]
