"""Lost messages and streams that are not served as problems, and the times of syncs and turns."""

import errno
import os
import pathlib
import shutil
import subprocess
import tempfile
import time
import unittest

from harness import Server, run_binary, server_binary, wait_until
from harness.client import pub
from harness.jetstream import Asker
from harness.openmetrics import parse
from harness.status_case import StatusCase, metric, problems
from harness.stored import add_consumer, store_tool

FAULTS = pathlib.Path(server_binary()).parent / "test" / "disk_faults.so"


class StoreCase(StatusCase):
    def setUp(self) -> None:
        super().setUp()
        self.store = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-js-")))

    def boot(self, config: str | None = None, env: dict[str, str] | None = None) -> Server:
        server = Server("-js", "-sd", str(self.store), config=config, monitor=True, env=env)
        self.addCleanup(server.kill)
        return server

    def store_orders(self) -> pathlib.Path:
        """Leaves the stream S with 20 messages, and returns its folder."""
        server = self.boot()
        a = Asker(self, server)
        a.create("S")
        for n in range(1, 21):
            a.publish("S", f"order {n:03} " + "x" * 200)
        server.stop()
        (folder,) = (self.store / "troupe" / "streams").iterdir()
        return folder

    def damage(self, folder: pathlib.Path, sequence: int) -> None:
        with (folder / "1.seg").open("r+b") as file:
            file.seek(file.read().index(b"order %03d" % sequence))
            file.write(b"?")

    def assert_sound(self, server: Server) -> None:
        wait_until(lambda: server.json("/statusz")["status"] != "critical", "the end of the problem")


class Losses(StoreCase):
    def test_a_loss_lasts_until_its_report_is_deleted(self) -> None:
        folder = self.store_orders()
        self.damage(folder, 8)
        server = self.boot()
        found = self.problem(server, "messages_lost")
        self.assertEqual((found["severity"], found["account"], found["stream"]), ("critical", "$G", "S"))
        self.assertEqual(found["reason"], f"damage on the disk has cost 1 message (sequence 8); the report is {folder}/lost")
        self.assertEqual(metric(server, "troupe_stream_lost_messages", stream="S"), 1)
        self.problem(server, "ids_lost")
        status = run_binary("status", f"127.0.0.1:{server.monitor_port}")
        self.assertEqual(status.returncode, 3)
        self.assertIn('Stream "S" has lost messages', status.stdout.decode())
        self.assertEqual(server.http("/healthz")[0], 200)
        (folder / "lost").unlink()
        self.assert_sound(server)
        server.stop()

        self.damage(folder, 12)
        self.assertIn("1 message (sequence 12)", self.problem(self.boot(), "messages_lost")["reason"])

    def test_a_loss_outlasts_its_evidence_and_ends_with_its_stream(self) -> None:
        self.damage(self.store_orders(), 8)
        server = self.boot()
        self.assertEqual(Asker(self, server).api("STREAM.PURGE.S")["purged"], 19)
        server.stop()
        server = self.boot()
        self.assertIn("(sequence 8)", self.problem(server, "messages_lost")["reason"])
        Asker(self, server).api("STREAM.DELETE.S")
        self.assert_sound(server)

    def test_damage_that_a_read_finds(self) -> None:
        folder = self.store_orders()
        server = self.boot()
        self.damage(folder, 8)
        self.assertEqual(problems(server, "messages_lost"), [])
        self.assertIn("error", Asker(self, server).api("STREAM.MSG.GET.S", {"seq": 8}))
        server.wait_log('Stream "S" of account "$G" has lost 1 message')
        self.assertEqual((folder / "lost").read_text(), "8\n")
        self.problem(server, "messages_lost")

    def test_damage_that_a_backup_finds(self) -> None:
        folder = self.store_orders()
        server = self.boot()
        self.assertEqual(server.json("/statusz")["problem_counts"].keys() - {"storage_low"}, set())
        self.damage(folder, 8)
        self.client(server).send("SUB chunks 1\r\n").fence()
        Asker(self, server).api("STREAM.SNAPSHOT.S", {"deliver_subject": "chunks"})
        self.assertIn("(sequence 8)", self.problem(server, "messages_lost")["reason"])

    def test_a_report_that_cannot_be_written(self) -> None:
        folder = self.store_orders()
        self.damage(folder, 8)
        (folder / "lost.new").mkdir()
        server = self.boot()
        self.assertRegex(self.problem(server, "messages_lost")["reason"], r"\(sequence 8\).* cannot be written")
        (folder / "lost.new").rmdir()
        wait_until(lambda: "cannot" not in self.problem(server, "messages_lost")["reason"], "the report")
        self.assertEqual((folder / "lost").read_text(), "8\n")


