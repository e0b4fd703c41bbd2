"""A board that serves the page imports this in place of its app."""

from raft import Node
from raft_page.server import Server

node = Node.from_config()
config = node.settings.pop("_page")  # see host_tools/ops/page.py
node.task(Server(node, config, __file__.rpartition(".")[0] + ".http").page_server)
__import__(config["entry"])
