"""Slow syncs for this process and all that it starts, Go programs included.

The slow disk of deploy/faults also holds each write, to sockets too, which would decide a benchmark. This one lets plain writes pass.
"""

import contextlib
import multiprocessing
import os
import pathlib
import select
import socket
import sys
import time
from collections import deque
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "deploy" / "lib"))
from faults.disk import syscalls  # noqa: E402
from local_process import die_with_parent  # noqa: E402

HELD = ("fsync", "fdatasync", "syncfs", "pwritev2")


def _hold(parent: socket.socket, seconds: float) -> None:
    """Syncs wait side by side, as on a network volume."""
    die_with_parent()
    listener = socket.recv_fds(parent, 1, 1)[1][0]
    held: deque[tuple[float, syscalls.Call]] = deque()
    while True:
        timeout = max(0, held[0][0] - time.monotonic()) if held else None  # epoll would round it up to milliseconds
        if select.select([listener], [], [], timeout)[0] and (call := syscalls.receive(listener)):
            if call.name != "pwritev2" or call.args[5] & (syscalls.RWF_DSYNC | syscalls.RWF_SYNC):
                held.append((time.monotonic() + seconds, call))
            else:
                call.proceed()
        while held and held[0][0] <= time.monotonic():
            held.popleft()[1].proceed()


def delay_syncs(seconds: float) -> None:
    """Lasts until this process ends."""
    syscalls.check_support()
    ours, theirs = socket.socketpair()
    with ours, theirs:
        multiprocessing.get_context("fork").Process(target=_hold, args=(theirs, seconds), daemon=True).start()
        syscalls.intercept(ours, HELD)


def with_slow_syncs[T](seconds: float, work: Callable[[], T]) -> T:
    """Returns the result of `work`, which runs in a child with slow syncs: a process cannot drop its filter."""
    with ProcessPoolExecutor(1, multiprocessing.get_context("fork"), initializer=die_with_parent) as child:
        return child.submit(_delayed, seconds, work).result()


def _delayed[T](seconds: float, work: Callable[[], T]) -> T:
    delay_syncs(seconds)
    return work()


def refuse_undelayed(pid: int) -> None:
    """A server that syncs past the filter would look faster than it is."""
    for descriptor in os.listdir(f"/proc/{pid}/fd"):
        with contextlib.suppress(FileNotFoundError):
            target = os.readlink(f"/proc/{pid}/fd/{descriptor}")
            flags = int(pathlib.Path(f"/proc/{pid}/fdinfo/{descriptor}").read_text().split()[3], 8)
            if flags & os.O_DSYNC or target == "anon_inode:[io_uring]":
                raise SystemExit(f"syncs by O_DSYNC or io_uring cannot be delayed, and the server has opened {target}")
