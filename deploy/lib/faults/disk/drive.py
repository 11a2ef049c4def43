"""The disk below one store: it can lose its power, fill up, be slow, hang and fail. Calls on files outside the store pass unchanged."""

import contextlib
import errno
import os
import select
import socket
import struct
import threading
import time
from collections import deque

from . import syscalls
from .store import Store
from .syscalls import Call
from .unsynced import PAGE, Unsynced

IOV_MAX, PATH_MAX = 1024, 4096


def whole_pages(size: int) -> int:
    return -(-size // PAGE) * PAGE


class Drive:
    """A thread serves the processes that have called `attach`. Unsynced writes outlive a process, as in the page cache."""

    def __init__(self, store: Store) -> None:
        syscalls.check_support()
        self.store = store
        self.delay = 0.0  # of each sync
        self.fails = False  # each write and sync, with EIO
        self.refused = self.delayed = self.blocked = self.errors = 0  # calls
        self.failure = ""  # why a call could not be followed; the faults are then unreliable
        self._capacity: int | None = None
        self._unsynced = Unsynced()
        self._held: deque[tuple[float, Call, int]] = deque()  # syncs: when each is due, and its inode
        self._hangs = False
        self._blocked: list[Call] = []  # by a hang; at most one for each thread
        self._lock = threading.Lock()
        self._ours, self._theirs = socket.socketpair()
        self._thread = threading.Thread(target=self._run, name="drive", daemon=True)
        self._thread.start()

    def attach(self) -> None:
        """Call it in the child, before exec."""
        syscalls.intercept(self._theirs)

    def set_full(self, full: bool) -> None:
        """A full disk has room only for as much as is deleted from now on."""
        with self._lock:
            self._capacity = self._used() if full else None

    def set_hanging(self, hangs: bool) -> None:
        """A hanging disk blocks each write and sync, and carries them out when the hang ends."""
        with self._lock:
            self._hangs = hangs
            blocked, self._blocked = self._blocked, []
            for call in blocked:
                self._serve(call)
        self._theirs.send(b".")  # wakes the thread, which releases the syncs

    def sync(self) -> None:
        with self._lock:
            self._unsynced.sync_all()

    def cut_power(self) -> int:
        """Call it when the process has ended. Returns the bytes that were discarded."""
        with self._lock:
            self._held.clear()
            self._blocked.clear()
            return self._unsynced.discard()

    def close(self) -> None:
        self._theirs.shutdown(socket.SHUT_WR)
        self._thread.join()
        self._theirs.close()
        self._ours.close()
        self.sync()

    def _run(self) -> None:
        with select.epoll() as poll:
            poll.register(self._ours, select.EPOLLIN)
            while True:
                for ready, events in poll.poll(self._release_syncs()):
                    if ready == self._ours.fileno():
                        data, listeners, _, _ = socket.recv_fds(self._ours, 1, 1)
                        if not data:
                            return
                        for listener in listeners:
                            poll.register(listener, select.EPOLLIN)
                    elif events & select.EPOLLHUP:
                        with self._lock:
                            self._held = deque(held for held in self._held if held[1].listener != ready)
                            self._blocked = [blocked for blocked in self._blocked if blocked.listener != ready]
                        poll.unregister(ready)
                        os.close(ready)
                    elif events & select.EPOLLIN and (call := syscalls.receive(ready)):
                        with self._lock:
                            self._serve(call)

    def _release_syncs(self) -> float | None:
        """Returns the time until the next one is due."""
        with self._lock:
            while self._held:
                if (left := self._held[0][0] - time.monotonic()) > 0:
                    return left
                _, call, inode = self._held.popleft()
                self._unsynced.sync(inode)
                call.proceed()
        return None

    def _serve(self, call: Call) -> None:
        """The caller holds the lock."""
        try:
            self._dispatch(call)
        except OSError as e:
            if os.path.exists(f"/proc/{call.thread}/fd/{call.args[0]}") and e.errno not in (errno.ENOENT, errno.ESRCH):
                self.failure = f"{call.name}: {e}"
            call.proceed()

    def _dispatch(self, call: Call) -> None:
        path = f"/proc/{call.thread}/fd/{call.args[0]}"
        syncs_all = call.name in ("sync", "syncfs")
        if call.name == "statfs":
            self._on_statfs(call)
        elif not syncs_all and not self.store.has(os.readlink(path)):
            call.proceed()
        elif self._hangs:
            self.blocked += 1
            self._blocked.append(call)
        elif self.fails:
            self.errors += 1
            call.finish(errno.EIO)
        elif syncs_all:
            self._unsynced.sync_all()
            call.proceed()
        elif call.name in ("fsync", "fdatasync"):
            self._on_sync(call, path)
        else:
            self._on_write(call, path)

    def _on_sync(self, call: Call, path: str) -> None:
        self.delayed += self.delay > 0
        self._held.append((time.monotonic() + self.delay, call, os.stat(path).st_ino))

    def _on_write(self, call: Call, path: str) -> None:
        end = os.stat(path).st_size
        offset, size, syncs = extent(call, end)
        growth = whole_pages(offset + size) - whole_pages(end)
        if self._capacity is not None and growth > 0 and self._used() + growth > self._capacity:
            self.refused += 1
            call.finish(errno.ENOSPC)
        elif syncs:
            self._on_sync(call, path)
        else:
            self._unsynced.before_write(path, offset, 0 if call.name == "fallocate" else size)
            call.proceed()

    def _on_statfs(self, call: Call) -> None:
        if self._capacity is not None:
            path = os.fsdecode(call.read(call.args[0], PATH_MAX).partition(b"\0")[0])
            if self.store.has(os.path.realpath(path)):
                call.write(call.args[1], syscalls.statfs(path, max(0, self._capacity - self._used())))
                call.finish()
                return
        call.proceed()

    def _used(self) -> int:
        used = 0
        for path in self.store.files():
            with contextlib.suppress(FileNotFoundError):
                used += whole_pages(os.path.getsize(path))
        return used


def extent(call: Call, end: int) -> tuple[int, int, bool]:
    """The offset and size of a write to a file that has `end` bytes, and whether it syncs."""
    descriptor, data, size, offset, _, options = call.args
    if call.name == "fallocate":
        return call.args[2], call.args[3], False
    with open(f"/proc/{call.thread}/fdinfo/{descriptor}", "rb", buffering=0) as f:
        words = f.read(PAGE).split()
    position, flags = int(words[1]), int(words[3], 8)
    if "writev" in call.name:
        size = sum(length for _, length in struct.iter_unpack("QQ", call.read(data, 16 * min(size, IOV_MAX))))
    options = options if call.name == "pwritev2" else 0
    if flags & os.O_APPEND or options & syscalls.RWF_APPEND:
        offset = end
    elif not call.name.startswith("p") or offset < 0:
        offset = position
    return offset, size, bool(flags & os.O_DSYNC or options & (syscalls.RWF_DSYNC | syscalls.RWF_SYNC))
