"""Threads of a test's own server that stand still, as in a call that blocks."""

import contextlib
import ctypes
import os
from collections.abc import Iterator
from pathlib import Path

from .server import Server

SEIZE, INTERRUPT, DETACH, ANY_THREAD = 0x4206, 0x4207, 17, 0x40000000


def _ptrace(request: int, thread: int) -> None:
    if ctypes.CDLL(None, use_errno=True).ptrace(ctypes.c_long(request), ctypes.c_long(thread), None, None) != 0:
        raise OSError(ctypes.get_errno(), "ptrace")


@contextlib.contextmanager
def hung_reactors(server: Server) -> Iterator[None]:
    drivers = []
    for task in Path(f"/proc/{server.pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # a thread that has just ended
            if (task / "comm").read_text() == "driver\n":
                drivers.append(int(task.name))
    assert drivers, "no thread is called driver"
    with contextlib.ExitStack() as held:
        for thread in drivers:
            _ptrace(SEIZE, thread)
            held.callback(_ptrace, DETACH, thread)
            _ptrace(INTERRUPT, thread)
            os.waitpid(thread, ANY_THREAD)
        yield
