"""AES as MicroPython has it on an ESP32, in the one mode that is used."""

from desk import aes_cbc

MODE_CBC = 2
BLOCK_BYTES = 16


class aes:
    def __init__(self, key, mode, iv):
        if mode != MODE_CBC:
            raise ValueError("mode")
        self._key = key.hex()
        self._iv = iv

    def encrypt(self, text, to):
        to[:] = self._run(True, text)
        self._iv = bytes(to[-BLOCK_BYTES:])

    def decrypt(self, text, to=None):
        iv = bytes(text[-BLOCK_BYTES:])
        result = self._run(False, text)
        self._iv = iv
        if to is None:
            return result
        to[:] = result

    def _run(self, encrypts, text):
        return bytes.fromhex(aes_cbc(encrypts, self._key, self._iv.hex(), bytes(text).hex()))
