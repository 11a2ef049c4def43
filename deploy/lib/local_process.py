"""Ports and processes of this machine, for servers that a test or a tool starts."""

import ctypes
import itertools
import random
import signal
import socket

_libc = ctypes.CDLL(None, use_errno=True)
_PR_SET_PDEATHSIG = 1
_held_ports: list[socket.socket] = []


def _ports_never_given_away() -> range:
    """The ports that the system does not choose for a socket without one."""
    with open("/proc/sys/net/ipv4/ip_local_port_range", encoding="ascii") as f:
        low, high = map(int, f.read().split())
    return range(10000, low) if low > 15000 else range(high + 1, 65536)


def free_port() -> int:
    """A port that must be known before the server has it, or that a server takes again after a restart. The system
    gives it to nobody who asks for any port, so no earlier connection still waits on it (TIME_WAIT). No other caller
    gets it either as long as this process runs: it holds an abstract socket of that name."""
    choice = _ports_never_given_away()
    first = random.randrange(len(choice) or 1)
    for port in itertools.chain(choice[first:], choice[:first]):
        claim = socket.socket(socket.AF_UNIX)
        try:
            claim.bind(f"\0troupe-test-port-{port}")
            with socket.socket() as s:
                s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                s.bind(("0.0.0.0", port))
        except OSError:
            claim.close()
            continue
        _held_ports.append(claim)
        return port
    raise AssertionError(f"no port of {choice} is free")


def port_claims() -> list[int]:
    """For pass_fds: a process that outlives this one then keeps its ports claimed, also those of a node that is down."""
    return [claim.fileno() for claim in _held_ports]


def die_with_parent() -> None:
    """For preexec_fn: the kernel kills the process when the thread that started it ends."""
    _libc.prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)
