from tests.support.release import release, released  # noqa: F401
