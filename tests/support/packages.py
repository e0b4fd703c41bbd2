"""Serves the library's package files to MicroPython's `mip`."""

import functools
import http.server
import json
import shutil
import threading
from contextlib import contextmanager

from host_tools.folders import FIRMWARE


class Quiet(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *args):
        pass


@contextmanager
def served(parent, file):
    """The URL of that package file, for a `mip` that is older than relative addresses in it are."""
    folder = parent / "served"
    shutil.copytree(FIRMWARE / "raft", folder / "raft")
    handler = functools.partial(Quiet, directory=str(folder))
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        base = f"http://127.0.0.1:{server.server_port}"
        package = json.loads(file.read_text("utf-8"))
        package["urls"] = [(to, f"{base}/{path}") for to, path in package["urls"]]
        (folder / "package.json").write_text(json.dumps(package), encoding="utf-8")
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        try:
            yield f"{base}/package.json"
        finally:
            server.shutdown()
            thread.join()
