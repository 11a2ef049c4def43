"""Servers leave a JetStream cluster: evacuation, removal, and the rescue of groups without a quorum."""

import os
import pathlib
import shutil
import unittest

from harness import pub, wait_until
from harness.backup import snapshot
from harness.consumers import Reader
from harness.jetstream import Asker
from harness.jetstream_accounts import code
from harness.member_case import CONFIG, MemberCase
from harness.reload_case import troupe_only
from harness.replica_case import Caller
from harness.server import run_binary

PINNED = "server_tags: [pinned]"


class ServersCase(MemberCase):
    def advisories(self, event: str) -> Reader:
        return Reader(self, self.cluster.nodes[0].server, f"$JS.EVENT.ADVISORY.SERVER.{event}", user="SYS", **{"pass": "p"})

    def command(self, *args: str) -> tuple[int, str]:
        done = run_binary("cluster", *args, str(self.cluster.nodes[0].server.pid), timeout=40)
        return done.returncode, (done.stdout + done.stderr).decode()

    def pinned_stream(self, name: str, replicas: int) -> None:
        """It is on the servers with that tag, and free to leave them."""
        self.stream(name, replicas, placement={"tags": ["pinned"]})
        self.assertNotIn("error", self.update(name, placement=None))

    def remove(self, name: str) -> None:
        self.assertEqual(self.system.insist("$JS.API.SERVER.REMOVE", {"peer": name}),
                         {"type": "io.nats.jetstream.api.v1.meta_server_remove_response", "success": True})


