"""A job that runs on a board outside a deployment counts only if that board has the same app."""

from types import SimpleNamespace

import pytest

from host_tools.ops.deploy import job_check
from host_tools.toolchain import symbols
from host_tools.toolchain.analysis.jobs import Jobs


@pytest.mark.parametrize(
    "old_app, new_app, running, counts",
    [
        ("a", "a", "old", True),
        ("a", "b", "old", False),
        ("a", "a", "rolled back", False),
        ("", "", "old", False),
    ],
)
def test_the_holder_of_a_lock_must_have_the_new_app(tmp_path, old_app, new_app, running, counts):
    symbols.save(tmp_path, 1, "old", symbols.Symbols({}, []), app=old_app)
    symbols.save(tmp_path, 4, "new", symbols.Symbols({}, []), app=new_app)
    watch = job_check._Watch(SimpleNamespace(path=tmp_path / "cluster.toml"), None, {4}, Jobs(True))

    assert watch._has_new_app(1, {1: {"deployed": running}, 4: {"deployed": "new"}}) == counts
