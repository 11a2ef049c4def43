"""With many reactors an account is only where it is used, and works as with few."""

import contextlib
import json
import re
import signal
import socket
import threading

from harness import WireCase, free_port, msg, pub, wait_until
from harness.balancer import Balancer
from harness.jetstream import Asker
from harness.reload_case import troupe_only
from harness.replica_case import ON, Caller, ReplicaCase
from harness.server import Server, is_troupe, server_binary

REACTORS = 16
CONFIG = f"""reactors: {REACTORS}
accounts {{ A {{ jetstream: enabled, users: [{{user: a, password: a}}] }} }}
no_auth_user: a
"""


def shards(server: Server) -> set[str]:
    return set(re.findall(r"A on reactor (\d+)", json.dumps(server.json("/actorz"))))


class ManyReactors(WireCase):
    serve = False

    def setUp(self) -> None:
        if not is_troupe(server_binary()):
            self.skipTest("only Troupe has reactors")
        self.server = self.start("-js", "-sd", "{dir}", config=CONFIG, monitor=True)

    def test_an_account_has_shards_where_it_has_clients(self) -> None:
        self.assertEqual(len(shards(self.server)), 1)
        self.assertEqual(Asker(self, self.server).api("INFO")["streams"], 0)
        self.assertLessEqual(len(shards(self.server)), 2)
        for _ in range(REACTORS):
            self.assertEqual(Asker(self, self.server).api("INFO")["streams"], 0)
        self.assertEqual(len(shards(self.server)), REACTORS)

    def test_a_request_is_answered_once_on_a_reactor_without_clients(self) -> None:
        a = Asker(self, self.server)
        for n in range(2 * REACTORS):
            a.c.send(pub(f"$JS.API.STREAM.INFO.S{n}", "", f"{a.inbox}.first"))
            self.assertEqual(json.loads(a.parts(a.c.read_op())[1])["error"]["err_code"], 10059)
            self.assertEqual(a.api(f"STREAM.INFO.S{n}")["error"]["err_code"], 10059)

    def test_a_request_stays_behind_earlier_publishes(self) -> None:
        a = Asker(self, self.server)
        for n in range(8):
            a.create(f"S{n}", storage="memory")
            a.c.send(pub(f"S{n}", "x") * 500)
            self.assertEqual(a.api(f"STREAM.PURGE.S{n}")["purged"], 500)

    def test_a_confirmed_subscription_holds_on_each_reactor(self) -> None:
        clients = [self.client(self.server) for _ in range(REACTORS)]
        for n, reader in enumerate(clients):
            for writer in clients:
                writer.send(pub("a", "early")).fence()  # its cache says that nobody wants it
            reader.send("SUB a 1\r\n").fence()
            for writer in clients:
                writer.send(pub("a", str(n)))
                reader.expect(msg("a", 1, str(n)))
            reader.send("UNSUB 1\r\n").fence()

    def test_an_idle_cache_is_freed(self) -> None:
        def cached() -> int:
            return self.server.json("/subsz?acc=A")["num_cache"]

        c = self.client(self.server).send(b"".join(pub(f"s.{n}", "") for n in range(2000)) * 4).fence()
        self.assertGreater(cached(), 100)
        wait_until(lambda: cached() == 0, "an empty cache", 40)
        c.send("SUB s.1 1\r\n").send(pub("s.1", "x")).expect(msg("s.1", 1, "x"))


class OneWayLine(Balancer):
    """Holds back what the listening side sends, while `is_open` is not set."""

    def __init__(self) -> None:
        super().__init__()
        self.is_open = threading.Event()
        self.is_open.set()

    def _carry(self, source: socket.socket, sink: socket.socket) -> None:
        is_back = sink.getsockname()[1] == self.port
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                if is_back:
                    self.is_open.wait()
                sink.sendall(data)
            sink.shutdown(socket.SHUT_RDWR)


@troupe_only
class InClusters(ReplicaCase):
    def test_a_plain_node_turns_away_from_a_silent_one_in_an_account_on_any_reactor(self) -> None:
        nodes = self.form(ON + CONFIG)
        self.assertNotIn("0", shards(nodes[0].server))
        plain = self.server_with(CONFIG.replace("jetstream: enabled, ", "")
                                 + f'cluster {{ name: west, listen: "127.0.0.1:-1", routes: ["{nodes[0].url}"] }}')
        a = Caller(self, plain)
        wait_until(lambda: len({route["remote_name"] for route in plain.json("/routez")["routes"]}) == 3, "its routes")
        silent = self.others(self.named(nodes[0].meta()["leader"]))[0]

        def draws_requests() -> bool:
            Caller(self, silent.server).insist("$JS.API.INFO")  # a new shard raises its weight
            before = silent.server.json("/jsz")["api"]["total"]
            a.insist("$JS.API.INFO")
            return silent.server.json("/jsz")["api"]["total"] > before

        def is_answered() -> bool:
            return any(b'"streams"' in op for op in a.c.send(pub("$JS.API.INFO", "", f"{a.inbox}.late")).read_to_fence())

        wait_until(draws_requests, "requests at the follower")
        silent.server.signal(signal.SIGSTOP)
        wait_until(is_answered, "an answer of another node")

    def test_the_first_request_of_a_reactor_is_answered_before_its_interest_has_crossed_a_gateway(self) -> None:
        line, ports = self.enterContext(OneWayLine()), {"west": free_port(), "east": free_port()}
        self.addCleanup(line.is_open.set)
        line.serve(ports["east"])
        dialed = {**ports, "east": line.port}
        remotes = ", ".join(f'{{name: {name}, url: "nats://127.0.0.1:{port}"}}' for name, port in dialed.items())
        west, east = (self.server_with(
            f'{ON}{CONFIG}cluster {{ name: {name}, listen: "127.0.0.1:-1" }}\n'
            f'gateway {{ name: {name}, listen: "127.0.0.1:{port}", advertise: "127.0.0.1:{dialed[name]}", gateways: [{remotes}] }}\n', name)
            for name, port in ports.items())
        wait_until(lambda: all(one.http("/healthz")[0] == 200 and one.json("/jsz")["meta_cluster"].get("leader") for one in (west, east)),
                   "one cluster", 30)
        a, b = Caller(self, west), Caller(self, east)
        wait_until(lambda: "config" in a.insist("$JS.API.STREAM.CREATE.S", {"name": "S", "placement": {"cluster": "west"}}), "the stream")
        wait_until(lambda: "config" in b.insist("$JS.API.STREAM.INFO.S"), "its info in the east")
        line.is_open.clear()
        before = shards(east)
        for _ in range(4):
            self.assertEqual(Caller(self, east).api("STREAM.INFO.S")["config"]["name"], "S")
        self.assertGreater(shards(east), before)
        line.is_open.set()
