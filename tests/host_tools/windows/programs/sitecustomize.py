"""Makes up for two faults of Wine 8, in each Python process of the tests."""

import ctypes
import socket

# It lacks a function that pyserial's port listing binds when it is imported.
ctypes.WinDLL.CM_MapCrToWin32Err = staticmethod(lambda result, default: default)

_bind = socket.socket.bind


def bind(self, address):
    """Wine's server sometimes keeps the sockets of a killed process open for good.

    So a node may bind their ports again; Linux delivers to the socket that was bound last.
    """
    if self.type == socket.SOCK_DGRAM and address[1]:
        self.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    _bind(self, address)


socket.socket.bind = bind
