"""The NVS of a process: JSON with numbers, and blobs in hexadecimal."""

import json
import os

from host_tools.virtual import config
from host_tools.virtual.system import create_private, sync

NVS_FILE = "nvs.json"


class NvsFile:
    """In the node's folder. A subclass may `load` and `save` the text elsewhere."""

    _is_reported = False

    def get(self, namespace: str, key: str) -> int | bytes | None:
        value = self._stored().get(namespace, {}).get(key)
        return bytes.fromhex(value) if isinstance(value, str) else value

    def put(self, namespace: str, key: str, value: int | bytes | None) -> None:
        stored = self._stored()
        values = stored.setdefault(namespace, {})
        if value is None:
            del values[key]
        else:
            values[key] = value.hex() if isinstance(value, bytes) else value
        self.save(json.dumps(stored) + "\n")

    def load(self):
        """The text that was saved. Raises OSError if there is none."""
        with open(config.path(NVS_FILE)) as f:
            return f.read()

    def save(self, text):
        """Keep it instead of what was there; durable on return. Raises OSError."""
        path = config.path(NVS_FILE)
        create_private(path + ".new")
        with open(path + ".new", "w") as f:
            if f.write(text) != len(text):
                raise OSError("%s can't be written: is its disk full?" % path)
            sync(f)
        os.rename(path + ".new", path)

    def wipe(self):
        """There is none any more."""
        if NVS_FILE in os.listdir():
            os.remove(NVS_FILE)

    def _stored(self) -> dict:
        """{namespace: {key: value}} of what was saved. Raises OSError if that can't be read."""
        try:
            text = self.load()
            stored = json.loads(text)
        except ValueError:
            return self._broken()
        except OSError as e:
            if NVS_FILE not in os.listdir(config.path(".")):
                return {}
            raise OSError("%s can't be read: %r" % (config.path(NVS_FILE), e))
        # The end of the line: MicroPython's json doesn't miss the last bracket.
        if not text.endswith("\n") or not isinstance(stored, dict):
            return self._broken()
        return stored if all(isinstance(v, dict) for v in stored.values()) else self._broken()

    def _broken(self) -> dict:
        """As on a board, it counts as empty."""
        if type(self) is NvsFile and not self._is_reported:  # A subclass has no such file.
            self._is_reported = True
            print("%s is damaged, and counts as empty." % config.path(NVS_FILE))
        return {}
