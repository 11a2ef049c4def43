"""Where a redriven job goes, and how often. test_jobs.py has the letters that `troupe redrive` refuses."""

import pathlib
import signal
import subprocess
import unittest

from harness import wait_until
from harness.commands import command
from harness.consumers import ConsumerCase, seqs
from harness.jetstream import header
from harness.letters import kill_jobs
from harness.reload_case import troupe_only
from harness.replica_case import ReplicaCase
from harness.server import DEADLINE, server_binary

LETTERS = {"troupe.dead_letter": "dead.s"}


@troupe_only
class OneServer(ConsumerCase):
    def begin(self, *consumers: str, **config: object) -> None:
        self.stream(**config)
        self.a.create("DEAD", subjects=["dead.>"])
        for name in consumers:
            self.consumer(name, metadata=LETTERS)

    def terminate(self, *consumers: str) -> None:
        for name in consumers:
            self.ack(self.reader().pull(f"S.{name}").next(), body="+TERM")
        self.await_messages(len(consumers), "DEAD")

    def test_a_job_comes_once_to_each_consumer_where_it_died(self) -> None:
        self.begin(*"ABC", retention="interest")
        self.fill("a")
        self.ack(*self.reader().drain())
        self.terminate(*"AB")
        command(self.node, "redrive", "DEAD")
        self.restart(kill=True)
        self.assertEqual([self.info(name)["num_pending"] for name in "ABC"], [1, 1, 0])
        for name, expected in (("C", []), ("A", [2]), ("B", [2])):
            got = self.reader().drain(f"S.{name}")
            self.assertEqual(seqs(got), expected)
            self.ack(*got)
        self.await_messages(0)

    def test_a_job_has_its_id_and_ttl_however_often_it_dies(self) -> None:
        self.begin("C", allow_msg_ttl=True, allow_rollup_hdrs=True)
        self.a.publish("s.a", "job", header(Nats_Msg_Id="1", Nats_TTL="1h", Nats_Rollup="all"))
        job = self.reader().pull().next()
        for _ in range(2):
            self.ack(job, body="+TERM")
            self.await_messages(1, "DEAD")
            command(self.node, "redrive", "DEAD")
            job = self.reader().pull().next()
            self.assertEqual(job.headers, {"Nats-Msg-Id": "1", "Nats-TTL": "1h", "Troupe-Own-Nats-Rollup": "all", "Troupe-Redriven": "true"})
        self.restart()
        self.assertTrue(self.a.publish("s.a", "job", header(Nats_Msg_Id="1", Troupe_Redriven="true"))["duplicate"])
        self.a.publish("dead.s", "", header(Troupe_Dead_Stream="S", Troupe_Dead_Consumer="C", Troupe_Dead_Subject="s.a", Troupe_Own_Nats_TTL="1s"))
        command(self.node, "redrive", "DEAD")
        self.await_messages(3)
        self.assertEqual(self.state()["last_seq"], 4)

    def test_no_subscriber_sees_a_job_but_its_stream_passes_it_on(self) -> None:
        self.begin("C", republish={"src": "s.>", "dest": "audit.>"})
        self.a.create("AUDIT", subjects=["audit.>"])
        self.a.create("M", mirror={"name": "S"})
        self.a.publish("s.a", "the secret")
        self.terminate("C")
        self.await_messages(1, "M")
        spies = [self.reader(subject) for subject in ("s.>", "$JS.API.>", "$JS.EVENT.>")]
        command(self.node, "redrive", "DEAD")
        for name in ("AUDIT", "M"):
            self.await_messages(2, name)
        self.assertEqual([op for spy in spies for op in spy.c.read_to_fence() if b"the secret" in op or b"REDRIVE" in op], [])

    def test_a_transformed_subject_needs_force_and_stays_as_it_is(self) -> None:
        self.begin("C", subject_transform={"src": "s.>", "dest": "s.x.>"})
        self.a.publish("s.a", "job")
        self.terminate("C")
        self.assertIn("--force", command(self.node, "redrive", "DEAD", code=1)[0]["text"])
        command(self.node, "redrive", "DEAD", "--origin", "S", "--force")
        self.assertEqual(self.reader().pull().next().subject, "s.x.a")

    def test_a_job_pushes_no_unfinished_one_out(self) -> None:
        for retention in ("workqueue", "limits"):
            for limit in ({"max_msgs": 2}, {"max_bytes": 2500}, {"max_msgs_per_subject": 2}):
                with self.subTest(retention=retention, limit=limit):
                    for name in ("S", "DEAD"):
                        self.a.api(f"STREAM.DELETE.{name}")
                    self.begin("C", retention=retention, **limit)
                    for n in (1, 2, 3):
                        self.a.publish("s.a", str(n).ljust(1000))
                        self.ack(self.reader().pull().next(), body="+TERM")
                        self.await_messages(n, "DEAD")
                    for code, expected in ((1, [1, 2]), (0, [3])):
                        command(self.node, "redrive", "DEAD", code=code)
                        jobs = self.reader().drain()
                        self.assertEqual([int(job.body) for job in jobs], expected)
                        self.ack(*jobs)

    def redrive_beside_c(self, **config: object) -> None:
        """Job 2 is for A, and C has yet to pass over it."""
        self.begin(*"AC", **config)
        self.fill("a")
        self.ack(*self.reader().drain())
        self.terminate("A")
        command(self.node, "redrive", "DEAD")

    def test_a_purge_that_keeps_a_job_hides_no_later_message(self) -> None:
        self.redrive_beside_c()
        self.a.api("STREAM.PURGE.S", {"keep": 1})
        self.fill("b")
        self.assertEqual((self.info()["num_pending"], seqs(self.reader().drain())), (1, [3]))

    def test_an_interest_stream_drops_the_job_of_a_deleted_consumer(self) -> None:
        self.redrive_beside_c(retention="interest")
        self.a.api("CONSUMER.DELETE.S.A")
        self.fill("b")
        self.ack(*self.reader().drain())
        self.await_messages(0)

    def test_a_client_cannot_make_the_call(self) -> None:
        self.stream("a")
        read_letters = b"\xff" * 9 + b"\x02\x00\x01\x01\x01>"
        self.assertEqual(self.a.ask("$JS.API.STREAM.REDRIVE.S", read_letters), self.a.ask("$JS.API.STREAM.UNKNOWN.S"))

    def test_a_stored_redrive_that_was_interrupted(self) -> None:
        """The archive is never written again. Job 2 is stored for A and B, and its two letters are still there."""
        self.node.stop()
        self.store = self.folder()
        subprocess.run(["tar", "-xzf", pathlib.Path(__file__).parent / "golden/stores/redriven-1.tar.gz", "-C", self.store], check=True)
        self.boot()
        self.assertEqual(command(self.node, "redrive", "DEAD")[-1]["text"], "2 dead letters sent back")
        self.assertEqual([seqs(self.reader().drain(f"S.{name}")) for name in "ABC"], [[2], [2], []])


