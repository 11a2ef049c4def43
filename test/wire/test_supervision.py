"""Each row of the supervision table in docs/architecture.md on a running node, through `troupe fail`."""

import http.client
import unittest
from collections.abc import Callable, Iterator
from typing import Any

from harness import Server, connect_line, msg, pub, wait_until
from harness.callout import CalloutCase
from harness.consumers import LONG, Reader, seqs
from harness.mqtt import MqttCase
from harness.reload_case import troupe_only
from harness.replica_case import ON, Caller, ReplicaCase
from harness.server import free_port, run_binary
from harness.tls_case import TlsCase, tls
from test_failures import HASH

FLAG = "--allow_actor_failures"
REASON = "injected by troupe fail"
BUDGET = 5


def fail(server: Server, kind: str, name: str = "") -> None:
    """Waits for such an actor."""
    def attempt() -> bool:
        done = run_binary("fail", kind, str(server.pid), *(["--name", name] if name else []))
        assert done.returncode == 0 or b"no such actor" in done.stderr, (done.stderr, server.log()[-3000:])
        return bool(done.returncode == 0)

    wait_until(attempt, f"a {kind} to fail")


def below(actor: Any) -> Iterator[Any]:
    for child in actor.get("children", []):
        yield child
        yield from below(child)


def await_row(server: Server, kind: str, restarts: int, state: str = "running") -> None:
    wait_until(lambda: any((row["kind"], row["restarts"], row["state"]) == (kind, restarts, state) and REASON in row.get("last_error", "")
                           for row in below(server.json("/actorz")["root"])), f"a {kind} that is {state} after {restarts} restarts")


def await_problem(server: Server, text: str) -> None:
    wait_until(lambda: text in str(server.json("/statusz")["problems"]), f"the problem {text!r}")


def doomed(case: unittest.TestCase, config: str = "") -> Server:
    server = Server(FLAG, "-sd", "{dir}/store", config=config, monitor=True)
    case.addCleanup(server.kill)
    return server


def assert_stops(server: Server, words: str) -> None:
    code, log = server.wait_exit(), server.log()
    fatal = [line for line in log.splitlines() if "[FTL]" in line]
    assert code == 1 and fatal and words in fatal[0] and REASON in log and "Server Exiting.." in log, f"exit code {code}\n{log[-3000:]}"


def exhaust_helper(server: Server, kind: str, use: Callable[[], Any]) -> None:
    for n in range(1, BUDGET + 1):
        use()
        fail(server, kind)
        await_row(server, "helper", n, "not needed")
    use()
    fail(server, kind)
    assert_stops(server, "too often")


