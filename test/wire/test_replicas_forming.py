"""How nodes become a JetStream cluster or stay apart, and what they bring: stores, keys, accounts."""

import glob
import json
import os
import pathlib
import shutil
import subprocess
import time
import unittest
from typing import Any

from harness import Server, pub, wait_until
from harness.account_server import AccountServer
from harness.commands import command, texts
from harness.consumers import Reader, seqs
from harness.jetstream_accounts import TokenAsker, code, next_json
from harness.jetstream_cluster import Node
from harness.nkeys import ACCOUNT, Key, Operator
from harness.reload_case import troupe_only
from harness.replica_case import ON, Caller, ReplicaCase
from harness.stored import streams_of


def has_domain(node: Node) -> bool:
    return "its cluster, as peer" in node.server.log()


@troupe_only
class Founding(ReplicaCase):
    def test_waits_for_all_routes(self) -> None:
        nodes = self.plan([ON] * 3)
        for node in nodes[:2]:
            node.start()
        nodes[0].server.wait_log('node "n1" is up')
        self.assertEqual(code(self.at(nodes[0]).api("STREAM.CREATE.S", {"name": "S"})), 10008)
        self.assertIn(nodes[2].url.removeprefix("nats://"), nodes[0].trouble())
        self.assertFalse(any(map(has_domain, nodes[:2])))
        self.cluster.start(nodes[2])
        self.assertEqual(self.cluster.log().count("JetStream founds its cluster"), 1)
        self.stream()

    def test_two_empty_nodes_wait_for_the_one_with_the_data(self) -> None:
        nodes = self.form()
        self.stream()
        self.at(nodes[0]).store("s.a", "kept")
        self.lead(nodes[2])
        self.cluster.stop()
        for node in nodes[:2]:
            shutil.rmtree(node.store)
            node.start()
        self.assertEqual(code(self.at(nodes[0]).api("STREAM.INFO.S")), 10008)
        self.cluster.start(nodes[2])
        self.assertEqual([self.content(node)[1] for node in nodes], [{1: b"kept"}] * 3)

    def test_a_seed_without_routes(self) -> None:
        seed, *rest = self.plan([ON] * 3)
        seed.routes = []
        for node in rest:
            node.routes = [seed]
        seed.start()
        self.at(seed).create("EARLY")
        self.at(seed).store("EARLY")
        self.cluster.start(*rest)
        self.stream()
        self.assertEqual([self.at(node).store("EARLY") for node in rest], [2, 3])

    def test_two_domains_that_meet_keep_their_streams(self) -> None:
        nodes = self.plan([ON] * 4)
        for pair, name in ((nodes[:2], "A"), (nodes[2:], "B")):
            for node in pair:
                node.routes = pair
                node.start()
            self.cluster.await_health(pair)
            self.at(pair[0]).create(name, num_replicas=2)
            self.at(pair[0]).store(name)
        nodes[3].routes = nodes
        nodes[3].reload(ON)
        for node in nodes[::3]:
            node.server.wait_log("streams of another JetStream cluster")
        self.assertEqual([self.at(node).api("STREAM.NAMES")["streams"] for node in nodes], [["A"], ["A"], ["B"], ["B"]])
        self.assertEqual([self.at(nodes[0]).store("A"), self.at(nodes[3]).store("B")], [2, 2])

    def test_a_domain_without_streams_joins_the_other(self) -> None:
        nodes = self.plan([ON] * 4)
        for pair in (nodes[:2], nodes[2:]):
            for node in pair:
                node.routes = pair
                node.start()
            self.cluster.await_health(pair)
        self.at(nodes[2]).create("B", num_replicas=2)
        nodes[3].routes = nodes
        nodes[3].reload(ON)
        self.cluster.await_health()
        self.assertEqual(self.at(nodes[0]).api("STREAM.NAMES")["streams"], ["B"])
        self.stream(replicas=4)

    def test_named_domains_answer_apart(self) -> None:
        nodes = self.plan(f"jetstream {{ domain: {name} }}" for name in ("a", "a", "b", "b"))
        for node in nodes:
            node.start()
        for pair in (nodes[:2], nodes[2:]):
            self.cluster.await_health(pair)
        self.assertEqual(code(self.at(nodes[0]).api("STREAM.CREATE.X", {"name": "X", "num_replicas": 3})), 10005)
        self.assertEqual([node.meta()["cluster_size"] for node in nodes], [2] * 4)

    def test_jetstream_on_one_node_only(self) -> None:
        nodes = self.plan([ON, "", ""])
        for node in nodes:
            node.start()
        self.assertNotIn("error", self.at(nodes[1]).insist("$JS.API.STREAM.CREATE.S", {"name": "S"}))
        self.assertEqual([self.at(node).store("S") for node in nodes], [1, 2, 3])
        self.assertEqual(code(self.at(nodes[2]).api("STREAM.CREATE.T", {"name": "T", "num_replicas": 3})), 10074)
        self.cluster.stop()
        nodes[0].start()
        self.assertEqual((self.at(nodes[0]).store("S"), nodes[0].trouble(), has_domain(nodes[0])), (4, "", False))

    def test_switched_on_and_off_by_reloads(self) -> None:
        nodes = self.plan([ON, "", ""])
        for node in nodes:
            node.start()
        self.assertNotIn("error", self.at(nodes[1]).insist("$JS.API.STREAM.CREATE.EARLY", {"name": "EARLY"}))
        for node in nodes[1:]:
            node.reload(ON)
        self.cluster.await_health()
        self.assertEqual(self.at(nodes[2]).store("EARLY"), 1)
        self.stream()
        for seq, node in enumerate(nodes, 1):
            a = self.lead(node)
            node.reload("")
            self.assertIsNot(self.leader(via=node), node)
            self.assertEqual(a.store("s.a"), seq)
            node.reload(ON)
            self.cluster.await_health()
        self.assertEqual([len(self.content(node)[1]) for node in nodes], [3] * 3)


