"""An app that resets its node once, and then shows what has survived that."""

import machine

from raft import Node

node = Node.from_config()
if machine.reset_cause() == machine.PWRON_RESET:
    machine.reset()
with open("gruß.txt") as file:
    print("after the reset:", file.read())
node.run()
