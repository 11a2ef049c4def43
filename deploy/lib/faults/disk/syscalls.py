"""Holds a child's writes and syncs until this process has seen them (seccomp_unotify(2)).

Unlike a preloaded library this works for Go programs, and unlike a file system of its own it needs no privileges.
"""

import contextlib
import ctypes
import fcntl
import os
import platform
import re
import socket
import struct
from dataclasses import dataclass

from ..text import Problem

_NAMES = ("write", "writev", "pwrite", "pwritev", "pwritev2", "fallocate", "fsync", "fdatasync", "sync", "syncfs", "statfs")
# AUDIT_ARCH, the number of seccomp(2), and those of _NAMES.
_MACHINES = {"x86_64": (0xC000003E, 317, (1, 20, 18, 296, 328, 285, 74, 75, 162, 306, 137)),
             "aarch64": (0xC00000B7, 277, (64, 66, 68, 70, 287, 47, 82, 83, 81, 267, 43))}
_ARCH, _SECCOMP, _NUMBERS = _MACHINES.get(platform.machine(), (0, 0, ()))
_LOAD, _JUMP_IF_EQUAL, _RETURN = 0x20, 0x15, 0x06
_ALLOW, _NOTIFY = 0x7FFF0000, 0x7FC00000
_PR_SET_NO_NEW_PRIVS, _SET_MODE_FILTER, _NEW_LISTENER, _WAIT_KILLABLE_RECV = 38, 1, 8, 32
_RECEIVE, _SEND, _CONTINUE = 0xC0502100, 0xC0182101, 1
_NOTIFICATION = struct.Struct("QIIiIQ6q")
_libc = ctypes.CDLL(None, use_errno=True)

# The flags of pwritev2(2), which a Python that was built against old kernel headers lacks.
RWF_DSYNC, RWF_SYNC, RWF_APPEND = 0x2, 0x4, 0x10

NEEDS = "power cuts and full, slow, hanging or failing disks need seccomp notifications: Linux 5.19 or later on x86-64 or ARM64, in a sandbox that allows them"


@dataclass(frozen=True)
class Call:
    """A system call that waits for `proceed` or `finish`."""

    listener: int
    id: int
    thread: int
    name: str
    args: tuple[int, ...]

    def proceed(self) -> None:
        self._answer(0, _CONTINUE)

    def finish(self, error: int = 0) -> None:
        """The kernel does not run it."""
        self._answer(-error, 0)

    def _answer(self, error: int, flags: int) -> None:
        with contextlib.suppress(FileNotFoundError):  # the caller was killed
            fcntl.ioctl(self.listener, _SEND, struct.pack("QqiI", self.id, 0, error, flags))

    def read(self, address: int, size: int) -> bytes:
        with open(f"/proc/{self.thread}/mem", "rb", buffering=0) as memory:
            return os.pread(memory.fileno(), size, address)

    def write(self, address: int, data: bytes) -> None:
        with open(f"/proc/{self.thread}/mem", "r+b", buffering=0) as memory:
            os.pwrite(memory.fileno(), data, address)


def check_support() -> None:
    if not _ARCH or [int(n) for n in re.findall(r"\d+", platform.release())[:2]] < [5, 19]:
        raise Problem(f"{NEEDS}. This is {platform.release()} on {platform.machine()}")


def intercept(parent: socket.socket, names: tuple[str, ...] = _NAMES) -> None:
    """Call it in the child, before exec. The parent gets the descriptor for `receive`."""
    numbers = [_NUMBERS[_NAMES.index(name)] for name in names]
    steps = [(_LOAD, 0, 0, 4), (_JUMP_IF_EQUAL, 0, len(numbers) + 1, _ARCH), (_LOAD, 0, 0, 0),
             *((_JUMP_IF_EQUAL, len(numbers) - i, 0, number) for i, number in enumerate(numbers)),
             (_RETURN, 0, 0, _ALLOW), (_RETURN, 0, 0, _NOTIFY)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    _libc.prctl(_PR_SET_NO_NEW_PRIVS, *map(ctypes.c_ulong, (1, 0, 0, 0)))
    listener = _libc.syscall(_SECCOMP, _SET_MODE_FILTER, _NEW_LISTENER | _WAIT_KILLABLE_RECV,
                             struct.pack("HP", len(steps), ctypes.addressof(code)))
    if listener < 0:
        raise OSError(ctypes.get_errno(), "seccomp")
    socket.send_fds(parent, [b"."], [listener])


def receive(listener: int) -> Call | None:
    """None if a signal has interrupted the caller meanwhile."""
    buffer = bytearray(_NOTIFICATION.size)
    try:
        fcntl.ioctl(listener, _RECEIVE, buffer)
    except (FileNotFoundError, InterruptedError):
        return None
    call_id, thread, _, number, _, _, *args = _NOTIFICATION.unpack(buffer)
    return Call(listener, call_id, thread, _NAMES[_NUMBERS.index(number)], tuple(args))


def statfs(path: str, free: int) -> bytes:
    """The `struct statfs` of a path, as if it had so many free bytes."""
    buffer = ctypes.create_string_buffer(120)
    if _libc.statfs(os.fsencode(path), buffer):
        raise OSError(ctypes.get_errno(), "statfs")
    blocks = free // struct.unpack_from("q", buffer, 8)[0]
    struct.pack_into("QQ", buffer, 24, blocks, blocks)
    return buffer.raw