class Consumers(StoreCase):
    def add_consumer(self, server: Server) -> None:
        Asker(self, server).api("CONSUMER.CREATE.S.billing", {"stream_name": "S", "config": {"durable_name": "billing", "ack_policy": "explicit"}})

    def test_damage_lasts_until_its_copy_is_deleted(self) -> None:
        folder = self.store_orders()
        server = self.boot()
        self.add_consumer(server)
        server.kill()  # leaves its last record without one that vouches for it
        server = self.boot()
        server.stop()
        log = folder / "consumers.log"
        log.write_bytes(log.read_bytes().replace(b"billing", b"b?lling", 1))
        for _ in "the start that finds it", "the next one":
            server.kill()
            server = self.boot()
            found = self.problem(server, "consumers_damaged")
            self.assertEqual((found["severity"], found["stream"], found["reason"].split()[-1]), ("critical", "S", f"{log}.damaged"))
            self.assertEqual(problems(server, "messages_lost"), [])
        (folder / "consumers.log.damaged").unlink()
        self.assert_sound(server)

    @unittest.skipUnless(FAULTS.exists(), "no test/disk_faults.so beside the server")
    def test_acks_that_wait_at_a_consumers_end_are_counted(self) -> None:
        self.store_orders()
        (self.store / "preadv2").write_text(str(errno.EAGAIN))  # no message is ever in the system's cache
        server = self.boot("jetstream { domain: hub }", {"LD_PRELOAD": str(FAULTS), "TROUPE_DISK_FAULTS": str(self.store)})
        self.add_consumer(server)
        a = Asker(self, server)
        a.c.send(b"".join(pub(f"$JS.ACK.S.billing.1.{seq}.1.{time.time_ns()}.0", "-NAK") for seq in (8, 9)))
        a.api("CONSUMER.DELETE.S.billing")
        server.wait_log("has dropped 2 acks at its end")
        self.assertEqual(self.problem(server, "acks_dropped")["consumer"], "billing")
        self.assertEqual(metric(server, "troupe_jetstream_acks_dropped"), 2)


