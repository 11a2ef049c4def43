"""`troupe migrate` moves the streams of a running nats-server cluster."""

import json
import os
import signal
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from harness import pub, wait_until
from harness.consumers import LONG, MS, seqs
from harness.jetstream import header
from harness.jetstream_accounts import code
from harness.jetstream_cluster import Node
from harness.migration import ACCOUNTS, MIGRATING, PLAIN, MigrationCase, as_user
from harness.peer import earlier_go_server
from harness.reload_case import troupe_only
from harness.replica_case import Caller


def view(a: Caller, *streams: str) -> dict[str, Any]:
    found = {}
    for name in streams:
        info = a.insist(f"$JS.API.STREAM.INFO.{name}")
        config = {**info["config"], "metadata": {k: v for k, v in info["config"]["metadata"].items() if not k.startswith("_nats")}}
        consumers = {c["name"]: (c["created"], c["delivered"]["stream_seq"], c["num_ack_pending"], c["num_pending"], c.get("paused"))
                     for c in a.insist(f"$JS.API.CONSUMER.LIST.{name}")["consumers"]}
        state = [info["state"][key] for key in ("messages", "bytes", "first_seq", "last_seq", "last_ts")]
        found[name] = (config, info["created"], state, a.bodies(name), consumers)
    return found


