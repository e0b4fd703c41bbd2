"""raftctl for Windows, from a wheel, under Wine: `make test-windows`.

The wheel is installed with pip, and runs `demo`, three nodes with `put`, `get`, `watch` and a
killed leader, both clients, `lock`, an app that resets, and the view's server. Virtual boards get
`init`, `up`, `monitor` and `repl` over `socket://`, and `monitor` also over `rfc2217://`.
"""
