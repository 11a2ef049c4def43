"""From the earlier release to this build and back, node by node, without a failed publish."""

import re
import subprocess
import sys
import unittest

from old_release import LEVEL, RELEASE, TREE
from release_case import NEW, NODES, OLD, ReleaseCase

# isort: split
from faults.cluster import Cluster
from faults.upgrade import LocalUpgrade, runs
from harness import wait_until
from harness.fault_cluster import PATIENCE
from harness.server import die_with_parent


class Upgrade(ReleaseCase):
    def replace(self, name: str, binary: str) -> None:
        """The node leads every group first, so that its lame duck mode has to hand all of them over."""
        self.lead_all_at(name)
        self.add_stream(at=self.nodes.others(name)[0])
        LocalUpgrade(self.cluster, [binary] * len(NODES)).replace(name)
        self.wait_recovered()

    def wait_releases(self, older: list[str]) -> None:
        """Until /statusz of n1, which runs this build, shows them."""
        def is_shown() -> bool:
            status = self.page("n1", "statusz")
            shown = {member["name"]: member.get("release") for member in status["jetstream"]["releases"]["members"] if member["up"]}
            return shown == {name: RELEASE if name in older else status["version"] for name in NODES}

        wait_until(is_shown, f"release {RELEASE} on just {older}", PATIENCE)

    def own_level(self) -> int:
        """The highest level of this build, as n1 shows it."""
        return next(member["level"] for member in self.page("n1", "statusz")["jetstream"]["releases"]["members"] if member["name"] == "n1")

    def assert_level_is_held_by(self, older: list[str]) -> None:
        self.wait_releases(older)
        releases = self.page("n1", "statusz")["jetstream"]["releases"]
        self.assertEqual(releases["level"], LEVEL)
        obstacle = releases["upgrade"]["obstacle"]
        for text in (obstacle, self.cluster_upgrade("n1", code=1)):
            self.assertCountEqual(re.findall(rf'"(\w+)" runs {re.escape(RELEASE)}', text), older, text)

    def test_there_and_back(self) -> None:
        steps = [(name, NEW) for name in NODES] + [(name, OLD) for name in reversed(NODES)]
        for (name, binary), count in zip(steps, (2, 1, 0, 1, 2, 3), strict=True):
            self.replace(name, binary)
            older = [node.name for node in self.cluster.nodes if runs(node, OLD)]
            self.assertEqual(len(older), count)
            if older and older != NODES:
                self.assert_level_is_held_by(older)
        self.audit()

    def test_with_the_tool(self) -> None:
        command = [sys.executable, TREE / "deploy" / "rolling-upgrade", "--jetstream", "--dir", self.cluster.folder, "--server", NEW,
                   "--no-spread"]  # spreading disconnects clients that wait for answers
        try:
            done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=5 * PATIENCE, preexec_fn=die_with_parent)
        finally:
            self.nodes.deaths()  # reaps the processes that the tool has replaced
            self.cluster.nodes[:] = Cluster.load(self.cluster.folder).nodes
        print(done.stdout)
        self.assertEqual(done.returncode, 0)
        self.assertEqual(done.stdout.count(" 0 failed; read from n1, n2, n3"), 2)
        self.wait_releases(older=[])
        self.assertEqual("troupe cluster upgrade" in done.stdout, "upgrade" in self.page("n1", "statusz")["jetstream"]["releases"])
        level = self.own_level()
        self.assertIn(f"protocol level {level}{' now' if level > LEVEL else ''}", self.cluster_upgrade("n1", code=0))
        self.add_stream(at="n1")
        self.wait_recovered()
        self.audit()


if __name__ == "__main__":
    unittest.main()