@troupe_only
class AtRest(MigrationCase):
    def test_both_sides_are_equal_and_the_old_data_stays(self) -> None:
        nodes = self.begin()
        a, b = self.a, Caller(self, nodes[1].server, **as_user("b"))
        self.make("S", metadata={"team": "x"}, allow_direct=True)
        self.make("ONE", num_replicas=1, storage="memory")
        self.make("KV", max_msgs_per_subject=2, deny_delete=True, allow_rollup_hdrs=True)
        self.make("EMPTY", first_seq=100)
        self.make("S", b)
        for n in range(20):
            for subject in (f"s.{n % 2}", "one.a", f"kv.{n % 3}"):
                a.insist(subject, str(n), header(Nats_Msg_Id=f"id{n}"))
        b.store("s.b", "of b")
        a.api("STREAM.MSG.DELETE.S", {"seq": 15})
        a.consumer(filter_subject="s.0")
        a.consumer("later", pause_until="2100-01-01T00:00:00Z")
        reader = self.reader(nodes[2])
        taken = reader.pull(batch=4).take(4)
        a.ask(taken[0].reply, "+ACK")
        streams = ("S", "ONE", "KV", "EMPTY")
        before = view(a, *streams), view(b, "S")

        events = self.events("--dry-run")
        self.assertEqual([e["event"] for e in events], ["would move"] * 5 + ["summary"])
        state = a.api("STREAM.INFO.S")["state"]
        counts = {"account": "A", "stream": "S", "messages": state["messages"], "consumers": state["consumer_count"]}
        self.assertEqual([e["bytes"] for e in events if counts.items() <= e.items()], [state["bytes"]])
        self.assertEqual((self.served_here(), view(a, *streams)), (set(), before[0]))
        self.assertIn("1 moved now, 0 before, 4 left", self.migrate("--account", "A", "--stream", "KV"))
        self.assertEqual(a.api("STREAM.NAMES")["streams"], sorted(streams))
        self.assertEqual([one["config"]["name"] for one in a.api("STREAM.LIST")["streams"]], sorted(streams))
        self.assertEqual([a.api("STREAM.NAMES", {"subject": s})["streams"] for s in ("kv.a", "s.a")], [["KV"], ["S"]])
        events = [json.loads(line) for line in self.migrate("--json", at=1).splitlines()]
        self.assertIn("4 moved now, 1 before, 0 left", events[-1]["text"])
        self.assertEqual([events[-1][name] for name in ("moved", "moved_before", "left", "failed")], [4, 1, 0, 0])
        self.assertEqual([e["last_seq"] for e in events if counts.items() <= e.items()], [state["last_seq"]])
        self.assertEqual((view(a, *streams), view(b, "S")), before)
        self.assertEqual(len(self.group()["replicas"]), 2)

        self.assertEqual(a.effects(pub("s.1", "new", f"{a.inbox}.0"), "s.1"), [(b"", b'{"stream":"S","seq":21}')])
        self.assertEqual(a.publish("s.0", "again", header(Nats_Msg_Id="id3")), {"stream": "S", "seq": 4, "duplicate": True})
        self.assertEqual(a.ask("$JS.API.DIRECT.GET.S.s.1")[1], b"new")
        a.ask(taken[2].reply, "+ACK")
        for one in taken[1::2]:
            a.ask(one.reply, "-NAK")
        self.assertEqual(seqs(self.reader(nodes[2]).drain()), [3, 7, 9, 11, 13, 17, 19])
        old = self.at_go()
        self.assertEqual((old.bodies(), old.api("CONSUMER.INFO.S.C")["num_ack_pending"]), (before[0]["S"][3], 3))
        self.assertNotRegex(self.cluster.log(), r"\[ERR\] (?!Error trying to connect)")

    def test_copies_go_on_behind_their_origins(self) -> None:
        nodes = self.begin()
        a, b = self.a, Caller(self, nodes[1].server, **as_user("b"))
        self.make("S", allow_direct=True, republish={"src": "s.>", "dest": "told.>"})
        self.make("TOLD")
        self.make("JOBS", retention="workqueue")
        self.make("MIRROR", mirror={"name": "S"}, mirror_direct=True, allow_direct=True)
        self.make("WORK", sources=[{"name": "S"}], retention="workqueue")
        self.make("DONE", sources=[{"name": "JOBS"}])
        self.make("FAR", b, sources=[{"name": "S", "external": {"api": "of_a", "deliver": "to_b"}}])
        copies = [(a, "TOLD"), (a, "MIRROR"), (a, "DONE"), (b, "FAR")]

        def add(n: int) -> None:
            a.store("s.a", str(n))
            a.store("jobs.a", str(n))
            for client, name in copies:
                wait_until(lambda c=client, s=name: list(c.bodies(s).values()) == [b"%d" % k for k in range(n + 1)], name, 5)
            job = self.reader(nodes[2]).pull("WORK.C").next()
            self.assertEqual(job.body, b"%d" % n)
            a.ask(job.reply, "+ACK")

        a.consumer(stream="WORK")
        wait_until(lambda: b.api("STREAM.INFO.FAR")["sources"][0]["active"] >= 0, "the source of another account")
        add(0)
        for n, name in enumerate(("FAR", "WORK", "S", "JOBS"), 1):
            self.migrate("--stream", name)
            add(n)
        self.assertIn("0 moved now, 7 before, 0 left", self.migrate())
        self.go.kill()
        add(5)

    def test_a_push_consumer_hears_one_side(self) -> None:
        nodes = self.begin()
        self.make("S")
        reader = self.reader(nodes[1], "pushed")
        self.a.consumer(deliver_subject="pushed", idle_heartbeat=100 * MS)
        self.migrate()
        self.a.store("s.a", "x")
        while reader.next().status:
            pass
        self.assertEqual({one.headers["Nats-Last-Consumer"] for one in reader.take(6)}, {"1"})

    def test_a_run_goes_on_where_one_has_broken_off(self) -> None:
        """nats-server's stream as the server of the command leaves it if it dies in the pause."""
        self.begin()
        self.make("S")
        self.a.store("s.a", "x")
        self.a.consumer()
        before = view(self.a, "S")
        mark = {"moved_to_troupe": json.dumps({"subjects": ["s.>"], "storage": "file"})}
        self.assertNotIn("error", self.a.api("STREAM.UPDATE.S", {"name": "S", "num_replicas": 3, "subjects": ["$TROUPE.MOVED.S"], "metadata": mark}))
        self.assertTrue(self.a.api("CONSUMER.PAUSE.S.C", {"pause_until": "2200-01-01T00:00:00Z"})["paused"])
        wait_until(lambda: self.a.api("CONSUMER.INFO.S.C").get("paused"), "the pause")
        self.migrate()
        self.assertEqual(view(self.a, "S"), before)

    def note_at_go(self, key: str, text: str) -> None:
        go = self.at_go()
        config = go.api("STREAM.INFO.S")["config"]
        self.assertNotIn(key, config["metadata"])
        config["metadata"][key] = text
        self.assertNotIn("error", go.api("STREAM.UPDATE.S", config))
        go.c.close()
        wait_until(lambda: not self.go.nodes[0].server.json("/varz")["connections"], "the client's end")

    def test_a_later_run_makes_up_for_the_comparison(self) -> None:
        self.begin()
        self.make("S")
        self.a.consumer(pause_until="2020-01-01T00:00:00Z")
        self.migrate()
        self.a.store("s.a", "since")
        self.note_at_go("moved_to_troupe.comparison.open", "true")
        self.migrate()
        self.assertTrue(self.a.api("CONSUMER.DELETE.S.C")["success"])
        self.migrate()
        self.note_at_go("moved_to_troupe.comparison.open", "true")
        self.assertRegex(self.migrate(code=1), 'failed A > S: .*consumer "C" is missing')
        self.a.consumer()
        self.assertRegex(self.migrate("--force"), 'warning A > S: .*consumer "C" is missing')
        self.migrate(code=1)
        self.migrate("--account", "A", "--stream", "S", "--force")
        self.migrate()

    def test_a_noted_difference_fails_later_runs(self) -> None:
        self.begin()
        self.make("S")
        self.migrate()
        self.note_at_go("moved_to_troupe.comparison.failed", "a consumer is missing")
        self.assertRegex(self.migrate(code=1), "failed A > S: .*a consumer is missing")
        self.assertRegex(self.migrate("--force"), "warning A > S: .*a consumer is missing")

    def test_the_api_without_nats_server(self) -> None:
        nodes = self.begin()
        self.make("S")
        self.make("GONE")
        self.migrate()
        self.assertTrue(self.a.api("STREAM.DELETE.GONE")["success"])
        self.assertEqual(code(self.a.api("STREAM.INFO.GONE")), 10059)
        forged = header(Nats_Request_Info='{"acc":"B"}')
        self.assertNotIn("error", self.a.publish("$JS.API.STREAM.CREATE.MINE", {"name": "MINE"}, forged))
        self.assertEqual(self.at_go().api("STREAM.NAMES")["streams"], ["MINE", "S"])
        self.kill(*self.go.nodes)
        wait_until(lambda: "`jetstream.migrate` is on" in str(self.a.api("STREAM.CREATE.NEW", {"name": "NEW"})), "the refusal")
        self.assertEqual((self.a.store("s.a"), self.a.api("STREAM.NAMES", {"subject": "s.a"})["streams"]), (1, ["S"]))
        self.assertIn("no route to a nats-server", self.migrate(code=1))
        for node in nodes:
            node.reload(PLAIN)
        self.a.create("NEW")
        self.assertIn("set `migrate: true`", self.migrate(code=1))

    def test_what_stands_in_the_way(self) -> None:
        nodes = self.begin(PLAIN)
        self.a.create("BOTH")
        for node in nodes[:2]:
            node.reload(MIGRATING)
        old = self.at_go()
        for name in ("BOTH", "S"):
            self.make(name, old, subjects=[name.lower()])
        self.make("FAR", old, mirror={"name": "X", "external": {"api": "$JS.edge.API"}})
        self.make("ANY", old, subjects=["*.*.any"], no_ack=True)
        other = self.at_go("b")
        self.make("IMPORTED", other, subjects=["to_b.x"])
        other.c.close()
        wait_until(lambda: "S" in (self.a.api("STREAM.NAMES").get("streams") or []), "the new routes")
        self.assertRegex(self.migrate(code=1), r'nats-server "gon0" has 1 client.*--force\n$')
        old.c.close()
        wait_until(lambda: not self.go.nodes[0].server.json("/varz")["connections"], "the close")
        failures = {e["stream"]: e["text"] for e in self.events(code=1) if e["event"] == "failed"}
        self.assertRegex(failures["BOTH"], "Troupe has another stream of this name")
        self.assertRegex(failures["FAR"], 'it copies "X" of another account or domain')
        self.assertRegex(failures["S"], 'server "n2": .*lacks `migrate: true`')
        self.assertRegex(failures["ANY"], "begin with a wildcard")
        self.assertIn("nats-server has no such stream", self.migrate("--stream", "NONE", code=1))
        nodes[2].reload(MIGRATING)
        wait_until(lambda: 'it stores "to_b.>" of account "A"' in self.migrate("--stream", "IMPORTED", code=1), "the refusal")
        self.assertEqual(self.served_here(), {"BOTH"})

    def test_a_stream_moves_only_if_its_last_message_is_known(self) -> None:
        """nats-server refuses a probe of these before it looks at the sequence."""
        self.begin()
        self.make("TINY", max_msg_size=8, deny_delete=True)
        self.assertEqual(self.a.insist("tiny.a", "x")["seq"], 1)
        for name, more in ("FILE", {}), ("MEMORY", {"storage": "memory"}), ("LOCKED", {"deny_delete": True}):
            self.make(name, allow_msg_counter=True, **more)
            self.a.insist(f"{name.lower()}.a", "", header(Nats_Incr="+1"))
        streams = ("TINY", "FILE", "MEMORY", "LOCKED")
        before = view(self.a, *streams)
        failures = {e["stream"]: e["text"] for e in self.events(code=1) if e["event"] == "failed"}
        self.assertEqual(list(failures), ["LOCKED"], failures)
        self.assertIn("one replica for the move", failures["LOCKED"])
        self.assertEqual(view(self.a, *streams), before)

    def test_the_comparison_knows_all_settings(self) -> None:
        nodes = self.begin()
        self.make("S", compression="s2", placement={"cluster": "west"}, max_bytes=10**6, discard="new", allow_atomic=True,
                  subject_transform={"src": "s.>", "dest": "t.>"}, consumer_limits={"max_ack_pending": 50}, description="d")
        self.make("SEALED", num_replicas=1)
        for n in range(6):
            self.a.store(f"s.{n % 3}", "x" * 500)
        self.a.store("sealed.a")
        self.assertNotIn("error", self.a.api("STREAM.UPDATE.SEALED", {**self.a.api("STREAM.INFO.SEALED")["config"], "sealed": True}))
        for n, config in enumerate((
                {"backoff": [LONG, 2 * LONG], "max_deliver": 5, "sample_freq": "50%", "num_replicas": 3},
                {"durable_name": "", "ack_policy": "none", "mem_storage": True, "num_replicas": 1, "inactive_threshold": LONG},
                {"filter_subjects": ["t.0", "t.2"], "ack_policy": "all", "headers_only": True},
                {"deliver_policy": "by_start_sequence", "opt_start_seq": 100},
                {"deliver_policy": "by_start_time", "opt_start_time": "2020-01-01T00:00:00+02:00"},
                {"deliver_policy": "last_per_subject", "filter_subject": "t.>"}, {"deliver_policy": "last"}, {"deliver_policy": "new"},
                {"priority_groups": ["g"], "priority_policy": "pinned_client"}, {"filter_subject": "t.none"})):
            self.a.consumer(f"C{n}", **config)
            self.reader(nodes[0]).drain(f"S.C{n}")
        self.a.consumer("IDLE", deliver_policy="last_per_subject", filter_subject="t.>", deliver_subject="nobody", deliver_group="g")
        self.migrate("--dry-run")
        self.assertEqual(self.migrate().count("; compared"), 2)

    def test_a_dry_run_finds_the_limits(self) -> None:
        def limited(limits: str) -> str:
            return ACCOUNTS.replace("B { jetstream: enabled", f"B {{ jetstream {{ {limits} }}")

        # From 2.15.4 on, a full account tells the last sequence of LOCKED.
        nodes = self.begin("jetstream { migrate: true, max_memory_store: 100KB }\n" + limited("max_file: 100KB, max_consumers: 1"),
                           go_binary=earlier_go_server() or self.skipTest("no nats-server 2.15.3"),
                           go_config="jetstream: enabled\n" + limited("max_mem: 1100"))
        b = Caller(self, nodes[0].server, **as_user("b"))
        for client, storage, size in (self.a, "memory", 60_000), (b, "file", 20_000):
            for name in "FIRST", "SECOND":
                self.make(name, client, storage=storage)
                client.store(name.lower() + ".a", "x" * size)
        self.make("S", b)
        for name in "C", "D":
            b.consumer(name)
        self.make("LOCKED", b, storage="memory", deny_delete=True)
        b.store("locked.a", "x" * 280)
        wait_until(lambda: code(b.publish("locked.a", "", header(Nats_Expected_Last_Sequence=99))) == 10002, "the full account")
        wait_until(lambda: "failed B > LOCKED" in self.migrate("--dry-run", code=1), "the meta leader's figures")
        expected = {"A SECOND": "no room.*`max_memory_store`", "B SECOND": "no room.*of its account", "B S": "maximum consumers",
                    "B LOCKED": "one replica for the move"}
        for events in self.events("--dry-run", code=1), self.events(code=1):
            failures = {f"{e['account']} {e['stream']}": e["text"] for e in events if e["event"] == "failed"}
            self.assertEqual(failures.keys(), expected.keys(), failures)
            for stream, words in expected.items():
                self.assertRegex(failures[stream], words)

    def test_a_dry_run_finds_a_million_messages_above_the_ack_floor(self) -> None:
        nodes = self.begin()
        self.make("S", num_replicas=1)
        self.a.store("s.job")
        direct = self.at_go()
        while direct.store("s.a") <= 1_000_000:
            direct.c.send(pub("s.a", "") * 5000)
        direct.c.close()
        wait_until(lambda: not self.go.nodes[0].server.json("/varz")["connections"], "the client's end")
        self.a.store("s.job")
        self.a.consumer(filter_subject="s.job")
        jobs = self.reader(nodes[0]).pull(batch=2).take(2)
        self.a.consumer()  # without the filter, all between its two deliveries may lack an ack
        self.assertIn('failed A > S: consumer "C": more than a million', self.migrate("--dry-run", "--force", code=1))
        for job in jobs:
            self.a.ask(job.reply, "+ACK")
        self.assertIn("would move A > S", self.migrate("--dry-run"))

    def test_a_dry_run_finds_publishers_that_outrun_the_copy(self) -> None:
        self.begin()
        self.make("S", num_replicas=1, storage="memory", max_msgs=10_000)
        done = threading.Event()

        def publish() -> None:
            while not done.is_set():
                self.a.c.send(pub("s.a", "") * 5000)
                self.a.store("s.a")

        def refusal() -> str:
            """A dry run may fall between two bursts."""
            process = self.start_migrate("--dry-run")
            text = process.communicate(timeout=300)[0]
            return text if process.returncode == 1 else ""

        with ThreadPoolExecutor() as pool:
            publisher = pool.submit(publish)
            try:
                self.assertRegex(wait_until(refusal, "the refusal", 60), "failed A > S: it changes faster.*--force")
            finally:
                done.set()
            publisher.result()
        self.assertIn("would move A > S", self.migrate("--dry-run"))

    def test_the_command_tells_that_its_server_has_ended(self) -> None:
        nodes = self.begin()
        self.make("S")
        self.a.consumer()
        for _ in range(2):
            self.a.store("s.a")
        self.a.ask(self.reader(nodes[1]).pull(batch=2).take(2)[1].reply, "+ACK")
        process = self.start_migrate()
        wait_until(lambda: "A > S: waiting" in nodes[0].server.json("/statusz")["migration"].get("run", {}).get("step", ""), "the step")
        nodes[0].kill()
        self.assertIn("has ended or no longer answers", process.communicate(timeout=60)[0])
        self.assertEqual(process.returncode, 1)

    def test_a_consumer_of_new_messages_keeps_its_start(self) -> None:
        nodes = self.begin()
        self.make("S")
        for n in range(5):
            self.a.store("s.a", str(n))
        self.a.consumer(deliver_policy="new")
        self.a.store("s.a", "new")
        reader = self.reader(nodes[1])
        for _ in range(3):
            self.a.ask(reader.pull().next().reply, "-NAK")
        self.migrate()
        self.assertEqual([self.a.api("CONSUMER.INFO.S.C")[key] for key in ("num_ack_pending", "num_pending")], [1, 0])

    def test_acks_that_nobody_has_seen_need_force(self) -> None:
        nodes = self.begin()
        self.make("S")
        for n in range(5):
            self.a.store("s.a", str(n))
        self.a.consumer()
        reader = self.reader(nodes[1])
        for one in reader.pull(batch=4).take(4)[1:]:
            self.a.ask(one.reply, "+ACK")
        before = view(self.a, "S")
        for text in self.migrate("--dry-run", code=1), self.migrate(code=1):
            self.assertRegex(text, 'failed A > S: consumer "C" gets 3 messages again.* sequence 1 has no ack')
            self.assertNotIn("would move", text)
        self.assertEqual(view(self.a, "S"), before)
        self.assertEqual(reader.pull().next().seq, 5)
        self.assertEqual(self.a.store("s.a"), 6)
        self.assertIn('warning A > S: consumer "C" gets 3 messages again', self.migrate("--force"))
        self.assertEqual(self.a.api("CONSUMER.INFO.S.C")["num_ack_pending"], 5)


