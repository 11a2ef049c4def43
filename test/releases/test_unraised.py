"""This build beside a cluster of the previous release whose protocol level nobody has raised."""

import json
import pathlib
import subprocess
import sys
import unittest

import old_release
from harness import run_binary, wait_until
from harness.replica_case import ON, ReplicaCase
from harness.stored import digests_of, streams_of

OLD = old_release.binary()


class Unraised(ReplicaCase):
    def setUp(self):
        super().setUp()
        *self.nodes, self.empty = self.plan([ON] * 4)
        folder = pathlib.Path(self.empty.store).parent
        subprocess.run(["tar", "-xzf", old_release.TREE / "test/wire/golden/stores/level-2.tar.gz", "-C", folder], check=True)
        self.expected = json.loads((folder / "expected.json").read_text())
        for node in self.nodes:
            node.binary, node.routes = OLD, self.nodes
        self.cluster.start(*self.nodes)
        for stream in ("S", "JOBS"):
            wait_until(lambda s=stream: len(self.group(s).get("replicas", [])) == 2 and "desired" not in self.group(s), "the replicas")

    def install(self, node, binary):
        node.stop()
        node.binary = binary
        node.start()

    def raise_level(self):
        command = [OLD, "cluster", "upgrade", str(self.nodes[0].server.pid)]
        wait_until(lambda: subprocess.run(command, capture_output=True).returncode == 0, "level 3")

    def await_refusal(self, node):
        wait_until(lambda: "level_too_low" in node.problems(), f"the problem of {node}")
        self.assertRegex(node.trouble(), "has protocol level 2.* go through release 0.3.0.*`troupe cluster upgrade`")

    def assert_whole(self, node):
        for stream in ("S", "JOBS"):
            self.lead(node, stream)
        self.assertEqual(streams_of(self.at(node)), self.expected)

    def test_the_store_stays_unchanged_and_the_remedy_works(self):
        early = self.nodes[1:]
        before = {}
        for node in early:  # they are a majority
            node.stop()
            before[node] = digests_of(node.store)
            self.install(node, None)
            self.await_refusal(node)
        for node in early:
            self.assertRegex(node.trouble(), '"n0".* Put it back on this server')
            self.assertEqual(node.server.http("/healthz?js-server-only=1")[0], 503)
            self.assertEqual(run_binary("cluster", "bootstrap", str(node.server.pid)).returncode, 1)
        for node in early:
            node.stop()
            self.assertEqual(digests_of(node.store), before[node])
            self.install(node, OLD)
        self.cluster.await_health()
        self.raise_level()
        self.install(early[0], None)
        self.cluster.await_health()
        self.assert_whole(early[0])

    def test_an_empty_server_stands_aside_until_the_level_has_risen(self):
        self.empty.start()
        self.await_refusal(self.empty)
        self.assertEqual(self.nodes[0].meta()["cluster_size"], 3)
        self.assertEqual(self.empty.server.http("/healthz?js-server-only=1")[0], 503)
        for node in (self.nodes[0], self.empty):  # a meta leader waits 30 s for a server that may join
            self.assertIn("S", self.at(node).insist("$JS.API.STREAM.NAMES")["streams"])
        self.raise_level()
        self.cluster.await_health()

    def test_a_server_that_returns_unraised_stays_out(self):
        late, *others = self.nodes
        self.cluster.stop()
        for node in others:
            node.binary = None
        self.cluster.start(*others)
        late.start()
        others[0].server.wait_log('"n0" is down: it is below the cluster\'s protocol level')
        self.at(others[0]).store("s.late")
        self.expected |= streams_of(self.at(self.leader("S", others[0])), "S")
        self.assertEqual([peer.get("offline") for peer in self.group("S", others[0])["replicas"] if peer["name"] == late.name], [True])
        self.install(late, None)
        self.cluster.await_health()
        self.assert_whole(late)

    def test_the_tool_restarts_nothing(self):
        folder = pathlib.Path(self.folder())
        (folder / "nodes.toml").write_text("".join(
            f'[node.{node.name}]\nurl = "nats://127.0.0.1:{node.server.port}"\nmonitor = "http://127.0.0.1:{node.server.monitor_port}"\n'
            f'restart = "touch {folder}/restarted"\n' for node in self.nodes))
        done = subprocess.run([sys.executable, old_release.TREE / "deploy/rolling-upgrade", folder / "nodes.toml"], capture_output=True, text=True, timeout=60)
        self.assertEqual((done.returncode, (folder / "restarted").exists()), (2, False), done.stderr)
        self.assertIn("protocol level 2", done.stderr)


if __name__ == "__main__":
    unittest.main()
