"""`troupe backup` and `troupe restore`."""

import json
import unittest

from harness import Server, wait_until
from harness.backup import restore, snapshot
from harness.backup_case import ACCOUNTS, B, BackupCase
from harness.commands import command, texts
from harness.consumers import Reader, seqs
from harness.jetstream import Asker
from harness.reload_case import troupe_only
from harness.replica_case import Caller
from harness.stored import streams_of


@troupe_only
class Backups(BackupCase):
    def test_only_the_command_restores_beyond_the_subjects_of_an_account(self) -> None:
        server = self.start(ACCOUNTS)
        a = Asker(self, server)
        a.create("S", subjects=[f"s.{n}" for n in range(200)])
        config, archive = snapshot(a, "S")
        self.backup(server)
        a.api("STREAM.DELETE.S")
        for name in "ABCDEFGH":
            subjects = [f"{name}.{n}" + ".a" * 30 for n in range(2048)]  # each counts as four
            self.assertNotIn("error", restore(a, {**config, "name": name, "subjects": subjects}, archive))
        self.assertEqual(restore(a, config, archive)["error"]["err_code"], 10052)
        self.restore(server)

    def test_each_run_comes_back_as_it_was(self) -> None:
        server, a = self.single()
        b = Caller(self, server, **B)
        a.create("S", subjects=["s.>"])
        a.create("EMPTY", storage="memory")
        b.create("S", subjects=["s.>"], max_msgs_per_subject=1)
        a.consumer()
        states = []

        def run() -> dict[str, str]:
            states.append((streams_of(a), streams_of(b)))
            return self.backup(server)

        self.fill(a, 200, 20_000)
        self.fill(b, 20)
        self.assertEqual(run(), {"A S": "200 messages, 200 of them new; 1 consumer", "A EMPTY": "0 messages, 0 of them new; 0 consumers",
                                 "../B S": "8 messages, 8 of them new; 0 consumers"})
        for seq in (5, 6, 200):
            a.api("STREAM.MSG.DELETE.S", {"seq": seq})
        a.ask(Reader(self, server).pull(batch=3).take(3)[1].reply, "+ACK")
        self.fill(a, 3)
        self.fill(b, 3)
        self.assertEqual(run()["A S"], "200 messages, 3 of them new; 1 consumer")
        self.assertLess(sum(path.stat().st_size for path in (self.to / "2.run").iterdir()), 10_000)
        self.assertEqual(run()["../B S"], "8 messages, 0 of them new; 0 consumers")
        a.api("STREAM.PURGE.S", {"seq": 150})
        a.api("STREAM.DELETE.EMPTY")
        b.api("STREAM.DELETE.S")
        b.create("S", subjects=["s.>"])
        self.fill(b, 30)
        self.assertEqual(run()["../B S"], "30 messages, 30 of them new; 0 consumers")
        for number, expected in enumerate(states, 1):
            fresh, there = self.single()
            self.restore(fresh, "--run", str(number))
            self.assertEqual((streams_of(there), streams_of(Caller(self, fresh, **B))), expected, number)
        self.assertEqual(set(texts(self.restore(fresh), "present")), {"A S", "../B S"})
        self.assertIn("that differs", texts(self.restore(fresh, "--run", "1", code=1), "failed")["A S"])
        self.assertEqual({path.name for path in self.to.parent.iterdir()}, {"backups"})

    def test_one_account(self) -> None:
        server, a = self.single()
        a.create("S")
        Caller(self, server, **B).create("S")
        self.assertEqual(list(self.backup(server, "--account", "A")), ["A S"])
        self.assertEqual(list(self.backup(server, "--account", "../B")), ["../B S"])
        self.assertEqual(list(texts(self.restore(self.single()[0], "--account", "A"), "restored")), ["A S"])
        self.assertIn("no such stream", command(server, "backup", str(self.to), "--account", "X", code=1)[0]["error"])

    def test_a_server_that_migrates_refuses_a_backup(self) -> None:
        node = self.form(ACCOUNTS + "jetstream { migrate: true }\n")[0]
        self.assertIn("use `nats backup`", command(node.server, "backup", str(self.to), code=1)[0]["error"])

    def test_damage_is_found_and_a_missing_file_is_replaced(self) -> None:
        server, a = self.single()
        a.create("S", subjects=["s.>"])
        self.fill(a, 50, 1000)
        self.backup(server)
        self.fill(a, 1)
        self.backup(server)
        self.assertEqual(list(texts(self.restore(None, "--dry-run"), "readable")), ["A S"])
        part = self.to / "1.run/1.s2"
        whole = part.read_bytes()
        for bad in (whole[:9000] + bytes([whole[9000] ^ 1]) + whole[9001:], whole[:-20], b""):
            part.write_bytes(bad)
            self.assertIn("1.run/1.s2", texts(self.restore(None, "--dry-run", code=1), "failed")["A S"])
        (self.to / "3.run").mkdir()  # of a run that was interrupted
        self.assertEqual(self.backup(server), {"A S": "51 messages, 51 of them new; 0 consumers"})
        self.restore(None, "--dry-run")
        manifest = self.to / "3.run/manifest.json"
        for text, why in (("{", "no JSON"), ("{}", "no manifest"), (json.dumps({"format": 2}), "newer release")):
            manifest.write_text(text)
            self.assertIn(why, self.restore(None, "--dry-run", code=1)[0]["error"])
        self.assertIn("other files", command(server, "backup", str(self.to.parent), code=1)[0]["error"])
        self.assertIn("no JetStream", command(self.enterContext(Server()), "backup", str(self.to), code=1)[0]["error"])

    def test_sequences_that_were_given_again_make_a_full_backup(self) -> None:
        server, a = self.single()
        a.create("S", subjects=["s.>"])
        a.create("COPY", sources=[{"name": "S"}])
        for _ in range(2):
            self.fill(a, 5)
            wait_until(lambda: a.bodies("COPY") == a.bodies(), "the copy")
            self.backup(server)
        server, a = self.single()
        self.restore(server, "--run", "1")
        self.fill(a, 7)
        wait_until(lambda: a.bodies("COPY") == a.bodies(), "a copy without repetitions")
        a.api("STREAM.MSG.DELETE.S", {"seq": 10})  # the last one that is saved
        self.assertEqual(self.backup(server)["A S"], "11 messages, 11 of them new; 0 consumers")

    def test_a_step_back_and_forth_joins_no_two_histories(self) -> None:
        def server_at(run: int) -> tuple[Server, Caller]:
            server, a = self.single()
            self.restore(server, "--run", str(run))
            return server, a

        server, a = self.single()
        a.create("S", subjects=["s.>"], max_msgs_per_subject=1)
        a.create("M", mirror={"name": "S"})
        for key in "ab":
            a.publish(f"s.{key}", key)
            self.backup(server)
        for run, keys in ((1, "pq"), (2, "xx")):
            server, a = server_at(run)
            for key in keys:
                a.publish(f"s.{key}", key)
            self.backup(server)
        self.assertEqual(server_at(4)[1].bodies(), {1: b"a", 2: b"b", 4: b"x"})
        (self.to / "4.run/2.s2").write_bytes(b"")
        self.assertIn("its origin", texts(self.restore(self.single()[0], code=1), "failed")["A M"])

    def test_what_the_server_has_accepted_comes_back(self) -> None:
        limited = ACCOUNTS + "max_payload: 1024\n"
        server = self.start(limited)
        a = Caller(self, server)
        a.create("S", subjects=["s.>"])
        a.create("COPY", sources=[{"name": "S"}])
        a.consumer(metadata={"troupe.dead_letter": "dead"})
        a.consumer("D")
        self.assertNotIn("error", a.api("STREAM.UPDATE.S", {"name": "S", "subjects": ["s.>", "dead"], "max_consumers": 1}))
        a.publish("s.a", "x" * 1020)
        wait_until(lambda: a.bodies("COPY"), "the copy")
        self.backup(server)
        fresh = self.start(limited)
        self.assertEqual(texts(self.restore(fresh, "--stream", "S"), "restored"), {"A S": "1 message, 2 consumers"})
        a = Caller(self, fresh)
        a.api("STREAM.UPDATE.S", {"name": "S", "subjects": ["s.>"]})  # room for the copy's consumer
        self.restore(fresh, "--stream", "COPY")
        a.store("s.b", "new")
        wait_until(lambda: a.bodies("COPY") == a.bodies(), "a copy without repetitions")
        self.assertEqual(set(texts(command(self.start(ACCOUNTS), "backup", str(self.to)), "gone")), {"A S", "A COPY"})
        self.assertIn("--run chooses", self.restore(fresh, code=1)[0]["error"])

    def test_a_cluster_with_a_dead_server_and_back(self) -> None:
        nodes = self.form(ACCOUNTS + "jetstream: enabled\n")
        leader = self.stream(retention="workqueue")
        lone = self.stream("LONE", replicas=1)
        via = self.others(lone)[0]
        a = self.at(via)
        a.consumer(metadata={"troupe.order_by": "subject"})
        for subject in ("s.a", "s.a", "s.b", "s.a", "lone.a"):
            a.store(subject)
        self.assertEqual(seqs(self.reader(leader).drain()), [1, 3])
        self.assertEqual(set(self.backup(via.server)), {"A S", "A LONE"})
        self.kill(lone)
        a.store("s.c")
        wait_until(lambda: a.attempt("$JS.API.STREAM.NAMES") and via.meta().get("leader") not in (None, lone.name), "a meta leader")
        self.assertEqual(list(self.backup(via.server, code=1)), ["A LONE"])
        lone.start()
        for name in ("S", "LONE"):
            a.insist(f"$JS.API.STREAM.DELETE.{name}")
        wait_until(lambda: not any(node.trouble() for node in nodes), "health")
        lines = self.restore(via.server, code=1)
        self.assertEqual(texts(lines, "restored"), {"A S": "5 messages, 1 consumer", "A LONE": "1 message, 0 consumers"})
        self.assertIn("could not save it", texts(lines, "failed")["A LONE"])
        self.assertEqual((len(self.group()["replicas"]), seqs(self.reader(via).drain())), (2, [3, 5]))
        server, _ = self.single()
        self.assertIn("replicas", texts(self.restore(server, code=1), "failed")["A S"])
        self.assertEqual(list(texts(self.restore(server, "--replicas", "1", "--stream", "S"), "restored")), ["A S"])

    def test_only_the_command_spreads_restored_streams(self) -> None:
        via = self.form(ACCOUNTS + "jetstream: enabled\n")[0]
        a, client = self.at(via), Asker(self, via.server)
        names = "STUVWX"
        for name in names:
            self.stream(name, replicas=1)
            a.store(f"{name.lower()}.a", name)
        self.backup(via.server)
        snapshots = [snapshot(client, name) for name in names]
        for way, leaders in (("command", ["n0", "n0", "n1", "n1", "n2", "n2"]), ("client", [via.name] * 6)):
            with self.subTest(way):
                for name in names:
                    self.assertNotIn("error", a.api(f"STREAM.DELETE.{name}"))
                if way == "command":
                    self.restore(via.server)
                else:
                    for config, archive in snapshots:
                        self.assertNotIn("error", restore(client, config, archive))
                self.assertEqual([a.bodies(name) for name in names], [{1: name.encode()} for name in names])
                self.assertEqual(sorted(self.leader(name).name for name in names), leaders)

    def test_a_backup_of_format_1(self) -> None:
        """The archive is never written again. It has two runs."""
        self.unpack("backup-1")
        server, a = self.single()
        self.restore(server)
        self.assertEqual(a.bodies(), {1: b"1", 3: b"3", 4: b"4"})


if __name__ == "__main__":
    unittest.main()
