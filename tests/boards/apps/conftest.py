from tests.boards.apps.house import build  # noqa: F401
