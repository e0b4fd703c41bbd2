"""Temporary folders for the tests of logs in files; portable."""

import os


def remove(path):
    if os.stat(path)[0] & 0x4000:
        for name in os.listdir(path):
            remove(path + "/" + name)
        os.rmdir(path)
    else:
        os.remove(path)


class Folder:
    """A temporary one; MicroPython has no `tempfile`."""

    devices = []  # that are open

    def __enter__(self):
        self.path = "%s/raft-files-%s" % (os.getenv("TMPDIR") or "/tmp", os.urandom(6).hex())
        os.mkdir(self.path)
        return self.path

    def __exit__(self, *error):
        while self.devices:
            self.devices.pop().close()
        remove(self.path)