@troupe_only
class Removal(ServersCase):
    def test_a_running_server_hands_its_streams_over_and_can_join_again(self) -> None:
        nodes = self.begin("", "", PINNED)
        events = self.advisories("REMOVED")
        self.pinned_stream("S", 1)
        self.stream("T")
        self.system.api("META.LEADER.STEPDOWN", {"placement": {"preferred": "n2"}})
        with self.load():
            self.remove("n2")
            event = events.document()
            self.assertEqual((event["type"], event["server"]), ("io.nats.jetstream.advisory.v1.server_removed", "n2"))
        self.assertEqual((self.settled(2, "T"), nodes[0].meta()["cluster_size"]), ({"n0", "n1"}, 2))
        self.assertEqual(os.listdir(nodes[2].store + "/troupe/streams"), [])
        wait_until(lambda: "too_few_replicas" in self.leader("T").problems(), "the problem")
        for node, has_jetstream in ((nodes[1], True), (nodes[2], False)):
            stats = self.system.insist(f"$SYS.REQ.SERVER.{node.server.json('/varz')['server_id']}.STATSZ")
            self.assertEqual(stats["server"]["jetstream"], has_jetstream)
        self.assertTrue(self.at(nodes[2]).store("t.a"))
        self.assertEqual(code(self.system.api("SERVER.REMOVE", {"peer": "n2"})), 10044)
        nodes[2].reload(nodes[2].config + "\nmax_connections: 100")
        nodes[2].stop()
        nodes[2].start()
        nodes[2].server.wait_log("JetStream being DISABLED")
        nodes[2].stop()
        shutil.rmtree(nodes[2].store)
        self.cluster.start(nodes[2])
        self.settled(3, "T")
        wait_until(lambda: "too_few_replicas" not in self.leader("T").problems(), "the end of the problem")

    def test_a_server_answers_the_request_that_removes_it(self) -> None:
        leaving = next(node for node in self.begin("", "", "") if node.meta()["leader"] != node.name)
        operator = Caller(self, leaving.server, user="SYS", **{"pass": "p"})
        self.assertTrue(operator.api("SERVER.REMOVE", {"peer": leaving.name}).get("success"))
        leaving.server.wait_log("JetStream being DISABLED")

    def begin_restore(self) -> tuple[Caller, str]:
        """Sends all of a backup of S to n2, but for the empty chunk that ends it; returns the client and its subject."""
        self.stream("S", 1)
        self.fill(3)
        config, archive = snapshot(Asker(self, self.cluster.nodes[0].server, **self.login), "S")
        self.a.api("STREAM.DELETE.S")
        wait_until(lambda: not self.holders(), "the deletion")
        client = self.at(self.cluster.nodes[2])
        subject = client.api("STREAM.RESTORE.S", {"config": config, "state": {"messages": 0}})["deliver_subject"]
        self.cluster.nodes[2].server.wait_log("Starting restore")
        client.ask(subject, archive)
        return client, subject

    def test_a_restore_is_refused_on_a_server_that_is_being_removed(self) -> None:
        nodes = self.begin("", "", PINNED)
        self.stream("P", 1, placement={"tags": ["pinned"]})  # holds the removal up
        self.pinned_stream("Q", 1)
        client, subject = self.begin_restore()
        # Its answer would take 3 s, and a transfer ends after 5 s of silence.
        self.system.c.send(pub("$JS.API.SERVER.REMOVE", '{"peer":"n2"}', reply="unread"))
        wait_until(lambda: "n2" not in self.holders("Q"), "the removal to begin")
        self.assertIn("is being removed; repeat the restore", client.publish(subject)["error"]["description"])
        self.assertEqual(self.holders(), set())
        wait_until(lambda: len(os.listdir(nodes[2].store + "/troupe/streams")) == 1, "the folder of P to be the only one")

    def test_a_removal_breaks_a_restore_off_and_leaves_no_files(self) -> None:
        nodes = self.begin("", "", "")
        client, subject = self.begin_restore()
        self.remove("n2")
        nodes[2].server.wait_log("Restore failed for stream")
        self.assertEqual(os.listdir(nodes[2].store + "/troupe/streams"), [])
        wait_until(lambda: client.has_no_responders(subject), "the end of the transfer")

    def test_a_restore_that_awaits_the_catalog_is_answered_when_its_server_stops(self) -> None:
        nodes = self.begin("", "", "")
        client, subject = self.begin_restore()
        self.kill(*nodes[:2])
        answers = self.reader(nodes[2], "last")
        client.c.send(pub(subject, "", reply="last"))
        wait_until(lambda: self.holders() == {"n2"}, "the stream")
        nodes[2].stop()
        self.assertIn("repeat the restore unless the stream exists", answers.document()["error"]["description"])

    def test_one_command_replaces_a_dead_server_in_many_streams(self) -> None:
        nodes = self.begin("", PINNED, PINNED, PINNED)
        names = ["S", *(f"T{n}" for n in range(20))]
        for name in names:
            self.pinned_stream(name, 3)
        with self.load():
            self.kill(nodes[3])
            self.remove("n3")
            for name in names:
                self.assertEqual(self.settled(3, name), {"n0", "n1", "n2"})
            self.kill(nodes[2])
        self.assertEqual(self.a.insist("$JS.API.STREAM.NAMES")["total"], len(names))

    def test_a_removed_server_that_returns_hands_over_its_only_replica(self) -> None:
        nodes = self.begin("", "", PINNED)
        self.pinned_stream("S", 1)
        self.fill(3)
        self.kill(nodes[2])
        self.assertEqual(self.a.insist("$JS.API.STREAM.INFO.S")["error"]["description"], "stream is offline (down: n2)")
        self.remove("n2")
        self.assertEqual(self.group()["desired"]["status"], {"type": "quorum", "description": "waiting for a leader (down: n2)"})
        nodes[2].start()
        nodes[2].server.wait_log("JetStream being DISABLED")
        self.settled(1)
        self.assertEqual(self.a.bodies(), self.acked)

    def test_a_stream_that_loses_its_only_replica_while_it_scales_up_has_that_reported(self) -> None:
        nodes = self.begin("", "", PINNED)
        self.pinned_stream("S", 1)
        self.fill(3)
        self.kill(nodes[2])
        answer = self.a.api("STREAM.UPDATE.S", {"name": "S", "subjects": ["s.>"], "num_replicas": 3})
        self.assertIn("(down: n2); the change is recorded", answer["error"]["description"])
        shutil.rmtree(nodes[2].store)
        self.cluster.start(nodes[2])
        self.settled(3)
        wait_until(lambda: any(one["kind"] == "stream_started_empty" for node in nodes for one in node.server.json("/statusz")["problems"]),
                   "the problem")

    def test_a_removed_server_that_returns_empty_has_its_loss_reported(self) -> None:
        nodes = self.begin("", "", PINNED)
        self.pinned_stream("S", 1)
        self.pinned_stream("T", 1)
        self.fill(3)
        self.a.api("STREAM.PEER.REMOVE.T", {"peer": "n2"})
        wait_until(lambda: self.settled(1, "T") != {"n2"}, "the move")
        self.assertEqual([path for node in nodes for path in pathlib.Path(node.store).rglob("started_empty")], [])
        self.kill(nodes[2])
        self.remove("n2")
        shutil.rmtree(nodes[2].store)
        self.cluster.start(nodes[2])
        heir = self.named(self.settled(1).pop()).server
        wait_until(lambda: "stream_started_empty" in [one["kind"] for one in heir.json("/statusz")["problems"]], "the problem")

    def test_an_evacuation_overfills_no_server(self) -> None:
        nodes = self.begin("server_tags: ['!jetstream']", "jetstream { max_file: 1MB }", PINNED)
        for name in "ST":
            self.pinned_stream(name, 1)
            self.a.store(name.lower() + ".a", "x" * 600_000)
        for node in nodes:
            wait_until(lambda n=node: [one.get("messages") for one in n.server.json("/streamz")["streams"]] == [1, 1], "the sizes")
        self.assertEqual(code(self.system.api("ACCOUNT.STREAM.MOVE.A.S", {"server": "n2", "domain": "other"})), 10044)
        refusal = self.system.api("SERVER.EVACUATE", {"peer": "n2"})["error"]["description"]
        self.assertRegex(refusal, "1 of its streams stay.*'A > T'.*insufficient storage")
        wait_until(lambda: self.settled(1) == {"n1"}, "the move")
        self.assertIn("insufficient storage", self.update("T", num_replicas=2)["error"]["description"])

    def test_an_evacuation_moves_what_it_can_and_names_the_rest(self) -> None:
        nodes = self.begin("", "", PINNED)
        self.pinned_stream("S", 1)
        self.stream("T", 1, placement={"tags": ["pinned"]})
        self.assertEqual(code(self.a.api("SERVER.EVACUATE", {"peer": "n2"})), 10003)
        with self.load():
            self.assertIn("'A > T'", self.system.api("SERVER.EVACUATE", {"peer": "n2"})["error"]["description"])
            wait_until(lambda: self.settled(1) != {"n2"}, "the move")
        self.a.api("STREAM.DELETE.T")
        self.stream("ALL")
        answer = self.system.api("SERVER.EVACUATE", {"peer": "n2"})
        self.assertEqual((answer["success"], answer["type"]), (True, "io.nats.jetstream.api.v1.meta_server_evacuate_response"))
        self.assertEqual(self.settled(2, "ALL"), {"n0", "n1"})
        self.assertEqual(nodes[0].meta()["cluster_size"], 3)
        nodes[2].stop()
        self.cluster.start(nodes[2])
        self.assertEqual(self.settled(3, "ALL"), {"n0", "n1", "n2"})


