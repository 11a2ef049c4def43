"""Builds the release that OLD_RELEASE names from the git history, once for all clones. As a program it prints the binary's path."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

TREE = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TREE / "test" / "wire"))

from harness import toolbox  # noqa: E402

RELEASES = {"0.1.0": ("221aea66", 1), "0.2.0": ("2f805e08", 2)}  # commit and protocol level, oldest first
RELEASE = os.environ.get("OLD_RELEASE", "0.1.0")
COMMIT, LEVEL = RELEASES[RELEASE]
SKIPPED = 77


def build(folder: str) -> None:
    git = ["git", "-C", str(TREE)]
    if not shutil.which("git") or subprocess.run([*git, "cat-file", "-e", COMMIT + "^{commit}"]).returncode:
        print(f"skipped: no git history with release {RELEASE} ({COMMIT}); a full clone has it")
        sys.exit(SKIPPED)
    with tempfile.TemporaryDirectory(dir=folder) as source:
        subprocess.run(["tar", "-x", "-C", source], input=subprocess.check_output([*git, "archive", COMMIT]), check=True)
        debians_tools = {**os.environ, "PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}  # as it was released
        debians_tools.pop("CXX", None)
        subprocess.run([f"{source}/deploy/run", "--version"], env=debians_tools, stdin=subprocess.DEVNULL, stdout=sys.stderr, check=True)
        shutil.move(f"{source}/build/release/troupe", folder)


def binary() -> str:
    """Ends the process as a skipped test if neither the cache nor the history has the release."""
    return os.path.join(toolbox.installed(toolbox.cache(f"release-{COMMIT}"), build), "troupe")


if __name__ == "__main__":
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))  # other tests run beside the build
    print(binary())
