"""This release beside a later one: the protocol level, and streams that only the later one reads."""

import pathlib
import unittest

from harness import wait_until
from harness.backup import crc32c
from harness.consumers import seqs
from harness.jetstream_accounts import code
from harness.member_case import CONFIG, MemberCase
from harness.mqtt_cluster import STORE, MqttClusterCase, block, payloads
from harness.reload_case import troupe_only
from harness.replica_case import ON, Caller, ReplicaCase
from harness.server import run_binary, server_binary

NEXT = pathlib.Path(server_binary()).with_name("troupe_next")  # see test/next_release.hpp
needs_next = unittest.skipUnless(NEXT.exists(), "no troupe_next beside the server")
FEATURE = {"metadata": {"next": "1"}}
STREAM_OFFLINE, CONSUMER_OFFLINE, SUBJECTS_OVERLAP = 10194, 10195, 10065


def install(cluster, binary, *nodes):
    for node in nodes:
        node.stop()
        node.binary = binary and str(binary)
        cluster.start(node)


def shown(node):
    return node.server.json("/statusz")["jetstream"]["releases"]


def upgrade(node):
    done = run_binary("cluster", "upgrade", str(node.server.pid), timeout=40)
    return done.returncode, (done.stdout + done.stderr).decode()


def with_later_options(folder):
    """A copy of the server in which two options have other names, which the original does not know."""
    copy = pathlib.Path(folder, "later")
    text = pathlib.Path(server_binary()).read_bytes()
    copy.write_bytes(text.replace(b"allow_batched", b"allow_batchex").replace(b"sample_freq", b"sample_frex"))
    copy.chmod(0o755)
    return str(copy)


def raise_format(path):
    data = bytearray(path.read_bytes())
    data[8] = data[10] = 9
    if path.name != "meta":
        end = data[12] - 4
        data[end:end + 4] = crc32c(data[:end]).to_bytes(4, "little")
    path.write_bytes(data)
    return data


@needs_next
class Levels(MemberCase):
    def await_obstacle(self, node, text):
        wait_until(lambda: (pending := shown(node).get("upgrade")) and pending.get("obstacle") == text, f"the obstacle {text}")

    def test_a_cluster_keeps_its_level_until_the_command(self):
        nodes = self.begin("", "", "")
        self.stream()
        self.assertNotIn("upgrade", shown(nodes[0]))
        self.assertEqual(upgrade(nodes[0])[0], 0)
        own = nodes[0].server.json("/statusz")["version"]
        with self.load():
            install(self.cluster, NEXT, nodes[1], nodes[2])
            install(self.cluster, None, nodes[2])
            self.await_obstacle(nodes[1], f'"n0" runs {own}, "n2" runs {own}')
            status, text = upgrade(nodes[1])
            self.assertEqual((status, f'"n2" runs {own}' in text), (1, True), text)
            self.assertEqual([(m["release"], m["level"]) for m in shown(nodes[0])["members"]], [(own, 3), ("99.0.0", 4), (own, 3)])
            self.assertEqual(code(self.at(nodes[1]).api("STREAM.CREATE.T", {"name": "T", **FEATURE})), 10052)
        install(self.cluster, NEXT, nodes[0], nodes[2])
        self.a = self.at(nodes[0])
        self.await_obstacle(nodes[0], None)
        self.assertEqual((shown(nodes[0])["level"], shown(nodes[0])["upgrade"]), (3, {"level": 4, "enables": ["the metadata key `next`"]}))
        self.assertIn(b"`troupe cluster upgrade` raises it to 4", run_binary("status", f"127.0.0.1:{nodes[0].server.monitor_port}").stdout)
        refusal = self.a.insist("$JS.API.CONSUMER.CREATE.S.C", {"stream_name": "S", "config": FEATURE})
        self.assertIn("troupe cluster upgrade", refusal["error"]["description"])

        with self.load():
            status, text = upgrade(nodes[0])
            self.assertEqual((status, "the metadata key `next`" in text), (0, True), text)
            self.a.consumer(**FEATURE)
            self.stream("T", **FEATURE)
            nodes[2].stop()
            refused = run_binary("-js", "-a", "127.0.0.1", "-p", "-1", "-sd", nodes[2].store)
            self.assertEqual((refused.returncode, b"has protocol level 4" in refused.stderr), (1, True), refused.stderr)
            self.cluster.start(nodes[2])
        self.assertEqual([(shown(node)["level"], shown(node).get("upgrade")) for node in nodes], [(4, None)] * 3)

    def test_a_cluster_begins_at_the_level_of_its_founders_and_an_older_server_stays_out(self):
        *founders, late = self.plan([CONFIG] * 3)
        for node in founders:
            node.binary, node.routes = str(NEXT), founders
        self.cluster.start(*founders)
        self.assertEqual(shown(founders[0])["level"], 4)
        late.start()
        wait_until(lambda: "has protocol level 4" in late.trouble(), "the reason in /healthz")
        self.stream(replicas=2)
        self.assertEqual(len(shown(founders[0])["members"]), 2)
        install(self.cluster, NEXT, late)
        self.assertEqual(shown(late)["level"], 4)


