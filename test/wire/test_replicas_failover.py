"""A JetStream cluster loses nodes and gets them back: what was confirmed stays, and replicas end up equal."""

import glob
import pathlib
import random
import shutil
import signal
import unittest
from typing import Any

from harness import hpub, pub, wait_until
from harness.consumers import LONG, MS, seqs
from harness.jetstream import header
from harness.jetstream_accounts import code, next_json
from harness.jetstream_cluster import Node
from harness.reload_case import troupe_only
from harness.replica_case import ReplicaCase


def leads(node: Node) -> bool:
    """By its own monitoring: a request could go to a server that is paused."""
    accounts = node.server.json("/jsz?accounts=1&streams=1").get("account_details", [])
    return any(s["cluster"].get("leader") == node.name for account in accounts for s in account.get("stream_detail", []))


class LossCase(ReplicaCase):
    def assert_equal_replicas(self, stream: str = "S") -> Any:
        first, *rest = (self.content(node, stream) for node in self.cluster.nodes)
        for content in rest:
            self.assertTrue(content == first, f"{content[::2]}\n!= {first[::2]}, or the messages differ")
        return first


@troupe_only
class Failover(LossCase):
    def survives(self, end: str, **config: Any) -> None:
        """Each node in turn leads and ends."""
        nodes = self.form()
        self.stream(**config)
        self.at(nodes[0]).consumer()
        for turn, old in enumerate(nodes):
            self.lead(old)
            via = self.others(old)[0]
            a, r, first = self.at(via), self.reader(via), 3 * turn + 1
            once = header(Nats_Msg_Id=f"once-{turn}")
            self.assertEqual([a.insist("s.a", "once", once)["seq"], a.store("s.b")], [first, first + 1])
            acked, open_one = r.pull(batch=2).take(2)
            self.assertEqual(a.ask(acked.reply, "+ACK"), (b"", b""))
            waiting = self.reader(via).pull(expires=LONG)
            wait_until(lambda a=a: a.api("CONSUMER.INFO.S.C")["num_waiting"] == 1, "the waiting pull")
            if end == "pause":
                old.server.signal(signal.SIGSTOP)
            else:
                getattr(old, end)()
            wait_until(lambda old=old: any(leads(node) for node in self.others(old)), "another leader")
            if end == "pause":
                old.server.signal(signal.SIGCONT)
            self.assertIsNot(self.leader(via=via), old)
            self.assertEqual(a.insist("s.a", "again", once), {"stream": "S", "seq": first, "duplicate": True})
            stale, right = (a.insist("s.a", "", header(Nats_Expected_Last_Subject_Sequence=n)) for n in (first - 1, first))
            self.assertEqual((code(stale), right.get("seq")), (10071, first + 2))
            last = waiting.next()
            info = a.api("CONSUMER.INFO.S.C")
            self.assertEqual((info["ack_floor"]["stream_seq"], info["num_ack_pending"]), (first, 2))
            self.assertEqual((last.seq, last.deliveries), (first + 2, 1))
            self.assertEqual([a.ask(one.reply, "+ACK") for one in (open_one, last)], [(b"", b"")] * 2)
            if end != "pause":
                self.cluster.start(old)
        self.assertEqual(self.assert_equal_replicas()[0]["messages"], 9)

    def test_kill(self) -> None:
        self.survives("kill")

    def test_pause(self) -> None:
        self.survives("pause")

    def test_stop(self) -> None:
        self.survives("stop")

    def test_kill_of_a_memory_stream(self) -> None:
        self.survives("kill", storage="memory")

    def test_ids_without_a_message_outlive_a_rolling_restart_and_an_empty_disk(self) -> None:
        nodes = self.form()
        self.stream(retention="interest", duplicate_window=LONG)
        ids = [header(Nats_Msg_Id=f"{n:04000}") for n in range(400)]  # more than the head of a transfer takes
        self.assertEqual([self.at(nodes[0]).insist("s.a", "", one)["seq"] for one in ids], list(range(1, 401)))
        for node in nodes:
            node.stop()
            if node is nodes[-1]:
                shutil.rmtree(node.store)
            self.cluster.start(node)
            a = self.lead(node)
            for seq in (1, 200, 400):
                self.assertEqual(a.insist("s.a", "", ids[seq - 1]), {"stream": "S", "seq": seq, "duplicate": True})

    def test_ids_outlive_the_rolling_restart_of_a_pair(self) -> None:
        """A pair has no leader meanwhile, so the restarted node wins some of its streams."""
        nodes = self.form()
        names, once = [f"s{n}" for n in range(60)], header(Nats_Msg_Id="once")
        for name in names:
            self.stream(name, replicas=2, retention="interest", duplicate_window=LONG)
            self.at(nodes[0]).insist(name + ".a", "", once)
        for node in nodes * 2:
            node.stop()
            self.cluster.start(node)
        self.assertEqual([self.at(nodes[0]).insist(name + ".a", "", once)["seq"] for name in names], [1] * len(names))

    def test_each_confirmed_message_of_a_burst_outlives_the_leader(self) -> None:
        self.form()
        old = self.stream()
        via = self.others(old)[0]
        c = self.client(via.server).send("SUB ack.* 1\r\n")
        c.send(b"".join(pub("s.a", str(n), f"ack.{n}") for n in range(300)))
        confirmed = [next_json(c)]
        c.send(b"".join(pub("s.a", str(n), f"ack.{n}") for n in range(300, 600)))
        self.kill(old)
        confirmed += [next_json(c) for _ in range(599)]
        last = self.at(via).store("s.end")
        self.cluster.start(old)
        stored = self.assert_equal_replicas()[1]
        self.assertEqual([stored[ack["seq"]].decode() for _, ack in confirmed], [to.removeprefix("ack.") for to, _ in confirmed])
        self.assertEqual((len(stored), len(set(stored.values()))), (last, last))

    def test_a_paused_leader_confirms_nothing_that_the_others_lack(self) -> None:
        self.form()
        old = self.stream()
        via = self.others(old)[0]
        self.at(via).store("s.a", "before")
        c = self.client(old.server, headers=True).send("SUB ack 1\r\n").fence()
        old.server.signal(signal.SIGSTOP)
        via.server.wait_log(f'node "{old}" is down')
        self.assertIsNot(self.leader(via=via), old)
        c.send(hpub("s.a", header(Nats_Expected_Last_Sequence=1), "stale", "ack"))
        self.assertEqual(self.at(via).store("s.a", "after"), 2)
        old.server.signal(signal.SIGCONT)
        self.cluster.await_health()
        self.assertEqual(self.assert_equal_replicas()[1], {1: b"before", 2: b"after"})
        self.assertEqual([op for op in c.read_to_fence() if b'"error"' not in op], [])

    def test_a_leader_without_a_quorum_does_not_deny_its_deleted_stream(self) -> None:
        """It cannot know whether the name had a new stream before the call came."""
        self.form(size=5)
        old = self.stream()
        replicas = [old] + [self.named(peer["name"]) for peer in self.group()["replicas"]]
        if (head := self.named(old.meta()["leader"])) in replicas:
            self.lead(old := head)
        c = self.client(old.server).send("SUB info 1\r\n").fence()
        for node in set(replicas) - {old}:
            node.server.signal(signal.SIGSTOP)
            self.addCleanup(node.server.signal, signal.SIGCONT)
        c.send(pub("$JS.API.STREAM.PURGE.S", "", "info") + pub("$JS.API.STREAM.DELETE.S", "", "ignored"))
        self.assertEqual(code(next_json(c)[1]), 10008)

    def test_the_next_leader_takes_over_timers_copies_and_push_consumers(self) -> None:
        self.form()
        old = self.stream(allow_msg_ttl=True)
        via = self.others(old)[0]
        a, pushed = self.at(via), self.reader(via, "push")
        a.create("MIRROR", mirror={"name": "S"}, allow_msg_ttl=True, num_replicas=3)
        a.create("JOBS", sources=[{"name": "S"}], retention="workqueue", num_replicas=3)
        a.consumer(deliver_subject="push", filter_subject="s.a")
        a.consumer("WORKER", "JOBS")
        a.store("s.a", "one")
        job = self.reader(via).pull("JOBS.WORKER").next()
        self.assertEqual([a.ask(one.reply, "+ACK") for one in (job, pushed.next())], [(b"", b"")] * 2)
        for name in ("MIRROR", "JOBS"):
            self.lead(old, name)
        a.insist("s.brief", "two", header(Nats_TTL="1s"))
        a.consumer("IDLE", inactive_threshold=1000 * MS)
        self.kill(old)
        a.store("s.a", "three")
        self.assertEqual(pushed.next().body, b"three")
        wait_until(lambda: a.api("CONSUMER.NAMES.S")["consumers"] == ["C"], "the end of the idle consumer")
        wait_until(lambda: a.bodies() == a.bodies("MIRROR") == {1: b"one", 3: b"three"}, "the expiry and the mirror")
        wait_until(lambda: b"three" in a.bodies("JOBS").values(), "the source")
        self.assertIn(list(a.bodies("JOBS").values()), ([b"two", b"three"], [b"three"]))

    def test_copies_go_on_when_only_the_leader_of_their_origin_ends(self) -> None:
        self.form()
        old = self.stream()
        via = self.others(old)[0]
        a = self.at(via)
        a.create("MIRROR", mirror={"name": "S"}, num_replicas=3)
        a.create("COPY", sources=[{"name": "S"}], num_replicas=3)
        for name in ("MIRROR", "COPY"):
            self.lead(via, name)
        self.at(old).c.send(b"".join(pub("s.a", str(n)) for n in range(200)))
        self.at(old).store("s.a")
        self.kill(old)
        last = a.store("s.a", "last")
        wait_until(lambda: [a.api(f"STREAM.INFO.{name}")["state"]["last_seq"] for name in ("MIRROR", "COPY")] == [last] * 2, "the copies")
        self.assertTrue(a.bodies() == a.bodies("MIRROR") == a.bodies("COPY"))

    def test_a_watcher_goes_on_after_a_handover_and_sees_a_gap_after_a_kill(self) -> None:
        self.form()
        via = self.stream()
        a, pushed = self.at(via), self.reader(via, "push")
        a.consumer(durable_name="", deliver_subject="push", ack_policy="none", ack_wait=0, mem_storage=True, num_replicas=1)

        def deliveries(count: int) -> list[tuple[int, int]]:
            for _ in range(count):
                a.store("s.a")
            return [(one.seq, one.consumer_seq) for one in pushed.take(count)]

        self.assertEqual(deliveries(5), [(n, n) for n in range(1, 6)])
        self.lead(leader := self.others(via)[0])
        self.assertEqual(deliveries(5), [(n, n) for n in range(6, 11)])
        self.kill(leader)
        a.store("s.a")
        again = pushed.take(4)  # the leader has logged its first two deliveries
        self.assertEqual([one.seq for one in again], [8, 9, 10, 11])
        self.assertGreater(again[0].consumer_seq, 11)

    def test_the_catalog_outlives_the_meta_leader(self) -> None:
        nodes = self.form()
        self.stream("A")
        old = self.named(nodes[0].meta()["leader"])
        self.kill(old)
        self.stream("B")
        self.cluster.start(old)
        self.assertEqual([self.at(node).api("STREAM.NAMES")["streams"] for node in nodes], [["A", "B"]] * 3)

    def test_restart_of_all_nodes(self) -> None:
        nodes = self.form()
        for name, replicas, storage in (("S", 3, "file"), ("T", 1, "file"), ("M", 3, "memory")):
            self.stream(name, replicas, storage=storage)
            self.at(nodes[0]).consumer(stream=name)
        for seq, end in enumerate((self.cluster.stop, self.cluster.kill), 1):
            a = self.at(nodes[seq])
            self.assertEqual([a.store(f"{name}.a") for name in "stm"], [seq, seq, 1])
            for name in "ST":
                (delivery,) = self.reader(nodes[0]).drain(f"{name}.C")
                self.assertEqual((delivery.seq, a.ask(delivery.reply, "+ACK")), (seq, (b"", b"")))
            end()
            self.cluster.start()
            self.assertEqual([self.at(nodes[0]).api(f"CONSUMER.INFO.{name}.C")["ack_floor"]["stream_seq"] for name in "ST"], [seq] * 2)
        self.assertEqual(len(self.assert_equal_replicas()[1]), 2)


