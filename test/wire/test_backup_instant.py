"""A snapshot is its stream at one committed instant, or it fails."""

import os
import pathlib
import signal
import subprocess
import unittest
from typing import Any

from harness import DEADLINE, Server, pub, wait_until
from harness.backup import archive_v2, chunks, restore, s2
from harness.consumers import Reader
from harness.jetstream import header
from harness.jetstream_accounts import code
from harness.peer import nats_tool
from harness.reload_case import troupe_only
from harness.replica_case import Caller, ReplicaCase
from harness.stored import streams_of

COUNT = 12


def fill(a: Caller, size: int = 100_000) -> None:
    """More than the server reads ahead."""
    for n in range(COUNT):
        a.store(f"s.{n}", os.urandom(size))


class SlowBackup:
    """Of the stream S. It goes on only when it is told to."""

    def __init__(self, case: ReplicaCase, server: Server) -> None:
        self.reader = Caller(case, server)
        to = f"chunks.{self.reader.inbox}"
        self.reader.c.send(f"SUB {to} 2\r\n").fence()
        self.config = Caller(case, server).api("STREAM.SNAPSHOT.S", {"deliver_subject": to, "chunk_size": 16384, "window_size": 1})["config"]
        self.archive = b""

    def step(self) -> None:
        op = self.reader.c.read_op()
        self.archive += Caller.parts(op)[1]
        self.reader.c.send(pub(op.split()[3].decode(), ""))

    def finish(self) -> tuple[Any, bytes]:
        return {**self.config, "num_replicas": 1}, self.archive + chunks(self.reader)


