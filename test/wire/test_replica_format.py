"""The stores of three nodes in format 2. The archive is never written again: a failure here is a broken promise."""

import json
import pathlib
import subprocess
import unittest

from harness.jetstream import header
from harness.replica_case import ON, ReplicaCase
from harness.server import is_troupe, server_binary
from harness.stored import streams_of

ARCHIVE = pathlib.Path(__file__).parent / "golden/stores/format-2.tar.gz"
CONFIGS = [ON, ON, "jetstream { key: first-store-key }\n"]


@unittest.skipUnless(is_troupe(server_binary()), "the files of Troupe")
class Released(ReplicaCase):
    def test_each_replica_has_all(self) -> None:
        nodes = self.plan(CONFIGS)
        folder = pathlib.Path(nodes[0].store).parent
        subprocess.run(["tar", "-xzf", ARCHIVE, "-C", folder], check=True)
        expected = json.loads((folder / "expected.json").read_text())
        self.cluster.start()
        for node in nodes:
            for stream in ("S", "JOBS"):
                self.lead(node, stream)
            self.assertEqual(streams_of(self.at(node)), expected, node)
        self.assertNotRegex(self.cluster.log(), r"\[ERR\] (?!Error trying to connect)|copies what it lacks")
        a = self.at(nodes[0])
        self.assertEqual(a.publish("s.new")["seq"], expected["S"]["state"][3] + 1)
        self.assertEqual(a.publish("s.a", "", header(Nats_Msg_Id="first"))["seq"], 1)
