"""Reloads add an account to one server after the other: no server misses the interest that came before."""

import unittest

from harness import RawClient, Server, pub, wait_until
from harness.gateway_case import GatewayCase
from harness.leaf_case import change
from harness.reload_case import troupe_only

OLD = "no_auth_user: a\naccounts { A { users: [{user: a, password: p}] }\n# new\n}"
NEW = "B { users: [{user: b, password: p}] }"


@troupe_only
class ByReload(GatewayCase):
    def check(self, first: Server, second: Server) -> None:
        at_first, at_second = self.joined(first, second)
        change(first, "# new", NEW)
        early = self.login(first, "b").send("SUB early 1\r\n").fence()
        self.reaches(at_second, at_first, "behind.it")
        for _ in range(2):  # the second time the account comes back
            change(second, "# new", NEW)
            self.await_message(self.login(second, "b"), early)
            change(second, NEW, "# new")

    def await_message(self, sender: RawClient, receiver: RawClient) -> None:
        wait_until(lambda: sender.send(pub("early")).fence() and receiver.read_to_fence(), "the earlier interest")
        sender.send(pub("early", "last"))
        while b"last" not in receiver.read_op():
            pass

    def test_over_a_route(self) -> None:
        first = self.node(more=OLD, cluster="pool_size: -1")
        self.check(first, self.node([first], more=OLD, cluster="pool_size: -1"))

    def test_over_a_gateway(self) -> None:
        first = self.member("east", more=OLD)
        self.check(first, self.member("west", [first], more=OLD))


if __name__ == "__main__":
    unittest.main()
