"""Random sessions and command lines: Troupe held to a running Go server. DIFFERENTIAL_SEEDS="1-500" runs more of them."""

import os

from differential import command_line, compare, configs, known, script
from differential.sessions import session
from harness import server_binary
from harness.peer import recent_go_server
from test_differential import Folder

FIRST, LAST = (int(n) for n in os.environ.get("DIFFERENTIAL_SEEDS", "101-115").split("-"))


class Live(Folder):
    def setUp(self):
        super().setUp()
        self.peer = recent_go_server()
        if not self.peer:
            self.skipTest("no Go server: set NATS_SERVER or install Go")

    def sessions(self, setting):
        with compare.Pair(setting, server_binary(), self.peer) as pair:
            for seed in range(FIRST, LAST + 1):
                steps = session(setting, seed)
                if not pair.difference(steps):
                    continue
                steps, accounts = pair.shortest(steps)
                self.fail(f"{setting.name}, seed {seed}:\n{compare.show(steps, accounts or ({}, {}))}\n"
                          f"to replay:\n{script.dump(setting.name, steps)}")

    def test_sessions(self):
        for setting in configs.ALL.values():
            with self.subTest(config=setting.name):
                self.sessions(setting)

    def test_command_lines(self):
        for seed in range(FIRST * 10, LAST * 10):
            args = command_line.arguments(seed)
            with self.subTest(args=args):
                ours, theirs = (command_line.outcome(binary, args, self.dir) for binary in (server_binary(), self.peer))
                self.assertEqual(known.plain(ours), known.plain(theirs))
