"""The error of this package, apart from the compiler: every command of raftctl imports it."""


class BuildError(Exception):
    """What is to go onto a board can't be made; the message says why."""