@troupe_only
class Instant(ReplicaCase):
    def test_later_changes_stay_out(self) -> None:
        server = self.start()
        a = Caller(self, server)
        changes: dict[str, tuple[dict[str, Any], Any]] = {
            "overwrites": ({"max_msgs_per_subject": 1}, lambda: fill(a, 1)),
            "acks": ({"retention": "workqueue"},
                     lambda: [a.ask(m.reply, "+ACK") for m in Reader(self, server).pull(batch=COUNT).take(COUNT)[::-1]]),
            "expiry": ({}, lambda: (a.api("STREAM.UPDATE.S", {**backup.config, "max_age": 10**8, "duplicate_window": 10**8}),
                                    wait_until(lambda: not a.api("STREAM.INFO.S")["state"]["messages"], "the expiry"))),
            "purge": ({}, lambda: a.api("STREAM.PURGE.S")),
            "rollup": ({"allow_rollup_hdrs": True}, lambda: a.publish("s.all", "", header(Nats_Rollup="all"))),
            "erasure": ({}, lambda: a.api("STREAM.MSG.DELETE.S", {"seq": COUNT - 3})),
        }
        for storage in ("file", "memory"):
            for name, (config, change) in changes.items():
                with self.subTest(f"{name} in {storage}"):
                    a.api("STREAM.DELETE.S")
                    a.create("S", subjects=["s.>"], storage=storage, **config)
                    a.consumer()
                    fill(a)
                    before, backup = streams_of(a), SlowBackup(self, server)
                    change()
                    self.assertTrue(streams_of(a) != before)
                    saved = backup.finish()
                    a.api("STREAM.DELETE.S")
                    self.assertIsNone(code(restore(a, *saved)))
                    self.assertTrue(streams_of(a) == before)

    def test_a_deletion_fails_it(self) -> None:
        server = self.start()
        a = Caller(self, server)
        a.create("S", subjects=["s.>"])
        fill(a)
        backup = SlowBackup(self, server)
        a.api("STREAM.DELETE.S")
        self.assertRaisesRegex(AssertionError, "500 the stream was deleted", backup.finish)

    def test_a_lost_chunk_fails_it(self) -> None:
        server = self.start()
        a = Caller(self, server)
        a.create("S", subjects=["s.>"])
        fill(a)
        a.c.send("SUB chunks 2\r\n")
        a.api("STREAM.SNAPSHOT.S", {"deliver_subject": "chunks"})
        a.c.read_op()
        self.assertRaisesRegex(AssertionError, "408 No Flow Response", chunks, a)

    def test_one_window_needs_no_acks_while_its_subscription_lasts(self) -> None:
        a = Caller(self, self.start())
        a.create("S", subjects=["s.>"])
        fill(a)
        a.c.send("SUB chunks 2\r\n")
        for meanwhile, status in (("", b"204"), ("UNSUB 2\r\nSUB chunks 2\r\n", b"408")):
            a.api("STREAM.SNAPSHOT.S", {"deliver_subject": "chunks"})
            head, body = a.parts(a.c.read_op())
            a.c.send(meanwhile)
            while body:
                head, body = a.parts(a.c.read_op())
            self.assertIn(status, head)

    def test_it_gives_way_to_new_messages(self) -> None:
        server = self.start("jetstream { max_mem: 21MB }")
        a = Caller(self, server)
        a.create("S", subjects=["s.>"], storage="memory", max_msgs=21)
        body = os.urandom(1_000_000)
        for _ in range(21):
            a.store("s.old", body)
        backup = SlowBackup(self, server)
        for _ in range(21):
            a.store("s.new", body)
            backup.step()
        self.assertRaisesRegex(AssertionError, "500 the server has no room to keep", backup.finish)

    def test_a_work_queue_keeps_its_place_in_its_source(self) -> None:
        server = self.start()
        a = Caller(self, server)
        a.create("O")
        a.create("S", retention="workqueue", sources=[{"name": "O"}])
        a.consumer()
        for job in ("open", "done"):
            a.store("O", job)
        a.ask(Reader(self, server).pull(batch=2).take(2)[1].reply, "+ACK")
        saved = SlowBackup(self, server).finish()
        a.api("STREAM.DELETE.S")
        a.store("O", "new")
        restore(a, *saved)
        wait_until(lambda: b"new" in a.bodies().values(), "the next copy")
        self.assertEqual(a.bodies(), {1: b"open", 3: b"new"})

    def test_the_format_of_those_positions_is_fixed(self) -> None:
        a = Caller(self, self.start())
        a.create("O")
        for job in "abc":
            a.store("O", job)
        config = {"name": "S", "storage": "memory", "sources": [{"name": "O"}]}
        for hostile in (7, "9\n=a\rb"):
            self.assertEqual(code(restore(a, config, s2(archive_v2(troupe_sources=hostile)))), 10062)
        restore(a, config, s2(archive_v2(troupe_sources="9\nO 2 > > >")))
        self.assertEqual(wait_until(a.bodies, "a copy"), {10: b"c"})

    @unittest.skipUnless(nats_tool(), "no nats command line tool")
    def test_the_nats_tool_notices_a_failure_in_the_middle(self) -> None:
        store, home = self.folder(), self.folder()
        server = self.start(store=store)
        a = Caller(self, server)
        a.create("S", subjects=["s.>"])
        fill(a)
        with next(pathlib.Path(store).rglob("1.seg")).open("r+b") as file:
            file.seek(950_000)
            file.write(b"damage")
        done = subprocess.run([nats_tool() or "", "-s", f"127.0.0.1:{server.port}", "backup", "stream", "S", home + "/S"],
                              env={"HOME": home}, capture_output=True, text=True, timeout=6 * DEADLINE, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn("500 message 10 cannot be read", done.stderr)

    def test_it_outlasts_a_handover_and_begins_only_with_a_quorum(self) -> None:
        self.form()
        old = self.stream()
        new = self.others(old)[0]
        fill(self.at(old))
        self.await_current()
        before, backup = streams_of(self.at(old)), SlowBackup(self, old.server)
        self.lead(new).api("STREAM.MSG.DELETE.S", {"seq": COUNT, "no_erase": True})
        backup.step()
        self.await_current()
        saved = backup.finish()
        single = Caller(self, self.start())
        restore(single, *saved)
        self.assertTrue(streams_of(single) == before)

        # This leader cannot tell whether the others have gone on without it.
        for node in self.others(new):
            node.server.signal(signal.SIGSTOP)
        a = self.at(new)
        a.c.send(pub("$JS.API.STREAM.SNAPSHOT.S", '{"deliver_subject":"late"}', f"{a.inbox}.late"))
        new.server.wait_log("Starting snapshot")
        for node in self.others(new):
            node.kill()
        self.assertIn(b'"err_code":10008', a.c.read_op())
        new.server.wait_log("Snapshot for stream '$G > S' failed", 3 * DEADLINE)


if __name__ == "__main__":
    unittest.main()
