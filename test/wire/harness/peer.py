"""Go servers as peers: a recent one, installed or built from its module, and Debian's, unpacked and never installed."""

import functools
import glob
import os
import shutil
import subprocess
import sys

from . import toolbox
from .server import is_troupe

_PACKAGE = "nats-server"
# Its go.mod and go.sum pin the server's version.
_MODULE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "clients", "gotypes")


def _build(folder: str) -> None:
    subprocess.run(["go", "build", "-mod=readonly", "-o", os.path.join(folder, _PACKAGE), "github.com/nats-io/nats-server/v2"],
                   cwd=_MODULE, env={**os.environ, "GOFLAGS": "-buildvcs=false", "GOTOOLCHAIN": "local"},
                   stdin=subprocess.DEVNULL, check=True, capture_output=True, text=True)


@functools.lru_cache(maxsize=None)
def recent_go_server() -> str | None:
    """NATS_SERVER, the one in PATH, or one built once for all tests. Unlike Debian's 2.9 it has pools, S2 and traces."""
    for path in (os.environ.get("NATS_SERVER"), shutil.which("nats-server")):
        if path and os.access(path, os.X_OK) and not is_troupe(path):
            return path
    if not shutil.which("go"):
        return None
    try:
        return os.path.join(toolbox.installed(toolbox.cache("go-server", os.path.join(_MODULE, "go.sum")), _build), _PACKAGE)
    except subprocess.CalledProcessError as e:
        print(f"nats-server could not be built: {e.stderr[-500:]}", file=sys.stderr)
        return None


def go_server() -> str | None:
    """A recent one, else Debian's. None where there is none to be had."""
    return recent_go_server() or debian_go_server()


@functools.lru_cache(maxsize=None)
def debian_go_server() -> str | None:
    if not shutil.which("apt-get"):
        return None
    try:
        folder = toolbox.debian_package(_PACKAGE)
    except (OSError, ValueError, subprocess.SubprocessError):
        return None
    found = [path for path in glob.glob(f"{folder}/usr/*bin/nats-server") if os.access(path, os.X_OK)]
    return found[0] if found else None