@troupe_only
class PassedRequests(LossCase):
    """The node of entry has passed requests to a leader that does not answer."""

    def setUp(self) -> None:
        self.form()
        self.old = self.stream()
        self.via = self.others(self.old)[0]
        self.at(self.via).store("s.a")
        self.at(self.via).consumer()
        self.await_current()
        self.c = self.client(self.via.server, headers=True).send("SUB r.> 1\r\n")
        self.old.server.signal(signal.SIGSTOP)
        wait_until(lambda: all(stat.read_text().rpartition(") ")[2][0] == "T"
                               for stat in pathlib.Path(f"/proc/{self.old.server.pid}/task").glob("*/stat")), "the pause")
        calls = {"STREAM.PURGE.S": "", "CONSUMER.DELETE.S.C": "", "STREAM.MSG.GET.S": '{"seq":1}', "CONSUMER.INFO.S.C": ""}
        self.c.send(b"".join(pub(f"$JS.API.{call}", body, f"r.{call}") for call, body in calls.items()))
        # The router itself refuses this one, once it has passed on those before it.
        self.c.send(hpub("$JS.API.STREAM.INFO.S", header(Nats_Required_Api_Level=999), "", "r.last"))
        self.assertEqual(next_json(self.c)[0], "r.last")

    def check_answers(self) -> None:
        self.assertEqual({to: code(answer) for to, answer in (next_json(self.c) for _ in range(4))},
                         {"r.STREAM.PURGE.S": 10008, "r.CONSUMER.DELETE.S.C": 10008, "r.STREAM.MSG.GET.S": None, "r.CONSUMER.INFO.S.C": None})

    def test_a_leader_that_wakes_up_gives_no_second_answer(self) -> None:
        self.check_answers()
        self.old.server.signal(signal.SIGCONT)
        self.cluster.await_health()
        self.lead(self.old)
        self.at(self.via).insist("$JS.API.STREAM.INFO.S")  # behind the late answers
        self.assertEqual(self.c.read_to_fence(), [])

    def test_no_change_is_repeated_after_the_end_of_the_leader(self) -> None:
        self.old.kill()
        self.check_answers()
        state = self.at(self.via).insist("$JS.API.STREAM.INFO.S")["state"]
        self.assertEqual((state["messages"], state["consumer_count"]), (1, 1))


