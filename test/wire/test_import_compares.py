"""`troupe store import` ends with 0 only for a store that has what nats-server has; the start names what it has not."""

import json
import os
import pathlib
import shutil
import unittest
from collections.abc import Callable
from typing import Any

from harness.jetstream import Asker, StreamCase
from harness.peer import recent_go_server
from harness.server import Server, is_troupe, server_binary, wait_until
from harness.stored import add_consumer, consumers_of, dump, fetch_one, messages_of, store_tool

only_troupe = unittest.skipUnless(is_troupe(server_binary()), "a command of Troupe")
SERVICE_USER = 65534


def orders(a: Asker) -> None:
    a.create("S", subjects=["s.*"])
    for subject in ("s.a", "s.b", "s.a"):
        a.publish(subject, "order")
    for name in ("billing", "shipping"):
        add_consumer(a, "S", name)


@only_troupe
@unittest.skipUnless(recent_go_server(), "no recent nats-server")
class Compares(StreamCase):
    def setUp(self) -> None:
        self.store = self.folder()
        self.go_stream = pathlib.Path(self.store, "jetstream/$G/streams/S")

    def in_go(self, work: Callable[[Asker], Any]) -> None:
        with Server("-js", "-sd", self.store, binary=recent_go_server()) as server:
            work(Asker(self, server))

    def in_troupe(self, work: Callable[[Asker], Any], warns: bool = False, store: str = "") -> Any:
        with self.start(store=store or self.store) as server:
            server.wait_log("Server is ready")
            self.assertEqual("NOT served" in server.log(), warns)
            return work(Asker(self, server))

    def imports(self, code: int, text: str, *args: str) -> None:
        done = store_tool("import", *(args or [self.store]))
        self.assertEqual(done.returncode, code, done.stderr)
        self.assertRegex(done.stderr if code else done.stdout + done.stderr, text)

    def count(self, store: str = "") -> int:
        return dump(store or self.store, "S")[0]["messages"]

    def test_a_stream_of_a_trial_is_put_aside(self) -> None:
        self.in_go(orders)
        self.in_troupe(lambda a: (a.create("S", subjects=["s.*"]), a.publish("s.a", "trial")), warns=True)
        self.in_troupe(lambda a: None, warns=True)
        self.imports(1, "S: not imported: another stream has its name.*--replace")
        self.assertEqual(self.count(), 1)
        self.imports(0, "(?s)is now in .*/replaced/.*imported 3 messages, 2 consumers", "--replace", self.store)
        self.imports(0, "left out, the store has its 3 messages", "--replace", self.store)
        self.assertEqual(len(self.in_troupe(lambda a: messages_of(a, "S"))), 3)
        self.assertEqual(store_tool("check", self.store).returncode, 0)
        (aside,) = pathlib.Path(self.store, "troupe/replaced").iterdir()
        self.assertEqual([m["data"] for m in self.in_troupe(lambda a: messages_of(a, "S"), store=str(aside))], ["dHJpYWw="])

    def test_changes_after_a_rehearsal(self) -> None:
        self.in_go(orders)
        self.imports(0, "imported 3 messages")
        self.in_go(lambda a: a.ask(fetch_one(a, "S", "billing"), "+ACK"))
        self.imports(1, 'consumer "billing" is at sequence 0 with 0 pending acks in the store, and at sequence 1')
        self.in_go(lambda a: a.publish("s.a", "late"))
        self.in_troupe(lambda a: a.publish("s.a", "trial"), warns=True)
        self.imports(1, "the messages differ: 4 up to sequence 4 in the store, and 4 up to sequence 4")
        self.imports(0, "imported 4 messages", "--replace", self.store)
        self.assertEqual(self.in_troupe(lambda a: messages_of(a, "S"))[-1]["data"], "bGF0ZQ==")

    def test_the_record_outlives_changes_in_troupe(self) -> None:
        self.in_go(orders)
        self.imports(0, "imported 3 messages")
        self.in_troupe(lambda a: a.api("STREAM.PURGE.S"))
        self.imports(0, "left out, it was imported before")
        self.in_troupe(lambda a: a.api("STREAM.DELETE.S"))
        self.in_troupe(lambda a: None)

    def test_an_import_that_left_no_record(self) -> None:
        self.in_go(orders)
        self.imports(0, "imported 3 messages")
        shutil.rmtree(self.store + "/troupe/imported")
        self.in_troupe(lambda a: a.publish("s.a", "later"))
        self.imports(0, "left out, the store has its 3 messages and 2 consumers")

    def test_consumers_of_a_cluster_are_merged(self) -> None:
        self.in_go(orders)
        into = self.folder()
        for absent, said in (("billing", "imported 3 messages, 1 consumers"), ("shipping", "added 1 consumers")):
            server = pathlib.Path(self.folder(), "jetstream")
            shutil.copytree(self.store + "/jetstream", server)
            shutil.rmtree(server / "$G/streams/S/obs" / absent)
            (server / "$SYS/_js_/_meta_").mkdir(parents=True)
            self.imports(0, f"(?s){said}.*warning: .* one server of a cluster", str(server), into)
        self.assertEqual(sorted(self.in_troupe(lambda a: consumers_of(a, "S"), store=into)), ["billing", "shipping"])

    def test_a_consumer_without_a_state_follows_its_policy(self) -> None:
        def fill(a: Asker) -> None:
            orders(a)
            for name, config in {"last": {}, "new": {}, "last_per_subject": {"filter_subject": "s.*"},
                                 "by_start_sequence": {"opt_start_seq": 2},
                                 "by_start_time": {"opt_start_time": messages_of(a, "S")[2]["time"]}}.items():
                add_consumer(a, "S", name, deliver_policy=name, **config)
            add_consumer(a, "S", "last_b", deliver_policy="last", filter_subject="s.b")

        self.in_go(fill)
        for state in self.go_stream.rglob("o.dat"):
            state.unlink()
        self.imports(0, "8 consumers")
        self.assertEqual({name: state[-1] for name, state in self.in_troupe(lambda a: consumers_of(a, "S")).items()},
                         {"billing": 3, "shipping": 3, "last": 1, "last_b": 1, "new": 0, "last_per_subject": 2,
                          "by_start_sequence": 2, "by_start_time": 1})

    def test_a_source_keeps_its_position(self) -> None:
        def copies(a: Asker, count: int) -> list[Any]:
            wait_until(lambda: a.api("STREAM.INFO.COPY")["state"]["last_seq"] >= count, "the copies")
            return messages_of(a, "COPY")

        def fill(a: Asker) -> None:
            orders(a)
            a.create("COPY", sources=[{"name": "S", "subject_transforms": [{"src": "s.*", "dest": "c.{{wildcard(1)}}"}]}])
            copies(a, 3)
            a.api("STREAM.PURGE.COPY")

        self.in_go(fill)
        self.imports(0, "COPY: imported 0 messages")
        self.assertIn(b"S 3 s.* c.{{wildcard(1)}} >", b"".join(p.read_bytes() for p in pathlib.Path(self.store).rglob("consumers.log")))
        found = self.in_troupe(lambda a: (a.publish("s.a", "new"), copies(a, 4))[1])
        self.assertEqual([m["data"] for m in found], ["bmV3"])
        positions, into = pathlib.Path(self.store, "jetstream/$G/streams/COPY/sources.db"), self.folder()
        intact = positions.read_bytes()
        positions.write_bytes(b"\1")
        self.imports(1, "sources.db: the file is damaged", self.store, into)
        # Release 0.1.0 left the same: no positions and no record.
        positions.write_bytes(intact)
        shutil.rmtree(into + "/troupe/imported")
        self.imports(0, "COPY: added the positions of its sources", self.store, into)
        found = self.in_troupe(lambda a: (a.publish("s.a", "new"), copies(a, 4))[1], store=into)
        self.assertEqual([m["data"] for m in found], ["bmV3"])

    def test_a_folder_that_cannot_be_read_is_no_missing_one(self) -> None:
        self.in_go(orders)
        self.go_stream.with_name("ELSEWHERE").symlink_to(self.store + "/unmounted")
        self.go_stream.with_name("notes.txt").write_text("no stream")
        self.imports(1, r"\A[^\n]*ELSEWHERE: not imported: listing [^\n]*\n\Z")

    def test_accounts_with_odd_names(self) -> None:
        users = {".dot": "a", "x": "b", "x/y": "c"}
        accounts = ", ".join(f'"{name}": {{jetstream: on, users: [{{user: {user}}}]}}' for name, user in users.items())
        self.config = f"jetstream {{}}\naccounts {{ {accounts} }}"
        with Server("-sd", self.store, config=self.config, binary=recent_go_server()) as server:
            for user in users.values():
                orders(Asker(self, server, user=user))
        for copy in (".zfs/snapshot", "jetstream"):
            shutil.copytree(self.store + "/jetstream/x", f"{self.store}/jetstream/{copy}/x")
        self.imports(0, "imported")
        self.assertEqual([line["account"] for line in dump(self.store) if line["type"] == "stream"], list(users))
        server = self.start(store=self.store)
        self.assertEqual([len(messages_of(Asker(self, server, user=user), "S")) for user in users.values()], [3, 3, 3])

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_root_gives_the_files_to_the_owner(self) -> None:
        self.in_go(orders)
        home = pathlib.Path(self.folder())
        os.chown(home, SERVICE_USER, SERVICE_USER)
        self.imports(0, "imported", self.store, str(home / "new/data"))
        self.assertEqual({(p.stat().st_uid, p.stat().st_gid) for p in home.rglob("*")}, {(SERVICE_USER, SERVICE_USER)})
        (home / "new/data/troupe/link").symlink_to(self.go_stream)
        self.imports(0, "left out", self.store, str(home / "new/data"))
        self.assertEqual({p.stat().st_uid for p in self.go_stream.rglob("*")}, {0})


@only_troupe
class Escapes(StreamCase):
    def test_names_cannot_steer_the_terminal(self) -> None:
        store, name, subject = self.folder(), "a\x1b[2J\x9b", "s.\u202e\x7f\U000e0001é"
        with self.start(store=store) as server:
            a = Asker(self, server)
            a.create(name, subjects=["s.*"])
            a.publish(subject)
        self.assertIn(r"$G > a\x1b[2J\u009b: 1 messages", store_tool("check", store).stdout)
        self.assertIn(r"no stream \x1b", store_tool("dump", store, "\x1b").stderr)
        lines = store_tool("dump", store).stdout.splitlines()
        self.assertTrue(all(line.isprintable() for line in lines), lines)
        self.assertEqual((json.loads(lines[0])["name"], json.loads(lines[1])["subject"]), (name, subject))
        self.assertEqual(store_tool("check", store, "--replace").returncode, 2)


if __name__ == "__main__":
    unittest.main()