@troupe_only
class UnderLoad(MigrationCase):
    """No client repeats anything, so each failed publish or ack shows."""

    def publish(self, node: Node, subject: str, done: threading.Event) -> dict[int, bytes]:
        a, stored, sent = Caller(self, node.server), {}, 0
        while not done.is_set() or len(stored) < sent:
            if not done.is_set() and sent - len(stored) < 5:
                sent += 1
                a.c.send(pub(subject, f"{node.name} {sent}", f"{a.inbox}.{sent}"))
                if os.environ.get("WIRE_SANITIZED"):  # such a node copies more slowly than nats-server stores
                    done.wait(0.02)
                continue
            op = a.c.read_op()
            seq = json.loads(a.parts(op)[1])["seq"]
            self.assertGreater(seq, next(reversed(stored), 0))
            stored[seq] = node.name.encode() + b" " + op.split()[1].rsplit(b".", 1)[1]
        return stored

    def work(self, node: Node, consumer: str) -> list[tuple[int, bytes]]:
        """Confirms each job, the first of each batch last, until one says `end`."""
        reader, a, confirmed = self.reader(node), Caller(self, node.server), []
        while True:
            reader.pull(consumer, batch=3, expires=LONG)
            jobs = []
            while len(jobs) < 3 and not (jobs and jobs[-1].body == b"end") and not (job := reader.next()).status:
                jobs.append(job)
            for job in reversed(jobs):
                self.assertEqual(a.ask(job.reply, "+ACK"), (b"", b""))
                confirmed.append((job.seq, job.body))
            if jobs and jobs[-1].body == b"end":
                return confirmed

    def across(self, move: Any, *consumers: str, max_deliver: int = -1, **config: Any) -> None:
        nodes, done = self.begin(), threading.Event()
        self.make("S", **config)
        for name in consumers:
            self.a.consumer(name, max_deliver=max_deliver)

        def await_progress() -> None:
            last = self.a.insist("$JS.API.STREAM.INFO.S")["state"]["last_seq"]
            wait_until(lambda: self.a.insist("$JS.API.STREAM.INFO.S")["state"]["last_seq"] > last + 200 or any(p.done() for p in publishers), "publishes")

        with ThreadPoolExecutor(6) as pool:
            publishers = [pool.submit(self.publish, node, "s.a", done) for node in nodes[1:]]
            workers = [pool.submit(self.work, node, f"S.{name}") for node, name in zip(nodes, consumers, strict=False)]
            try:
                await_progress()
                move()
                await_progress()
            finally:
                done.set()
                stored = [item for one in publishers for item in one.result().items()]
                stored.append((self.a.publish("s.a", "end")["seq"], b"end"))
            self.assertEqual(sorted(seq for seq, _ in stored), list(range(1, len(stored) + 1)))
            for one in workers:
                self.assertTrue(sorted(one.result()) == sorted(stored), "a job was lost or repeated")
        self.assertEqual(self.served_here(), {"S"})
        for name in consumers:
            self.assertEqual([self.a.api(f"CONSUMER.INFO.S.{name}")[key] for key in ("num_ack_pending", "num_pending")], [0, 0])
        left = len(stored) if config.get("retention", "limits") == "limits" else 0
        wait_until(lambda: self.a.api("STREAM.INFO.S")["state"]["messages"] == left, "the removals")

    def test_a_work_queue(self) -> None:
        self.across(self.migrate, "C", retention="workqueue")

    def test_an_interest_stream(self) -> None:
        self.across(self.migrate, "C", "D", retention="interest")

    def test_a_dry_run_takes_no_busy_consumer_for_stuck(self) -> None:
        self.across(lambda: (self.migrate("--dry-run"), self.migrate()), "C", "D", retention="interest", max_deliver=1)

    def test_a_stream_with_one_replica(self) -> None:
        self.across(self.migrate, "C", num_replicas=1)

    def test_an_interrupted_run(self) -> None:
        def interrupt_and_repeat() -> None:
            for number in (signal.SIGINT, signal.SIGKILL):
                begun = self.cluster.log().count("is being copied")
                process = self.start_migrate()
                wait_until(lambda b=begun, p=process: self.cluster.log().count("is being copied") > b or p.poll() is not None, "the copy")
                process.send_signal(number)
                process.wait()
            wait_until(lambda: self.start_migrate().wait() == 0, "a whole run", 30)

        self.across(interrupt_and_repeat, "C")


if __name__ == "__main__":
    unittest.main()
