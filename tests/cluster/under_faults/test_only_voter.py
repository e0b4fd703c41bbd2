"""The only voter leads in RAM, and loses its power before that term is durable."""

from tests.cluster.script import parsed
from tests.cluster.scripted import replay

SCRIPT = """\
world: churn
voters: 2
clients: 0
until: 37656.351
heals: 1
at 0 ms: n1's clock counts 1067 in 1000
at 7280 ms: n1 stands still for 404 ms
at 37070 ms: n1->n2 append takes 48.496 ms
at 37072 ms: n1 is told: remove n1
at 37090 ms: n2->n1 rejected takes 28.821 ms
at 37100 ms: n1->n2 append takes 39.979 ms
at 37100 ms: n1 loses power after 2 datagrams
at 37100 ms: n2->n1 accepted is lost
at 37200 ms: n2 loses power after 11 bytes programmed, 3986 erased
"""


def test_nobody_has_heard_of_it_and_another_may_lead_that_term() -> None:
    told: list[str] = []

    replay(parsed(SCRIPT), None, told.append)

    assert any("n2 recovered" in line and "term=1 torn=1" in line for line in told)
    leaders = [line.split()[1] for line in told if " leader " in line and line.endswith("term=2")]
    assert leaders == ["n1"]