@troupe_only
class CatchUp(LossCase):
    def setUp(self) -> None:
        self.form("jetstream { max_file: 32MB }\n")  # the log keeps eight parts of 1 MiB
        self.leading = self.stream(max_msgs=60)
        self.a, self.late = self.at(self.leading), self.others(self.leading)[0]
        for name in ("C", "GONE"):
            self.a.consumer(name)
        for n in range(20):
            self.a.store("s.old", str(n))
        self.await_current()

    def outrun_the_log(self) -> None:
        parts = f"{self.leading.store}/troupe/log/*.log"
        before = set(glob.glob(parts))
        self.stream("FILL", max_msgs=1)
        while before & set(glob.glob(parts)):
            self.a.store("fill.a", bytes(500_000))

    def change_everything(self) -> None:
        for n in range(45):
            self.a.insist(f"s.{n % 4}", random.randbytes(3000), header(Nats_Msg_Id=f"id-{n}"))
        for call, body in [("STREAM.MSG.DELETE.S", {"seq": 9}), ("STREAM.PURGE.S", {"filter": "s.2"}), ("CONSUMER.DELETE.S.GONE", "")]:
            self.assertTrue(self.a.api(call, body)["success"])
        self.a.consumer("NEW", filter_subject="s.1")
        for delivery in self.reader(self.leading).pull(batch=9).take(9)[::2]:
            self.a.ask(delivery.reply, "+ACK")

    def check_return(self) -> None:
        expected = self.content(self.leading)
        self.cluster.start(self.late)
        self.assertTrue(self.assert_equal_replicas() == expected)
        self.assertEqual(self.lead(self.late).insist("s.a", "", header(Nats_Msg_Id="id-0")), {"stream": "S", "seq": 21, "duplicate": True})
        self.kill(self.leading)
        self.assertEqual(self.at(self.late).store("s.a"), 66)

    def test_from_the_log(self) -> None:
        self.kill(self.late)
        self.change_everything()
        self.check_return()

    def test_from_beyond_the_log(self) -> None:
        self.kill(self.late)
        self.change_everything()
        self.outrun_the_log()
        self.check_return()

    def test_with_an_empty_disk(self) -> None:
        self.kill(self.late)
        shutil.rmtree(self.late.store)
        self.change_everything()
        self.check_return()

    def test_with_an_empty_disk_from_beyond_the_log(self) -> None:
        self.kill(self.late)
        shutil.rmtree(self.late.store)
        self.change_everything()
        self.outrun_the_log()
        self.check_return()


