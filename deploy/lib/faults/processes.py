"""Processes that outlive the command that started them. A signal goes to a process only after its identity is checked."""

import contextlib
import ctypes
import os
import signal
import subprocess
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any

from local_process import die_with_parent, port_claims
from waiting import Timeout, wait_until

from .text import Problem, plain

TAIL_MAX = 4 << 20

# A Python that was built against old kernel headers, as conda-forge's is, lacks these calls. x86-64 and arm64 share the numbers.
_PIDFD_SEND_SIGNAL, _PIDFD_OPEN = 424, 434
_libc = ctypes.CDLL(None, use_errno=True)


def _system_call(*arguments: int) -> int:
    result: int = _libc.syscall(*map(ctypes.c_long, arguments))
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def _boot() -> str:
    with open("/proc/sys/kernel/random/boot_id", encoding="ascii") as f:
        return f.read().strip()


def _stat(pid: int) -> tuple[str, int] | None:
    """Its state and the time of its start, in ticks since the system's; None when there is no such process."""
    try:
        with open(f"/proc/{pid}/stat", encoding="utf-8", errors="replace") as f:
            fields = f.read().rsplit(") ", 1)[1].split()
    except (OSError, IndexError):
        return None
    return fields[0], int(fields[19])


@dataclass
class Process:
    """A process id may be given to another process later, its time of start and boot may not."""

    pid: int
    started: int
    boot: str
    child: subprocess.Popen[bytes] | None = field(default=None, repr=False, compare=False)

    def alive(self) -> bool:
        if self.child is not None and self.child.poll() is not None:
            return False
        found = _stat(self.pid)
        return found is not None and found[0] not in "ZX" and found[1] == self.started and self.boot == _boot()

    def signal(self, number: signal.Signals) -> bool:
        """Whether the process was there to get it. The descriptor keeps the id from being given to another process
        between the check and the signal."""
        try:
            descriptor = _system_call(_PIDFD_OPEN, self.pid, 0)
        except ProcessLookupError:
            return False
        try:
            if not self.alive():
                return False
            _system_call(_PIDFD_SEND_SIGNAL, descriptor, number, 0, 0)
            return True
        except ProcessLookupError:
            return False
        except PermissionError:
            raise Problem(f"process {self.pid} belongs to another user: end it as that user") from None
        finally:
            os.close(descriptor)

    def stands_still(self) -> bool:
        """None of its threads runs."""
        try:
            return all(found[0] in "TZX" for thread in os.listdir(f"/proc/{self.pid}/task") if (found := _stat(int(thread))))
        except OSError:
            return True

    @contextlib.contextmanager
    def frozen(self, deadline: float) -> Iterator[None]:
        """A process that was paused before stays so."""
        stopped_here = not self.stands_still() and self.signal(signal.SIGSTOP)
        try:
            wait_until(lambda: not stopped_here or self.stands_still(), "its stop", deadline)
            yield
        except Timeout:
            raise Problem(f"process {self.pid} does not stop: it may wait for a slow disk") from None
        finally:
            if stopped_here:
                self.signal(signal.SIGCONT)

    def wait_end(self, deadline: float) -> bool:
        try:
            return wait_until(lambda: not self.alive(), f"the end of process {self.pid}", deadline)
        except Timeout:
            return False

    def end(self, patience: float = 5) -> None:
        """TERM, and KILL when that has no effect. A paused process is continued, so that it can end."""
        if self.signal(signal.SIGTERM):
            self.signal(signal.SIGCONT)
            if not self.wait_end(patience) and self.signal(signal.SIGKILL) and not self.wait_end(patience):
                raise Problem(f"process {self.pid} does not end, not even on KILL: it may wait for a broken disk")

    def to_json(self) -> dict[str, Any]:
        return {"pid": self.pid, "started": self.started, "boot": self.boot}


def start(argv: list[str], log: str, own_session: bool, before_exec: Callable[[], None] | None = None,
          environment: dict[str, str] | None = None) -> Process:
    """Its output goes to the file `log`. Without a session of its own the process ends with the thread that calls."""
    def prepare() -> None:
        if not own_session:
            die_with_parent()
        if before_exec:
            before_exec()

    with open(log, "ab") as out:
        try:
            child = subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.STDOUT, pass_fds=port_claims() if own_session else (),
                                     start_new_session=True, preexec_fn=None if own_session and not before_exec else prepare,
                                     env={**os.environ, **(environment or {})})
        except OSError as e:
            raise Problem(f"{argv[0]} cannot be started: {e.strerror}") from None
    found = _stat(child.pid)  # a child that has ended stays there until it is asked for
    return Process(child.pid, found[1] if found else 0, _boot(), child)


def tail(path: str, lines: int) -> str:
    """The last lines of a file of any size, as text that can be printed."""
    try:
        with open(path, "rb") as f:
            f.seek(max(0, f.seek(0, os.SEEK_END) - TAIL_MAX))
            text = f.read(TAIL_MAX).decode(errors="replace")
    except FileNotFoundError:
        return ""
    return plain("\n".join(text.splitlines()[-lines:]))
