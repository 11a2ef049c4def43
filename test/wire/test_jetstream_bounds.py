"""The API's bounds: the largest requests and answers, and the share of each account."""

import json
import os

from harness import pub, wait_until
from harness.jetstream import Asker
from harness.jetstream_accounts import AccountCase, accounts, code, next_json
from harness.reload_case import troupe_only
from harness.replica_case import ON, Caller, ReplicaCase


@troupe_only
class Shares(ReplicaCase):
    login = {"user": "A", "pass": "p"}

    def tenants(self, options: str = "") -> list[Caller]:
        """A and B, at the meta leader."""
        nodes = self.plan([f"jetstream {{ {options} }}\n" + accounts(A=ON, B=ON)] * 3)
        self.cluster.start()
        self.here = next(node for node in nodes if node.meta()["leader"] == node.name)
        return [Caller(self, self.here.server, user=name, **{"pass": "p"}) for name in "AB"]

    def test_calls_that_wait_for_a_quorum_leave_room_for_other_accounts(self) -> None:
        a, b = self.tenants("info_queue_limit: 16")
        group = a.insist("$JS.API.STREAM.CREATE.S", {"name": "S", "num_replicas": 2})["cluster"]
        peers = {group["leader"], group["replicas"][0]["name"]} - {self.here.name}
        if group["leader"] == self.here.name:
            a.insist("$JS.API.STREAM.LEADER.STEPDOWN.S")
        leader = wait_until(lambda: {a.insist("$JS.API.STREAM.INFO.S")["cluster"].get("leader")} & peers, "a leader on another server")
        self.kill(*(node for node in self.cluster.nodes if node.name in leader))
        b.insist("$JS.API.INFO")  # ends when the loss is known
        a.c.send(pub("$JS.API.CONSUMER.INFO.S.c", "", f"{a.inbox}.x") * 40)
        self.assertEqual({code(next_json(a.c)[1]) for _ in range(40 - 16)}, {10008})
        self.assertIsNone(code(b.api("STREAM.NAMES")))
        a.c.send("UNSUB 1\r\n").fence()  # the others still wait

    def test_the_size_factor_holds_at_the_meta_leader(self) -> None:
        self.tenants("request_size_factor: 2")
        other = next(node for node in self.cluster.nodes if node is not self.here)
        a = Caller(self, other.server, user="A", **{"pass": "p"})
        long = [str(n) + ".a" * 515 for n in range(140)]  # each counts as many
        self.assertEqual([code(a.insist("$JS.API.STREAM.CREATE.S", {"name": "S", "subjects": some})) for some in (long, long[:70])], [10052, None])

    def test_a_burst_keeps_its_order_over_many_slices(self) -> None:
        a, b = self.tenants()
        a.create("WIDE", subjects=[f"dev.{n}.t" for n in range(256 if os.environ.get("WIRE_SANITIZED") else 4096)])  # a search fills a slice
        calls = [("NAMES", '{"subject":"dev.*.t"}')] * 30 + [("CREATE.S", '{"name":"S"}'), ("INFO.S", "")]
        a.c.send(b"".join(pub(f"$JS.API.STREAM.{call}", body, f"{a.inbox}.x") for call, body in calls))
        self.assertIsNone(code(b.api("STREAM.NAMES")))
        self.assertEqual({code(next_json(a.c)[1]) for _ in calls}, {None})


