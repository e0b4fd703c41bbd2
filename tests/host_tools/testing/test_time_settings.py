"""A setting that feeds a schedule refuses what that can't read."""

import json

import pytest

from host_tools.client import settings
from host_tools.testing import Project
from tests.support.project import projects

APP = """
@node.schedule("a", at=node.setting("at", "6:00", max=30), days=node.setting("days", "mon"))
async def water(run):
    pass
"""


def test_a_text_gets_its_type_from_the_schedule_that_reads_it(tmp_path):
    with Project(projects.make(tmp_path, APP, 1)) as project:
        project.wait_for(lambda: project.get("_settings"))
        for name, good, bad in ("at", "7:00, 6 pm", "7:00, 18.30"), ("days", "tue-fri", "tu"):
            project._client.put(f"settings/{name}", good)
            with pytest.raises(ValueError, match="like"):
                project._client.put(f"settings/{name}", bad)
            assert project.get(f"settings/{name}") == good


@pytest.mark.parametrize("type_", ["text", "text:at"])
def test_declarations_of_both_versions_are_read_and_shown_as_texts(type_):
    row = "at", type_, "06:00, 18:00", None, 60, None, None

    assert settings.page_in(json.dumps([1, row]).encode(), settings._row) == (1, [row])
    assert settings.Declaration(row, ()).fields["type"] == "text"


def test_a_time_that_does_not_exist_is_refused_as_a_time():
    row = "at", "text:at", "06:00, 18:00", None, 60, None, None

    with pytest.raises(ValueError, match="must be times from 00:00 to 23:59"):
        settings.setting_entry.entered(row, "25:00")
