"""Evaluates each line of stdin with a `client`, of whichever version is on PYTHONPATH.

Arguments: the cluster file, the timeout. Prints the value, or the name of a ClusterError.
"""

import sys

import host_tools
from host_tools.client import Client, ClusterError

with Client(sys.argv[1], float(sys.argv[2])) as client:
    names = {"client": client, "source": host_tools.__file__}
    for line in sys.stdin:
        try:
            value = eval(line, names)
        except ClusterError as e:
            value = type(e).__name__
        print(repr(value), flush=True)
