"""Runs the files of deploy/scenarios as they ship."""

import json
from typing import Any

from tools import TREE, ToolCase, server_binary


class ScenarioCase(ToolCase):
    seconds = 150  # an audit waits for each replica that does not recover

    def play(self, name: str) -> Any:
        self.run_tool("faults", f"{TREE}/deploy/scenarios/{name}.toml", "--server", server_binary(),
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
