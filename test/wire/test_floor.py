"""The stores of clusters below protocol level 3 rise to it. test/releases has the same beside a running earlier release."""

import json
import pathlib
import shutil
import subprocess
import unittest

from harness.older_member import older_member
from harness.reload_case import troupe_only
from harness.replica_case import ON, ReplicaCase
from harness.server import run_binary, wait_until
from harness.stored import digests_of, streams_of

STORES = pathlib.Path(__file__).parent / "golden/stores"
WAITS, RISEN = "JetStream waits for a majority", "the store has risen from protocol level"


def level_of(node):
    return node.server.json("/statusz")["jetstream"].get("releases", {}).get("level")


@troupe_only
class Level1(ReplicaCase):
    archive, level, configs = "format-2.tar.gz", 1, [ON, ON, "jetstream { key: first-store-key }\n"]

    def setUp(self):
        super().setUp()
        self.nodes = self.plan(self.configs)
        folder = pathlib.Path(self.nodes[0].store).parent
        subprocess.run(["tar", "-xzf", STORES / self.archive, "-C", folder], check=True)
        self.expected = json.loads((folder / "expected.json").read_text())
        for node in self.nodes:
            pathlib.Path(node.store, "troupe/lock").touch()  # an archive may lack this empty file

    def assert_whole(self):
        """Each running node is at level 3, and has S and JOBS. Streams with one replica are compared once all nodes run."""
        running, replicated = self.cluster.running(), ("S", "JOBS")
        names = self.expected if running == self.nodes else replicated
        for node in running:
            wait_until(lambda n=node: level_of(n) == 3, f"level 3 on {node}")
        if running == self.nodes:
            for stream in replicated:
                wait_until(lambda s=stream: len(self.group(s).get("replicas", [])) == 2 and "desired" not in self.group(s), "the replicas")
        for node in running:
            for stream in replicated:
                self.lead(node, stream)
            self.assertEqual(streams_of(self.at(node), *names), {name: self.expected[name] for name in names}, node)

    def bootstrap(self, node):
        done = run_binary("cluster", "bootstrap", str(node.server.pid))
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_a_lone_node_serves_core_nats_and_changes_nothing(self):
        node = self.nodes[0]
        before = digests_of(node.store)
        for end in (node.kill, node.stop):
            node.start()
            node.server.wait_log(WAITS)
            self.assertIn(f"from protocol level {self.level} to 3", node.trouble())
            reader = self.reader(node, "core")
            self.at(node).c.send(b"PUB core 2\r\nhi\r\n")
            self.assertEqual(reader.next().body, b"hi")
            for page in ("/healthz?js-enabled-only=1", "/jsz?consumers=1", "/varz", "/metrics", "/actorz", "/raftz", "/stopz"):
                self.assertEqual(node.server.http(page)[0], 200, page)
            self.assertIn(b"JetStream waits for a majority", node.server.http("/healthz?js-server-only=1")[2])
            wait_until(lambda: "cluster_waiting" in node.problems(), "the problem")
            node.reload(node.config + "max_payload: 2MB\n" * (end == node.kill))
            second = run_binary("-js", "-a", "127.0.0.1", "-p", "-1", "-sd", node.store)
            self.assertEqual(second.returncode, 1, "the store is locked")
            end()
            self.assertEqual(digests_of(node.store), before)

    def test_an_older_member_holds_the_store_until_it_stops(self):
        first, second, _ = self.nodes
        before = digests_of(first.store)
        first.start()
        with older_member(first):
            wait_until(lambda: "level_too_low" in first.problems(), "the problem")
            self.assertRegex(first.trouble(), f'has protocol level {self.level}.* through release 0.3.0.* "older". Put it back')
            self.assertEqual([first.server.http(f"/healthz?{probe}=1")[0] for probe in ("js-server-only", "js-enabled-only")], [503, 200])
            for command in ("bootstrap", "upgrade"):
                done = run_binary("cluster", command, str(first.server.pid))
                self.assertEqual((done.returncode, b"Put it back" in done.stderr), (1, True), done.stderr)
            self.assertEqual(digests_of(first.store), before)
        self.cluster.start(second)
        self.assert_whole()

    def test_a_majority_rises_and_the_last_node_follows(self):
        self.cluster.start(*self.nodes[:2])
        self.assertEqual(self.cluster.log().count(f"{RISEN} {self.level} to 3"), 2)
        self.assert_whole()
        self.cluster.start(self.nodes[2])
        self.assert_whole()

    def test_empty_servers_begin_no_second_cluster_beside_a_waiting_store(self):
        first, *empty = self.nodes
        first.start()
        for node in empty:
            shutil.rmtree(node.store)
            node.start()
        for node in empty:
            wait_until(lambda n=node: "level_too_low" in n.problems(), "the problem")
            self.assertEqual(run_binary("cluster", "bootstrap", str(node.server.pid)).returncode, 1)
        self.bootstrap(first)
        for node in empty:
            node.server.wait_log("JetStream joins its cluster")

    def test_kills_at_each_step(self):
        """A folder in the place of a file's new version holds a node before it writes that file."""
        first, second, third = self.nodes

        def blocked(node, name):
            return pathlib.Path(node.store, "troupe", name + ".new")

        # The store is open, and store.meta is not replaced. A failure there stops the server.
        blocked(first, "store.meta").mkdir()
        first.start()
        self.bootstrap(first)
        first.server.wait_log("JetStream cannot raise its store")
        first.kill()
        blocked(first, "store.meta").rmdir()
        blocked(first, "store.meta").write_bytes(b"torn")
        first.start()
        first.server.wait_log(WAITS)
        # Only store.meta has the level, since there is no meta leader.
        self.bootstrap(first)
        first.server.wait_log(RISEN)
        first.kill()
        # The logs have the rise, and the files of the catalog lack it.
        for node in (first, second):
            blocked(node, "catalog").mkdir()
            node.start()
        for node in (first, second):
            wait_until(lambda n=node: level_of(n) == 3, f"the rise in the log of {node}")
        self.assertNotIn(RISEN, first.server.log())
        self.cluster.kill()
        for node in (first, second):
            blocked(node, "catalog").rmdir()
        # The last node has risen, and the others are gone before it has caught up.
        self.cluster.start(first, second)
        third.start()
        third.server.wait_log(RISEN)
        self.cluster.kill()
        self.cluster.start()
        self.assertNotIn(RISEN, self.cluster.log())
        self.assert_whole()


class Level2(Level1):
    archive, level, configs = "level-2.tar.gz", 2, [ON] * 3


if __name__ == "__main__":
    unittest.main()
