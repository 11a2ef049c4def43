"""A JetStream cluster in trouble stays within bounds of memory and work, and tries again what has failed."""

import json
import os
import pathlib
import shutil
import signal
import time

from harness.account_server import AccountServer
from harness.backup import snapshot
from harness.client import pub
from harness.jetstream import Asker
from harness.jetstream_accounts import TokenAsker, accounts, code, next_json
from harness.nkeys import ACCOUNT, Key, Operator
from harness.replica_case import ON, Caller, ReplicaCase
from harness.server import wait_until


class Bounds(ReplicaCase):
    def test_a_leader_without_a_quorum_holds_few_answers(self) -> None:
        self.form()
        leader = self.stream(allow_direct=True)
        a = self.at(leader)
        a.store("s.a", "x" * 500_000)
        before = leader.server.json("/varz")["mem"]
        for node in self.others(leader):
            node.server.signal(signal.SIGSTOP)
        a.c.send(pub("s.a", "uncommitted") + pub("$JS.API.DIRECT.GET.S", '{"seq":1}', "nobody") * 400).fence()
        for _ in range(50):  # each fence gives the stream a turn
            a.c.fence()
        self.assertLess(leader.server.json("/varz")["mem"] - before, 60 << 20)

    def test_each_create_of_a_burst_is_answered_with_and_without_a_quorum(self) -> None:
        nodes = self.form()
        here = self.others(self.named(nodes[0].meta()["leader"]))[0]
        a = self.at(here)

        def burst(prefix: str, count: int) -> set[int | None]:
            a.c.send(b"".join(pub(f"$JS.API.STREAM.CREATE.{prefix}{n}", json.dumps({"name": f"{prefix}{n}", "storage": "memory"}), f"{a.inbox}.x")
                              for n in range(count)))
            return {code(next_json(a.c)[1]) for _ in range(count)}

        self.assertEqual(burst("S", 150), {None})
        for node in self.others(here):
            self.kill(node)
        began = time.monotonic()
        self.assertEqual(burst("T", 1000), {10008})
        self.assertLess(time.monotonic() - began, 24, "the timeouts do not add up")

    def test_the_lead_does_not_race_between_replicas_without_files(self) -> None:
        nodes = self.form(ON + "debug: true\n")
        a = self.at(self.stream())
        for node in nodes:
            streams = pathlib.Path(node.store, "troupe", "streams")
            wait_until(lambda s=streams: list(s.glob("*/consumers.log")), "the files of the replica")
            shutil.rmtree(streams)

        def has_failed() -> bool:
            a.c.send(pub("s.a", "x" * 500_000) + pub("$JS.API.STREAM.PURGE.S", "")).fence()  # that needs a new segment
            return all("writing failed" in node.server.log() for node in nodes)

        def elections() -> int:
            return nodes[0].server.log().count("> S' has the leader")

        wait_until(has_failed, "the failure of all replicas")
        before, attempts = elections(), nodes[0].server.log().count("cannot be opened again")
        wait_until(lambda: nodes[0].server.log().count("cannot be opened again") >= attempts + 3, "attempts, one a second")
        self.assertLess(elections() - before, 3)

    def test_a_failed_fetch_of_an_account_is_repeated(self) -> None:
        operator, account = Operator(), Key(ACCOUNT)
        limits = {"mem_storage": -1, "disk_storage": -1, "streams": -1, "consumer": -1}
        web = AccountServer({operator.system.public: operator.system_jwt, account.public: operator.account(account, limits)})
        self.addCleanup(web.close)
        nodes = self.form(f'{ON}operator: {operator.jwt}\nsystem_account: {operator.system.public}\nresolver: URL("{web.url}")\n')
        a = TokenAsker(self, nodes[0].server, account)
        a.create("S", subjects=["s"], num_replicas=3)
        a.publish("s", "x")
        self.cluster.stop()
        claims, asked = web.accounts.pop(account.public), web.count(account.public)
        for node in nodes:
            node.start()
        wait_until(lambda: web.count(account.public) >= asked + 6, "a fetch of each node for its store, and one for the catalog")
        web.accounts[account.public] = claims
        wait_until(lambda: sum(node.server.json("/jsz")["messages"] for node in nodes) == 3, "all replicas, without a login")


