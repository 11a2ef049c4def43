"""`troupe store import` takes what a killed nats-server has confirmed, or refuses."""

import pathlib
import re
import shutil
import unittest

from harness import Server, wait_until
from harness.jetstream import Asker, header
from harness.jetstream_cluster import Node
from harness.peer import debian_go_server, recent_go_server
from harness.reload_case import troupe_only
from harness.replica_case import ON, ReplicaCase
from harness.stored import add_consumer, consumers_of, fetch_one, messages_of, store_tool, streams_of

STREAMS = "jetstream/$G/streams"
CONSUMERS = {"each": {}, "all": {"ack_policy": "all"}, "none": {"ack_policy": "none"}, "reset": {}}
MISSING = {
    "MESSAGE": "the messages after sequence 5", "LARGE": "the messages after sequence 5", "DELETE": "the deletion of a message",
    "JOBS": "the deletion of a message",
    "PURGE": "a purge", "KEEP": "a purge", "GONE": "its deletion", "NEW": "its creation", "UPDATE": "its last update",
    'UPDATE: consumer "gone"': "its deletion", 'UPDATE: consumer "new"': "its creation", 'UPDATE: consumer "changed"': "its last update",
}


class CrashCase(ReplicaCase):
    def imported(self, store: str, *flags: str) -> tuple[Asker, str]:
        into = self.folder()
        done = store_tool("import", *flags, store, into)
        self.assertEqual(done.returncode, 0, done.stderr)
        return Asker(self, self.start(store=into)), done.stderr

    def refusal(self, store: str) -> str:
        into = self.folder()
        done = store_tool("import", store, into)
        self.assertEqual((done.returncode, list(pathlib.Path(into).iterdir())), (1, []), done.stderr)
        self.assertRegex(done.stderr, "nothing was imported.*start .*nats-server.*SIGTERM.*--force")
        return done.stderr


@troupe_only
class RecentCluster(CrashCase):
    """Two servers, so that each log has all that was confirmed. Earlier folders stand for the writes that the kill has prevented."""

    is_recent = True

    def run_go(self, nodes: list[Node]) -> None:
        for node in nodes:
            node.binary = (recent_go_server() if self.is_recent else debian_go_server()) or self.skipTest("no such Go server")
            node.start()
        wait_until(lambda: all(not node.trouble() and node.meta().get("leader") for node in nodes), "Go's cluster", 60)
        self.a = self.at(nodes[0])

    def make(self, name: str, **config: object) -> None:
        config = {"name": name, "subjects": [f"{name}.*"], "num_replicas": 2, **config}
        wait_until(lambda: "error" not in self.a.api(f"STREAM.CREATE.{name}", config), name, 30)
        for n in range(1, 6):
            self.a.insist(f"{name}.{n % 2}", f"body {n}")

    def call(self, what: str, body: object = "") -> None:
        self.assertNotIn("error", self.a.api(what, body))

    def copy_streams(self, node: Node, consumers: int) -> str:
        folder, copy = pathlib.Path(node.store, STREAMS), self.folder()
        wait_until(lambda: all(b"body 5" in block.read_bytes() for block in folder.glob("*/msgs/1.blk"))
                   and len(list(folder.glob("*/obs/*/meta.sum"))) == consumers, "the writes")
        shutil.copytree(folder, copy, dirs_exist_ok=True, ignore=shutil.ignore_patterns("*.tmp"))
        return copy

    def set_back(self, node: Node, earlier: str) -> None:
        shutil.rmtree(f"{node.store}/{STREAMS}")
        shutil.copytree(earlier, f"{node.store}/{STREAMS}")

    def test_deliveries_and_acks_come_from_the_log(self) -> None:
        nodes = self.plan([ON] * 2)
        self.run_go(nodes)
        a = self.a
        self.make("S")
        self.assertIn("error", a.publish("S.0", "refused, in 2.9 after it is logged", header(Nats_Expected_Last_Sequence=1)))
        a.publish("S.0", "the last")
        for name, config in CONSUMERS.items():
            add_consumer(a, "S", name, **config)
        wait_until(lambda: b"the last" in pathlib.Path(nodes[0].store, STREAMS, "S/msgs/1.blk").read_bytes(), "the write")
        earlier = self.copy_streams(nodes[0], len(CONSUMERS))
        acks = {name: [fetch_one(a, "S", name) for _ in range(4)] for name in CONSUMERS}
        for name, n, answer in ("each", 0, "+ACK"), ("each", 2, "+TERM"), ("each", 1, "-NAK"), ("all", 2, "+ACK"):
            a.ask(acks[name][n], answer)
        fetch_one(a, "S", "each")
        expected = {"each": [5, 4, 2, 1, 2], "all": [4, 4, 1, 0, 2], "none": [4, 4, 0, 0, 2], "reset": [4, 4, 4, 0, 2]}
        if self.is_recent:
            self.call("CONSUMER.RESET.S.reset", {"seq": 3})
            expected["reset"] = [0, 2, 0, 0, 4]

        def has_applied() -> bool:
            """nats-server does not wait for its log with all of these. The bytes: last delivery, its sequence, pending acks."""
            files = {name: pathlib.Path(nodes[0].store, STREAMS, "S/obs", name, "o.dat") for name in CONSUMERS}
            return all(file.exists() and list(file.read_bytes()[4:7]) == expected[name][:3] for name, file in files.items())

        wait_until(has_applied, "the logs")
        self.cluster.kill()
        self.assertEqual(consumers_of(self.imported(nodes[0].store)[0], "S"), expected)
        self.set_back(nodes[0], earlier)
        ours, said = self.imported(nodes[0].store)
        self.assertEqual(consumers_of(ours, "S"), expected)
        self.assertIn("nats-server has crashed", said)
        log = max(pathlib.Path(nodes[0].store).glob("jetstream/*/_js_/C-*/msgs/*.blk"))
        log.write_bytes(log.read_bytes()[:-1])
        self.assertRegex(self.refusal(nodes[0].store), 'S: consumer ".*": the Raft log .* cannot be read')

    def test_other_changes_are_refused_until_nats_server_has_recovered_them(self) -> None:
        nodes = self.plan([ON] * 2)
        self.run_go(nodes)
        a, missing = self.a, dict(MISSING)
        for name in ("MESSAGE", "LARGE", "DELETE", "PURGE", "KEEP", "GONE", "UPDATE", "SAME"):
            self.make(name)
        if self.is_recent:
            self.make("BATCH", allow_atomic=True)
        for name in ("gone", "changed"):
            add_consumer(a, "UPDATE", name)
        self.make("JOBS", retention="workqueue")
        add_consumer(a, "JOBS", "C")
        earlier = self.copy_streams(nodes[0], 3)
        a.ask(fetch_one(a, "JOBS", "C"), "+ACK")
        wait_until(lambda: a.api("STREAM.INFO.JOBS")["state"]["messages"] == 4, "the ack")
        a.publish("MESSAGE.0", "late")
        a.publish("LARGE.0", "x" * 100_000)
        if self.is_recent:
            a.publish("BATCH.0", "late", header(Nats_Batch_Id="b", Nats_Batch_Sequence=1, Nats_Batch_Commit=1))
            missing["BATCH"] = missing["MESSAGE"]
        self.call("STREAM.MSG.DELETE.DELETE", {"seq": 2})
        self.call("STREAM.PURGE.PURGE", {"filter": "PURGE.0"})
        self.call("STREAM.PURGE.KEEP", {"keep": 4})
        for vain in {"keep": 5}, {"filter": "SAME.none"}, {"filter": "SAME.0", "seq": 2}:
            self.call("STREAM.PURGE.SAME", vain)
        self.call("STREAM.DELETE.GONE")
        self.call("CONSUMER.DELETE.UPDATE.gone")
        self.make("NEW")
        add_consumer(a, "UPDATE", "new")
        add_consumer(a, "UPDATE", "changed", description="late")
        self.call("STREAM.UPDATE.UPDATE", {"name": "UPDATE", "subjects": ["UPDATE.*", "more"], "num_replicas": 2})
        self.cluster.kill()
        latest = shutil.copytree(f"{nodes[0].store}/{STREAMS}", f"{self.folder()}/streams")
        self.set_back(nodes[0], earlier)
        line = r"\$G > (.*): only nats-server's Raft log has (.*)"
        self.assertEqual(dict(re.findall(line, self.refusal(nodes[0].store))), missing)
        ours, said = self.imported(nodes[0].store, "--force")
        self.assertEqual((dict(re.findall("warning: " + line, said)), len(messages_of(ours, "MESSAGE"))), (missing, 5))

        shutil.rmtree(f"{latest}/MESSAGE")
        shutil.copytree(f"{earlier}/MESSAGE", f"{latest}/MESSAGE")
        self.set_back(nodes[0], latest)
        self.run_go(nodes)
        wait_until(lambda: b"late" in pathlib.Path(nodes[0].store, STREAMS, "MESSAGE/msgs/1.blk").read_bytes(), "the recovery", 60)
        self.cluster.stop()
        ours, said = self.imported(nodes[0].store)
        self.assertEqual(len(messages_of(ours, "MESSAGE")), 6)
        self.assertNotIn("crashed", said)


