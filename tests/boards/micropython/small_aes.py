"""`cryptolib` whose objects are about as small as an ESP32's.

The chip's AES keeps a key and an IV: 64 bytes of heap (seen on 1.28). This interpreter's keeps the
round keys too, in 304 bytes. So the stand-in takes 80, and makes the interpreter's for each call.
"""

import cryptolib

CBC, BLOCK_BYTES = 2, 16


class _Cbc:
    def __init__(self, key, iv):
        self._state = bytearray(key + iv)

    def _cipher(self):
        return cryptolib.aes(self._state[:-BLOCK_BYTES], CBC, self._state[-BLOCK_BYTES:])

    def encrypt(self, text, *to):
        result = self._cipher().encrypt(text, *to)
        self._state[-BLOCK_BYTES:] = result[-BLOCK_BYTES:]
        return result

    def decrypt(self, text, *to):
        cipher = self._cipher()
        self._state[-BLOCK_BYTES:] = text[-BLOCK_BYTES:]
        return cipher.decrypt(text, *to)


def aes(key, mode, iv=None):
    return _Cbc(key, iv) if mode == CBC else cryptolib.aes(key, mode, iv)
