"""firmware/apps/: no two boards light their LED at once, although they are cut off and die."""

import pytest

from host_tools.folders import FIRMWARE
from host_tools.simulation import Simulation
from tests.product.harness.observers import RELAY, relay_overlap, relay_periods
from tests.product.harness.pump import Pump, cluster
from tests.support.runner import sample

pytestmark = pytest.mark.slow

BUTTON = 0
FAULTS = "cut_power", "isolate", "lose_link", "interrupt"
APPS = {"traffic_light": {"phase_ms": 800}, "lock": {"button": BUTTON, "hold_ms": 3000, "ttl_s": 2}}


@pytest.mark.parametrize("seed", range(1, 1 + sample.seeds(2)))
@pytest.mark.parametrize("app", APPS)
def test_one_led_is_lit_at_a_time_and_each_has_its_turn(app, seed):
    with Simulation(cluster(name=app, pin=RELAY, **APPS[app]), seed) as simulation:
        boards = Pump(simulation, 0, app=FIRMWARE / "apps" / f"{app}.py")
        boards.start()

        def run(seconds):
            for _ in range(seconds):
                for board in boards.boards:
                    board.circuit.set_input(BUTTON, simulation.random.randrange(2))
                simulation.run(1)

        for _ in range(10):
            run(simulation.random.randint(2, 12))
            boards.strike(FAULTS)
        run(30)
        calm_at = simulation.now
        run(60)

        assert not relay_overlap(boards.boards, 0, simulation.now)
        lit = {period.board for period in relay_periods(boards.boards, 0) if period.start > calm_at}
        assert lit == {1, 2, 3}
        assert not [line for line in boards.lines if " failure " in line]
        numbers = [int(line.split("number=")[1]) for line in boards.lines if "held=1" in line]
        assert numbers == sorted(set(numbers))
