"""The same clients get the same messages from a cluster of Troupe, one of nats-server and a mixed one."""

import itertools
import signal
import unittest

from driven import DRIVERS, Driven
from harness import Server, server_binary, wait_until
from harness.cluster_case import ClusterCase
from harness.peer import go_server

LAME_DUCK = 'lame_duck_grace_period: "200ms"\nlame_duck_duration: "30s"\n'


class Own(ClusterCase):
    def binaries(self) -> list[str | None]:
        return [server_binary()] * 3

    def setUp(self) -> None:
        self.servers: list[Server] = []
        for binary in self.binaries():
            self.servers.append(self.node(self.servers, binary=binary, more=LAME_DUCK))
        for client in self.joined(*self.servers):
            client.close()
        self.marks = itertools.count()

    def clients_at(self, servers: list[Server]) -> list[Driven]:
        """Each is given one address, and learns the others from its server."""
        clients = [Driven(self, library, f"nats://127.0.0.1:{server.port}") for library, server in zip(itertools.cycle(DRIVERS), servers)]
        for i, client in enumerate(clients):
            client.do("sub news.*", "sub work.* group", f"sub service.{i}")
        return clients

    def settle(self, clients: list[Driven]) -> None:
        """Returns when all that the clients have subscribed and published so far has reached all servers."""
        mark = f"mark.{next(self.marks)}"
        for client in clients:
            client.do(f"sub {mark}")

        def all_heard_all() -> bool:
            for i, client in enumerate(clients):
                client.do(f"pub {mark} {i}")
            return all(len(set(client.said(mark))) == len(clients) for client in clients)

        wait_until(all_heard_all, "messages between all clients")

    def exchange(self, clients: list[Driven]) -> None:
        self.settle(clients)
        numbers = [str(n) for n in range(20)]
        for i, client in enumerate(clients):
            client.do(*(f"pub {kind}.{i} {n}" for n in numbers for kind in ("news", "work")))
            client.do(*(f"request service.{j} {j}" for j in range(4)))
            self.assertEqual(client.said("reply"), ["0", "1", "2", "none"])
        self.settle(clients)
        for i in range(len(clients)):
            for client in clients:
                self.assertEqual(client.wait_for(f"news.{i}", len(numbers)), numbers)
            wait_until(lambda i=i: sorted(n for c in clients for n in c.said(f"work.{i}")) == sorted(numbers), "each job, once")

    def test_spread_over_the_servers(self) -> None:
        self.exchange(self.clients_at(self.servers))

    def test_their_server_is_killed(self) -> None:
        clients = self.clients_at([self.servers[1]] * 3)
        self.servers[1].kill()
        for client in clients:
            client.wait_for("reconnected")
        self.exchange(clients)

    def test_their_server_becomes_a_lame_duck(self) -> None:
        clients = self.clients_at([self.servers[0]] * 3)
        self.servers[0].signal(signal.SIGUSR2)
        for client in clients:
            client.wait_for("ldm")
            client.wait_for("reconnected")
        self.assertEqual(self.servers[0].wait_exit(40), 0)
        self.exchange(clients)


@unittest.skipIf(go_server() is None, "no Go server")
class Mixed(Own):
    def binaries(self) -> list[str | None]:
        return [server_binary(), go_server(), server_binary()]


@unittest.skipIf(go_server() is None, "no Go server")
class OfGoServers(Own):
    def binaries(self) -> list[str | None]:
        return [go_server()] * 3