@troupe_only
class Stores(ReplicaCase):
    def fill_alone(self, node: Node, **streams: int) -> None:
        """A server without a cluster writes the node's store: so many messages in each stream, the first acknowledged."""
        with Server("-sd", node.store, config=node.config, binary=os.environ.get("TROUPE_EARLIER_BIN")) as server:
            a = Caller(self, server)
            for name, count in streams.items():
                a.create(name)
                a.consumer(stream=name)
                for _ in range(count):
                    a.store(name, node.name)
                a.ask(Reader(self, server).pull(f"{name}.C").next().reply, "+ACK")

    def test_those_of_single_servers_are_adopted(self) -> None:
        nodes = self.plan([ON] * 3)
        self.fill_alone(nodes[0], A=2, BOTH=2)
        self.fill_alone(nodes[1], BOTH=3)
        self.fill_alone(nodes[2], C=2, BOTH=1)
        for _ in range(2):
            self.cluster.start()
            a = self.at(nodes[2])
            self.assertEqual(a.api("STREAM.NAMES")["streams"], ["A", "BOTH", "C"])
            # Until then a server answers from its own copy.
            wait_until(lambda: [len(glob.glob(n.store + "/troupe/quarantine/*/*.seg")) for n in nodes] == [1, 0, 1], "the quarantine")
            self.assertEqual([self.leader(name) for name in ("A", "BOTH", "C")], nodes)
            self.assertEqual(a.bodies("BOTH"), dict.fromkeys((1, 2, 3), b"n1"))
            self.assertEqual(a.api("CONSUMER.INFO.A.C")["ack_floor"]["stream_seq"], 1)
            self.cluster.stop()
        self.cluster.start()
        self.assertEqual(self.at(nodes[0]).store("BOTH"), 4)
        self.assertEqual(seqs(self.reader(nodes[0]).drain("BOTH.C")), [2, 3, 4])

    def test_one_of_a_release_without_replicas_is_adopted(self) -> None:
        released = pathlib.Path(self.folder())
        subprocess.run(["tar", "-xzf", pathlib.Path(__file__).parent / "golden/stores/format-1.tar.gz", "-C", released], check=True)
        expected = json.loads((released / "expected.json").read_text())["streams"]
        nodes = self.plan([ON] * 3)
        nodes[1].store = str(released / "plain")
        self.cluster.start()
        a = self.at(nodes[0])
        self.assertEqual(streams_of(a), expected)
        for name, stream in expected.items():
            self.assertEqual(a.store(name + ".new"), stream["state"][3] + 1)

    def test_a_later_node_brings_its_streams_and_takes_no_name(self) -> None:
        nodes = self.plan([ON] * 3)
        self.fill_alone(nodes[2], S=5, OWN=1)
        for node in nodes[:2]:
            node.routes = nodes[:2]
        self.cluster.start(*nodes[:2])
        self.stream(replicas=2)
        self.at(nodes[0]).store("s.a", "cluster")
        self.cluster.start(nodes[2])
        nodes[2].server.wait_log("the cluster has another stream of that name")
        wait_until(lambda: self.at(nodes[0]).api("STREAM.NAMES")["streams"] == ["OWN", "S"], "the adoption")
        self.assertEqual([self.at(nodes[2]).bodies(name) for name in ("S", "OWN")], [{1: b"cluster"}, {1: b"n2"}])

    def test_a_later_node_with_a_taken_subject_is_a_problem(self) -> None:
        nodes = self.plan([ON] * 3)
        self.fill_alone(nodes[2], OWN=1)
        for node in nodes[:2]:
            node.routes = nodes[:2]
        self.cluster.start(*nodes[:2])
        self.at(nodes[0]).create("FIRST", subjects=["OWN"])
        self.cluster.start(nodes[2])
        a = self.at(nodes[2])
        wait_until(lambda: "> OWN' joins the cluster with subjects that overlap" in self.cluster.log(), "the warning")
        wait_until(lambda: all("subjects_overlap" in node.problems() for node in nodes), "the problem")
        self.assertNotIn("error", a.insist("$JS.API.STREAM.UPDATE.OWN", {"name": "OWN", "subjects": ["own"]}))
        wait_until(lambda: all("subjects_overlap" not in node.problems() for node in nodes), "the end of the problem")
        a.store("OWN", "once")
        self.assertEqual([a.bodies(name) for name in ("FIRST", "OWN")], [{1: b"once"}, {1: b"n2"}])

    def test_the_folder_of_a_deleted_replica_fills_the_others(self) -> None:
        nodes = self.form()
        keeper = self.others(self.stream())[0]
        for body in ("one", "two"):
            self.at(nodes[0]).store("s.a", body)
        self.await_current()
        self.cluster.stop()
        streams, copy = keeper.store + "/troupe/streams", self.folder() + "/copy"
        shutil.copytree(streams, copy)
        self.cluster.start()
        self.assertTrue(self.at(nodes[0]).api("STREAM.DELETE.S")["success"])
        wait_until(lambda: not any(glob.glob(node.store + "/troupe/streams/*") for node in nodes), "the removal")
        catalog = pathlib.Path(keeper.store, "troupe", "catalog")
        self.stream("LATER", 1)
        wait_until(lambda: catalog.exists() and b"LATER" in (saved := catalog.read_bytes()) and b"$G\x01S" not in saved, "the end of the tombstone")
        keeper.stop()
        shutil.copytree(copy, streams, dirs_exist_ok=True)
        self.cluster.start(keeper)
        wait_until(lambda: self.at(nodes[0]).api("STREAM.NAMES")["streams"] == ["LATER", "S"], "the adoption")
        self.assertEqual([self.content(node)[1] for node in nodes], [{1: b"one", 2: b"two"}] * 3)

    def test_each_node_encrypts_with_its_own_key(self) -> None:
        nodes = self.plan(f"jetstream {{ key: key-of-node-{n}, cipher: {cipher} }}" for n, cipher in enumerate(("aes", "chacha", "aes")))
        self.cluster.start()
        self.stream(description="confidential-config")
        self.at(nodes[0]).consumer(description="confidential-consumer")
        self.at(nodes[0]).store("s.confidential", "confidential-body")
        self.await_current()
        for end in (self.cluster.kill, self.cluster.stop):
            end()
            for path in (path for node in nodes for path in pathlib.Path(node.store).rglob("*") if path.is_file()):
                self.assertFalse(b"confidential" in path.read_bytes(), path)
            nodes[0].config = "jetstream { key: the-next-key, cipher: aes%s }" % (", prev_key: key-of-node-0" * (end == self.cluster.kill))
            self.cluster.start()
            self.assertEqual([self.content(node)[1] for node in nodes], [{1: b"confidential-body"}] * 3)


