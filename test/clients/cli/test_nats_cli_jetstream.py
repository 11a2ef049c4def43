"""JetStream through the `nats` tool: the tour of docs/guides/jetstream.md as it is printed, and `nats bench`."""

import os
import pathlib
import shlex
import subprocess
import tempfile
import unittest

from harness import Server
from test_nats_cli import CLI

PAGE = pathlib.Path(__file__).resolve().parents[3] / "docs/guides/jetstream.md"


@unittest.skipUnless(CLI, "no nats command line tool: set NATS_CLI or put `nats` in PATH")
class JetStream(unittest.TestCase):
    def setUp(self) -> None:
        self.home = self.enterContext(tempfile.TemporaryDirectory())
        self.server = self.enterContext(Server("-js", "-sd", self.home))

    def nats(self, words: str) -> str:
        env = {**os.environ, "HOME": self.home, "XDG_CONFIG_HOME": self.home, "NO_COLOR": "1", "NATS_TIMEOUT": "30s",
               "NATS_URL": f"nats://127.0.0.1:{self.server.port}"}
        done = subprocess.run([CLI, *shlex.split(words)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=120, env=env)
        self.assertEqual(done.returncode, 0, f"{words}: {done.stdout}")
        return done.stdout

    def test_the_tour(self) -> None:
        steps = PAGE.read_text().split("```shell-session\n")[1].split("```")[0].split("$ nats ")[1:]
        self.assertTrue(steps)
        for command, *shown in map(str.splitlines, steps):
            printed = self.nats(command)
            for line in shown:
                self.assertIn(line, printed)

    def test_bench_in_all_its_modes(self) -> None:
        for mode in ("js pub async s --create --maxbytes 10MB", "js pub sync s", "js consume", "js fetch", "js ordered", "js get sync",
                     "js get batch", "kv put --maxbytes 10MB", "kv get"):
            self.assertIn("msgs/sec", self.nats(f"bench {mode} --msgs 500 --no-progress"))