class MissingEnds(StoreCase):
    def check_loss_from(self, first: int) -> Server:
        done = store_tool("check", str(self.store))
        self.assertEqual(done.returncode, 1)
        self.assertIn(f"messages {first} to 20 are lost", done.stderr)
        server = self.boot()
        server.wait_log("the newest segment is missing or was cut short")
        self.assertIn(f"(sequence {first}-20)", self.problem(server, "messages_lost")["reason"])
        a = Asker(self, server)
        state = a.api("STREAM.INFO.S")["state"]
        self.assertEqual((state["messages"], state["lost"]["msgs"]), (first - 1, list(range(first, 21))))
        self.assertEqual(a.publish("S", "next")["seq"], 21)
        return server

    def test_a_segment_that_was_cut_short(self) -> None:
        segment = self.store_orders() / "1.seg"
        os.truncate(segment, segment.read_bytes().index(b"order 015"))
        self.check_loss_from(15)

    def test_a_record_that_cannot_be_written_is_logged_once(self) -> None:
        record, warning = self.store_orders() / "extent", "cannot record how far its files reach"
        for change in lambda a: a.publish("S", "next"), lambda a: add_consumer(a, "S", "billing"):
            server = self.boot()
            a = Asker(self, server)
            self.assertNotIn("error", a.api("STREAM.INFO.S"))
            record.unlink()
            record.mkdir()
            change(a)
            server.wait_log(warning)
            self.assertNotIn("error", a.publish("S", "last"))
            server.process.terminate()  # a stop writes the record again
            server.wait_exit()
            (line,) = (line for line in server.log().splitlines() if warning in line)
            self.assertIn(str(record), line)
            record.rmdir()

    def test_a_consumer_log_that_was_cut_short(self) -> None:
        log = self.store_orders() / "consumers.log"
        server = self.boot()
        a = Asker(self, server)
        for name in "billing", "shipping":
            add_consumer(a, "S", name)
        server.kill()
        os.truncate(log, log.read_bytes().index(b"shipping"))
        shutil.rmtree(self.store / "troupe" / "journal", ignore_errors=True)  # it could put the bytes back
        server = self.boot()
        self.assertEqual(self.problem(server, "consumers_damaged")["stream"], "S")
        self.assertEqual(Asker(self, server).api("CONSUMER.NAMES.S")["consumers"], ["billing"])

    def test_deleted_files_of_a_stored_directory(self) -> None:
        """The archive is never written again. It has the stream of `store_orders`, and one consumer."""
        subprocess.run(["tar", "-xzf", pathlib.Path(__file__).parent / "golden/stores/extent-1.tar.gz", "-C", self.store], check=True)
        self.assertEqual(store_tool("check", str(self.store)).returncode, 0)
        (folder,) = (self.store / "troupe" / "streams").iterdir()
        for name in "1.seg", "consumers.log":
            (folder / name).unlink()
        server = self.check_loss_from(1)
        self.problem(server, "consumers_damaged")
        server.stop()
        for name in "lost", "consumers.log.damaged":
            (folder / name).unlink()
        self.assertEqual(store_tool("check", str(self.store)).returncode, 0)
        self.assert_sound(self.boot())


class FailedReads(StoreCase):
    @unittest.skipUnless(FAULTS.exists(), "no test/disk_faults.so beside the server")
    def test_a_failed_read_is_a_problem_and_no_loss(self) -> None:
        self.store_orders()
        # A reactor meets the error itself, or leaves the read to a thread that does.
        for faults in {"preadv2": errno.EIO}, {"preadv2": errno.EAGAIN, "preadv": errno.EIO}:
            (self.store / "preadv2").write_text(str(errno.EAGAIN))  # keeps the message out of the stream's buffers
            server = self.boot(env={"LD_PRELOAD": str(FAULTS), "TROUPE_DISK_FAULTS": str(self.store)})
            a = Asker(self, server)
            self.assertEqual(a.publish("S", "the stream is open")["stream"], "S")
            self.assertEqual(problems(server, "read_failed"), [])
            for call, number in faults.items():
                (self.store / "fault").write_text(str(number))
                (self.store / "fault").rename(self.store / call)
            a.c.send(pub("$JS.API.STREAM.MSG.GET.S", '{"seq": 8}', "nobody"))
            found = self.problem(server, "read_failed")
            self.assertEqual((found["account"], found["stream"]), ("$G", "S"))
            self.assertIn("1.seg", found["reason"])
            self.assertEqual(problems(server, "messages_lost"), [])
            server.kill()


class UnservedStreams(StoreCase):
    def test_a_folder_that_returns_after_its_stream_was_created_anew(self) -> None:
        folder = self.store_orders()
        folder.rename(self.store / "aside")
        server = self.boot()
        Asker(self, server).create("S")
        server.stop()
        (self.store / "aside").rename(folder)
        server = self.boot()
        self.assertEqual(self.problem(server, "stream_stored_twice")["reason"].split()[-1], str(folder))
        self.assertEqual(metric(server, "troupe_jetstream_unserved_streams", reason="stored_twice"), 1)
        folder.rename(self.store / "aside")
        self.assert_sound(server)

    def test_the_quarantine(self) -> None:
        folder = self.store_orders()
        (folder / "meta").write_bytes(b"garbage")
        (folder.parent / "notes.txt").write_text("no stream")
        self.boot().stop()
        server = self.boot()
        moved = self.store / "troupe" / "quarantine" / folder.name
        self.assertIn(str(moved), self.problem(server, "stream_quarantined")["reason"])
        self.assertEqual(metric(server, "troupe_jetstream_unserved_streams", reason="quarantined"), 1)
        shutil.rmtree(moved)
        self.assert_sound(server)

    def test_streams_of_nats_server(self) -> None:
        theirs = self.store / "jetstream" / "$G" / "streams" / "ORDERS"
        (theirs / "msgs").mkdir(parents=True)
        (theirs / "meta.inf").write_text('{"name": "ORDERS"}')
        server = self.boot()
        self.assertEqual(self.problem(server, "streams_not_imported")["severity"], "critical")
        self.assertEqual(metric(server, "troupe_jetstream_unserved_streams", reason="not_imported"), 1)
        shutil.rmtree(self.store / "jetstream")
        self.assert_sound(server)


