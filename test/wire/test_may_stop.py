"""/stopz and `troupe status --may-stop`: whether the stop of a server would harm a stream."""

import json
import os
import signal
import subprocess
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import RawClient, Server, pub, run_binary, server_binary, wait_until
from harness.fault_cluster import PATIENCE, FaultCluster
from harness.lane_case import FLAG
from harness.reload_case import troupe_only

# isort: split
from faults import pages
from faults.scenario import Fault

YES, FAILED, WRONG_USE, NOT_YET, NEEDS_ACCEPT = range(5)


def may_stop(address: str, *flags: str) -> subprocess.CompletedProcess[bytes]:
    return run_binary("status", address, "--may-stop", *flags, timeout=2 * PATIENCE)


@troupe_only
class ThreeNodes(unittest.TestCase):
    def setUp(self) -> None:
        nodes = FaultCluster(server_binary(), proxied=False)
        nodes.cluster.flags["n3"] = [FLAG]
        self.nodes = self.enterContext(nodes)
        self.create("S", num_replicas=3)
        self.nodes.lead_at("n2", "S")  # so n1 has to ask
        for name in self.nodes.addresses:
            self.expect(YES, name, "--wait", f"{PATIENCE}s")

    def create(self, name: str, **config: object) -> None:
        self.nodes.api(f"STREAM.CREATE.{name}", name=name, **config)

    def monitor(self, name: str) -> str:
        return self.nodes.cluster.node(name).monitor

    def expect(self, code: int, name: str, *flags: str) -> str:
        done = may_stop(self.monitor(name), *flags)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout.decode()

    def wait_reason(self, name: str, text: str) -> None:
        def is_given() -> bool:
            status, page = pages.answer(self.monitor(name), "stopz?accept=offline,no_quorum,lost", PATIENCE)
            return status == 503 and bool(page) and page["verdict"] == "wait" and any(text in group["reason"] for group in page["groups"])

        wait_until(is_given, f"{text!r} in /stopz of {name}", PATIENCE)

    def test_it_waits_for_a_peer_that_is_down(self) -> None:
        self.nodes.begin(kill := Fault("kill", ("n3",), 0))
        for name in ("n1", "n2"):
            self.wait_reason(name, "the stream $G > S needs 2 of its 3 servers and would have 1 (n3: down or behind)")
        self.wait_reason("n1", "the meta group needs 2 of its 3 servers")
        self.assertIn("n1 may not stop yet\n", self.expect(NOT_YET, "n1", "--wait", "0.6"))
        self.assertEqual(may_stop(self.monitor("n3")).returncode, FAILED)
        with ThreadPoolExecutor(1) as pool:
            waiting = pool.submit(self.expect, YES, "n1", "--wait", "1m")
            self.expect(NOT_YET, "n1")
            self.assertFalse(waiting.done())
            self.nodes.end(kill)
            self.assertEqual(waiting.result(), "n1 may stop\n")

    def test_a_lagging_peer_does_not_count_and_may_stop_itself(self) -> None:
        def order(flag: str) -> None:
            done = run_binary("fail", "lane", str(self.nodes.cluster.node("n3").process.pid), "--name", "raft-log", flag)
            self.assertEqual(done.returncode, 0, done.stderr)

        order("--hang")
        with RawClient(self.nodes.addresses["n2"].port).connect() as client:
            client.send(b"SUB ack 1\r\n" + pub("S", "x", "ack"))
            self.assertIn(b'"seq":1', client.read_op())
        self.wait_reason("n1", "the stream $G > S needs 2 of its 3 servers and would have 1 (n3: ")
        self.expect(YES, "n3", "--wait", "1m")
        order("--release")
        self.expect(YES, "n1", "--wait", "1m")

    def test_a_silent_leader_gives_no_yes(self) -> None:
        process = self.nodes.cluster.node("n2").process
        process.signal(signal.SIGSTOP)
        try:
            self.wait_reason("n1", "the stream $G > S")
            self.expect(NOT_YET, "n1")
        finally:
            process.signal(signal.SIGCONT)

    def test_streams_with_fewer_replicas_need_consent(self) -> None:
        for name, config, effect in (("F", {}, "offline"), ("M", {"storage": "memory"}, "lost"), ("T", {"num_replicas": 2}, "no_quorum")):
            with self.subTest(name):
                self.create(name, **config)
                home = self.nodes.leader(name)
                page = json.loads(self.expect(NEEDS_ACCEPT, home, "--json", "--wait", "1m"))
                self.assertEqual([(one["account"], one["stream"], one["effect"]) for one in page["groups"] if one["verdict"] == "no"],
                                 [("$G", name, effect)])
                self.expect(NEEDS_ACCEPT, home, "--wait", "1m", "--accept", ",".join({"offline", "lost", "no_quorum"} - {effect}))
                self.assertRegex(self.expect(YES, home, "--wait", "1m", "--accept", effect), rf"the stream \$G > {name} .*: accepted")
                self.nodes.api(f"STREAM.DELETE.{name}")
                for node in self.nodes.addresses:
                    wait_until(lambda node=node: pages.answer(self.monitor(node), "stopz", PATIENCE)[0] == 200, f"a yes of {node}", PATIENCE)


