"""As host_tools/local/runtime/run.py, but that the node makes the mistake RAFT_MUTANT."""

import os
import runpy
import sys
from pathlib import Path

PROJECT = Path(__file__).resolve().parents[3]
RUN = PROJECT / "tests" / "support" / "processes" / "faulty_run.py"


def main() -> None:
    # In the place of this script's folder
    sys.path[0] = str(PROJECT)
    from host_tools.virtual import habits

    apply = habits.apply

    def apply_and_err() -> None:
        """Not earlier: faults are applied before anything of the node is imported."""
        apply()
        from raft.node import wiring
        from tests.cluster.mutants.named import mistake

        for name, part in mistake(os.environ["RAFT_MUTANT"]).parts.items():
            setattr(wiring, name, part)

    habits.apply = apply_and_err
    runpy.run_path(str(RUN), run_name="__main__")


if __name__ == "__main__":
    main()
