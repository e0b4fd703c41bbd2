"""Which exit status belongs to which exception."""

import errno
from collections.abc import Iterator
from contextlib import contextmanager

from host_tools.cli.options import NOT_COMMITTED, NOT_POSSIBLE, UNKNOWN, Failure
from host_tools.client import NotCommitted, Refused, Unknown
from host_tools.config.tomlfile import FileError


@contextmanager
def as_failures() -> Iterator[None]:
    try:
        yield
    except Refused as e:
        raise Failure(str(e), NOT_POSSIBLE) from e
    except NotCommitted as e:
        raise Failure(str(e), NOT_COMMITTED) from e
    except Unknown as e:
        raise Failure(str(e), UNKNOWN) from e
    except FileError as e:
        raise Failure(str(e), NOT_POSSIBLE) from e
    except UnicodeError as e:  # without what it was, which may be a password
        raise Failure(
            "an argument isn't valid UTF-8: set the terminal's encoding to UTF-8", NOT_POSSIBLE
        ) from e
    except OSError as e:
        if e.errno == errno.EPIPE:  # as of `head`, when it has read enough
            raise
        raise Failure(str(e), NOT_POSSIBLE) from e