@troupe_only
class MissingNodes(LossCase):
    def test_without_a_quorum(self) -> None:
        self.form()
        last = self.stream()
        singles = {self.stream(f"T{n}", 1): f"T{n}" for n in range(3)}
        gone, a = self.others(last), self.at(last)
        a.store("s.a")
        a.consumer()
        self.kill(*gone)
        last.server.wait_log(f'node "{gone[1]}" is down')
        wait_until(lambda: last.trouble(), "the loss of the quorum")
        a.await_no_responders("s.a")
        self.assertEqual(a.store(singles[last].lower() + ".a"), 1)
        calls = {"STREAM.NAMES": "", "STREAM.CREATE.X": '{"name":"X"}', "STREAM.INFO.X": "", "STREAM.DELETE.S": "", "STREAM.PURGE.S": "",
                 "CONSUMER.INFO.S.X": "", "STREAM.INFO.S": ""}
        c = self.client(last.server).send(b"SUB r.> 1\r\n" + b"".join(pub(f"$JS.API.{k}", v, f"r.{k}") for k, v in calls.items()))
        lists = {"subjects": '{"subjects_filter":">"}', "deleted": '{"deleted_details":true}'}
        c.send(b"".join(pub("$JS.API.STREAM.INFO.S", v, f"r.{k}") for k, v in lists.items()))
        answers = dict(next_json(c) for _ in calls | lists)
        info = answers.pop("r.STREAM.INFO.S")
        self.assertEqual({code(answer) for answer in answers.values()}, {10008})
        self.assertEqual((info["state"]["messages"], info["cluster"].get("leader"), len(info["cluster"]["replicas"])), (1, None, 3))
        self.cluster.start(gone[0])
        self.assertEqual(a.store("s.a"), 2)
        self.assertEqual(a.api("STREAM.NAMES")["streams"], ["S", "T0", "T1", "T2"])
        self.assertEqual(seqs(self.reader(last).drain()), [1, 2])

    def test_a_stream_whose_only_node_is_down(self) -> None:
        self.form()
        home = self.stream(replicas=1)
        a = self.at(self.others(home)[0])
        a.store("s.a")
        self.kill(home)
        self.assertEqual(code(a.insist("$JS.API.STREAM.INFO.S")), 10118)
        a.await_no_responders("s.a")
        listed = a.api("STREAM.LIST")
        self.assertEqual((listed["total"], listed["missing"], [one["config"]["name"] for one in listed["streams"]]), (1, ["S"], ["S"]))
        self.cluster.start(home)
        self.assertEqual(a.store("s.a"), 2)

    def test_creation_and_update_while_a_node_is_down(self) -> None:
        nodes = self.form()
        self.stream("OLD")
        self.kill(nodes[2])
        a = self.at(nodes[0])
        self.stream()
        self.assertEqual([(peer["current"], peer.get("offline")) for peer in self.group()["replicas"] if peer["name"] == "n2"], [(False, True)])
        self.assertEqual(a.store("s.a", "x"), 1)
        self.assertNotIn("error", a.api("STREAM.UPDATE.OLD", {"name": "OLD", "subjects": ["new"], "num_replicas": 3}))
        self.cluster.start(nodes[2])
        self.assertEqual(self.assert_equal_replicas()[1], {1: b"x"})
        self.assertEqual(self.lead(nodes[2], "OLD").insist("new"), {"stream": "OLD", "seq": 1})

    def test_deletion_and_a_new_stream_of_that_name_while_a_node_is_down(self) -> None:
        self.form()
        late = self.stream("ONE", 1)
        a = self.at(self.others(late)[0])
        for name in ("S", "GONE"):
            self.stream(name)
            a.store(name.lower() + ".a", "old")
            self.await_current(name)
        self.kill(late)
        for name in ("S", "GONE", "ONE"):
            self.assertTrue(a.api(f"STREAM.DELETE.{name}")["success"])
        self.stream()
        self.stream("ONE", 1)
        self.assertEqual([a.store("s.a", "new"), a.store("one.a")], [1, 1])
        self.cluster.start(late)
        self.assertEqual(self.assert_equal_replicas()[1], {1: b"new"})
        self.assertEqual([self.at(late).store("one.a"), self.at(late).api("STREAM.NAMES")["streams"]], [2, ["ONE", "S"]])
        self.at(late).await_no_responders("gone.a")
        wait_until(lambda: len(glob.glob(late.store + "/troupe/streams/*")) == 1, "the removal of the old files")
        self.assertEqual(glob.glob(late.store + "/troupe/quarantine/*"), [])


if __name__ == "__main__":
    unittest.main()