@troupe_only
class Rescue(ServersCase):
    def test_one_survivor_of_three_goes_on_and_takes_new_servers(self) -> None:
        nodes = self.begin("", "", "")
        self.stream()
        self.stream("M", storage="memory")
        self.a.consumer()
        self.lead(nodes[0], "M").store("m.a", "kept")
        self.lead(nodes[0])
        self.fill(10)
        self.assertEqual(self.command("rescue", "--all")[0], 1)
        for wrong in (["rescue", "*"], ["rescue", ""], ["rescue", "--all", "S"], ["bootstrap", "--all"], ["rescue", "--all=1"]):
            self.assertEqual(self.command(*wrong)[0], 2, wrong)
        self.assertIn("too long", self.command("rescue", "S" * 5000)[1])
        self.assertRegex(self.command("raise-level")[1], "(?s)has protocol level 3.*protocol level 2 cannot join")
        self.kill(*nodes[1:])
        self.assertEqual(self.a.api("STREAM.NAMES")["error"]["description"], "JetStream system temporarily unavailable (down: n1, n2)")
        status, text = self.command("rescue", "--all")
        self.assertEqual(status, 0, text)
        self.assertIn("Stream 'A > S' goes on from the replica of n0", text)
        self.fill(1)
        nodes[1].start()
        nodes[1].server.wait_log("JetStream being DISABLED")
        nodes[1].stop()
        with self.load():
            for node in nodes[1:]:
                shutil.rmtree(node.store)
            self.cluster.start(*nodes[1:])
            self.settled(3)
            self.settled(3, "M")
        self.assertEqual(self.content(nodes[2]), self.content(nodes[0]))
        self.assertEqual(self.content(nodes[2], "M")[1], {1: b"kept"})

    def test_a_rescue_waits_for_the_replicas_that_replace_lost_ones(self) -> None:
        nodes = self.begin("", "", PINNED)
        names = [f"S{n}" for n in range(100)]
        for name in names:
            self.pinned_stream(name, 1)
        self.kill(*nodes[1:])
        self.assertEqual(code(self.a.api("STREAM.NAMES")), 10008)
        status, text = self.command("rescue", "--all")
        self.assertEqual((status, text.count("goes on from the replica of n0")), (0, len(names)), text)
        for name in names:
            self.assertIs(self.leader(name), nodes[0])

    def test_a_server_that_was_left_out_confirms_nothing_after_a_start_alone(self) -> None:
        nodes = self.begin("", "", PINNED)
        lost = nodes[2]
        self.pinned_stream("S", 1)
        self.fill(3)
        self.kill(*nodes[1:])
        self.assertEqual(code(self.a.api("STREAM.NAMES")), 10008)
        self.assertEqual(self.command("rescue", "--all")[0], 0)
        for _ in range(2):
            lost.start()
            lost.server.wait_log("JetStream being DISABLED")
            wait_until(lambda: lost.problems().count("server_removed"), "the problem")
            self.assertEqual(self.at(lost).insist("$JS.API.STREAM.INFO.S")["cluster"]["leader"], "n0")
            self.assertEqual(lost.trouble(), "JetStream not enabled (10076)")
            self.assertEqual(lost.server.http("/healthz?js-enabled-only=1")[0], 200)
            lost.stop()
        nodes[0].stop()
        lost.start()
        self.assertTrue(self.at(lost).has_no_responders("s.a"))
        lost.reload(lost.config + "\nmax_connections: 100")
        self.assertTrue(self.at(lost).has_no_responders("s.a"))
        lost.stop()
        self.assertEqual(Caller(self, self.start(CONFIG, store=lost.store), **self.login).bodies(), self.acked)

    def test_the_replicas_that_a_rescue_leaves_out_move_to_the_quarantine(self) -> None:
        nodes = self.begin("", "", PINNED, PINNED, PINNED)
        self.stream(placement={"tags": ["pinned"]})
        self.lead(nodes[3])
        self.kill(nodes[4])
        self.fill(10)
        self.kill(nodes[3], nodes[2])  # n2 has the last message in its log, but may not know of its commit
        nodes[2].start()
        self.assertIn("(down: n3, n4)", self.a.api("STREAM.PURGE.S")["error"]["description"])
        status, text = self.command("rescue", "A/S")
        self.assertEqual(status, 0, text)
        with self.load():
            self.cluster.start(*nodes[3:])
            self.settled(3)
        self.assertEqual([len(os.listdir(node.store + "/troupe/quarantine")) for node in nodes[2:]], [0, 1, 1])

    def test_an_election_that_awaits_a_dead_newcomer_names_it_and_can_be_rescued(self) -> None:
        nodes = self.begin(PINNED, PINNED, "", *["server_tags: ['!jetstream']"] * 2)
        self.stream("S", 2, storage="memory", placement={"tags": ["pinned"]})
        config = self.update(placement=None)["config"]
        self.fill(3)
        self.kill(nodes[1])
        self.a.insist("$JS.API.STREAM.NAMES")
        self.assertIn("the change is recorded", self.a.api("STREAM.UPDATE.S", {**config, "num_replicas": 3})["error"]["description"])
        self.kill(nodes[2])
        shutil.rmtree(nodes[1].store)  # with its recorded vote it would elect n0
        nodes[1].start()
        wait_until(lambda: self.holders() == {"n0", "n1"}, "the empty replica")
        self.assertEqual(self.group()["desired"]["status"]["description"], "waiting for a leader (down: n2)")
        status, text = self.command("rescue", "S")
        self.assertEqual(status, 0, text)
        self.settled(2)
        self.assertEqual(self.a.bodies(), self.acked)

    def test_a_damaged_survivor_goes_on_with_the_rest_and_reports_the_loss(self) -> None:
        nodes = self.begin("", "", "")
        self.stream()
        self.lead(nodes[0]).store("s.a", "to be damaged")
        self.a.consumer()
        self.fill(3)
        nodes[0].stop()  # syncs its files
        self.cluster.start(nodes[0])
        self.a = self.lead(nodes[0])
        self.fill(3)
        self.reader(nodes[0]).pull().next()
        self.cluster.kill()
        self.damage(nodes[0], b"to be damaged")
        next(pathlib.Path(nodes[0].store).rglob("consumers.log")).unlink()
        nodes[0].start()
        wait_until(lambda: nodes[0].meta().get("cluster_size"), "the meta group")
        status, text = self.command("rescue", "--all")
        self.assertEqual(status, 0, text)
        self.a = self.at(nodes[0])
        self.fill(1)
        self.assertEqual(self.a.bodies(), self.acked)
        wait_until(lambda: [path.read_text().split() for path in pathlib.Path(nodes[0].store).rglob("lost")] == [["1"]], "the report")

    def test_meta_rescue_needs_as_many_servers_as_it_names(self) -> None:
        nodes = self.begin("", "", "", PINNED)
        self.pinned_stream("S", 1)
        events = self.advisories("META_RESCUE")
        self.assertEqual(code(self.system.api("META.RESCUE", {"quorum_needed": 1})), 10224)
        self.kill(*nodes[2:])
        wait_until(lambda: not any(node.meta().get("leader") for node in nodes[:2]), "no meta leader")
        for needed in (0, 3):
            self.assertEqual(code(self.system.api("META.RESCUE", {"quorum_needed": needed})), 10224)
        for told in (self.system.api("META.RESCUE", {"quorum_needed": 2}), events.document()):
            self.assertEqual((told["server"], told["prev_quorum"], told["new_quorum"]), ("n0", 3, 2))
        self.remove("n3")
        self.stream("T", 2)
        self.a.await_no_responders("s.a")
        self.assertEqual(self.command("rescue", "S")[0], 0)
        self.assertEqual(self.a.store("s.a"), 1)


if __name__ == "__main__":
    unittest.main()
