"""What all seeds of `raftctl simulate` have shown together."""

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from host_tools.testing.findings import Finding
from host_tools.testing.simulate.outputs import Output, Usage
from host_tools.testing.simulate.schedule import Outcome
from host_tools.testing.sources import Place, shown

LONGER_S = 10  # beyond twice its usual time, for which faults may keep a load on
TRY_MORE = "turn the app on with --set or desk/wiring.py, or raise --minutes"
SWITCHED_OFF = "it goes off at once, as when its job or run ends: wait after on()"


@dataclass
class Summary:
    """has_faults: whether the seeds have. If so, the run without faults doesn't count as a seed.

    findings: by subject, the first one and all seeds that show it. only_calm: the subjects that no
    run with faults shows. calm, faulty: the outputs of each run without and with faults. runs: by
    schedule, the results without and with faults. For the others, see Outcome.
    """

    has_faults: bool = True
    seeds: int = 0
    seconds: float = 0
    faults: int = 0
    findings: dict[str, tuple[Finding, list[int]]] = field(default_factory=dict)
    only_calm: set[str] = field(default_factory=set)
    jobs: set[str] = field(default_factory=set)
    driven: dict[Output, bool] = field(default_factory=dict)
    calm: list[dict[Output, Usage]] = field(default_factory=list)
    faulty: list[dict[Output, Usage]] = field(default_factory=list)
    inputs: set[str] = field(default_factory=set)
    coverage: dict[Place, bool] = field(default_factory=dict)
    actions: dict[str, list[Place]] = field(default_factory=dict)
    runs: dict[str, dict[bool, Counter[str]]] = field(default_factory=dict)
    have_outputs_moved: bool = False
    varies_settings: bool = False
    _warnings: dict[str, str] = field(default_factory=dict)

    def add(self, outcome: Outcome) -> list[Finding]:
        """Returns its findings that are new."""
        is_seed = outcome.has_faults == self.has_faults
        self.seeds += is_seed
        self.seconds += outcome.seconds * is_seed
        self.faults += outcome.faults
        self.jobs.update(outcome.jobs)
        self.inputs.update(outcome.inputs)
        self.actions |= outcome.actions
        self.have_outputs_moved |= outcome.have_outputs_moved
        self.varies_settings |= outcome.varies_settings
        self._warnings = outcome.warnings | self._warnings
        (self.faulty if outcome.has_faults else self.calm).append(outcome.usage)
        for name, results in outcome.runs.items():
            self.runs.setdefault(name, {}).setdefault(outcome.has_faults, Counter()).update(results)
        for pin, is_driven in outcome.driven.items():
            self.driven[pin] = self.driven.get(pin, False) or is_driven and is_seed
        for place, has_run in outcome.coverage.items():
            self.coverage[place] = self.coverage.get(place, False) or has_run
        new = [finding for finding in outcome.findings if finding.subject not in self.findings]
        for finding in outcome.findings if is_seed else new:
            self.findings.setdefault(finding.subject, (finding, []))[1].append(outcome.seed)
            if not outcome.has_faults:
                self.only_calm.add(finding.subject)
        return new

    def outputs(self) -> Iterator[tuple[Output, list[Usage], list[Usage]]]:
        """Each with its usage in the runs without faults, and in those with faults."""
        for one in sorted({one for run in self.calm + self.faulty for one in run}):
            calm = [run.get(one, Usage()) for run in self.calm]
            yield one, calm, [run.get(one, Usage()) for run in self.faulty]

    def add_warnings(self, texts: Iterable[str]) -> None:
        self._warnings |= {text: text for text in texts}

    def untried(self) -> list[str]:
        """The outputs and jobs of which the absence of findings proves nothing."""
        texts = []
        for (pin, level), calm, faulty in self.outputs():
            if not self.driven.get((pin, level), any(usage.on_s for usage in calm + faulty)):
                when = " under faults" * any(usage.on_s for usage in calm)
                is_brief = not when and any(usage.starts for usage in calm + faulty)
                remedy = SWITCHED_OFF if is_brief else TRY_MORE
                texts.append(f"pin {pin} was never on (at {level}){when}: {remedy}")
        for name, actions in sorted(self.actions.items()):
            left = [place for place in actions if not self.coverage.get(place, True)]
            if left and 2 * len(left) >= len(actions):
                texts.append(f"the main branch of {name} never ran ({shown(left[0])}): {TRY_MORE}")
        return texts

    def warnings(self) -> list[str]:
        """What may be a mistake, or may be meant."""
        texts = [self._warnings[key] for key in sorted(self._warnings.keys() - self.findings)]
        for (pin, level), calm, faulty in self.outputs():
            if (pin, level) not in self.driven or not calm:
                continue
            # Other seeds move the inputs in other ways, or have other settings.
            comparable = faulty[:1] if self.inputs or self.varies_settings else faulty
            usual_s = calm[0].longest_s
            longest_s = max((usage.longest_s for usage in comparable), default=0)
            if all(usage.stays_on for usage in calm):
                texts.append(
                    f"pin {pin} may be stuck on: it never went off in the run without faults"
                )
            elif usual_s and longest_s > 2 * usual_s + LONGER_S:
                texts.append(
                    f"pin {pin} may be stuck on after a fault: it stayed on for {longest_s:.0f} s, "
                    f"and for at most {usual_s:.0f} s without faults"
                )
        return texts
