"""The operator's commands that talk to a running server."""

import json
import os
import subprocess
from typing import Any

from .server import DEADLINE, Server, server_binary


def command(server: Server | None, *args: str, code: int = 0, deadline: float = 12 * DEADLINE) -> list[Any]:
    """The lines of `--json`."""
    target = [str(server.process.pid)] if server else []
    done = subprocess.run([server_binary(), *args, *target, "--json"], capture_output=True, text=True, timeout=deadline, check=False)
    assert done.returncode == code, (done.returncode, done.stdout, done.stderr)
    return [json.loads(line) for line in done.stdout.splitlines()]


def start_as(user: int, *args: object, cwd: os.PathLike[str] | None = None) -> subprocess.Popen[str]:
    """Starts the binary as that user. The build folder may be closed to them, so they get it and GCC's runtime as descriptors."""
    binary = os.path.realpath(server_binary())
    runtime = os.path.join(os.path.dirname(binary), "gcc_runtime")
    shared = [os.open(path, os.O_RDONLY) for path in (binary, runtime) if os.path.exists(path)]
    program, *libraries = (f"/proc/self/fd/{one}" for one in shared)
    try:
        return subprocess.Popen([program, *map(str, args)], user=user, group=user, extra_groups=[], pass_fds=shared, cwd=cwd,
                                env={**os.environ, "LD_LIBRARY_PATH": ":".join(libraries)}, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, text=True)
    finally:
        for one in shared:
            os.close(one)


def texts(lines: list[Any], event: str) -> dict[str, str]:
    """By `account stream`."""
    return {f"{one['account']} {one.get('stream', '')}".strip(): one["text"] for one in lines if one.get("event") == event}
