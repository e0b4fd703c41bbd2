"""The greenhouse as it is shipped, beside the page that explains it."""

from pathlib import Path

from host_tools.config import cluster
from host_tools.testing import Project
from tests.support.project import worked_example
from tests.support.project.worked_example import SHIPPED


def test_the_steps_of_the_page_give_the_shipped_cluster(tmp_path: Path) -> None:
    written = cluster.load(worked_example.save_for_boards(tmp_path, every_s=600))
    shipped = cluster.load(SHIPPED / "cluster.toml")

    assert vars(shipped) | {"path": None} == vars(written) | {"path": None}


def test_it_waters_with_the_settings_that_the_page_names() -> None:
    with Project(SHIPPED) as project:
        project.boards[21].set_input(34, 1)  # dry soil
        project.set("settings/enabled", True)
        project.set("settings/every_min", 1)

        project.wait_for(lambda: project.driving(26))


def test_it_skips_with_the_reason_while_it_is_disabled() -> None:
    with Project(SHIPPED) as project:
        project.run(20)

        (run,) = project._client.job_history("pump")

    assert (run.result, run.reason) == ("skipped", "watering isn't enabled")
