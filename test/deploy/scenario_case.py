"""Runs the files of deploy/scenarios as they ship."""

import json
import sys
import unittest
from typing import Any

from tools import TREE, ToolCase, server_binary

sys.path.insert(0, f"{TREE}/deploy/lib")

from faults.disk import syscalls  # noqa: E402
from faults.scenario import DRIVE_FAULTS, load  # noqa: E402
from faults.text import Problem  # noqa: E402


def need_seccomp() -> None:
    """Skips the test on a kernel that is too old, such as that of a container's host."""
    try:
        syscalls.check_support()
    except Problem as problem:
        print(f"skipped: {problem}", flush=True)
        raise unittest.SkipTest(str(problem)) from None


class ScenarioCase(ToolCase):
    seconds = 150  # an audit waits for each replica that does not recover

    def play(self, name: str) -> Any:
        path = f"{TREE}/deploy/scenarios/{name}.toml"
        if any(fault.kind in DRIVE_FAULTS for fault in load(path).faults):
            need_seccomp()
        self.run_tool("faults", path, "--server", server_binary(),
                      "--out", self.path("report.json"), "--html", self.path("report.html"))
        with open(self.path("report.json"), encoding="utf-8") as f:
            return json.load(f)

    def survives(self, name: str, replicas: int) -> Any:
        report = self.play(name)
        for workload in report["timeline"]["leaders"]:
            self.assertEqual(len(report[workload]["replicas_read"]), replicas, report[workload])
            self.assertGreater(report[workload]["pubacks"], 10)
        self.assertTrue(report["timeline"]["leaders"]["jetstream"])
        return report
