"""Old messages move to a cold store, and clients see one stream."""

import base64
import json
import os
import pathlib
import subprocess
import time
from typing import Any

from harness.backup import archive_v2, entry, restore, s2, snapshot
from harness.cold_case import SECOND, TIERED, ColdCase, body_of
from harness.consumers import Reader
from harness.jetstream import Asker, header
from harness.peer import nats_tool
from harness.server import DEADLINE, wait_until
from harness.status_case import problems


class OneStream(ColdCase):
    def get(self, stream: str = "S", **request: Any) -> Any:
        answer = self.c.api(f"STREAM.MSG.GET.{stream}", request)
        if "error" in answer:
            return answer["error"]["err_code"]
        self.assertEqual(base64.b64decode(answer["message"]["data"]), body_of(answer["message"]["seq"]))
        return answer["message"]["seq"]

    def replay(self, stream: str = "S", **config: Any) -> list[int]:
        made = self.c.call(f"CONSUMER.CREATE.{stream}", stream_name=stream, config={"ack_policy": "none", **config})
        seqs = []
        for left in range(made["num_pending"], 0, -500):
            for one in self.c.fetch(stream, made["name"], min(left, 500)):
                self.assertEqual(one.body, body_of(one.seq))
                seqs.append(one.seq)
        self.assertEqual(self.c.call(f"CONSUMER.INFO.{stream}.{made['name']}")["num_pending"], 0)
        return seqs

    def answers(self, s: str) -> list[Any]:
        state = self.c.call(f"STREAM.INFO.{s}", subjects_filter=">")["state"]
        return [[state.get(key) for key in ("messages", "bytes", "first_seq", "last_seq", "num_deleted")],
                sorted(state["subjects"].values()), [self.get(s, seq=seq) for seq in range(1, 7001, 333)],
                self.get(s, last_by_subj=f"{s}.1"), self.get(s, seq=2500, next_by_subj=f"{s}.3"), self.replay(s),
                self.replay(s, filter_subject=f"{s}.2", deliver_policy="by_start_sequence", opt_start_seq=3000),
                self.replay(s, deliver_policy="last_per_subject", filter_subject=f"{s}.>")]

    def test_a_cold_stream_answers_as_a_plain_one(self) -> None:
        self.boot()
        for name, metadata in (("S", TIERED), ("P", {})):
            self.create(name, metadata=metadata)
            self.fill(name)
        self.await_cold(3)
        self.assertEqual(self.answers("S"), self.answers("P"))
        for s in "SP":
            self.c.call(f"STREAM.MSG.DELETE.{s}", seq=2332)
            self.assertEqual(self.c.call(f"STREAM.PURGE.{s}", filter=f"{s}.1", keep=700)["purged"], 700)
            self.assertEqual(self.c.call(f"STREAM.PURGE.{s}", seq=101)["purged"], 80)
        self.assertEqual(self.answers("S"), self.answers("P"))
        self.node.kill()
        self.boot()
        self.assertEqual(self.answers("S"), self.answers("P"))

    def test_a_start_by_time_a_mirror_and_an_expected_sequence_reach_cold_messages(self) -> None:
        self.boot()
        self.create()
        self.c.store([("S.rare", body_of(1))])
        self.fill(first=2)
        self.await_cold(3)
        time = self.c.call("STREAM.MSG.GET.S", seq=3000)["message"]["time"]
        found = self.replay(deliver_policy="by_start_time", opt_start_time=time)
        self.assertEqual(self.c.call("STREAM.MSG.GET.S", seq=found[0])["message"]["time"], time)
        self.assertEqual(found, list(range(found[0], 7001)))
        self.c.call("STREAM.CREATE.M", name="M", mirror={"name": "S"})
        wait_until(lambda: self.c.state("M")["messages"] == 7000, "the mirror")
        a = Asker(self, self.node)
        self.assertEqual(a.publish("S.rare", "", header(Nats_Expected_Last_Subject_Sequence=0))["error"]["err_code"], 10071)
        self.assertEqual(a.publish("S.rare", "", header(Nats_Expected_Last_Subject_Sequence=1))["seq"], 7001)

    def test_a_stream_outgrows_max_file_and_so_does_its_restore(self) -> None:
        self.boot(jetstream="max_file: 16MB")
        self.create(metadata={"troupe.local_bytes": "1MB"})
        for first in range(1, 24_000, 4000):
            self.fill(first=first, last=first + 3999)
            wait_until(lambda: self.c.call("INFO")["storage"] < 4 << 20, "the uploads")
        a = Asker(self, self.node)
        config, archive = snapshot(a, "S")
        self.c.call("STREAM.DELETE.S")
        self.assertNotIn("error", restore(a, config, archive, piece=500_000))
        self.assertEqual(self.replay(), list(range(1, 24_001)))

    def test_a_stream_stays_within_the_local_bytes_that_it_reserves(self) -> None:
        self.boot(jetstream="max_file: 4MB")
        self.create(metadata={"troupe.local_bytes": "4MB"})
        for first in range(1, 10_000, 1000):
            self.fill(first=first, last=first + 999)
            wait_until(lambda: self.c.call("INFO")["storage"] < 3 << 20, "an upload")

    def test_a_damaged_local_message_stops_no_upload(self) -> None:
        self.boot()
        self.create(metadata={})
        self.fill()
        self.node.stop()
        self.boot()
        segment = next(pathlib.Path(self.store).rglob("1.seg"))
        with segment.open("r+b") as file:
            for seq in range(500, 520):
                file.seek(segment.read_bytes().index(body_of(seq)))
                file.write(b"damage")
        self.c.call("STREAM.UPDATE.S", **self.config_of())
        self.await_cold(3)
        self.assertEqual(self.replay(), [n for n in range(1, 7001) if not 500 <= n < 520])
        self.assertTrue(problems(self.node, "messages_lost"))

    def test_no_object_lands_below_an_unmounted_share(self) -> None:
        self.boot().wait_log("has this cluster's claim")
        self.create()
        away = self.cold.rename(self.cold.with_name("away"))
        self.cold.mkdir()
        self.fill()
        self.node.wait_log("check that the share is mounted")
        self.cold.rmdir()
        away.rename(self.cold)
        self.await_cold(3)
        self.assertEqual(self.replay(), list(range(1, 7001)))

    def test_limits_remove_whole_segments_without_the_cold_store(self) -> None:
        self.boot()
        self.create()
        self.fill()
        self.await_cold(3)
        firsts = [int(one.name.split("-")[0]) for one in self.objects()]
        self.cold.rename(self.cold.with_name("away"))
        self.c.call("STREAM.UPDATE.S", **self.config_of(max_msgs=6000))
        wait_until(lambda: self.c.state("S")["first_seq"] == firsts[1], "max_msgs")
        self.c.call("STREAM.UPDATE.S", **self.config_of(max_bytes=self.c.state("S")["bytes"] * 3 // 4))
        wait_until(lambda: self.c.state("S")["first_seq"] == firsts[2], "max_bytes")
        self.c.call("STREAM.UPDATE.S", **self.config_of(max_msgs=2900))  # without its last object it would have 900
        self.assertEqual(self.c.state("S")["first_seq"], firsts[2])
        self.c.call("STREAM.UPDATE.S", **self.config_of(max_age=SECOND // 5))
        wait_until(lambda: self.c.state("S")["messages"] == 0, "max_age")
        wait_until(lambda: not self.lists(), "the removal of the lists")
        self.assertEqual(self.c.call("INFO")["storage"], 0)

    def test_a_lower_max_age_cuts_an_object_that_spans_years(self) -> None:
        self.boot()
        day, now = 86_400 * SECOND, time.time_ns()
        ages = [300] * 4 + [50] * 6 + [300] * 20 + [1] * 10  # a restore's times may fall
        messages = (entry("S.1", body_of(seq), seq, now - age * day) for seq, age in enumerate(ages, 1))
        self.assertNotIn("error", restore(Asker(self, self.node), self.config_of(metadata={}), s2(archive_v2(*messages, last_seq=40))))
        self.c.call("STREAM.UPDATE.S", **self.config_of())
        self.await_cold(1)
        for days, first in (100, 5), (10, 31):
            self.c.call("STREAM.UPDATE.S", **self.config_of(max_age=days * day))
            wait_until(lambda first=first: self.c.state("S")["first_seq"] >= first, "max_age")
            self.assertEqual(self.replay(), list(range(first, 41)))

    def test_a_damaged_object_stops_its_readers_and_no_other(self) -> None:
        self.boot()
        self.create()
        self.fill()
        self.await_cold(3)
        first = self.objects()[0]
        whole = first.read_bytes()
        first.write_bytes(whole[:1_000_000] + bytes([whole[1_000_000] ^ 1]) + whole[1_000_001:])
        self.c.add_consumers("S", {"C": {"ack_policy": "none"}})
        reader = Reader(self, self.node).pull(batch=2000, idle_heartbeat=SECOND // 5, expires=600 * SECOND)
        self.node.wait_log(f"{first.name}: it is damaged")
        self.assertEqual([self.get(seq=950), self.get(seq=3000), self.get(seq=7000)], [10051, 3000, 7000])
        seqs = []
        while not (one := reader.next()).status:
            seqs.append(one.seq)
        self.assertEqual(one.status, "100 Idle Heartbeat")
        first.write_bytes(whole)
        while len(seqs) < 2000:
            if not (one := reader.next()).status:
                seqs.append(one.seq)
        self.assertEqual(seqs, list(range(1, 2001)))

    def test_messages_wait_for_a_store_that_is_down(self) -> None:
        self.boot()
        self.create()
        self.fill(last=2500)
        self.await_cold(1)
        prefix = self.objects()[0].parent
        away = prefix.rename(prefix.with_name("away"))
        prefix.touch()
        self.fill(first=2501)
        self.node.wait_log("cannot move messages to the cold store")
        self.assertEqual([self.get(seq=1), self.get(seq=3000)], [10051, 3000])
        prefix.unlink()
        away.rename(prefix)
        self.await_cold(3)
        self.assertEqual(self.replay(), list(range(1, 7001)))

    def test_without_its_keys_a_stream_stays_readable_and_compatible(self) -> None:
        self.boot()
        self.create()
        self.fill()
        self.await_cold(3)
        for _ in range(2):
            refusal = self.c.api("STREAM.UPDATE.S", self.config_of(metadata={}, max_msgs_per_subject=1))["error"]
            self.assertIn("max_msgs_per_subject", refusal["description"])
            self.c.call("STREAM.UPDATE.S", **self.config_of(metadata={}))
        self.assertEqual(self.replay(), list(range(1, 7001)))

    def test_order_by_key_goes_on_after_its_cold_backlog_is_purged(self) -> None:
        self.boot()
        self.create()
        self.fill()
        self.await_cold(3)
        self.c.add_consumers("S", {"C": {"metadata": {"troupe.order_by": "subject"}}})
        reader = Reader(self, self.node)
        first = reader.drain()
        self.assertEqual([one.seq for one in first], [1, 2, 3, 4, 5])
        self.c.call("STREAM.UPDATE.S", **self.config_of(max_msgs=6000))
        wait_until(lambda: self.c.state("S")["first_seq"] > 1, "max_msgs")
        front = self.c.state("S")["first_seq"]
        self.assertEqual([one.seq for one in reader.pull(batch=5).take(5)], list(range(front, front + 5)))
        wait_until(lambda: self.c.call("CONSUMER.INFO.S.C")["num_pending"] == 7001 - front - 5, "the count")

    def test_with_a_key_no_object_shows_a_subject_or_a_body(self) -> None:
        keys = {"cold": 'key: "a cold key of enough length"', "jetstream": 'key: "a key for the disk"'}
        self.boot(**keys)
        self.create("SECRETS")
        self.fill("SECRETS")
        self.await_cold(3)
        self.node.kill()
        for path in [*self.objects(), *self.lists(), *pathlib.Path(self.store).rglob("cold.log")]:
            self.assertNotIn(b"SECRETS", path.read_bytes())
            self.assertNotIn(body_of(100)[:32], path.read_bytes())
        self.boot(**keys)
        self.assertEqual(self.replay("SECRETS"), list(range(1, 7001)))


class ObjectStore(ColdCase):
    def nats(self, *args: str) -> str:
        done = subprocess.run([str(nats_tool()), "-s", f"127.0.0.1:{self.node.port}", *args], cwd=self.work, text=True,
                              capture_output=True, timeout=6 * DEADLINE, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def put(self, name: str, size: int) -> bytes:
        (self.work / name).write_bytes(content := os.urandom(size))
        self.nats("object", "put", "B", name, "-f", "--no-progress")
        return content

    def test_listings_and_puts_need_no_cold_store(self) -> None:
        if not nats_tool():
            self.skipTest("needs the nats tool")
        self.work = pathlib.Path(self.folder())
        self.boot()
        self.nats("object", "add", "B")
        files = {name: self.put(name, 1_500_000) for name in "abcde"}
        config = self.c.call("STREAM.INFO.OBJ_B")["config"]
        self.c.call("STREAM.UPDATE.OBJ_B", **{**config, "metadata": TIERED, "duplicate_window": SECOND // 10})
        self.await_cold(3)
        self.node.kill()
        prefix = self.objects()[0].parent
        away = prefix.rename(prefix.with_name("away"))
        self.boot()
        self.assertEqual(self.nats("object", "ls", "B", "--names").split(), list("abcde"))
        a = Asker(self, self.node)
        info = a.api("STREAM.MSG.GET.OBJ_B", {"last_by_subj": "$O.B.M.YQ=="})["message"]
        self.assertEqual(json.loads(base64.b64decode(info["data"]))["name"], "a")
        self.assertNotIn("error", a.publish(info["subject"], base64.b64decode(info["data"]), header(Nats_Rollup="sub")))
        self.assertEqual(a.api("STREAM.INFO.OBJ_B", {"subjects_filter": info["subject"]})["state"]["subjects"], {info["subject"]: 1})
        self.assertEqual(a.publish(info["subject"], "", header(Nats_Rollup="all"))["error"]["err_code"], 10111)
        away.rename(prefix)
        files["b"] = self.put("b", 1000)
        self.nats("object", "del", "B", "c", "-f")
        del files["c"]
        for name, content in files.items():
            self.nats("object", "get", "B", name, "-O", "got", "-f", "--no-progress")
            self.assertEqual((self.work / "got").read_bytes(), content)
        self.assertLess(self.c.state("OBJ_B")["bytes"], 4_600_000)