@troupe_only
class OneNode(TlsCase):
    serve = False

    def test_it_needs_the_flag(self) -> None:
        server = self.start(monitor=True)
        for kind in ("node", "monitor"):
            done = run_binary("fail", kind, str(server.pid))
            self.assertEqual(done.returncode, 1)
            self.assertIn(FLAG, done.stderr.decode())
        self.assertEqual(server.json("/healthz")["status"], "ok")
        self.assertEqual(run_binary("fail", "nothing", str(server.pid)).returncode, 2)

    def test_listener_and_signals(self) -> None:
        for kind in ("listener", "signals"):
            server = doomed(self)
            old = self.client(server)
            for n in range(1, BUDGET + 1):
                fail(server, kind)
                await_row(server, kind, n)
                self.client(server).fence()
            server.reload("")
            old.fence()
            fail(server, kind)
            assert_stops(server, "failed too often")

    def test_connection(self) -> None:
        server = self.start(FLAG, monitor=True)
        other, victim = (self.client(server, name=name).send("SUB a 1\r\n").fence() for name in ("victims", "victim"))
        self.assertEqual(run_binary("fail", "connection", str(server.pid), "--name", "vic").returncode, 1)
        fail(server, "connection", "victim")
        victim.wait_closed()
        other.send(pub("a", "x")).expect(msg("a", 1, "x"))
        await_row(server, "clients", 0)

    def test_reload_and_monitor(self) -> None:
        server = self.start(FLAG, config="", monitor=True)
        server.reload("")
        fail(server, "reload")
        await_row(server, "reload", 1, "not needed")
        server.reload("max_payload: 1000")
        self.assertEqual(self.client(server).info["max_payload"], 1000)
        fail(server, "monitor")
        self.assertRaises((OSError, http.client.HTTPException), server.http, "/varz")
        await_row(server, "monitor", 1)

    def test_workers(self) -> None:
        logins = doomed(self, f'reactors: 1\nauthorization {{ user: u, password: "{HASH}" }}')

        def wrong_login() -> None:  # a right password is checked only once
            c = self.raw(logins)
            c.read_info()
            c.send(connect_line(user="u", **{"pass": "wrong"})).expect("-ERR 'Authorization Violation'\r\n")

        exhaust_helper(logins, "login-worker", wrong_login)
        handshakes = doomed(self, "reactors: 1\n" + tls())
        exhaust_helper(handshakes, "handshake-worker", lambda: self.secure(handshakes).fence())

    def test_shard(self) -> None:
        server = doomed(self, "reactors: 2")
        clients = [self.client(server).send("SUB a 1\r\n").fence() for _ in range(2)]
        for _ in range(BUDGET):
            fail(server, "shard", "$G")
        for c in clients * 2:  # the question and its answer cross the reactors
            c.fence()
        for sender in clients:
            sender.send(pub("a", "x"))
            for c in clients:
                c.expect(msg("a", 1, "x"))
        fail(server, "shard", "$G")
        assert_stops(server, "account $G")

    def test_leaf_and_gateway_links(self) -> None:
        port, west, east = (f"127.0.0.1:{free_port()}" for _ in range(3))
        gateways = f'gateways: [{{name: w, url: "nats://{west}"}}, {{name: e, url: "nats://{east}"}}]'
        for kind, there, here in (
                ("leaf", f'leafnodes {{ listen: "{port}" }}', f'leafnodes {{ remotes: [{{url: "nats://{port}"}}] }}'),
                ("outbound gateway", f'gateway {{ name: w, listen: "{west}", {gateways} }}', f'gateway {{ name: e, listen: "{east}", {gateways} }}')):
            self.start(config=there)
            server = self.start(FLAG, config=here, monitor=True)
            if kind != "leaf":  # a gateway's end counts as a loss only after its first PONG
                wait_until(lambda s=server: any(one["connection"]["rtt"] != "0s" for one in s.json("/gatewayz").get("outbound_gateways", {}).values()),
                           "a confirmed gateway")
            fail(server, "link", port if kind == "leaf" else west)
            await_row(server, kind, 1)


@troupe_only
class Callout(CalloutCase):
    def test_its_client(self) -> None:
        shared, self.server = self.server, doomed(self, "reactors: 1\n" + self.config_text())
        service = self.service()
        exhaust_helper(self.server, "auth-callout", lambda: self.ask(service, user="someone"))
        self.server = shared


@troupe_only
class Mqtt(MqttCase):
    serve = False

    def test_connection_channel_and_retained_memory(self) -> None:
        server = self.start(FLAG, config='reactors: 1\nserver_name: m\nmqtt { listen: "127.0.0.1:-1" }', monitor=True)
        for kind in ("connection", "mqtt-channel"):
            device = self.connected(server=server)
            fail(server, kind)
            device.last_words()
        device = self.connected(server=server)
        device.publish("a/old", "x", qos=1, retain=True)
        fail(server, "retained-memory")
        device.publish("a/new", "x", qos=1, retain=True)
        reader = self.subscriber("a/#", server=server)
        self.assertEqual(reader.receive().topic, "a/new")
        reader.fence()