@needs_next
class Sessions(MqttClusterCase):
    def test_the_store_changes_between_the_releases(self):
        nodes = self.plan([ON + block()] * 3)
        nodes[0].binary = nodes[1].binary = str(NEXT)
        self.cluster.start()
        self.assertEqual(shown(nodes[0])["level"], 3)
        self.with_store()
        self.absent(nodes[2], "away", "t")
        devices = [self.persistent(node, node.name, False) for node in nodes]
        sent = []
        for leader in (nodes[0], nodes[2], nodes[1]):
            self.lead(leader, STORE)
            for device in devices:
                sent.append(b"%d" % len(sent))
                device.publish("t", sent[-1], 1)
        self.assertEqual(payloads(self.persistent(nodes[0], "away", True).take(len(sent))), sent)


@troupe_only
class LaterOptions(ReplicaCase):
    def test_only_their_streams_and_consumers_are_offline_after_the_way_back(self):
        later = with_later_options(self.folder())
        nodes = self.plan([ON] * 3)
        for node in nodes:
            node.binary = later
        self.cluster.start()
        for name, replicas in (("S", 3), ("ONE", 1), ("GONE", 3)):
            self.stream(name, replicas, allow_batchex=True)
            self.at(nodes[0]).store(name.lower() + ".a", name)
        self.stream("T", retention="workqueue")
        for name in ("C", "GONE"):
            self.at(nodes[0]).consumer(name, "T", filter_subject="t." + name, sample_frex="1")

        install(self.cluster, None, nodes[0])
        for node in nodes[1:]:  # together: a last replica would have no quorum, and fail /healthz
            node.stop()
            node.binary = None
        self.cluster.start(*nodes[1:])
        a = self.at(nodes[0])
        for call, body in (("INFO.S", ""), ("INFO.ONE", ""), ("UPDATE.S", {"name": "S"})):
            error = a.api("STREAM." + call, body)["error"]
            self.assertEqual((error["err_code"], "allow_batchex" in error["description"]), (STREAM_OFFLINE, True))
        self.assertEqual(set(a.api("STREAM.LIST")["offline"]), {"S", "ONE", "GONE"})
        wait_until(lambda: "allow_batchex" in str(nodes[0].server.json("/statusz")["problems"]), "the problem")
        self.assertEqual(nodes[0].server.http("/healthz?account=$G&stream=S")[0], 503)
        self.assertEqual(code(a.api("STREAM.CREATE.U", {"name": "U", "subjects": ["s.a"]})), SUBJECTS_OVERLAP)
        self.assertEqual(code(a.api("CONSUMER.INFO.T.C")), CONSUMER_OFFLINE)
        wait_until(lambda: "sample_frex" in str(self.leader("T").server.json("/statusz")["problems"]), "the consumer's problem")
        self.assertTrue(a.api("STREAM.DELETE.GONE")["success"] and a.api("CONSUMER.DELETE.T.GONE")["success"])
        self.stream("GONE")
        a.store("t.C")
        rival = {"stream_name": "T", "config": {"ack_policy": "explicit"}}
        self.assertEqual(code(a.api("CONSUMER.CREATE.T.D", rival)), CONSUMER_OFFLINE)

        for node in nodes:
            node.stop()
            node.binary = later
        self.cluster.start()
        a = self.at(nodes[0])
        self.assertEqual([a.bodies(name) for name in ("S", "ONE", "GONE")], [{1: b"S"}, {1: b"ONE"}, {}])
        self.assertEqual(a.api("CONSUMER.NAMES.T")["consumers"], ["C"])
        self.assertEqual(seqs(self.reader(nodes[0]).pull("T.C", batch=1).take(1)), [1])

    def test_a_replica_rests_while_its_stream_has_such_an_option(self):
        *laters, earlier = self.plan([CONFIG] * 3)
        self.login = MemberCase.login
        laters[0].binary = laters[1].binary = with_later_options(self.folder())
        self.cluster.start()
        if earlier.meta()["leader"] == earlier.name:
            Caller(self, earlier.server, user="SYS", **{"pass": "p"}).api("META.LEADER.STEPDOWN")
            wait_until(lambda: earlier.meta().get("leader") not in (None, earlier.name), "a later meta leader")
        self.stream(storage="memory")
        config = self.lead(earlier).api("STREAM.INFO.S")["config"]
        a = self.at(laters[0])
        for has_option, status in ((True, 503), (False, 200)):
            self.assertNotIn("error", a.insist("$JS.API.STREAM.UPDATE.S", {**config, "allow_batchex": has_option}))
            wait_until(lambda s=status: earlier.server.http("/healthz")[0] == s, "the replica's state")
            self.at(earlier).store("s.a", "x")
        self.assertEqual(self.lead(earlier).bodies(), {1: b"x", 2: b"x"})


@troupe_only
class LaterFormat(ReplicaCase):
    def test_a_lone_server_starts_and_can_delete_the_stream(self):
        (node,) = self.plan([ON])
        node.cluster = ""
        node.start()
        for name in ("meta", "1.seg", "consumers.log"):
            self.at(node).create("S", subjects=["s"])
            self.at(node).consumer()
            self.at(node).store("s")
            node.stop()
            (path,) = pathlib.Path(node.store).rglob(name)
            later = raise_format(path)
            node.start()
            a = self.at(node)
            self.assertIn("format 9", a.api("STREAM.INFO.S")["error"]["description"])
            self.assertEqual(code(a.api("STREAM.CREATE.U", {"name": "U", "subjects": ["s"]})), SUBJECTS_OVERLAP)
            self.assertEqual((node.trouble(), path.read_bytes()), ("", later))
            self.assertTrue(a.api("STREAM.DELETE.S")["success"])
            self.assertFalse(path.parent.exists())


if __name__ == "__main__":
    unittest.main()
