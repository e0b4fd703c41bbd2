"""Apps with coroutines of their own, on deployed boards that have no stored values at first."""

from collections.abc import Callable

import pytest

from tests.boards.apps.house import House

pytestmark = pytest.mark.slow

WATCHING = """
target = node.setting("target", 20)

async def watch():
    while True:
        print("sees", target.value)
        await asyncio.sleep(1)

async def main():
    %s

asyncio.run(main())
"""


@pytest.mark.parametrize(
    ("main", "starts"),
    [
        ("await asyncio.gather(watch(), node.serve())", 1),
        ("asyncio.create_task(node.serve()); await watch()", 2),
    ],
    ids=["held", "restarted"],
)
def test_an_own_coroutine_runs_once_the_cluster_is_founded(
    build: Callable[[str], House], main: str, starts: int
) -> None:
    house = build(WATCHING % main)

    house.until(lambda: all("sees 20" in house.lines(board) for board in house.boards), 30)
    house.pass_time(10)

    assert [len(house.events("boot", board)) for board in house.boards] == [starts] * 3
    assert not house.events("failure") and not house.events("restarted")
    assert {status["app"] for status in house.statuses().values()} == {"running"}