@troupe_only
class OneServer(unittest.TestCase):
    def start(self, config: str) -> Server:
        server = Server(config=config, monitor=True)
        self.addCleanup(server.stop)
        return server

    def test_only_memory_streams_keep_it(self) -> None:
        server = self.start(f'jetstream {{ store_dir: "{self.enterContext(tempfile.TemporaryDirectory())}" }}')
        with RawClient(server.port).connect() as client:
            client.send(b"SUB answer 1\r\n")
            for name, storage, code, status in (("F", "file", YES, 200), ("M", "memory", NEEDS_ACCEPT, 503)):
                client.send(pub(f"$JS.API.STREAM.CREATE.{name}", json.dumps({"name": name, "storage": storage}), "answer"))
                self.assertNotIn(b'"error"', client.read_op())
                self.assertEqual((may_stop(str(server.monitor_port)).returncode, server.http("/stopz")[0]), (code, status))
        self.assertEqual(server.json("/stopz?accept=lost")["effects"], {"lost": 1, "no_quorum": 0, "offline": 1})

    def test_without_jetstream_and_with_bad_arguments(self) -> None:
        server = self.start("")
        port = str(server.monitor_port)
        self.assertEqual(may_stop(port).returncode, YES)
        self.assertEqual(server.http("/stopz?accept=all")[0], 400)
        for flags in (("--wait", "soon"), ("--wait", "-1s"), ("--wait", "0"), ("--wait",), ("--accept", "lost,"), ("--accept", "lost&x=1")):
            self.assertEqual(may_stop(port, *flags).returncode, WRONG_USE, flags)
        for flags in (("--wait", "1s"), ("--accept", "lost")):
            self.assertEqual(run_binary("status", port, *flags).returncode, WRONG_USE, flags)
        self.assertEqual(may_stop(f"127.0.0.1:{port}/elsewhere", "--wait", "1h").returncode, FAILED)  # no wait brings the page

    def test_the_page_needs_the_right_to_monitor(self) -> None:
        server = self.start("identity { monitoring { login: true } }\naccounts { A { users: [{user: tenant, password: a-long-secret}] } }")
        done = run_binary("status", str(server.monitor_port), "--may-stop", "--wait", "1h",
                          env={**os.environ, "TROUPE_MONITOR_LOGIN": "tenant:a-long-secret"})
        self.assertEqual((done.returncode, server.http("/stopz")[0]), (FAILED, 401))
        self.assertIn(b"HTTP status 403", done.stderr)


if __name__ == "__main__":
    unittest.main()
