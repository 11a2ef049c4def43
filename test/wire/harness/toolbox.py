"""What the tests install for themselves, once for all clones: under ${XDG_CACHE_HOME:-~/.cache}/troupe-test."""

import fcntl
import glob
import hashlib
import os
import shutil
import subprocess
import sys
from collections.abc import Callable


def cache(kind: str, *files: str) -> str:
    """The folder for this kind; another one whenever these files change."""
    digest = hashlib.sha256()
    for name in files:
        with open(name, "rb") as f:
            digest.update(f.read())
    digest.update(sys.version.encode())
    base = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
    return os.path.join(base, "troupe-test", f"{kind}-{digest.hexdigest()[:12]}")


def installed(path: str, install: Callable[[str], None]) -> str:
    """Runs install(path) once, however many runners come at the same time."""
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path + ".lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(os.path.join(path, ".complete")):
            shutil.rmtree(path, ignore_errors=True)
            os.makedirs(path)
            install(path)
            with open(os.path.join(path, ".complete"), "w", encoding="ascii"):
                pass
    return path


def go_environment(optimized: bool = False) -> dict[str, str]:
    """For Go programs that are peers and judges: built quickly and alike, so that they share their packages. Figures need `optimized`."""
    compiler = "-dwarf=false" if optimized else "-N -l -dwarf=false"
    flags = f"-buildvcs=false '-gcflags=all={compiler}' -ldflags=-s"
    return {**os.environ, "GOFLAGS": flags, "GOTOOLCHAIN": "local", "CGO_ENABLED": "0", "GOGC": "400"}


def debian_package(name: str) -> str:
    """The folder with its files: unpacked and not installed, which would start its service."""
    def unpack(folder: str) -> None:
        subprocess.run(["apt-get", "download", "-qq", name], cwd=folder, check=True, capture_output=True, timeout=60)
        (package,) = glob.glob(os.path.join(folder, f"{name}_*.deb"))
        subprocess.run(["dpkg", "-x", package, folder], check=True, capture_output=True, timeout=60)

    return installed(cache(name), unpack)


def python_packages(kind: str, requirements: str) -> str:
    """A virtual environment with what the file lists. Raises CalledProcessError where that cannot be fetched."""
    # The environment links to its interpreter, and sys.executable may be a link in a clone that is removed later.
    python = os.path.realpath(sys.executable)

    def install(path: str) -> None:
        subprocess.run([python, "-m", "venv", path], check=True)
        pip = [os.path.join(path, "bin", "pip"), "install", "-q", "--disable-pip-version-check"]
        subprocess.run([*pip, "-r", requirements], check=True)

    return installed(cache(kind, requirements, python), install)
