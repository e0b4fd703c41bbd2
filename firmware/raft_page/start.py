"""A board that serves the page imports this before its app.

The import has ended by then, so the code that defines the server leaves the heap.
"""

from raft import Node
from raft_page.server import Server

node = Node.from_config()
config = node.settings.pop("_page")  # see host_tools/ops/page.py
node.task(Server(node, config, __file__.rpartition(".")[0] + ".http").page_server)