class Groups(StoreCase):
    def test_streams_and_consumers_of_a_cluster_have_groups_of_their_own(self) -> None:
        server = self.boot('server_name: a\ncluster { name: c, listen: "127.0.0.1:-1" }')
        a = Asker(self, server)
        for name in "S", "a|b":
            a.create(name)
            a.api(f"CONSUMER.CREATE.{name}.c", {"stream_name": name, "config": {"durable_name": "c"}})
        streams = server.json("/jsz?raft=1&consumers=1")["account_details"][0]["stream_detail"]
        groups = {s["stream_raft_group"] for s in streams} | {s["consumer_raft_groups"][0]["raft_group"] for s in streams}
        self.assertRegex(" ".join(groups), r"^([SC]-R1-\w+ ?){4}$")


class Times(StoreCase):
    def syncs(self, server: Server) -> float:
        return parse(server.http("/metrics")[2].decode())["troupe_jetstream_sync_duration_seconds"]["count"]

    def test_each_awaited_publish_is_a_measured_sync(self) -> None:
        server = self.boot()
        a = Asker(self, server)
        a.create("S")
        before = self.syncs(server)
        for _ in range(10):
            a.publish("S", "x")
        wait_until(lambda: self.syncs(server) >= before + 10, "ten more syncs")

    def test_the_mode_is_shown(self) -> None:
        for config, mode, line, in_varz in [(None, "always", "before each PubAck", (120e9, True)),
                                            ('jetstream { sync_interval: "10s" }', "10s", "every 10s", (10e9, None))]:
            server = self.boot(config)
            server.wait_log("Server is ready")
            self.assertRegex(server.log(), rf"(?s)\A[^\n]*Starting nats-server[^\n]*\n.*Max Memory: +[\d.]+ .iB\n.*Sync: +{line}[^\n]*; a sync takes \d")
            shown, varz = server.json("/statusz")["jetstream"], server.json("/varz")["jetstream"]["config"]
            self.assertEqual((shown["sync_interval"], varz["sync_interval"], varz.get("sync_always")), (mode, *in_varz))
            self.assertRegex(shown["sync_time"], r"^[\d.]{1,4}[nµm]?s$")
            self.assertFalse((self.store / "troupe" / "sync.probe").exists())
            server.stop()

    @unittest.skipUnless(FAULTS.exists(), "no test/disk_faults.so beside the server")
    def test_a_full_disk_starts_without_the_measure(self) -> None:
        self.boot().stop()
        (self.store / "pwritev").write_text(str(errno.ENOSPC))
        self.boot(env={"LD_PRELOAD": str(FAULTS), "TROUPE_DISK_FAULTS": str(self.store)}).wait_log("its time is unknown")

    def test_each_reactor_has_its_longest_turn(self) -> None:
        server = self.boot("reactors: 2")
        reactors = [a for a in server.json("/actorz")["root"]["children"] if a["kind"] == "reactor"]
        self.assertEqual(["longest_turn" in a for a in reactors], [True, True])
        for number in "01":
            wait_until(lambda n=number: 0 < metric(server, "troupe_reactor_longest_turn_seconds", reactor=n) < 60, "a turn")


if __name__ == "__main__":
    unittest.main()
