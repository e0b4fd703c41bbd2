"""The network of a desk: loopback, where a board has one address, and a broadcast reaches all."""

ADDRESSES = ("127.0.0.1", "127.0.0.2", "127.0.0.3", "127.0.0.4")
