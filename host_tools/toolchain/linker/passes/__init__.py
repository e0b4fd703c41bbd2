"""The passes that make a program smaller, and the analyses that only they use.

`linker.link` has their order, and each module says what its pass does. A pass reads the program
through `Program.nodes`, and calls `Program.changed` for the modules whose trees it has changed.
"""