class DebianCluster(RecentCluster):
    is_recent = False


@troupe_only
class Alone(CrashCase):
    def go(self, binary: str | None, store: str) -> Server:
        server = Server("-js", "-sd", store, binary=binary or self.skipTest("no such Go server"))
        self.addCleanup(server.kill)
        return server

    def test_the_import_has_what_nats_server_recovers(self) -> None:
        """Removals by limits are in the index only, which a kill leaves behind."""
        for binary in recent_go_server(), debian_go_server():
            server = self.go(binary, store := self.folder())
            a = Asker(self, server)
            for name, limit in ("KV", {"max_msgs_per_subject": 1}), ("FEW", {"max_msgs": 3}), ("SMALL", {"max_bytes": 200}), ("ALL", {}):
                a.create(name, subjects=[f"{name}.*"], **limit)
                for n in range(10):
                    a.publish(f"{name}.{n % 3}", str(n))
            a.api("STREAM.PURGE.ALL", {"seq": 3})
            a.api("STREAM.MSG.DELETE.ALL", {"seq": 5})
            expected = streams_of(a)
            server.kill()
            ours, said = self.imported(store)
            self.assertEqual((streams_of(ours), said), (expected, ""))

    def test_half_an_atomic_batch_is_refused(self) -> None:
        server = self.go(recent_go_server(), store := self.folder())
        a, stream = Asker(self, server), pathlib.Path(store, STREAMS, "S")
        a.create("S", allow_atomic=True)
        a.ask("S", "first", header(Nats_Batch_Id="b", Nats_Batch_Sequence=1))
        a.ask("S", "second", header(Nats_Batch_Id="b", Nats_Batch_Sequence=2, Nats_Batch_Commit=1))
        a.ask("S", "staged", header(Nats_Batch_Id="b", Nats_Batch_Sequence=1))
        server.kill()
        self.assertEqual(len(messages_of(self.imported(store)[0], "S")), 2)
        block = (stream / "msgs/1.blk").read_bytes()
        (stream / "msgs/1.blk").write_bytes(block[:block.index(b"first") + len("first") + 8])
        self.assertIn("a part of its last atomic batch", self.refusal(store))


if __name__ == "__main__":
    unittest.main()
