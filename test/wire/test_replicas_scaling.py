"""Streams change their servers: scaling, moves, the replacement of a peer, and restores with replicas."""

import os
import signal
import subprocess
import unittest

from harness import wait_until
from harness.backup import restore, snapshot
from harness.consumers import seqs
from harness.jetstream import Asker, header
from harness.jetstream_accounts import accounts, code
from harness.member_case import MemberCase
from harness.peer import nats_tool
from harness.reload_case import troupe_only
from harness.replica_case import ON

OLD, NEW = "server_tags: [old]", "server_tags: [new]"


@troupe_only
class Scaling(MemberCase):
    def scale_up_and_down(self, storage: str) -> None:
        nodes = self.begin(*[""] * 5)
        self.stream("S", 1, storage=storage)
        self.fill(20)
        reader = self.reader(nodes[0])
        for name in "CM":
            self.a.consumer(name, mem_storage=name == "M")
        with self.load():
            for step, count in enumerate([3, 5, 3, 1, 3, 1]):
                for name in "CM":
                    got = reader.pull(f"S.{name}", batch=2).take(2)
                    self.assertEqual(seqs(got), [2 * step + 1, 2 * step + 2])
                    self.a.ask(got[0].reply, "+ACK")
                self.assertEqual(self.update(num_replicas=count)["config"]["num_replicas"], count)
                self.settled(count)
                self.assertEqual([self.a.api(f"CONSUMER.INFO.S.{name}")["num_ack_pending"] for name in "CM"], [step + 1] * 2)
        parents = [f"{node.store}/troupe/{part}" for node in nodes for part in ("streams", "quarantine")]
        wait_until(lambda: sum(len(os.listdir(one)) for one in parents) == int(storage == "file"), "the removal of the other replicas' folders")

    def test_a_file_stream_scales_with_its_consumers(self) -> None:
        self.scale_up_and_down("file")

    def test_a_memory_stream_scales_with_its_consumers(self) -> None:
        self.scale_up_and_down("memory")

    def test_added_replicas_start_in_doubt_on_each_server(self) -> None:
        """Also on the founder of the cluster, which has never been in doubt itself."""
        nodes = self.begin("", OLD, NEW)
        for name, away, tag in ("S", nodes[1], "old"), ("T", nodes[2], "new"):
            self.stream(name, 1, placement={"tags": [tag]})
            config = self.update(name, placement=None)["config"]
            away.stop()
            self.a.api(f"STREAM.UPDATE.{name}", {**config, "num_replicas": 3})
            for node in self.others():
                (group,) = wait_until(lambda n=node, s=name: [one for one in n.server.json("/actorz")["raft"]["groups"] if one.get("stream") == s],
                                      "the replica")
                self.assertTrue(group.get("in_doubt"), node)
            self.cluster.start(away)
            self.settled(3, name)

    def test_waiting_pulls_and_the_ids_of_removed_messages_go_along(self) -> None:
        nodes = self.begin("", "", "")
        self.stream("S", 1)
        self.a.publish("s.a", "", header(Nats_Msg_Id="job"))
        self.a.api("STREAM.PURGE.S")
        self.a.consumer()
        for count in (3, 1):
            reader = self.reader(nodes[0]).pull("S.C")
            wait_until(lambda: self.a.api("CONSUMER.INFO.S.C")["num_waiting"], "a waiting pull")
            self.update(num_replicas=count)
            self.settled(count)
            seq = self.a.publish("s.a", "")["seq"]
            self.assertEqual(reader.next().seq, seq)
            self.assertTrue(self.a.publish("s.a", "", header(Nats_Msg_Id="job"))["duplicate"])

    def test_an_open_atomic_batch_goes_along(self) -> None:
        self.begin(*['jetstream { limits { batch { timeout: "2m" } } }'] * 3)
        self.stream("S", 1, allow_atomic=True)
        for seq, count in (1, 3), (2, 1):
            self.assertFalse(self.a.ask("s.a", f"part {seq}", header(Nats_Batch_Id="b", Nats_Batch_Sequence=seq))[1])
            self.update(num_replicas=count)
            self.settled(count)
        answer = self.a.publish("s.a", "part 3", header(Nats_Batch_Id="b", Nats_Batch_Sequence=3, Nats_Batch_Commit=1))
        self.assertEqual((answer.get("error"), answer["seq"]), (None, 3))
        self.assertEqual(self.a.bodies("S"), {seq: b"part %d" % seq for seq in (1, 2, 3)})

    def test_a_scaling_names_the_server_that_it_waits_for_and_outlives_a_restart(self) -> None:
        nodes = self.begin("", "", "")
        self.kill(nodes[2])
        self.cluster.await_health()
        self.stream("S", 1)
        self.fill(5)
        desired = self.update(num_replicas=3)["cluster"]["desired"]
        self.assertEqual((desired["name"], desired["origin"]), ("west", {"replicas": 1}))
        self.assertEqual([(p["name"], "offline" in p) for p in desired["replicas"]], [("n0", False), ("n1", False), ("n2", True)])
        wait_until(lambda: self.group()["desired"]["status"] == {"type": "catchup", "description": "copying the stream to n2 (down: n2)"},
                   "the status")
        self.assertEqual(code(self.update(placement={"cluster": "west"})), 10226)
        self.assertEqual(self.a.api("STREAM.CANCEL_MOVE.S")["config"]["num_replicas"], 1)
        self.settled(1)
        self.assertEqual(code(self.a.api("STREAM.CANCEL_MOVE.S")), 10129)
        self.update(num_replicas=3)
        self.cluster.kill()
        self.cluster.start()
        self.settled(3)
        self.assertEqual(self.content(nodes[2])[1], self.acked)

    def test_encrypted_copies_go_on_where_they_were(self) -> None:
        nodes = self.form("jetstream { key: a-key-of-this-test }\n" + accounts(A=ON))
        self.a, self.acked = self.at(nodes[0]), {}
        self.stream()
        copies = {"F": {"sources": [{"name": "S"}]}, "M": {"sources": [{"name": "S"}], "storage": "memory"}, "I": {"mirror": {"name": "S"}}}
        for name, config in copies.items():
            self.a.create(name, **config)
        for count in (3, 1, 3, 1):
            self.fill(3)
            for name in copies:
                wait_until(lambda n=name: self.a.api(f"STREAM.INFO.{n}")["state"]["last_seq"] >= len(self.acked), f"the copies in {name}")
                self.assertEqual(list(self.a.bodies(name).items()), list(self.acked.items())[-3:], (name, count))
                self.a.api(f"STREAM.PURGE.{name}")
                self.update(name, num_replicas=count)
                self.settled(count, name)

    def test_a_memory_stream_keeps_the_position_of_a_source_that_lags(self) -> None:
        self.begin("", "", "")
        self.stream()
        self.stream("M", 1, storage="memory", sources=[{"name": "S"}], max_bytes=1000, discard="new")
        self.fill(1)
        wait_until(lambda: self.a.bodies("M"), "the first copy")
        self.a.api("STREAM.PURGE.M")
        self.a.store("m.a", "o" * 500)
        self.a.store("s.a", "x" * 500)  # finds no room
        self.a.store("m.a", "later")
        for count in (3, 1):
            self.update("M", num_replicas=count)
            self.settled(count, "M")
        self.a.api("STREAM.PURGE.M")
        self.assertEqual(wait_until(lambda: self.a.bodies("M"), "the second copy"), {4: b"x" * 500})

    def test_a_stream_that_has_lost_a_message_scales_with_the_rest(self) -> None:
        self.begin("", "server_tags: [here]", "")
        node = self.stream("S", 1, placement={"tags": ["here"]})
        self.fill(3)
        self.a.store("s.a", "to be damaged")
        self.fill(3)
        node.stop()
        self.damage(node, b"to be damaged")
        self.cluster.start(node)
        self.update(num_replicas=3, placement=None)
        self.settled(3)
        self.assertEqual(self.content(self.cluster.nodes[2])[1], self.acked)

    def test_the_replica_that_stays_alone_is_repaired_before_the_others_go(self) -> None:
        nodes = self.begin("", "", "")
        self.stream()
        self.acked[self.a.store("s.a", "to be damaged")] = b"to be damaged"
        self.fill(3)
        nodes[1].stop()  # syncs its files
        self.cluster.start(nodes[1])
        self.lead(nodes[1])
        self.damage(nodes[1], b"to be damaged")
        self.update(num_replicas=1)
        self.assertEqual(self.settled(1), {"n1"})
        self.assertEqual(self.a.bodies(), self.acked)

    def test_max_ha_assets_bounds_creation_and_scaling(self) -> None:
        nodes = self.form("jetstream { limits { max_ha_assets: 1 } }\n" + accounts(A=ON))
        self.a = self.at(nodes[0])
        self.stream("S")
        self.stream("T", 1)
        self.assertIn("max_ha_assets", self.a.api("STREAM.CREATE.U", {"name": "U", "num_replicas": 3})["error"]["description"])
        self.assertEqual(code(self.update("T", num_replicas=3)), 10005)
        self.assertEqual(nodes[0].server.json("/jsz")["limits"]["max_ha_assets"], 1)
        for node in nodes:
            node.reload(node.config.replace("assets: 1", "assets: 2"))
        wait_until(lambda: "error" not in self.update("T", num_replicas=3), "the meta leader to apply the limit")


