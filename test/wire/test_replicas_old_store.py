"""Starts on an old copy of a store, on that of another server, and under a new name."""

import re
import shutil
from pathlib import Path

from harness.jetstream_cluster import Node
from harness.replica_case import ON, ReplicaCase
from harness.server import run_binary, wait_until

OLD = "was started on an old copy of its store"


def put_back(copy: str, node: Node) -> None:
    shutil.rmtree(node.store)
    shutil.copytree(copy, node.store)


def await_witness(witness: Node, node: Node) -> None:
    """A beat has to tell it of the node's present run, and a test can be over before the next one."""
    def numbers(of: Node) -> list[bytes]:
        return re.findall(rb"[\x80-\xff]*[\x00-\x7f]", Path(of.store, "troupe/peers").read_bytes()[17:])

    wait_until(lambda: (own := numbers(node))[2 * ord(own[0]) - 1] in numbers(witness), f"the run of {node} at {witness}")


class OldStore(ReplicaCase):
    def copy(self, node: Node) -> str:
        return str(shutil.copytree(node.store, self.folder() + "/copy"))

    def begin(self) -> list[Node]:
        nodes = self.form()
        self.stream()
        self.at(nodes[0]).store("s.a", "one")
        self.await_current()
        return nodes

    def test_it_is_named_and_outvotes_nobody(self) -> None:
        first, away, restored = nodes = self.begin()
        restored.stop()
        old = self.copy(restored)
        self.cluster.start(restored)
        await_witness(away, restored)
        away.stop()
        self.at(first).store("s.a", "pay 10")
        self.assertNotIn(OLD, self.cluster.log())
        self.cluster.kill()
        put_back(old, restored)
        away.start()
        restored.start()
        restored.server.wait_log(f'{OLD}: "n1" has seen')
        wait_until(lambda: "old_store" in restored.problems(), "the problem")
        wait_until(lambda: [one.get("in_doubt") for one in restored.server.json("/actorz")["raft"]["groups"]] == [True] * 2, "the doubt")
        self.cluster.start(first)
        self.assertEqual([self.content(node)[1] for node in nodes], [{1: b"one", 2: b"pay 10"}] * 3)
        restored.stop()
        self.cluster.start(restored)
        self.assertNotRegex(self.cluster.log(), f"{OLD}|has forked")

    def test_a_fork_without_a_witness_goes_to_the_quarantine(self) -> None:
        first, away, restored = nodes = self.begin()
        away.stop()
        restored.stop()
        old = self.copy(restored)
        self.cluster.start(restored)
        self.at(first).store("s.a", "pay 10")
        self.content(first)
        await_witness(first, restored)
        self.cluster.stop()
        put_back(old, restored)
        self.cluster.start(away, restored)
        self.assertEqual(self.at(away).store("s.a", "pay 99"), 2)
        self.content(restored)
        self.content(away)
        self.cluster.start(first)
        self.assertEqual([self.content(node)[1] for node in nodes], [{1: b"one", 2: b"pay 99"}] * 3)
        first.server.wait_log("contradicts an entry that is committed here")
        self.assertNotIn("malformed", self.cluster.log())
        restored.server.wait_log(OLD)
        wait_until(lambda: {"old_store", "stream_quarantined"} <= set(first.problems()), "the problems")
        (kept,) = Path(first.store).glob("troupe/quarantine/*/1.seg")
        self.assertIn(b"pay 10", kept.read_bytes())

    def test_a_copy_from_before_a_scaling_founds_no_second_group(self) -> None:
        nodes = self.form()
        founder = self.stream(replicas=1)
        self.at(founder).store("s.a", "one")
        founder.stop()
        old = self.copy(founder)
        self.cluster.start(founder)
        self.scale_up_and_return(founder, old)
        self.assertEqual([self.content(node)[1] for node in nodes], [{1: b"one", 2: b"two"}] * 3)

    def test_a_copy_of_the_only_voter_gives_way(self) -> None:
        founder, *later = nodes = self.plan([ON] * 3)
        founder.start()
        self.assertEqual(run_binary("cluster", "bootstrap", str(founder.server.pid)).returncode, 0)
        self.cluster.await_health()
        self.stream(replicas=1)
        self.at(founder).store("s.a", "one")
        founder.stop()
        old = self.copy(founder)
        self.cluster.start()
        wait_until(lambda: later[0].meta()["cluster_size"] == 3, "three voters")
        self.scale_up_and_return(founder, old)
        founder.server.wait_log("it was the only voter")
        self.assertEqual([self.content(node)[1] for node in nodes], [{1: b"one", 2: b"two"}] * 3)

    def scale_up_and_return(self, founder: Node, old: str) -> None:
        a = self.at(self.others(founder)[0])
        self.assertNotIn("error", a.insist("$JS.API.STREAM.UPDATE.S", {"name": "S", "subjects": ["s.>"], "num_replicas": 3}))
        wait_until(lambda: len(self.group().get("replicas", [])) == 2 and "desired" not in self.group(), "three replicas")
        await_witness(self.others(founder)[0], founder)
        founder.stop()
        self.cluster.await_health()
        a.store("s.a", "two")
        put_back(old, founder)
        founder.start()
        founder.server.wait_log("the stream has gone on without this replica")
        self.cluster.await_health()

    def test_a_copy_of_a_peer_stays_out(self) -> None:
        _, peer, newcomer = self.begin()
        self.cluster.stop()
        put_back(peer.store, newcomer)
        done = run_binary("-js", "-a", "127.0.0.1", "-p", "-1", "-n", newcomer.name, "-sd", newcomer.store,
                          "--cluster_name", newcomer.cluster, "--cluster", newcomer.url, "--routes", peer.url)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr.decode(), 'belongs to the server ("n1"|with the peer id fjFyEjc1), and this one is "n2"')
        shutil.rmtree(newcomer.store)
        self.cluster.start()
        self.assertEqual(self.content(newcomer)[1], {1: b"one"})
        self.assertNotIn(OLD, self.cluster.log())

    def test_a_copy_under_a_new_name_does_not_displace_its_running_owner(self) -> None:
        first, peer, _ = nodes = self.begin()
        peer.stop()
        clone = Node("clone", self.copy(peer), ON)
        clone.routes = nodes
        self.cluster.start(peer)
        clone.start()
        self.addCleanup(clone.stop)
        first.server.wait_log('two running servers have the node id of "clone"')
        self.assertEqual(self.content(peer)[1], {1: b"one"})
        self.assertNotEqual(clone.trouble(), "")
        self.assertNotIn(OLD, self.cluster.log())

    def test_a_renamed_server_keeps_its_replicas_and_gets_them_back_on_a_new_disk(self) -> None:
        first, _, renamed = self.begin()
        renamed.stop()
        renamed.name = "renamed"
        self.cluster.start(renamed)
        self.assertEqual(self.content(renamed)[1], {1: b"one"})
        wait_until(lambda: (file := Path(first.store, "troupe/catalog")).exists() and b"renamed" in file.read_bytes(), "the catalog")
        renamed.stop()
        shutil.rmtree(renamed.store)
        self.cluster.start(renamed)
        self.assertEqual(renamed.server.json("/jsz")["messages"], 1)
        wait_until(lambda: renamed.meta()["cluster_size"] == 3, "three voters")
        first.stop()
        self.cluster.await_health()
        self.assertEqual(self.at(renamed).store("s.a", "two"), 2)
        self.assertNotIn(OLD, self.cluster.log())

    def test_a_false_alarm_on_a_majority_loses_nothing(self) -> None:
        nodes = self.begin()
        self.at(self.stream("ONE", replicas=1)).store("one.a", "kept")
        for node in nodes[1:]:
            await_witness(nodes[0], node)
        self.cluster.stop()
        for node in nodes[1:]:
            Path(node.store, "troupe/peers").unlink()
        self.cluster.start()
        for node in nodes[1:]:
            node.server.wait_log(OLD)
        self.assertEqual([self.content(node)[1] for node in nodes], [{1: b"one"}] * 3)
        self.assertEqual(self.at(nodes[0]).bodies("ONE"), {1: b"kept"})
        self.assertNotIn("quarantine", self.cluster.log())
