"""Makes the opening of a file wait, as on a network file system."""

import contextlib
import fcntl
import pathlib
import signal
import unittest
from collections.abc import Callable, Iterator

from .server import wait_until


@contextlib.contextmanager
def slow_open(path: pathlib.Path, cause: Callable[[], object]) -> Iterator[None]:
    """Calls `cause` once the server has closed the file. The block runs while the server waits in open(2)."""
    with path.open("rb") as file:
        fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)  # which is ignored

        def takes_lease() -> bool:
            try:
                fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
            except BlockingIOError:
                return False
            except OSError:
                raise unittest.SkipTest("the file system has no leases") from None
            return True

        wait_until(takes_lease, "the stream to close its file")
        cause()
        wait_until(lambda: fcntl.fcntl(file, fcntl.F_GETLEASE) != fcntl.F_WRLCK, "the server to open the file")
        yield
