"""Runs the rounds of a random schedule until one fails.

Each round is a run of the tool on a scenario file, in a process of its own. Memory, descriptors and ports therefore do not add up,
and the file of a failed round is exactly what was run.
"""

import os
import shlex
import shutil
import subprocess
import sys
import tempfile

from local_process import die_with_parent

from . import schedule
from .layout import command
from .scenario import Reader
from .text import Problem, count, note, plain

MAX_SECONDS = 7 * 86400


def length(text: str) -> float:
    """Returns the seconds of the option --for."""
    try:
        return Reader({"for": text}, "--random").span("for", None, schedule.MIN_SECONDS, MAX_SECONDS) or 0
    except Problem:
        raise Problem(f"--for is a time from {schedule.MIN_SECONDS}s to {MAX_SECONDS // 3600}h, such as 10m, not {plain(text)!r}") from None


def run(tool: str, seed: int, seconds: float, parent: str | None, server: str, options: list[str]) -> int:
    """Returns the exit code. Each round gets `options` and a new folder in `parent`, which only a failed round keeps."""
    total = schedule.round_count(seconds)
    origin = f"--random --seed {seed} --for {seconds:.10g}s"
    print(f"{command('faults')} {origin}: {count(total, 'round')}", flush=True)
    for number, scenario in enumerate(schedule.rounds(seed, seconds), 1):
        print(f"\nround {number} of {total}: {scenario['nodes']} nodes, {scenario['workload']['replicas']} replicas", flush=True)
        path = save(f"# Round {number} of {origin}\n{schedule.to_toml(scenario)}", parent, f"troupe-faults-{seed}-{number}-")
        folder = os.path.dirname(path)
        logs = os.path.join(folder, "nodes")
        try:
            code = run_to_end([sys.executable, tool, path, "--server", server, "--dir", logs, *options])
        except KeyboardInterrupt:
            shutil.rmtree(folder, ignore_errors=True)
            raise
        if code:
            print(f"\nround {number} of seed {seed} {'could not be run to its end' if code == 2 else 'failed'}. Its logs and stores are in {logs}\n"
                  f"To run it again: {command('faults')} {shlex.join([path, '--server', server])}")
            return 2 if code == 2 else 1
        shutil.rmtree(folder)
    print(f"\nseed {seed}: {count(total, 'round')} passed")
    return 0


def save(text: str, parent: str | None, prefix: str) -> str:
    """Writes a scenario into a new folder, and returns its path."""
    try:
        if parent:
            os.makedirs(parent, exist_ok=True)
        path = os.path.abspath(os.path.join(tempfile.mkdtemp(prefix=prefix, dir=parent or None), "scenario.toml"))
        with open(path, "w", encoding="utf-8") as f:
            f.write(text)
    except OSError as e:
        raise Problem(f"the folder {plain(parent or tempfile.gettempdir())} cannot be used: {e.strerror}. --dir names another one") from None
    return path


def run_to_end(argv: list[str]) -> int:
    """The child has its own session, so an interrupt reaches it only once, from here, and it can stop its nodes."""
    with subprocess.Popen(argv, stdin=subprocess.DEVNULL, start_new_session=True, preexec_fn=die_with_parent) as child:
        try:
            return child.wait()
        except KeyboardInterrupt:
            note("stopping the nodes")
            child.terminate()
            child.wait()
            raise
