"""Takes the app's place on a board that only serves the page."""

from raft import Node

Node.from_config().run()
