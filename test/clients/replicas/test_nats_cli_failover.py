"""The `nats` tool writes and reads a stream, a bucket and an object store with 3 replicas while their leader fails."""

import os
import pathlib
import subprocess
import tempfile
import time
import unittest

from harness import wait_until
from harness.fault_cluster import PATIENCE, FaultCluster
from harness.peer import nats_tool
from harness.server import die_with_parent

CLI = nats_tool() or ""
STREAMS = ("S", "KV_keys", "OBJ_files")
FAULTS = ("kill", "pause", "silence")


@unittest.skipUnless(CLI, "no nats command line tool: set NATS_CLI or put `nats` in PATH")
class NatsTool(unittest.TestCase):
    def setUp(self) -> None:
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def launch(self, words: str, output: pathlib.Path) -> subprocess.Popen[bytes]:
        env = {**os.environ, "HOME": str(self.home), "XDG_CONFIG_HOME": str(self.home), "NO_COLOR": "1", "NATS_URL": self.url}
        with output.open("wb") as file:
            process = subprocess.Popen([CLI, *words.split()], stdin=subprocess.DEVNULL, stdout=file, stderr=subprocess.STDOUT,
                                       cwd=self.home, env=env, preexec_fn=die_with_parent)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def nats(self, words: str) -> str:
        """Repeats the command until it succeeds, as a script would while there is no leader."""
        output = self.home / "printed"
        try:
            wait_until(lambda: self.launch(f"--timeout 1s {words}", output).wait(PATIENCE) == 0, f"nats {words}", PATIENCE / 2)
        except AssertionError as e:
            e.add_note(output.read_text())
            raise
        return output.read_text()

    def write(self, word: str) -> None:
        (self.home / word).write_bytes(os.urandom(300_000))
        self.nats(f"pub --jetstream -H Nats-Msg-Id:{word} S {word}")
        self.nats(f"kv put keys {word} {word}")
        self.nats(f"object put files {word} --force --no-progress")
        for reader in self.readers:
            wait_until(lambda reader=reader: word in reader.read_text(), f"{word} in the output of {reader.name}", PATIENCE / 2)

    def test_across_a_kill_a_pause_and_a_partition(self) -> None:
        words = []
        with FaultCluster.of_test() as nodes:
            self.url = nodes.url("n1")
            for command in ("stream add S --subjects S --replicas 3 --defaults", "kv add keys --replicas 3", "object add files --replicas 3",
                            "consumer add S pull --pull --defaults", "consumer add S push --target pushed --ack explicit --wait 2s --defaults"):
                self.nats(command)
            commands = {"ephemeral": "sub --stream S --all --raw", "push": "consumer sub S push --raw", "watch": "kv watch keys"}
            self.readers = [self.home / name for name in commands]
            for reader in self.readers:
                self.launch(commands[reader.name], reader)
            for fault in FAULTS:
                words += [f"before-{fault}", f"during-{fault}"]
                nodes.lead_at("n2", *STREAMS)
                self.write(words[-2])
                with nodes.fault(fault, "n2"):
                    self.write(words[-1])
                    self.assertEqual(self.nats("consumer next S pull --count 2 --raw").split(), words[-2:])
            nodes.lead_at("n2", *STREAMS)
            for word in words:
                self.assertEqual(self.nats(f"kv get keys {word} --raw").strip(), word)
                self.nats(f"object get files {word} --output copy --force --no-progress")
                self.assertEqual((self.home / "copy").read_bytes(), (self.home / word).read_bytes())
            self.assertEqual([line for line in self.readers[0].read_text().split() if line in words], words)

    def test_the_options_of_troupe_across_a_kill(self) -> None:
        limit = "authorization { users: [{user: app, password: p, rate_limit: {msgs: 200}}] }\nno_auth_user: app\n"
        with FaultCluster.of_test(proxied=False, more=limit) as nodes:
            self.url = nodes.url("n1")
            options = "--metadata troupe.order_by=2 --metadata troupe.dead_letter=dead --metadata troupe.nak_backoff=true"
            for command in ("stream add JOBS --subjects jobs.* --retention work --replicas 3 --defaults",
                            "stream add DEAD --subjects dead --replicas 3 --defaults", "consumer add DEAD all --pull --defaults",
                            f"consumer add JOBS work --pull --backoff linear --backoff-min 1h --backoff-max 2h {options} --defaults",
                            "consumer edit JOBS work --metadata troupe.pinned=true -f", "consumer edit JOBS work --metadata team=a -f",
                            "kv add keys --replicas 3 --metadata troupe.linearizable=true", "kv put keys k before",
                            *(f"pub --jetstream -H Nats-Msg-Id:{job} jobs.{job[0]} {job}" for job in ("a1", "a2", "b1", "b2"))):
                self.nats(command)
            nodes.lead_at("n2", "JOBS", "DEAD", "KV_keys")
            self.assertIn("a1", self.nats("consumer next JOBS work --nak --raw"))
            with nodes.fault("kill", "n2"):
                self.assertIn("b1", self.nats("consumer next JOBS work --term --raw"))
                self.assertIn("b2", self.nats("consumer next JOBS work --raw"))
                self.assertIn("Troupe-Dead-Subject: jobs.b", self.nats("consumer next DEAD all"))
                self.nats("kv put keys k after")
                self.assertEqual(self.nats("kv get keys k --raw").strip(), "after")
                began = time.monotonic()
                self.nats("pub --quiet --count 400 paced x")
                self.assertGreater(time.monotonic() - began, 0.9)
