"""What an exception says. Loaded when others are to read it.

A board has numbers in place of the texts; then another module is here, which knows those that it
needs (host_tools/toolchain/building.py).
"""


def text(error):
    return str(error)
