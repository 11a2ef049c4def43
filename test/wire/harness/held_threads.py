"""Threads of a test's own server that stand still, as in a call that blocks."""

import contextlib
import ctypes
import os
from collections.abc import Iterator
from pathlib import Path

from .server import Server, wait_until

SEIZE, INTERRUPT, CONTINUE, DETACH, ANY_THREAD = 0x4206, 0x4207, 7, 17, 0x40000000


def _ptrace(request: int, thread: int) -> None:
    if ctypes.CDLL(None, use_errno=True).ptrace(ctypes.c_long(request), ctypes.c_long(thread), None, None) != 0:
        raise OSError(ctypes.get_errno(), "ptrace")


def _stop_in_its_sleep(server: Server, thread: int) -> bool:
    """A thread that stops at any instruction may hold a lock, as of the allocator, which no blocking call would keep."""
    call = Path(f"/proc/{server.pid}/task/{thread}/syscall")
    before = call.read_text()
    if not before[0].isdigit():
        return False
    _ptrace(INTERRUPT, thread)
    os.waitpid(thread, ANY_THREAD)
    if call.read_text() == before:
        return True
    _ptrace(CONTINUE, thread)
    return False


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
            wait_until(lambda thread=thread: _stop_in_its_sleep(server, thread), "a driver that sleeps")
        yield