@troupe_only
class Sizes(AccountCase):
    def setUp(self) -> None:
        super().setUp()
        self.a = Asker(self, self.server_with(ON + "max_payload: 2MB\n"))

    def consumer(self, name: str, **config: object) -> int | None:
        return code(self.a.api(f"CONSUMER.CREATE.S.{name}", {"stream_name": "S", "config": {"durable_name": name, **config}}))

    def test_the_largest_lists_are_taken_and_larger_ones_refused(self) -> None:
        most = [f"s.*.{n}" for n in range(4096)]
        self.a.create("S", subjects=most, allow_direct=True)
        self.assertIsNone(self.consumer("c", filter_subjects=most))
        self.assertIn(b"404", self.a.ask("$JS.API.DIRECT.GET.S", {"multi_last": most})[0])
        for subjects in ([*most, "more"], ["a." * 51 + str(n) for n in range(990)]):
            self.assertEqual(code(self.a.api("STREAM.UPDATE.S", {"name": "S", "subjects": subjects})), 10052)
            self.assertEqual(self.consumer("d", filter_subjects=subjects), 10052)
            self.assertIn(b"413 Request Too Large", self.a.ask("$JS.API.DIRECT.GET.S", {"multi_last": subjects})[0])

    def test_the_size_factor_admits_longer_lists(self) -> None:
        subjects = [f"s.{n}" for n in range(16_400)]
        config = {"name": "S", "subjects": subjects, "allow_direct": True}
        self.assertIn("request_size_factor", self.a.api("STREAM.CREATE.S", config)["error"]["description"])
        self.a = Asker(self, self.server_with("jetstream { request_size_factor: 5 }\n"))
        self.assertIsNone(code(self.a.api("STREAM.CREATE.S", config)))
        self.assertEqual(self.a.api("STREAM.UPDATE.S", {**config, "max_msgs": 7})["config"]["max_msgs"], 7)
        self.assertIsNone(self.consumer("c", filter_subjects=subjects))
        self.assertIn(b"404", self.a.ask("$JS.API.DIRECT.GET.S", {"multi_last": subjects})[0])
        # Nobody has checked the right to publish there.
        letters = {"ack_policy": "explicit", "max_deliver": 2, "metadata": {"troupe.dead_letter": "dead"}}
        self.assertEqual(self.consumer("d", filter_subjects=subjects, **letters), 10094)
        self.assertIsNone(self.consumer("d", **letters))
        self.assertIsNone(self.consumer("d", filter_subjects=subjects, **letters))

    def test_padding_is_bounded_and_hides_no_dead_letter(self) -> None:
        config = {"durable_name": "c", "ack_policy": "explicit", "max_deliver": 2, "metadata": {"troupe.dead_letter": "dead"}}
        body = json.dumps({"stream_name": "S", "config": config})
        for factor, refusal in ((1, 10003), (5, 10094)):
            a = Asker(self, self.server_with(f"max_payload: 5MB\njetstream {{ request_size_factor: {factor} }}\n"))
            a.create("S")
            self.assertEqual([code(a.api("CONSUMER.CREATE.S.c", body + " " * (mib << 20))) for mib in (4, 2)], [refusal, None])

    def test_an_oversized_body_is_refused_unread(self) -> None:
        self.a.create("S", allow_direct=True)
        self.consumer("c")
        for body in ("{}" * 16385, "{" + " " * 2**20 + "}"):
            for call in ("STREAM.NAMES", "STREAM.PURGE.S", "STREAM.CREATE.T"):
                self.assertEqual(code(self.a.api(call, body)), 10003)
            for call in ("DIRECT.GET.S", "DIRECT.GET.S.key", "CONSUMER.MSG.NEXT.S.c"):
                self.assertIn(b"request too large", self.a.ask("$JS.API." + call, body)[0].lower())

    def test_a_page_of_large_infos_ends_early_and_says_so(self) -> None:
        names, metadata = list("STUV"), {"escaped": "<" * 130_000}
        for name in names:
            self.a.create(name, storage="memory", metadata=metadata)
            self.assertIsNone(self.consumer(name, metadata=metadata))
        for call, key in (("STREAM.LIST", "streams"), ("CONSUMER.LIST.S", "consumers")):
            pages = [self.a.api(call, {"offset": offset}) for offset in (0, 3)]
            self.assertEqual([(page["total"], page["limit"]) for page in pages], [(4, 3), (4, 256)])
            self.assertEqual([info["config"]["name"] for page in pages for info in page[key]], names)
