"""The server of the owner's page (PAGE.md). It uses only the API that apps have.

`raftctl deploy` links it into one module, for the boards that cluster.toml names.
"""
