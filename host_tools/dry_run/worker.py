"""Reads a pickle of a cluster and its boards from stdin, and writes a pickled Outcome for each."""

import gc
import os
import pickle
import sys
import warnings

from host_tools.dry_run.confinement import confine
from host_tools.dry_run.rehearsal import Rehearsal
from host_tools.simulation import importer


def main() -> None:
    cluster, members = pickle.load(sys.stdin.buffer)
    pipe = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)
    warnings.simplefilter("ignore")
    # The rehearsals read the project's files now, since that isn't possible afterwards.
    rehearsals = [Rehearsal(cluster, member) for member in members]
    importer.write_bytecode()
    confine(len(rehearsals))
    while rehearsals:
        pickle.dump(rehearsals.pop(0).perform(), pipe)
        pipe.flush()
        if rehearsals:  # Each start of a board leaves its modules in cycles.
            gc.collect()
    os._exit(0)  # An orderly exit would run the `finally` blocks of the apps.