@troupe_only
class Moves(MemberCase):
    def test_streams_follow_their_placement(self) -> None:
        self.begin(OLD, OLD, OLD, NEW, NEW, NEW)
        self.stream("S", placement={"tags": ["old"]})
        self.assertEqual(code(self.update(num_replicas=1, placement={"tags": ["new"]})), 10123)
        self.assertEqual(code(self.update(placement={"tags": ["none"]})), 10005)
        with self.load():
            self.update(placement={"tags": ["new"]})
            self.assertEqual(self.settled(3), {"n3", "n4", "n5"})
            self.update(num_replicas=1)
            self.settled(1)
            self.update(placement={"tags": ["old"]})
            (first,) = self.settled(1)
            self.assertIn(first, {"n0", "n1", "n2"})
            answer = self.system.api("ACCOUNT.STREAM.MOVE.A.S", {"server": first})
            self.assertEqual((answer["type"], answer["config"]["name"]), ("io.nats.jetstream.api.v1.stream_update_response", "S"))
            self.assertLess(self.settled(1), {"n0", "n1", "n2"} - {first})
        self.assertEqual(code(self.system.api("ACCOUNT.STREAM.CANCEL_MOVE.A.S")), 10129)

    def test_a_peer_is_replaced_also_while_it_is_down(self) -> None:
        self.begin("", "", "", "")
        leader = self.stream()
        self.a.consumer()
        for call, body, expected in [("STREAM.PEER.REMOVE.S", "", 10003), ("STREAM.PEER.REMOVE.S", {"peer": "x"}, 10040),
                                     ("STREAM.PEER.REMOVE.T", {"peer": "n0"}, 10059), ("STREAM.PEER.REMOVE.S", "{", 10025),
                                     ("CONSUMER.PEER.REMOVE.S.C", {"peer": leader.name}, 10075)]:
            self.assertEqual(code(self.a.api(call, body)), expected, (call, body))
        with self.load():
            self.assertTrue(self.a.api("STREAM.PEER.EVACUATE.S", {"peer": leader.name})["success"])
            wait_until(lambda: leader.name not in self.holders(), "the leader to leave")
            dead = self.named(max(self.settled(3)))
            self.kill(dead)
            self.assertTrue(self.a.insist("$JS.API.STREAM.PEER.REMOVE.S", {"peer": dead.name})["success"])
            self.assertIn(leader.name, self.settled(3))
            self.assertEqual(code(self.a.api("STREAM.PEER.REMOVE.S", {"peer": leader.name})), 10075)
            self.cluster.start(dead)
            self.assertNotIn(dead.name, self.settled(3))

    def test_a_backup_is_restored_with_replicas_where_its_placement_says(self) -> None:
        nodes = self.begin(OLD, NEW, NEW, NEW)
        self.stream("S", placement={"tags": ["new"]})
        self.fill(10)
        self.a.consumer(num_replicas=3)
        client = Asker(self, nodes[0].server, **self.login)
        config, archive = snapshot(client, "S")
        self.a.api("STREAM.DELETE.S")
        wait_until(lambda: not self.holders(), "the deletion")
        self.assertEqual(code(restore(client, {**config, "num_replicas": 5}, archive)), 10005)
        answer = restore(client, config, archive)
        self.assertNotIn("error", answer)
        self.assertEqual(self.holders(), {"n1", "n2", "n3"})
        self.kill(self.named(answer["cluster"]["leader"]))
        self.leader()
        self.assertEqual(self.a.bodies(), self.acked)
        self.assertEqual(self.a.api("CONSUMER.INFO.S.C")["num_pending"], 10)

    def test_a_restore_takes_the_subjects_of_a_stream_that_was_just_deleted(self) -> None:
        nodes = self.begin("", "", "")
        self.stream()
        client = Asker(self, nodes[0].server, **self.login)
        config, archive = snapshot(client, "S")
        for _ in range(3):
            self.a.api("STREAM.DELETE.S")
            self.a.create("T", subjects=config["subjects"], num_replicas=3)
            self.a.api("STREAM.DELETE.T")
            self.assertNotIn("error", restore(client, config, archive))

    def test_a_restore_is_answered_although_a_server_fails_meanwhile(self) -> None:
        nodes = self.begin("", "", "")
        self.system.api("META.LEADER.STEPDOWN", {"placement": {"preferred": "n0"}})
        wait_until(lambda: nodes[0].meta().get("leader") == "n0", "the meta leader")
        self.stream()
        self.fill(5)
        client = Asker(self, nodes[0].server, **self.login)
        config, archive = snapshot(client, "S")
        self.a.api("STREAM.DELETE.S")
        wait_until(lambda: not self.holders(), "the deletion")
        nodes[2].server.signal(signal.SIGSTOP)  # it counts as up for a moment
        try:
            self.assertNotIn("error", restore(client, config, archive))
        finally:
            nodes[2].server.signal(signal.SIGCONT)
        self.settled(3)
        self.assertEqual(self.content(nodes[2])[1], self.acked)

    @unittest.skipUnless(nats_tool(), "no nats tool")
    def test_the_nats_tool_scales_restores_and_removes(self) -> None:
        nodes = self.begin("", "", "", "")

        def nats(user: str, *args: str) -> None:
            done = subprocess.run([str(nats_tool()), "--no-context", "-s", f"{user}:p@127.0.0.1:{nodes[0].server.port}", *args],
                                  capture_output=True, timeout=60, check=False)
            self.assertEqual(done.returncode, 0, done)

        self.stream("S", 1)
        self.fill(3)
        nats("A", "stream", "edit", "S", "--replicas", "3", "-f")
        gone = max(self.settled(3))
        nats("A", "stream", "cluster", "peer-remove", "S", gone, "-f")
        wait_until(lambda: gone not in self.settled(3), "another peer")
        folder = self.folder() + "/backup"
        nats("A", "stream", "backup", "S", folder)
        nats("A", "stream", "rm", "S", "-f")
        nats("A", "stream", "restore", folder)
        nats("SYS", "server", "cluster", "peer-remove", "n3", "-f")
        nodes[3].server.wait_log("JetStream being DISABLED")
        self.assertEqual(self.settled(3), {"n0", "n1", "n2"})
        self.assertEqual(self.a.bodies(), self.acked)


if __name__ == "__main__":
    unittest.main()