@troupe_only
class Replicas(ReplicaCase):
    def test_two_commands_through_the_failover_of_both_streams(self) -> None:
        count = 6000
        via, leader, _ = self.form()
        a = self.at(via)
        self.stream(republish={"src": "s.>", "dest": "seen.>", "headers_only": True})
        self.stream("DEAD")
        a.consumer(metadata=LETTERS)
        kill_jobs(a, count)
        a.consumer("OTHER", deliver_policy="new")
        for name in ("S", "DEAD"):
            self.lead(leader, name)
        seen = self.reader(via, "seen.>")
        runs = [subprocess.Popen([server_binary(), "redrive", "DEAD", str(node.server.pid)], stdout=subprocess.PIPE) for node in self.others(leader)]
        for run in runs:
            self.addCleanup(run.kill)
        seen.c.read_op()
        leader.server.signal(signal.SIGSTOP)  # requests get no answer, and no route closes
        self.addCleanup(leader.kill)
        seen.c.close()
        for run in runs:
            text = run.communicate(timeout=12 * DEADLINE)[0]
            self.assertEqual(run.returncode, 0, text)
        self.kill(leader)
        self.assertEqual([a.insist(f"$JS.API.STREAM.INFO.{name}")["state"]["messages"] for name in ("S", "DEAD")], [2 * count, 0])
        self.assertEqual([a.api(f"CONSUMER.INFO.S.{name}")["num_pending"] for name in ("C", "OTHER")], [count, 0])

    def test_large_jobs_cross_routes_and_keep_their_consumer_when_the_stream_is_scaled(self) -> None:
        self.form()
        via = self.others(self.stream(replicas=1), self.stream("DEAD"))[0]
        a = self.at(via)
        a.consumer(metadata=LETTERS)
        kill_jobs(a, 1, 400_000, 1)
        a.store("s.a", "x" * (2**20 - 1000))
        a.ask(self.reader(via).pull().next().reply, "+TERM")
        wait_until(lambda: a.api("STREAM.INFO.DEAD")["state"]["messages"] == 2, "the letter")
        a.consumer("OTHER", deliver_policy="new")
        command(via.server, "redrive", "DEAD")
        self.assertNotIn("error", a.api("STREAM.UPDATE.S", {"name": "S", "subjects": ["s.>"], "num_replicas": 3}))
        wait_until(lambda: len(self.group().get("replicas", [])) == 2, "three replicas")
        self.lead(via)
        self.assertEqual([seqs(self.reader(via).drain(f"S.{name}")) for name in ("C", "OTHER")], [[3, 4], []])


if __name__ == "__main__":
    unittest.main()
