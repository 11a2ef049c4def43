"""A deny of `foo.*` does not cover a subscription to `foo.>`: it is taken, and only the denied subjects are kept from it.
nats-server does so from 2.15.4 on."""

import unittest

from harness.client import RawClient
from harness.leaf_case import LeafCase, change, remote
from harness.server import is_troupe, server_binary

DENY = 'permissions: {subscribe: {deny: ["foo.*"]}}'
USERS = "authorization {{ users: [{{user: a, password: pw, {}}}, {{user: b, password: pw}}] }}\n"
troupe_only = unittest.skipUnless(is_troupe(server_binary()), "a reload of nats-server leaves the permissions of a leaf connection as they are")


class Wide(LeafCase):
    def check(self, sender: RawClient, receiver: RawClient) -> None:
        self.assertEqual(self.arrivals(sender, ["foo.a", "foo.>", "foo.a.b"], receiver), [["foo.a.b"]])

    def pair(self, sender: RawClient, receiver: RawClient) -> tuple[RawClient, RawClient]:
        self.listen(sender, receiver, "foo.>")
        return sender, receiver

    def test_client(self) -> None:
        server = self.start(config=USERS.format(DENY))
        sender, receiver = self.pair(self.user(server, "b"), self.user(server, "a"))
        self.check(sender, receiver)
        receiver.send("SUB foo.* 1\r\n").expect("-ERR 'Permissions Violation for Subscription to \"foo.*\"'\r\n")

    def test_client_on_reload(self) -> None:
        server = self.start(config=USERS.format(""))
        sender, receiver = self.pair(self.user(server, "b"), self.user(server, "a"))
        server.reload(USERS.format(DENY))
        receiver.fence()
        self.check(sender, receiver)

    def test_route(self) -> None:
        near = self.node(cluster='permissions { export: {deny: "foo.*"} }')
        self.check(*self.pair(self.client(near), self.client(self.node([near]))))

    def test_route_on_reload(self) -> None:
        near = self.node(cluster='permissions { export: {deny: "other"} }')
        sender, receiver = self.pair(self.client(near), self.client(self.node([near])))
        change(near, '"other"', '"foo.*"')
        self.reaches(sender, receiver, "reloaded")
        self.check(sender, receiver)

    def test_leaf(self) -> None:
        hub = self.hub(more=USERS.format(DENY))
        self.check(*self.pair(self.user(hub, "b"), self.client(self.spoke(remote(hub, login="a:pw")))))

    @troupe_only
    def test_leaf_on_reload(self) -> None:
        hub = self.hub(more=USERS.format(DENY.replace("foo.*", "other")))
        sender, receiver = self.pair(self.user(hub, "b"), self.client(self.spoke(remote(hub, login="a:pw"))))
        change(hub, '"other"', '"foo.*"')
        self.reaches(sender, receiver, "reloaded")
        self.check(sender, receiver)

    @troupe_only
    def test_no_narrowed_leaf_outlives_the_reload(self) -> None:
        accounts = [f"E{i}" for i in range(200)]  # more than the hub renews in a turn
        hub = self.hub("isolate: true, authorization { timeout: 30 }", USERS.format(DENY.replace("foo.*", "other")))
        self.spoke(*(remote(hub, f"account: {name}", login="a:pw") for name in accounts),
                   more=f"accounts {{ {', '.join(name + ' {}' for name in accounts)} }}")
        self.linked(hub, len(accounts))
        change(hub, '"other"', '"foo.*"')
        until_reloaded = hub.log().partition("Reloaded server configuration")[0]
        self.assertGreaterEqual(until_reloaded.count("Leafnode connection closed"), len(accounts))

    def test_leaf_that_denies_imports(self) -> None:
        hub = self.hub()
        self.check(*self.pair(self.client(hub), self.client(self.spoke(remote(hub, 'deny_imports: "foo.*"')))))


if __name__ == "__main__":
    unittest.main()
