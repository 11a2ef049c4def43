"""Backups and restores at each step of an upgrade. They warn until they are private."""

import pathlib
import subprocess
import unittest

from release_case import NEW, OLD

# isort: split
from harness import run_binary
from harness.commands import command, texts
from harness.replica_case import ON, Caller, ReplicaCase


class Backups(ReplicaCase):
    def warnings(self, via: int, far: int) -> list[str]:
        """Of a backup and a restore through one node, of a stream on another."""
        to, server, a = str(pathlib.Path(self.folder()) / "backups"), self.cluster.nodes[via].server, self.at(self.cluster.nodes[far])
        self.stream(replicas=1, placement={"tags": [f"t{far}"]})
        a.store("s.a", "kept")
        lines = command(server, "backup", to)
        a.insist("$JS.API.STREAM.DELETE.S")
        lines += command(server, "restore", to)
        self.assertEqual((len(texts(lines, "restored")), a.bodies()), (1, {1: b"kept"}))
        a.insist("$JS.API.STREAM.DELETE.S")
        return [one["text"] for one in lines if one["event"] == "warning" and "private" in one["text"]]

    def test_during_an_upgrade(self) -> None:
        nodes = self.plan([ON + f"server_tags: [t{n}]\n" for n in range(3)])
        for node in nodes:
            node.binary = OLD
        self.cluster.start()
        for node in nodes:
            node.stop()
            node.binary = NEW
            self.cluster.start(node)
            self.assertEqual(["troupe cluster upgrade" in text for text in self.warnings(0, 2)], [True] * 2)
            self.assertEqual(["NOT private" in text for text in self.warnings(2, 0)], [True] * 2)
        self.assertEqual(run_binary("cluster", "upgrade", str(nodes[0].server.pid)).returncode, 0)
        self.assertEqual(self.warnings(0, 2), [])

    def test_the_earlier_command_is_private_at_this_server(self) -> None:
        server = self.start("")
        a = Caller(self, server)
        a.create("S", subjects=["s"])
        a.store("s")
        a.c.send("SUB > 90\r\n").read_to_fence()
        subprocess.run([OLD, "backup", str(pathlib.Path(self.folder()) / "backups"), str(server.pid)], check=True, timeout=60)
        self.assertEqual(a.c.read_to_fence(), [])


if __name__ == "__main__":
    unittest.main()
