"""Reads a pickle of a cluster and its boards from stdin, and writes a pickled Outcome for each."""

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
    for rehearsal in rehearsals:
        pickle.dump(rehearsal.perform(), pipe)
        pipe.flush()
    os._exit(0)  # An orderly exit would run the `finally` blocks of the apps.