@troupe_only
class OperatorMode(ReplicaCase):
    def test_tiers_of_an_account_that_one_node_has_loaded(self) -> None:
        op, key = Operator(), Key(ACCOUNT)
        tiers = {"R1": {"disk_storage": 1000, "streams": 1}, "R3": {"disk_storage": 5000, "streams": 2}}
        web = AccountServer({op.system.public: op.system_jwt, key.public: op.account(key, {"tiered_limits": tiers})})
        self.addCleanup(web.close)
        nodes = self.form(f'{ON}operator: {op.jwt}\nsystem_account: {op.system.public}\nresolver: URL("{web.url}")\n')
        self.assertEqual(web.count(key.public), 0)
        a = TokenAsker(self, nodes[0].server, key)

        def creating(name: str, replicas: int, **config: Any) -> int | None:
            return code(a.api(f"STREAM.CREATE.{name}", {"name": name, "num_replicas": replicas, **config}))

        self.assertEqual([creating("S", 3, max_bytes=3000), creating("T", 3, max_bytes=2001), creating("T", 3, max_bytes=2000),
                          creating("U", 3), creating("U", 2), creating("U", 1), creating("V", 1)],
                         [None, 10047, None, 10027, 10120, None, 10027])
        self.assertEqual([a.publish(name, "x")["seq"] for name in "STU"], [1, 1, 1])
        size = a.api("STREAM.INFO.U")["state"]["bytes"]
        wait_until(lambda: {name: (tier["streams"], tier["storage"]) for name, tier in a.api("INFO")["tiers"].items()}
                   == {"R1": (1, size), "R3": (2, 6 * size)}, "the usage of each tier")
        self.cluster.stop()
        self.cluster.start()
        wait_until(lambda: sum(node.server.json("/jsz")["messages"] for node in nodes) == 7, "all replicas, before any login")
        nodes[0].kill()
        self.assertEqual(TokenAsker(self, nodes[1].server, key).api("STREAM.INFO.S")["state"]["messages"], 1)

    def test_restores_spread_to_the_nodes_that_can_load_the_account(self) -> None:
        op, key = Operator(), Key(ACCOUNT)
        web = AccountServer({op.system.public: op.system_jwt, key.public: op.account(key, {"disk_storage": -1, "streams": -1})})
        self.addCleanup(web.close)
        trust = f'operator: {op.jwt}\nsystem_account: {op.system.public}\nresolver: URL("{web.url}")\n'
        single, backups = self.start(trust), os.path.join(self.folder(), "backups")
        a = TokenAsker(self, single, key)
        for name in "STU":
            self.assertNotIn("error", a.api(f"STREAM.CREATE.{name}", {"name": name}))
        command(single, "backup", backups)
        nodes = self.form(ON + trust)
        via, last_served = nodes[0], web.count(key.public) + 1
        web.moved = lambda path: "/missing" if path.endswith(key.public) and web.count(key.public) > last_served else None
        a = TokenAsker(self, via.server, key)
        wait_until(lambda: web.count(key.public) >= last_served + 2, "a failed fetch of each other node")

        def leaders_after_restore() -> list[str]:
            self.assertEqual(set(texts(command(via.server, "restore", backups), "restored")), {f"{key.public} {name}" for name in "STU"})
            return sorted(a.api(f"STREAM.INFO.{name}")["cluster"]["leader"] for name in "STU")

        self.assertEqual(leaders_after_restore(), [via.name] * 3)
        for name in "STU":
            self.assertNotIn("error", a.api(f"STREAM.DELETE.{name}"))
        web.moved = lambda path: None
        self.assertEqual(leaders_after_restore(), [node.name for node in nodes])

    def test_claims_that_take_jetstream_away_and_give_it_back(self) -> None:
        op, key = Operator(), Key(ACCOUNT)
        nodes = self.form(f"{ON}system_account: {op.system.public}\n" + op.config(resolver="{type: full, dir: jwt}"))
        system = TokenAsker(self, nodes[0].server, op.system)

        def push(age: int, **limits: Any) -> None:
            token = op.account(key, limits, issued=int(time.time()) - age)
            system.c.send(pub("$SYS.REQ.CLAIMS.UPDATE", token, "_INBOX.a.push"))
            self.assertEqual([next_json(system.c)[1]["data"]["code"] for _ in nodes], [200] * 3)

        push(30, disk_storage=-1)
        a = TokenAsker(self, nodes[1].server, key)
        a.create("S", num_replicas=3)
        a.publish("S", "kept")
        push(20)
        wait_until(lambda: code(a.api("STREAM.INFO.S")) == 10039, "the end of JetStream")
        wait_until(lambda: not any(n.server.json("/jsz")["messages"] for n in nodes), "closed replicas")
        push(10, tiered_limits={"R3": {"disk_storage": 9000}})
        wait_until(lambda: a.api("STREAM.INFO.S").get("cluster", {}).get("leader"), "the stored stream")
        self.assertEqual(a.publish("S")["seq"], 2)


if __name__ == "__main__":
    unittest.main()
