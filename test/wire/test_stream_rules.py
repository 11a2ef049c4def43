"""Rules of consumers, sources and streams that show in a long life: kills, slow workers, limits."""

import os
import unittest

from harness.consumers import LONG, MS, SECOND, ConsumerCase
from harness.jetstream import header
from harness.server import is_troupe, run_binary, server_binary
from harness.three_nodes import is_replicated

only_troupe = unittest.skipUnless(is_troupe(server_binary()), "nats-server 2.15.3 differs")


class Consumers(ConsumerCase):
    @only_troupe
    def test_an_update_cannot_take_the_jobs_of_another_consumer(self) -> None:
        self.stream(retention="workqueue")
        self.consumer(filter_subject="s.a")
        self.consumer("D", filter_subject="s.b")
        self.assertEqual(self.try_consumer()["error"]["err_code"], 10099)
        self.a.api("CONSUMER.DELETE.S.D")
        self.consumer()

    @only_troupe
    def test_acks_by_flow_control_keep_their_heartbeat(self) -> None:
        self.stream()
        push = {"ack_policy": "flow_control", "deliver_subject": "d"}
        for wrong in (999 * MS, 61 * SECOND):
            self.assertEqual(self.try_consumer(idle_heartbeat=wrong, **push)["error"]["err_code"], 10052)
        self.assertEqual(self.consumer(idle_heartbeat=60 * SECOND, **push)["config"]["idle_heartbeat"], 60 * SECOND)

    def test_no_wait_ends_at_a_heartbeat_when_too_many_acks_are_pending(self) -> None:
        self.stream("abc")
        self.consumer(max_ack_pending=2)
        r = self.reader().pull(batch=9, no_wait=True, expires=LONG, idle_heartbeat=100 * MS)
        self.assertEqual([d.status for d in r.take(3)], ["", "", "404 No Messages"])


@only_troupe
class SlowWorker(ConsumerCase):
    config = "jetstream: enabled\nmax_pending: 4MB\nwrite_deadline: 100s\nslow_consumer_policy: pace\n"

    def test_the_others_go_on_and_it_stays(self) -> None:
        self.stream(storage="memory")
        # A route takes 48 MiB, and its sockets more, until the reader's server asks for a pause.
        batch = 900 if is_replicated() else 150
        for _ in range(batch + 50):
            self.a.publish("s.a", "x" * 100_000)
        self.consumer(ack_wait=LONG)
        slow, fast = self.reader(rcvbuf=65536), self.reader()
        slow.pull(batch=batch)
        self.await_waiting(1)
        for _ in range(10):
            fast.pull(batch=5).take(5)
        self.assertEqual(self.info()["num_waiting"], 1)
        self.assertEqual({d.status for d in slow.take(batch)}, {""})


class Streams(ConsumerCase):
    def test_only_the_info_has_a_cluster_block(self) -> None:
        config = self.a.create("S")
        answers = [config, self.a.api("STREAM.UPDATE.S", config["config"]), self.a.api("STREAM.LIST")["streams"][0],
                   self.a.api("STREAM.INFO.S")]
        self.assertEqual(["cluster" in one for one in answers], [is_replicated()] * 3 + [True])

    def test_the_subject_of_a_rollup_is_a_filter(self) -> None:
        self.stream("ab", allow_rollup_hdrs=True)
        self.a.publish("s.a.b")
        self.a.publish("s.*", "", header(Nats_Rollup="sub"))
        self.assertEqual((self.state()["messages"], self.state()["first_seq"]), (2, 3))

    def test_a_store_dir_that_is_a_file(self) -> None:
        path = os.path.join(self.folder(), "file")
        with open(path, "w", encoding="ascii"):
            pass
        ended = run_binary("-js", "-sd", path, "-a", "127.0.0.1", "-p", "-1")
        self.assertEqual(ended.returncode, 1)
        self.assertIn(b"storage directory is not a directory", ended.stderr)


class FullServer(ConsumerCase):
    config = "jetstream { max_file_store: 100KB }\n"

    def test_the_log_names_the_limit(self) -> None:
        self.stream()
        self.assertIn("error", [self.a.publish("s.a", "x" * 60_000) for _ in range(3)][-1])
        self.node.wait_log("JetStream file resource limits exceeded for server")


@only_troupe
class Copies(ConsumerCase):
    def test_a_confirmed_job_is_not_copied_again_after_a_kill(self) -> None:
        self.stream()
        self.a.create("JOBS", retention="workqueue", sources=[{"name": "S"}])
        self.consumer(stream="JOBS")
        for letter in "abc":
            r = self.reader().pull("JOBS.C")
            self.fill(letter)
            job = r.next()
            self.assertEqual(job.subject, f"s.{letter}")
            self.ack(job)
            self.restart(kill=True)

    def test_a_mirror_says_that_its_origin_was_created_anew(self) -> None:
        self.stream("ab")
        self.a.create("M", mirror={"name": "S"})
        self.await_messages(2, "M")
        self.a.api("STREAM.DELETE.S")
        self.stream("cde")
        self.restart()
        self.node.wait_log("has stopped mirroring")
        self.assertIn("created anew", self.a.api("STREAM.INFO.M")["mirror"]["error"]["description"])
        self.assertEqual(self.state("M")["messages"], 2)
        self.a.api("STREAM.PURGE.S", {"seq": 3})
        self.await_messages(3, "M")
