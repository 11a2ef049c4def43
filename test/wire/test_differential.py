"""Random sessions and command lines: Troupe held to the recorded answers of the Go server.

`DIFFERENTIAL_GOLDEN=write NATS_SERVER=... run --server ... -m test_differential` writes the golden file anew.
"""

import json
import os
import shutil
import tempfile
import unittest

from differential import command_line, compare, configs, drive, golden, known, script
from differential.lines import PATIENCE
from harness import Server, server_binary
from harness.server import default_deadline, is_troupe

WRITING = os.environ.get("DIFFERENTIAL_GOLDEN") == "write"


class Folder(unittest.TestCase):
    def setUp(self):
        self.dir = tempfile.mkdtemp(prefix="wire-differential-")
        self.addCleanup(shutil.rmtree, self.dir, ignore_errors=True)
        command_line.prepare(self.dir)


class Golden(Folder):
    maxDiff = None

    def start(self, setting):
        server = Server(config=setting.config, monitor=True)
        self.addCleanup(server.stop)
        return server

    @unittest.skipUnless(WRITING, "the golden file is there; DIFFERENTIAL_GOLDEN=write writes it anew")
    def test_write(self):
        self.assertFalse(is_troupe(server_binary()), "the golden file is the Go server's")
        golden.written_by(self.start, server_binary(), self.dir)

    @unittest.skipIf(WRITING, "being written")
    def test_sessions(self):
        kept, known_sessions = golden.load(), 0
        for setting in configs.ALL.values():
            server = self.start(setting)
            for name, steps in golden.sessions(setting):
                if name not in kept:
                    continue
                known_sessions += 1
                patience = PATIENCE if "[silent]" in json.dumps(kept[name]) else default_deadline()
                account = known.forgive(drive.run(server, steps, patience), setting)
                if account != kept[name]:
                    with self.subTest(session=name):
                        self.fail(compare.show(steps, (account, kept[name])) + "\n" + script.dump(setting.name, steps))
        self.assertGreater(known_sessions, len(golden.SEEDS) * len(configs.ALL) // 2,
                           "the golden file is of other sessions: write it anew with the Go server")

    @unittest.skipIf(WRITING, "being written")
    def test_command_lines(self):
        kept = golden.load()
        for seed in golden.COMMAND_LINES:
            args = command_line.arguments(seed)
            with self.subTest(args=args):
                theirs = kept["command line/" + json.dumps(args)]
                self.assertEqual(known.plain(command_line.outcome(server_binary(), args, self.dir)), known.plain(tuple(theirs)))


if __name__ == "__main__":
    unittest.main()