@troupe_only
class Streams(ReplicaCase):
    def form(self, config: str = ON, size: int = 3) -> Any:
        for node in self.plan([config] * size):
            node.flags = [FLAG]
        self.cluster.start()
        return self.cluster.nodes

    def test_one_replica(self) -> None:
        server = doomed(self, ON)
        a, r = Caller(self, server), Reader(self, server)
        for kind, stream in (("consumer", "S"), ("stream", "T")):
            a.create(stream, subjects=[stream])
            a.consumer("C", stream)
            for n in range(1, BUDGET + 2):
                self.assertEqual(a.store(stream), n)
                (one,) = r.drain(f"{stream}.C")
                self.assertEqual((one.seq, a.ask(one.reply, "+ACK")), (n, (b"", b"")))
                r.pull(f"{stream}.C", expires=LONG, idle_heartbeat=LONG // 2 if n == 1 else 0)
                wait_until(lambda s=stream: a.api(f"CONSUMER.INFO.{s}.C")["num_waiting"] == 1, "the waiting pull")
                fail(server, kind, stream)
                self.assertEqual(r.next().status, "408 Request Timeout" if n == 1 else "409 Leadership Change")
                await_row(server, kind, min(n, BUDGET), "running" if n <= BUDGET else "failed")
            self.assertIn(REASON, a.api(f"CONSUMER.INFO.{stream}.C")["error"]["description"])
        a.consumer("D")  # has a budget of its own
        fail(server, "consumer", "S > D")
        await_row(server, "consumer", 1)
        self.assertEqual(len(r.drain("S.D")), BUDGET + 1)
        await_problem(server, 'Consumer "D" of stream "S" was restarted')
        server.stop()

    def test_a_leader(self) -> None:
        first, second, _ = self.form()
        for stream, storage in (("S", "file"), ("M", "memory")):
            self.stream(stream, storage=storage)
            a, subject = self.at(second), stream.lower() + ".a"
            a.consumer(stream=stream)
            for n in range(1, BUDGET + 2):
                wait_until(lambda s=stream: first.server.http(f"/healthz?account=$G&stream={s}")[0] == 200, "its replica")
                self.assertEqual(self.lead(first, stream).store(subject), n)
                fail(first.server, "stream", stream)
                wait_until(lambda s=stream, n=n: sum(f"> {s}'" in line and REASON in line for line in first.server.log().splitlines()) >= n, "its end")
            self.assertEqual(a.store(subject), BUDGET + 2)
            self.assertEqual(seqs(self.reader(second).drain(f"{stream}.C")), list(range(1, BUDGET + 3)))
            wait_until(lambda: "failed too often" in first.trouble(), "the reason in /healthz")

    def test_meta_and_route(self) -> None:
        nodes = self.form()
        self.stream()
        node = self.named(nodes[0].meta()["leader"])
        for n in range(1, BUDGET + 1):
            fail(node.server, "meta")
            await_row(node.server, "meta", n)
        self.cluster.await_health()
        await_problem(node.server, "meta group was restarted")
        a = self.lead(node)
        a.create("T", subjects=["t"])
        fail(node.server, "meta")
        await_row(node.server, "meta", BUDGET, "failed")
        wait_until(lambda: REASON in node.trouble(), "the reason in /healthz")
        self.assertEqual(a.store("s.a"), 1)
        self.cluster.await_health(self.others(node))
        for n in range(3):
            self.at(self.others(node)[0]).create(f"U{n}", subjects=[f"u{n}"])
        self.at(self.others(node)[0]).create("V", num_replicas=3)
        fail(node.server, "link")
        await_row(node.server, "route", 1)

    def test_essential_actors_stop_the_node(self) -> None:
        """It leads a stream and has a client each time."""
        node, *others = self.plan(ON + f'gateway {{ name: west, listen: "127.0.0.1:{free_port()}" }}\nleafnodes {{ listen: "127.0.0.1:-1" }}\n'
                                  'system_account: SYS\naccounts { SYS {} }\n' for _ in range(3))
        node.flags = [FLAG]
        self.cluster.start()
        self.stream()
        kinds = {"node": "The node failed", "account": "account $G", "link-shard": "link shard", "hub": "clients of reactor 0",
                 "cluster": "cluster", "gateways": "gateways", "leafnodes": "leaf", "link-directory": "link directory",
                 "system": "system account", "raft-port": "Raft", "raft-liveness": "Raft"}
        for n, (kind, words) in enumerate(kinds.items(), 1):
            self.assertEqual(self.lead(node).store("s.a"), n)
            fail(node.server, kind)
            with self.subTest(kind):
                assert_stops(node.server, words)
            node.kill()
            self.cluster.start(node)
        self.assertEqual(len(self.lead(others[0]).bodies()), len(kinds))


if __name__ == "__main__":
    unittest.main()
