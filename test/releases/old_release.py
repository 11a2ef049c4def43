"""Builds the previous release from the git history, once for all clones. As a program it prints the binary's path."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

TREE = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TREE / "test" / "wire"))

from harness import toolbox  # noqa: E402

RELEASE, COMMIT, LEVEL = "0.3.0", "aa285a15", 3
SKIPPED = 77


def build(folder: str) -> None:
    git = ["git", "-C", str(TREE)]
    if not shutil.which("git") or subprocess.run([*git, "cat-file", "-e", COMMIT + "^{commit}"]).returncode:
        print(f"skipped: no git history with release {RELEASE} ({COMMIT}); a full clone has it")
        sys.exit(SKIPPED)
    with tempfile.TemporaryDirectory(dir=folder) as source:
        subprocess.run(["tar", "-x", "-C", source], input=subprocess.check_output([*git, "archive", COMMIT]), check=True)
        # The quick build behaves alike, and compiles in half the time.
        subprocess.run([f"{source}/deploy/run", "--quick", "--version"], stdin=subprocess.DEVNULL, stdout=sys.stderr, check=True)
        for name in ("troupe", "gcc_runtime"):  # the server finds GCC's libraries beside itself
            shutil.move(f"{source}/build/quick/{name}", folder)


def binary() -> str:
    """Ends the process as a skipped test if neither the cache nor the history has the release."""
    return os.path.join(toolbox.installed(toolbox.cache(f"release-{COMMIT}"), build), "troupe")


if __name__ == "__main__":
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))  # other tests run beside the build
    print(binary())
