"""A version of the product, which measures scenarios in processes of its own."""

import json
import os
import pickle
import shutil
import subprocess
import sys
import threading
from contextlib import ExitStack
from hashlib import sha256
from pathlib import Path
from tempfile import TemporaryDirectory

from host_tools.local.supervisor import PROJECT
from tests.product.comparison.scenario import Measurements, Scenario
from tests.support.release import RELEASE_COMMIT, RELEASE_VERSION, checked_out

CHECKOUT = "checkout"
CACHE = PROJECT / ".tools" / "cache" / "comparison"
# The release's measurements depend only on the scenario and on these files of tests/product/.
INSTRUMENTS = "comparison/simulator.py", "comparison/scenario.py", "harness/pump.py"


class Version(ExitStack):
    """CHECKOUT or RELEASE_VERSION; a context manager. Each thread gets its own process.

    No scenario is played twice. The results of the release are also kept for later commands.
    """

    def __init__(self, name: str, is_traced: bool = False) -> None:
        super().__init__()
        self.name = name
        self._is_traced = is_traced
        self._local = threading.local()
        self._source = PROJECT
        self._cache = Path(self.enter_context(TemporaryDirectory(prefix="raft-comparison-")))
        if name == RELEASE_VERSION:
            self._source = checked_out(self._cache / name)
            shutil.rmtree(self._source / "tests")  # Its processes import the checkout's tests.
        if name == RELEASE_VERSION and not is_traced:
            code = b"".join((Path(__file__).parents[1] / file).read_bytes() for file in INSTRUMENTS)
            self._cache = CACHE / f"{RELEASE_COMMIT}-{sha256(code).hexdigest()[:16]}"
            self._cache.mkdir(parents=True, exist_ok=True)

    def measure(self, scenario: Scenario) -> Measurements:
        file = self._cache / f"{sha256(repr(scenario).encode()).hexdigest()[:32]}.json"
        if not file.exists():
            new = file.with_suffix(f".{threading.get_native_id()}")
            new.write_text(json.dumps([*self._play(scenario).items()]), "utf-8")
            new.replace(file)
        return {tuple(key): value for key, value in json.loads(file.read_bytes())}

    def _play(self, scenario: Scenario) -> Measurements:
        if not hasattr(self._local, "process"):
            self._local.process = self.enter_context(self._start())
        process = self._local.process
        pickle.dump((scenario, self._is_traced), process.stdin)
        process.stdin.flush()
        try:
            return pickle.load(process.stdout)
        except EOFError:
            del self._local.process
            raise RuntimeError(f"the simulator of {self.name} crashed in: {scenario}") from None

    def _start(self) -> subprocess.Popen[bytes]:
        path = os.pathsep.join(map(str, (self._source, PROJECT)))
        return subprocess.Popen(
            [sys.executable, "-m", "tests.product.comparison.simulator"],
            cwd=self._source,
            env=os.environ | {"PYTHONPATH": path, "PYTHONHASHSEED": "0"},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
