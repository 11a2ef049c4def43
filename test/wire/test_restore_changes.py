"""What `troupe restore` compares, and its options that change streams."""

import base64
import json
import subprocess
import unittest
from typing import Any

from harness import wait_until
from harness.backup_case import ACCOUNTS, B, BackupCase
from harness.commands import command, texts
from harness.consumers import Reader, seqs
from harness.jetstream import header
from harness.letters import kill_jobs
from harness.reload_case import troupe_only
from harness.replica_case import Caller
from harness.server import server_binary
from harness.stored import messages_of


def config_of(a: Caller, stream: str) -> Any:
    return a.api(f"STREAM.INFO.{stream}")["config"]


@troupe_only
class Changes(BackupCase):
    def test_an_existing_stream_has_to_have_the_configuration_and_the_consumers(self) -> None:
        server, a = self.single()

        def failure() -> str:
            return texts(self.restore(server, code=1), "failed")["A S"]

        config = a.create("S", subjects=["s.>"])["config"]
        a.consumer()
        temporary = a.api("CONSUMER.CREATE.S", {"stream_name": "S", "config": {"inactive_threshold": 10**12}})["name"]
        self.fill(a, 2)
        a.ask(Reader(self, server).pull().next().reply, "+ACK")
        self.backup(server)
        a.api(f"CONSUMER.DELETE.S.{temporary}")
        a.api("CONSUMER.DELETE.S.C")
        a.consumer("OTHER")
        self.assertIn('consumer "C" is missing', failure())
        a.consumer(max_deliver=7)
        self.assertIn('consumer "C" differs in max_deliver', failure())
        a.consumer()
        self.assertIn('consumer "C" is behind', failure())
        first = Reader(self, server).pull(batch=2).take(2)[0]
        self.assertIn('consumer "C" is behind', failure())
        a.ask(first.reply, "+ACK")
        self.assertIn("1 temporary consumer ended; 1 consumer went on", texts(self.restore(server), "present")["A S"])
        a.api("STREAM.UPDATE.S", {**config, "max_msgs": 9, "metadata": {"a": "b"}})
        self.assertIn("its configuration differs in max_msgs, metadata", failure())
        a.api("STREAM.MSG.DELETE.S", {"seq": 2})
        self.assertIn("it lacks message 2", failure())

    def test_the_messages_beside_an_expired_one_are_compared(self) -> None:
        servers = []
        for body in ("saved", "another"):
            server, a = self.single()
            a.create("S", allow_msg_ttl=True)
            a.publish("S", "", header(Nats_TTL="50s"))  # within the difference that clocks may have
            a.publish("S", body)
            if not servers:
                self.backup(server)
            a.api("STREAM.MSG.DELETE.S", {"seq": 1})
            servers.append(server)
        self.assertIn("have removed 1 already", texts(self.restore(servers[0]), "present")["A S"])
        self.assertIn("its messages differ", texts(self.restore(servers[1], code=1), "failed")["A S"])

    def test_a_ttl_that_has_not_ended_excuses_no_missing_message(self) -> None:
        server, a = self.single()
        for ttl in ("1h", "never"):
            a.create(ttl, allow_msg_ttl=True)
            a.publish(ttl, "", header(Nats_TTL=ttl))
        self.backup(server)
        for ttl in ("1h", "never"):
            a.api(f"STREAM.MSG.DELETE.{ttl}", {"seq": 1})
            self.assertIn("it lacks message 1", texts(self.restore(server, code=1), "failed")[f"A {ttl}"])

    def test_a_full_bucket_that_loses_keys_to_a_longer_name_fails(self) -> None:
        server, a = self.single()
        a.create("KV_a", subjects=["$KV.a.>"], max_msgs_per_subject=1, max_bytes=400)
        for key in range(10):
            a.store(f"$KV.a.{key}")
        self.backup(server)
        self.assertIn("max_bytes", texts(self.restore(server, "--rename", "KV_a=KV_a_longer_name", code=1), "failed")["A KV_a"])

    def test_dead_letters_go_back_to_their_renamed_queue(self) -> None:
        server, a = self.single()
        a.create("S", subjects=["s.>"], retention="workqueue")
        a.create("DEAD", subjects=["dead.>"])
        a.consumer(metadata={"troupe.dead_letter": "dead.s"})
        kill_jobs(a, 2, step=2)
        wait_until(lambda: not a.bodies(), "the empty queue")
        self.backup(server)
        fresh, there = self.single()
        self.restore(fresh, "--rename", "S=JOBS", "--rename", "DEAD=FAILED")
        command(fresh, "redrive", "FAILED", "--account", "A")
        self.assertEqual((there.bodies("JOBS"), there.bodies("FAILED")), ({3: b"0", 4: b"1"}, {}))
        self.assertEqual(seqs(Reader(self, fresh).drain("JOBS.C")), [3, 4])

    def test_a_renamed_stream_beside_its_original(self) -> None:
        server, a = self.single()
        a.create("S", subjects=["s.>"])
        a.consumer(deliver_subject="workers")
        a.store("s.a", "old")
        self.backup(server)
        args = ["--stream", "S", "--rename", "S=OLD"]
        for more in (["--no-consumers"], ["--subjects", "old.>, older"]):
            self.assertIn(more[0], texts(self.restore(server, *args, code=1), "failed")["A S"])
            args += more
        for event in ("restored", "present"):
            self.assertEqual(texts(self.restore(server, *args), event), {"A S": "1 message, 0 consumers; as A > OLD"})
        a.store("s.a", "new")
        self.assertEqual((a.bodies("OLD"), config_of(a, "OLD")["subjects"]), ({1: b"old"}, ["old.>", "older"]))

    def test_renamed_buckets_have_their_keys_and_objects(self) -> None:
        server, a = self.single()
        a.create("KV_a", subjects=["$KV.a.>"], max_msgs_per_subject=1)
        a.create("OBJ_a", subjects=["$O.a.C.>", "$O.a.M.>"])
        a.consumer(stream="KV_a", filter_subject="$KV.a.key")
        a.api("CONSUMER.CREATE.KV_a", {"stream_name": "KV_a", "config": {"deliver_subject": "watcher", "inactive_threshold": 10**12}})
        a.store("$KV.a.key", "value")
        for subject in ("$O.a.C.1", "$O.a.M.bGluaw=="):
            a.store(subject, {"bucket": "a", "options": {"link": {"bucket": "a"}}})
        self.backup(server)
        self.restore(server, "--rename", "KV_a=KV_b", "--rename", "OBJ_a=OBJ_b")
        self.assertEqual([one["subject"] for one in messages_of(a, "KV_b")], ["$KV.b.key"])
        self.assertEqual(a.store("$KV.b.key"), 2)
        self.assertEqual([one["num_pending"] for one in a.api("CONSUMER.LIST.KV_b")["consumers"]], [1])
        self.assertEqual({one["subject"]: json.loads(base64.b64decode(one["data"])) for one in messages_of(a, "OBJ_b")},
                         {subject: {"bucket": name, "options": {"link": {"bucket": name}}}
                          for subject, name in (("$O.b.C.1", "a"), ("$O.b.M.bGluaw==", "b"))})

    def test_copies_go_on_under_other_names_in_another_account(self) -> None:
        server, a = self.single()
        b = Caller(self, server, **B)
        a.create("S")
        a.create("JOBS", retention="workqueue")
        a.create("COUNT", allow_msg_counter=True)
        a.create("MIRROR", mirror={"name": "S"})
        a.create("ALL", sources=[{"name": "S"}, {"name": "JOBS"}])
        a.create("SUM", sources=[{"name": "COUNT"}], allow_msg_counter=True)

        def work(at: Caller, turn: int, copy: str) -> None:
            for subject in ("S", "JOBS"):
                at.publish(subject, f"{subject}{turn}")
            at.publish("COUNT", "", header(Nats_Incr=5))
            expected = [f"{subject}{n + 1}".encode() for subject in ("JOBS", "S") for n in range(turn)]
            wait_until(lambda: sorted(at.bodies(copy).values()) == expected and len(at.bodies("MIRROR")) == turn, "each message once")
            self.assertEqual(json.loads(wait_until(lambda: at.bodies("SUM").get(turn), "the sum")), {"val": str(5 * turn)})

        work(a, 1, "ALL")
        self.backup(server)
        self.restore(server, "--to-account", "../B", *(f"--rename={name}={name}2" for name in ("S", "JOBS", "COUNT", "ALL")))
        work(b, 2, "ALL2")

    def test_wrong_changes_restore_nothing(self) -> None:
        server, a = self.single()
        a.create("S")
        a.create("T")
        Caller(self, server, **B).create("U")
        self.backup(server)
        for args, code, why in (("--to-account A", 1, "choose it with --account"), ("--rename X=Y", 1, 'no stream "X"'),
                                ("--rename S=T", 1, "two streams"), ("--rename S", 2, "OLD=NEW"), ("--rename S=a.b", 2, "OLD=NEW"),
                                ("--rename S=X --rename S=Y", 2, "once"), ("--subjects a", 2, "needs --stream"),
                                ("--stream S --subjects a..b", 2, "subjects"), ("--tag a --no-placement", 2, "excludes")):
            done = subprocess.run([server_binary(), "restore", self.to, str(server.process.pid), *args.split()],
                                  capture_output=True, text=True, check=False)
            self.assertEqual((done.returncode, done.stdout), (code, ""))
            self.assertIn(why, done.stderr)

    def test_placement_and_replicas_in_another_cluster(self) -> None:
        server, a = self.single()
        a.create("S", placement={"cluster": "elsewhere", "tags": ["tape"]})
        a.consumer()
        a.store("S")
        self.backup(server)
        node = self.form(ACCOUNTS + "jetstream: enabled\nserver_tags: [ssd, eu]\n")[0]
        here = node.server.json("/varz")["cluster"]["name"]
        self.assertIn("--no-placement", texts(self.restore(node.server, code=1), "failed")["A S"])
        self.restore(node.server, "--cluster", here, "--tag", "ssd,eu", "--replicas", "3")
        self.assertEqual(config_of(self.at(node), "S")["placement"], {"cluster": here, "tags": ["ssd", "eu"]})
        self.assertEqual((len(self.group()["replicas"]), seqs(self.reader(node).drain())), (2, [1]))
        self.restore(node.server, "--no-placement", "--to-account", "../B")
        self.assertNotIn("placement", config_of(Caller(self, node.server, **B), "S"))


if __name__ == "__main__":
    unittest.main()
