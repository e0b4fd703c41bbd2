"""Signs of progress for commands that print nothing."""

import subprocess
import sys

from tests.support.processes.terminals import PROJECT

PROGRAM = """
from tests.support import progress
progress.QUIET_S = 0.05
raise SystemExit(progress.run(["sh", "-c", "read line; echo $line >&2; exit 3"]))
"""


def test_a_quiet_command_gets_notes_and_keeps_its_output_and_status():
    command, pipe = [sys.executable, "-c", PROGRAM], subprocess.PIPE
    with subprocess.Popen(command, cwd=PROJECT, stdin=pipe, stdout=pipe) as process:
        assert b"still working" in process.stdout.readline()
        assert b"done\n" in process.communicate(b"done\n")[0]

    assert process.returncode == 3
