"""The limits of accounts and of the server, from the configuration and from claims."""

import unittest
from typing import Any

from harness import wait_until
from harness.account_server import AccountServer
from harness.cluster_case import ClusterCase
from harness.jetstream import Asker
from harness.jetstream_accounts import AccountCase, TokenAsker, accounts, code
from harness.nkeys import ACCOUNT, Key, Operator
from harness.reload_case import troupe_only
from harness.three_nodes import is_replicated

ON = "jetstream: enabled\n"
# An account's limits count each replica. A cluster without room has no peers for the stream.
COPIES, NO_ROOM = (3, 10005) if is_replicated() else (1, 10047)


def creating(client: Asker, name: str, **config: Any) -> int | None:
    return code(client.api(f"STREAM.CREATE.{name}", {"name": name, "storage": "file", **config}))


class Configured(AccountCase):
    def test_limits_of_an_account(self) -> None:
        limits = f"jetstream {{ max_mem: {1000 * COPIES}, max_file: {2000 * COPIES}, max_streams: 2 }}"
        a = self.user(self.server_with(ON + accounts(A=limits)), "A")
        self.assertEqual(creating(a, "M", storage="memory", max_bytes=1001), 10028)
        self.assertEqual(creating(a, "F", max_bytes=2001), 10047)
        a.create("M", storage="memory", max_bytes=600)
        a.create("F")
        self.assertEqual(creating(a, "X"), 10027)
        self.assertEqual([code(a.publish("F", "x" * 900)) for _ in range(3)], [None, None, 10002])
        info = a.api("INFO")
        self.assertEqual([info[key] for key in ("storage", "reserved_memory", "streams")], [1862 * COPIES, 600 * COPIES, 2])
        a.api("STREAM.DELETE.F")
        wait_until(lambda: a.api("INFO")["storage"] == 0, "the space of the deleted stream")

    def test_accounts_share_the_space_of_the_server(self) -> None:
        server = self.server_with("jetstream { max_mem: 1000, max_file: 1000 }\n" + accounts(A=ON, B=ON))
        a, b = self.user(server, "A"), self.user(server, "B")
        a.create("S", max_bytes=600)
        self.assertEqual([creating(b, "S", max_bytes=size) for size in (401, 300)], [NO_ROOM, None])
        self.assertEqual([code(a.api("STREAM.UPDATE.S", {"name": "S", "max_bytes": size})) for size in (701, 700)], [10047, None])

    def test_33_37_huge_numbers(self) -> None:
        a = Asker(self, self.server_with(ON))
        a.create("S", max_bytes=1000)
        self.assertEqual(creating(a, "T", max_bytes=2**63 - 1), NO_ROOM)
        for replicas in (-1, COPIES + 1, 2**62):
            self.assertIsNotNone(creating(a, "T", num_replicas=replicas))
        self.assertEqual([len(a.api("STREAM.LIST", {"offset": n})["streams"]) for n in (-2**63, 2**63 - 1)], [1, 0])

    def test_the_global_account_has_none_beside_others(self) -> None:
        user = "authorization { users: [{user: G, password: p}] }\n"
        for others, expected in [(accounts(), None), (accounts(A=""), 10039)]:
            self.assertEqual(code(self.user(self.server_with(ON + user + others), "G").api("INFO")), expected)


class Claimed(ClusterCase, AccountCase):
    def setUp(self) -> None:
        self.op, self.key, self.store = Operator(), Key(ACCOUNT), self.folder()
        self.base = f"jetstream {{ domain: hub }}\nsystem_account: {self.op.system.public}\n"

    def test_claims_that_change(self) -> None:
        config = self.base + self.op.config(resolver=f"{{type: full, dir: '{self.folder()}'}}")
        server = self.server_with(config, self.store)
        system = TokenAsker(self, server, self.op.system)

        def push(**limits: Any) -> None:
            self.assertEqual(system.publish("$SYS.REQ.CLAIMS.UPDATE", self.op.account(self.key, limits))["data"]["code"], 200)

        push(disk_storage=5000, streams=1)
        a = TokenAsker(self, server, self.key)
        self.assertEqual([creating(a, "M", storage="memory"), creating(a, "S"), creating(a, "T")], [10028, None, 10027])
        a.publish("S", "kept")
        push()
        wait_until(lambda: code(a.api("STREAM.INFO.S")) == 10039, "the end of JetStream")
        push(tiered_limits={"R1": {"disk_storage": 9000, "streams": 2}, "R3": {"disk_storage": 1}})
        wait_until(lambda: code(a.api("STREAM.INFO.S")) is None, "the stored stream")
        self.assertEqual([creating(a, "T", num_replicas=2), creating(a, "T")], [10120, None])
        tiers = a.publish("$JS.hub.API.INFO")["tiers"]
        self.assertEqual({name: (tier["streams"], tier["storage"], tier["limits"]["max_storage"]) for name, tier in tiers.items()},
                         {"R1": (2, 35, 9000), "R3": (0, 0, 1)})
        server.stop()
        self.assertEqual(self.server_with(config, self.store).json("/jsz")["messages"], 1, "before any login")

    @troupe_only
    def test_an_account_whose_clients_are_all_on_another_node(self) -> None:
        trust = self.op.config((self.key, self.op.account(self.key, {"disk_storage": -1})))
        trust += f"system_account: {self.op.system.public}\n"
        other = self.node([self.node(more=trust + f'jetstream {{ store_dir: "{self.store}" }}')], more=trust)
        a = TokenAsker(self, other, self.key)
        wait_until(lambda: a.ask("$JS.API.INFO")[1], "the account at the node with JetStream")
        a.create("S")
        self.assertEqual(a.publish("S", "x")["seq"], 1)

    def test_an_account_that_is_fetched_later_finds_its_streams(self) -> None:
        token = self.op.account(self.key, {"disk_storage": -1})
        web = AccountServer({self.op.system.public: self.op.system_jwt, self.key.public: token})
        self.addCleanup(web.close)
        config = self.base + f'operator: {self.op.jwt}\nresolver: URL("{web.url}")\n'
        server = self.server_with(config, self.store)
        a = TokenAsker(self, server, self.key)
        a.create("S")
        a.publish("S", "kept")
        server.stop()
        del web.accounts[self.key.public]
        asked = web.count(self.key.public)
        server = self.server_with(config, self.store)
        wait_until(lambda: web.count(self.key.public) > asked, "the question at the start")
        server.wait_log("could not fetch")
        self.assertEqual(server.json("/jsz")["streams"], 0)
        web.accounts[self.key.public] = token
        self.assertEqual(TokenAsker(self, server, self.key).api("STREAM.INFO.S")["state"]["messages"], 1)


if __name__ == "__main__":
    unittest.main()
