"""The operator's commands that talk to a running server."""

import json
import subprocess
from typing import Any

from .server import DEADLINE, Server, server_binary


def command(server: Server | None, *args: str, code: int = 0, deadline: float = 12 * DEADLINE) -> list[Any]:
    """The lines of `--json`."""
    target = [str(server.process.pid)] if server else []
    done = subprocess.run([server_binary(), *args, *target, "--json"], capture_output=True, text=True, timeout=deadline, check=False)
    assert done.returncode == code, (done.returncode, done.stdout, done.stderr)
    return [json.loads(line) for line in done.stdout.splitlines()]


def texts(lines: list[Any], event: str) -> dict[str, str]:
    """By `account stream`."""
    return {f"{one['account']} {one.get('stream', '')}".strip(): one["text"] for one in lines if one.get("event") == event}
