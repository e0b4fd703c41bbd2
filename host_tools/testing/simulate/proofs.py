"""Lets each output's proof follow its load in `simulate`, where no real sensor does."""

from functools import partial
from typing import Any

from host_tools.simulation.boot import Boot
from host_tools.testing.project import Project

MODULE = "board.app.proof"


class Proofs:
    """A load runs while any board has its output on. A pin that desk/ sets is left alone."""

    def __init__(self, project: Project) -> None:
        self._project = project
        self._driven: set[tuple[int, int]] = set()  # (board, input pin)
        for board in project._simulation.boards.values():
            board.on_import[MODULE] = self._watch

    def _watch(self, boot: Boot, module: Any) -> None:
        create = module.Proof.__init__

        def watched(own: Any, node: Any, output: Any, proof: Any, *more: Any) -> None:
            create(own, node, output, proof, *more)
            circuit, pin = boot.board.circuit, proof if type(proof) is int else None
            if pin is not None:
                if str(pin) in circuit.inputs and (circuit.id, pin) not in self._driven:
                    return
                self._driven.add((circuit.id, pin))
                circuit.set_input(pin, 0)  # so inputs.py doesn't move it at random
            own._read = partial(self._read, boot, output.number, pin, own._read)
            self._project._observer.warn(
                f"imitated proof of pin {output.number}",
                f"no sensor gives the proof of pin {output.number} here, so it follows the output: "
                "to try a dead relay, set the input in a test (`raftctl manual desk`)",
            )

        module.Proof.__init__ = watched

    def _read(self, boot: Boot, output: int, pin: int | None, read: Any) -> object:
        """An app's function is still called, so one that raises or is async proves nothing."""
        project = self._project
        levels = [level for number, level, _ in project._observer.guarded if number == output]
        runs = any(project.driving(output, level) for level in levels)
        if pin is not None:
            boot.board.circuit.set_input(pin, runs)
        found = read()
        return found if hasattr(found, "send") else runs
