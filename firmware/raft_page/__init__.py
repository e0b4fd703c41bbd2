"""The server of the owner's page (manual/page.md).

`raftctl deploy` links it into one module, for the boards that cluster.toml names.
"""
