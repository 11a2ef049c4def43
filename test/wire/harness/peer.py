"""Go programs as peers and judges: installed or built from their modules, and Debian's server, unpacked and never installed."""

import functools
import glob
import json
import os
import shutil
import subprocess
import sys

from . import toolbox
from .server import is_troupe

_PACKAGE = "nats-server"
# Its go.mod and go.sum pin the versions, and let the programs share their packages.
_MODULE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "clients", "gotypes")
_ADMIN = os.path.join(_MODULE, "..", "admin")


@functools.lru_cache(maxsize=None)
def go_program(name: str, package: str, module: str = _MODULE, optimized: bool = False) -> str | None:
    """Built once for all tests, as the module pins it or as PACKAGE@VERSION. None without Go, or where it cannot be fetched."""
    version = package.partition("@")[2]

    def build(folder: str) -> None:
        command = ["install"] if version else ["build", "-mod=readonly", "-o", os.path.join(folder, name)]
        subprocess.run(["go", *command, package], cwd=module, env={**toolbox.go_environment(optimized), "GOBIN": folder},
                       stdin=subprocess.DEVNULL, check=True, capture_output=True, text=True)

    if not shutil.which("go"):
        return None
    kind = "-".join(filter(None, (name, version, optimized and "optimized")))
    try:
        return os.path.join(toolbox.installed(toolbox.cache(kind, os.path.join(module, "go.sum")), build), name)
    except subprocess.CalledProcessError as e:
        print(f"{name} could not be built: {e.stderr[-500:]}", file=sys.stderr)
        return None


def nats_tool(optimized: bool = False) -> str | None:
    return os.environ.get("NATS_CLI") or shutil.which("nats") or go_program("nats", "github.com/nats-io/natscli/nats", optimized=optimized)


def nsc_tool() -> str | None:
    return os.environ.get("NSC") or shutil.which("nsc") or go_program("nsc", "github.com/nats-io/nsc/v2", _ADMIN)


def nats_top() -> str | None:
    return os.environ.get("NATS_TOP") or shutil.which("nats-top") or go_program("nats-top", "github.com/nats-io/nats-top", _ADMIN)


def exporter(name: str) -> str | None:
    """prometheus-nats-exporter or nats-surveyor."""
    return go_program(name, f"github.com/nats-io/{name}", os.path.join(_MODULE, "..", "exporters"))


def build_all() -> bool:
    return all([recent_go_server(), nats_tool(), go_program("pprof", "cmd/pprof")])


@functools.lru_cache(maxsize=None)
def recent_go_server() -> str | None:
    """NATS_SERVER, the one in PATH, or one built once for all tests. Unlike Debian's 2.9 it has pools, S2 and traces."""
    for path in (os.environ.get("NATS_SERVER"), shutil.which("nats-server")):
        if path and os.access(path, os.X_OK) and not is_troupe(path):
            return path
    return go_program(_PACKAGE, "github.com/nats-io/nats-server/v2")


def earlier_go_server() -> str | None:
    """Release 2.15.3, for a migration from it. None without Go, or where it cannot be fetched."""
    return go_program("nats-server", "github.com/nats-io/nats-server/v2@v2.15.3")


def go_server_source() -> str | None:
    """NATS_PEER_SOURCE, or the pinned version in Go's module cache. None without Go, or where it cannot be fetched."""
    given = os.environ.get("NATS_PEER_SOURCE")
    if given or not shutil.which("go"):
        return given
    done = subprocess.run(["go", "mod", "download", "-json", "github.com/nats-io/nats-server/v2"], cwd=_MODULE,
                          env=toolbox.go_environment(), stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if done.returncode:
        print(f"the source of {_PACKAGE} could not be fetched: {(done.stdout + done.stderr)[-500:]}", file=sys.stderr)
        return None
    return json.loads(done.stdout)["Dir"]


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