class Tenant(ReplicaCase):
    login = {"user": "A", "pass": "p"}
    config = ON + accounts(A="jetstream { max_file: 1MB, max_mem: 0, max_streams: 40 }")

    def test_scaling_keeps_the_limit_of_the_account(self) -> None:
        nodes = self.form(self.config)
        a = self.at(self.stream("S", 1))
        a.store("s.a", "x" * 400_000)
        for node in nodes:
            wait_until(lambda n=node: [one.get("messages") for one in n.server.json("/streamz")["streams"]] == [1], "the size")
        config = a.api("STREAM.INFO.S")["config"]
        self.assertEqual([code(a.api("STREAM.UPDATE.S", {**config, "num_replicas": n})) for n in (3, 2)], [10047, None])

    def test_a_scaling_that_waits_for_room_undoes_no_later_update(self) -> None:
        nodes = self.form(self.config)
        here = self.stream("S", 1)
        a, b = self.at(here), Caller(self, here.server, **self.login)
        a.store("s.a", "x" * 400_000)
        for node in nodes:
            wait_until(lambda n=node: [one.get("messages") for one in n.server.json("/streamz")["streams"]] == [1], "the size")
        config = a.api("STREAM.INFO.S")["config"]
        b.c.send(b"".join(pub("$JS.API.STREAM.UPDATE.S", json.dumps(config | change), f"{b.inbox}.x")
                          for change in ({"num_replicas": 3}, {"description": "later"})))
        first = code(next_json(b.c)[1])
        a.api("STREAM.PURGE.S")
        self.assertEqual({first, code(next_json(b.c)[1])}, {None, 10047})
        self.assertEqual(a.api("STREAM.INFO.S")["config"]["description"], "later")
        a.store("s.a", "x" * 400_000)
        a.store("s.a", "x")
        for node in nodes:
            wait_until(lambda n=node: [one.get("messages") for one in n.server.json("/streamz")["streams"]] == [2], "the size")
        a.api("STREAM.PURGE.S")
        self.assertIsNone(code(a.api("STREAM.UPDATE.S", config | {"num_replicas": 3})))

    def test_a_large_catalog(self) -> None:
        nodes = self.form(self.config)
        a = self.at(nodes[0])
        # The same totals in smaller requests: a sanitized node needs more than a request's 3 s for a large one.
        size, streams, consumers = (25_000, 27, 10) if os.environ.get("WIRE_SANITIZED") else (125_000, 5, 2)
        text = {"k": "\x01" * size}  # six bytes each in JSON
        ask = a.insist if os.environ.get("WIRE_SANITIZED") else a.publish  # even those may take longer on a busy machine
        self.assertEqual([code(ask(f"$JS.API.STREAM.CREATE.L{n}", {"name": f"L{n}", "metadata": text})) for n in range(streams + 1)],
                         [None] * streams + [10002])

        catalog = pathlib.Path(nodes[2].store, "troupe", "catalog")
        wait_until(catalog.exists, "the file")
        self.stream("S", 1)
        for n in range(consumers):
            a.consumer(f"C{n}", metadata=text)
        a.insist("$JS.API.STREAM.UPDATE.S", {**a.api("STREAM.INFO.S")["config"], "num_replicas": 3})
        wait_until(lambda: self.cluster.log().count("this replica has copied") >= 2, "the transfers of the consumers")
        nodes[2].stop()
        catalog.unlink()
        self.cluster.start(nodes[2])
        nodes[2].server.wait_log("has copied the catalog")
        self.assertEqual(len(self.at(nodes[2]).api("STREAM.NAMES")["streams"]), streams + 1)

        copied = catalog.read_bytes()
        self.at(self.stream("LATE", max_age=2 * 10**9)).store("late.a")
        for count in (1, 0):  # a small catalog is written before the message expires
            wait_until(lambda c=count: nodes[2].server.json("/jsz")["messages"] == c, "the message to come and go")
        self.cluster.stop()
        self.assertTrue(catalog.read_bytes() == copied)

    def test_a_restore_reserves_until_it_ends(self) -> None:
        nodes = self.plan([self.config, self.config, self.config + "server_tags: [far]"])
        self.cluster.start()
        a, other = self.at(nodes[0]), self.at(nodes[1])
        config = {"name": "S", "subjects": ["s"], "storage": "file", "max_bytes": 800_000, "placement": {"tags": ["far"]}}
        rivals = [{"name": "S"}, {"name": "T", "subjects": ["s"]}, {"name": "U", "max_bytes": 800_000}]

        def codes() -> list[int | None]:
            return [code(other.insist(f"$JS.API.STREAM.CREATE.{one['name']}", one)) for one in rivals]

        for _ in range(3):  # each follows the failure of the last at once
            subject = a.api("STREAM.RESTORE.S", {"config": config, "state": {}})["deliver_subject"]
            self.assertEqual(codes(), [10058, 10065, 10047])
            self.assertIn("an unfinished restore holds the name", other.api("STREAM.CREATE.S", rivals[0])["error"]["description"])
            self.assertEqual(code(a.publish(subject)), 10062)
        self.assertNotIn("error", a.api("STREAM.RESTORE.S", {"config": config, "state": {}}))
        self.kill(nodes[2])
        wait_until(lambda: codes() == [None] * 3, "the end of the reservation")

    def test_a_restore_fails_if_its_subject_was_taken_while_its_server_was_away(self) -> None:
        nodes = self.form(self.config)
        leader = self.named(nodes[0].meta()["leader"])
        away = self.others(leader)[0]
        a, other = self.at(away), self.at(leader)
        other.create("S", subjects=["s"])
        other.store("s", os.urandom(50_000))
        config, archive = snapshot(Asker(self, leader.server, **self.login), "S")
        other.api("STREAM.DELETE.S")
        subject = a.api("STREAM.RESTORE.S", {"config": config, "state": {}})["deliver_subject"]
        away.server.signal(signal.SIGSTOP)
        try:
            wait_until(lambda: any(one.get("offline") for one in leader.meta()["replicas"]), "the silence")
            other.create("T", subjects=["s"])
        finally:
            away.server.signal(signal.SIGCONT)
        rest = iter(archive)

        def is_refused() -> bool:
            a.ask(subject, bytes([next(rest)]))  # silence would end the transfer
            return "has lost its reservation" in away.server.log()

        wait_until(is_refused, "the renewal")
        a.ask(subject, bytes(rest))
        self.assertEqual(code(a.publish(subject)), 10065)
        self.assertEqual(other.api("STREAM.NAMES")["streams"], ["T"])

    def test_a_restore_has_bounded_lists_but_for_its_state(self) -> None:
        a = self.at(self.form(self.config)[0])
        for count, expected in ((33_000, 10003), (8193, 10052), (1, None)):
            config = {"name": "S", "storage": "file", "subjects": [f"s.{n}" for n in range(count)]}
            self.assertEqual(code(a.api("STREAM.RESTORE.S", {"config": config, "state": {"deleted": [1] * 40_000}})), expected)
