"""The same random publishes and requests get the same answers from nats-server and Troupe.

STREAM_SEEDS=100-200 runs other scripts than the first ten.
"""

import os
import unittest

from harness import Server
from harness.jetstream import Asker, StreamCase
from harness.peer import recent_go_server
from harness.stream_script import StreamScript


@unittest.skipIf(recent_go_server() is None, "no recent Go server: set NATS_SERVER, or install Go")
class Differential(StreamCase):
    def test_random_scripts(self) -> None:
        reference = Server("-sd", self.folder(), config=self.config, binary=recent_go_server())
        self.addCleanup(reference.kill)
        servers = reference, self.start()
        for seed in range(*map(int, os.environ.get("STREAM_SEEDS", "0-10").split("-"))):
            expected, found = (list(StreamScript(Asker(self, server), seed).run(200)) for server in servers)
            for step, (theirs, ours) in enumerate(zip(expected, found, strict=True)):
                self.assertTrue(theirs == ours, f"seed {seed}, step {step}\nnats-server: {theirs}\nTroupe:      {ours}")


if __name__ == "__main__":
    unittest.main()
