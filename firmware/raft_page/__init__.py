"""The server of the owner's page (manual/page.md). It uses only the API that apps have.

`raftctl deploy` links it into one module, for the boards that cluster.toml names.
"""
