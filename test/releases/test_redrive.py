"""The letters of the earlier release go back in a mixed cluster, and after the rise of the level."""

import signal
import subprocess
import unittest

from release_case import NEW, OLD

# isort: split
from harness import run_binary, wait_until
from harness.commands import command, texts
from harness.jetstream import header
from harness.letters import kill_jobs
from harness.replica_case import ON, ReplicaCase


class Redrive(ReplicaCase):
    def test_a_job_dies_at_each_level(self) -> None:
        new, *old = self.plan([ON] * 3)
        for node in old:
            node.binary = OLD
        self.cluster.start()
        a = self.at(new)
        for name in ("S", "DEAD"):
            self.stream(name, allow_msg_ttl=True)
            self.lead(old[0], name)
        for name in "ABC":
            a.consumer(name, metadata={"troupe.dead_letter": "dead.s"})
        a.insist("s.a", "job", header(Nats_Msg_Id="1", Nats_TTL="1h"))

        def die_at_a_and_b() -> None:
            for name in "ABC":
                (job,) = self.reader(new).drain(f"S.{name}")
                a.ask(job.reply, "+ACK" if name == "C" else "+TERM")
            wait_until(lambda: a.insist("$JS.API.STREAM.INFO.DEAD")["state"]["messages"] == 2, "the letters")

        die_at_a_and_b()
        self.assertIn("all consumers and subscribers get", str(command(new.server, "redrive", "DEAD")))
        die_at_a_and_b()
        for node in old:
            node.stop()
            node.binary = NEW
            self.cluster.start(node)
        self.assertEqual(run_binary("cluster", "upgrade", str(new.server.pid)).returncode, 0)
        self.assertEqual(texts(command(new.server, "redrive", "DEAD"), "warning"), {})
        job = {"Nats-Msg-Id": "1", "Nats-TTL": "1h", "Troupe-Redriven": "true"}
        self.assertEqual([[one.headers for one in self.reader(new).drain(f"S.{name}")] for name in "ABC"], [[job], [job], []])

    def test_the_level_rises_during_a_redrive(self) -> None:
        node, _, old = self.plan([ON] * 3)
        old.binary = OLD
        self.cluster.start()
        for name in ("S", "DEAD"):
            self.stream(name)
        old.stop()
        old.binary = NEW
        self.cluster.start(old)
        a, pid = self.at(node), str(node.server.pid)
        a.consumer(metadata={"troupe.dead_letter": "dead.s"})
        kill_jobs(a, 1000)

        def count(stream: str) -> int:
            return int(a.insist(f"$JS.API.STREAM.INFO.{stream}")["state"]["messages"])

        self.assertIn("in none of the saved", str(command(node.server, "backup", self.folder())))
        redrive = subprocess.Popen([NEW, "redrive", "DEAD", pid])
        self.addCleanup(redrive.wait)
        self.addCleanup(redrive.kill)
        wait_until(lambda: count("DEAD") < 1000, "the first job")
        redrive.send_signal(signal.SIGSTOP)
        self.assertGreater(count("DEAD"), 2)
        self.assertEqual(run_binary("cluster", "upgrade", pid).returncode, 0)
        to = self.folder()
        self.assertNotIn("in none of the saved", str(command(node.server, "backup", to)))
        redrive.send_signal(signal.SIGCONT)
        self.assertEqual((redrive.wait(120), count("S"), count("DEAD")), (0, 2000, 0))
        self.assertIn("$G S", texts(command(node.server, "backup", to, "--stream", "DEAD"), "saved"))


if __name__ == "__main__":
    unittest.main()
