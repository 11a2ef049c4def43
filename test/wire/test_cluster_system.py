"""The system account over several servers: all answer, and an account's limits are one for all, also among Go servers."""

import itertools
import json
import unittest

from harness import server_binary, wait_until
from harness.client import RawClient
from harness.cluster_case import ClusterCase
from harness.peer import recent_go_server
from harness.server import Server

ACCOUNTS = """accounts {
  $SYS { users: [{user: sys, password: p}] }
  A { users: [{user: a, password: p}], limits { max_connections: 3 } }
  B { users: [{user: b, password: p}] }
}"""
_inboxes = itertools.count(1)


def payloads(client: RawClient, subject: str) -> list:
    """What has come on the subject up to now; other messages are dropped."""
    ops = [op.split(b"\r\n", 1) for op in client.read_to_fence() if op.startswith(b"MSG")]
    return [json.loads(body) for line, body in ops if line.split()[1] == subject.encode()]


class Behaviour:
    """The same for clusters of every mix: `binaries` says which server is which."""

    def setUp(self) -> None:
        super().setUp()
        one, two, three = self.binaries()
        seed = self.node(binary=one, more=ACCOUNTS)
        self.servers = [seed, self.node([seed], binary=two, more=ACCOUNTS), self.node([seed], binary=three, more=ACCOUNTS)]
        self.operators = [self.login(server, "sys") for server in self.servers]
        for operator in self.operators:
            self.wait_acquainted(operator)

    def login(self, server: Server, user: str) -> RawClient:
        return self.client(server, user=user, **{"pass": "p"})

    def ask(self, operator: RawClient, subject: str, answers: int, body: str = "") -> list:
        """At least so many answers."""
        inbox = f"inbox.{next(_inboxes)}"
        got = []
        operator.send(f"SUB {inbox} asks\r\nPUB {subject} {inbox} {len(body)}\r\n{body}\r\n")

        def enough() -> bool:
            got.extend(payloads(operator, inbox))
            return len(got) >= answers

        wait_until(enough, f"{answers} answers to {subject}")
        operator.send("UNSUB asks\r\n").read_to_fence()
        return got

    def wait_acquainted(self, operator: RawClient) -> None:
        """Until each server has told this operator that it knows the two others."""
        inbox, known = f"inbox.{next(_inboxes)}", {}
        operator.send(f"SUB {inbox} asks\r\n")

        def complete() -> bool:
            operator.send(f"PUB $SYS.REQ.SERVER.PING {inbox} 0\r\n\r\n")
            known.update((a["server"]["id"], a["statsz"]["active_servers"]) for a in payloads(operator, inbox))
            return list(known.values()) == [3] * 3

        wait_until(complete, "three servers that know each other")
        operator.send("UNSUB asks\r\n").read_to_fence()

    def test_every_server_introduces_itself(self) -> None:
        answers = self.ask(self.operators[1], "$SYS.REQ.SERVER.PING", 3)
        self.assertEqual({a["server"]["cluster"] for a in answers}, {"west"})
        self.assertEqual(len({a["server"]["id"] for a in answers}), 3)
        for answer in answers:
            self.assertEqual(len({route["name"] for route in answer["statsz"]["routes"]}), 2)
        pages = self.ask(self.operators[2], "$SYS.REQ.SERVER.PING.ROUTEZ", 3)
        self.assertEqual(len({page["data"]["server_id"] for page in pages}), 3)

    def test_an_accounts_limit_is_one_for_the_cluster(self) -> None:
        """All servers have to know of all connections first: where one lets a fourth in, the others close theirs."""
        event = "$SYS.SERVER.ACCOUNT.A.CONNS"
        for operator in self.operators:
            operator.send(f"SUB {event} 9\r\n").fence()
        for server in self.servers:
            self.login(server, "a")
        for operator in self.operators:
            told = {}

            def complete(operator: RawClient = operator, told: dict[str, int] = told) -> bool:
                told.update((m["server"]["id"], m["conns"]) for m in payloads(operator, event))
                return list(told.values()) == [1] * 3

            wait_until(complete, "word of all connections")
        self.ask(self.operators[0], "$SYS.REQ.ACCOUNT.A.CONNS", 3)  # answered after what was heard before
        for server in self.servers:
            self.assertTrue(self.is_full(server))
        self.login(self.servers[0], "b")

    def is_full(self, server: Server) -> bool:
        client = self.raw(server)
        client.read_info()
        client.send('CONNECT {"user":"a","pass":"p","verbose":false}\r\nPING\r\n')
        answer = client.read_op()
        client.close()
        return b"maximum account active connections exceeded" in answer

    def test_subscribers_are_counted_everywhere(self) -> None:
        for operator in self.operators:
            operator.send("SUB counted.orders 5\r\nSUB counted.* 6\r\n")
        for other in self.operators[1:]:
            self.reaches(self.operators[0], other, "subscriptions.known")
        for subject in ("counted.orders", "counted.*"):
            wait_until(lambda s=subject: self.count(s) == 6, f"the sum for {subject} over all servers")
        wait_until(lambda: self.count("counted.x") == 3, "the sum of the wildcards")  # without answers that come too late

    def count(self, subject: str) -> int:
        return self.ask(self.operators[0], "$SYS.DEBUG.SUBSCRIBERS", 1, subject)[0]

    def test_only_the_own_server_tells_of_a_user(self) -> None:
        client = self.login(self.servers[1], "b")
        client.send("SUB inbox 7\r\nPUB $SYS.REQ.USER.INFO inbox 0\r\n\r\n")
        answer = json.loads(client.read_op().split(b"\r\n", 1)[1])
        self.assertEqual(answer["data"]["user"], "b")
        self.ask(self.operators[1], "$SYS.REQ.SERVER.PING", 3)  # the others have had time to answer too
        self.assertEqual(client.read_to_fence(), [])


class Own(Behaviour, ClusterCase):
    def binaries(self) -> tuple[str, str, str]:
        return (server_binary(),) * 3


@unittest.skipIf(recent_go_server() is None, "no recent Go server: set NATS_SERVER or install Go")
class Mixed(Behaviour, ClusterCase):
    def binaries(self) -> tuple[str, str, str]:
        return server_binary(), recent_go_server(), server_binary()


if __name__ == "__main__":
    unittest.main()
