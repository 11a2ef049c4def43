"""Runs a server under valgrind's callgrind, and reads its profiles."""

import pathlib
import re
import shlex
import subprocess

from nodes import PATIENCE


class Callgrind:
    """`launcher` stands in for the server's binary."""

    def __init__(self, binary: str, folder: pathlib.Path) -> None:
        self.folder, self.launcher, self.dumps = folder, folder / "server", 0
        self.pipes = f"--vgdb-prefix={folder}/vgdb"
        command = ["valgrind", "-q", "--tool=callgrind", "--fair-sched=yes", self.pipes, f"--callgrind-out-file={folder}/%p", binary]
        # Callgrind cannot follow the signals by which Go preempts.
        self.launcher.write_text(f'#!/bin/sh\n[ "$1" = -v ] && exec {shlex.quote(binary)} -v\n'
                                 f'GODEBUG=asyncpreemptoff=1 exec {shlex.join(command)} "$@"\n')
        self.launcher.chmod(0o755)

    def dump(self, pids: list[int]) -> list[bytes]:
        """The profile of each process since its last dump."""
        self.dumps += 1
        for pid in pids:
            done = subprocess.run(["vgdb", self.pipes, f"--pid={pid}", "dump"], capture_output=True, text=True, timeout=PATIENCE)
            if done.returncode:
                raise SystemExit(f"vgdb ended with {done.returncode}: {done.stderr}")
        return [(self.folder / f"{pid}.{self.dumps}").read_bytes() for pid in pids]


def total(profiles: list[bytes]) -> int:
    return sum(int(profile.rpartition(b"\ntotals:")[2]) for profile in profiles)


def calls(profiles: list[bytes], function: str) -> int:
    """How often the function of that qualified name was called."""
    count = 0
    for profile in profiles:
        if named := re.search(rb"^c?fn=(\(\d+\)) " + re.escape(function.encode()) + rb"\(", profile, re.M):
            count += sum(map(int, re.findall(rb"^cfn=" + re.escape(named[1]) + rb".*\ncalls=(\d+)", profile, re.M)))
    return count
