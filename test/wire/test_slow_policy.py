"""A slow reader beside others: it holds a publisher only while that harms nobody, and `slow_consumer_policy` changes that."""

import json
import unittest

from harness import RawClient, Server, msg, pub
from harness.slow_case import BODY, LIMITS, SlowReaderCase

ACCOUNTS = """accounts {
  A { users: [{user: a, password: p}], %s
      imports: [{service: {account: B, subject: "feed.service"}}, {stream: {account: B, subject: "news.>"}}] }
  B { users: [{user: b, password: p}], exports: [{service: "feed.service"}, {stream: "news.>"}] }
}
"""
A, B = ({"user": user, "pass": "p"} for user in "ab")


class Adaptive(SlowReaderCase):
    """Clients are dealt to the reactors in turn, so with three each has its own."""

    reactors = 3

    def server_with(self, config: str = "") -> None:
        self.server = self.start(config=f"{LIMITS}reactors: {self.reactors}\n{config}", monitor=True)

    def test_a_subscriber_that_keeps_up(self) -> None:
        self.server_with()
        slow = [self.slow_reader(self.server, ">") for _ in range(2)]
        healthy = self.subscribed(self.server, "feed")
        self.flood(self.client(), "feed", self.count)
        self.gets_all(healthy, "feed")
        for reader in slow:
            self.is_evicted(self.server, reader)
        self.assertEqual(self.server.json("/varz")["slow_consumer_stats"]["clients"], 2)

    def test_a_member_of_the_same_queue_group(self) -> None:
        self.server_with()
        slow = self.slow_reader(self.server, "feed group")
        self.drained(self.subscribed(self.server, "feed group"))
        self.flood(self.client(), "feed")
        self.is_evicted(self.server, slow)

    def test_a_stream(self) -> None:
        self.server_with('jetstream { store_dir: "store" }')
        publisher = self.subscribed(self.server, "created")
        stream = {"name": "FEED", "subjects": ["feed"], "storage": "memory", "max_msgs": 10}
        self.assertNotIn(b'"error"', publisher.send(pub("$JS.API.STREAM.CREATE.FEED", json.dumps(stream), "created")).read_op())
        slow = self.slow_reader(self.server, "feed")
        self.flood(publisher, "feed")
        self.is_evicted(self.server, slow)

    def test_a_service_of_another_account(self) -> None:
        self.server_with(ACCOUNTS % "")
        slow = self.slow_reader(self.server, "feed.>", **A)
        self.drained(self.subscribed(self.server, "feed.service", **B))
        self.flood(self.client(**A), "feed.service")
        self.is_evicted(self.server, slow)

    def test_a_subscriber_that_comes_later(self) -> None:
        self.server_with()
        slow, publisher = self.slow_reader(self.server, "feed"), self.client(name="loader")
        self.flood(publisher, "feed")
        self.assertEqual(self.holds(self.server, slow), f'"loader" (cid {publisher.info["client_id"]})')
        self.drained(self.client().send("SUB feed 1\r\n"))  # no fence: the flood can come before its PONG
        self.is_evicted(self.server, slow)

    def test_requests_pass_while_a_flood_to_the_reader_alone_waits(self) -> None:
        self.server_with()
        slow, flooder = self.slow_reader(self.server, ">"), self.client()
        asker, responder = self.subscribed(self.server, "answer"), self.subscribed(self.server, "ask")
        self.flood(flooder, "feed")
        self.holds(self.server, slow)
        for _ in range(100):
            asker.send(pub("ask", "", "answer"))
            responder.expect(msg("ask", 1, "", "answer")).send(pub("answer"))
            asker.expect(msg("answer", 1))
        self.assertEqual(self.holds(self.server, slow), f'cid {flooder.info["client_id"]}')

    def test_a_service_is_read_once_it_has_a_request(self) -> None:
        self.server_with()
        slow, service = self.slow_reader(self.server, "feed"), self.subscribed(self.server, "ask")
        self.flood(service, "feed")
        self.holds(self.server, slow)
        self.client().send(pub("ask", "", "answer")).fence()
        self.is_evicted(self.server, slow)

    def test_a_request_of_the_slow_reader_leaves_a_service_paced(self) -> None:
        self.server_with()
        slow, service = self.slow_reader(self.server, "feed"), self.subscribed(self.server, "ask")
        slow.send(pub("ask", "", "answer"))
        service.expect(msg("ask", 1, "", "answer"))
        self.flood(service, "feed")
        self.holds(self.server, slow)

    def test_a_reader_of_an_imported_stream_alone_stays(self) -> None:
        self.server_with(ACCOUNTS % "")
        slow = self.slow_reader(self.server, "news.>", **A)
        self.flood(self.client(**B), "news.feed")
        self.holds(self.server, slow)


class AdaptiveOnOneReactor(Adaptive):
    reactors = 1


class Consumers(SlowReaderCase):
    def with_stream(self, policy: str) -> Server:
        config = f'{LIMITS}reactors: 2\nslow_consumer_policy: {policy}\njetstream {{ store_dir: "store" }}'
        server = self.start(config=config, monitor=True)
        client = self.subscribed(server, "done")
        self.ask(client, "$JS.API.STREAM.CREATE.FEED", {"name": "FEED", "subjects": ["feed"], "storage": "memory"})
        client.send(pub("feed", BODY) * self.count)
        self.ask(client, "feed", {})
        return server

    def ask(self, client: RawClient, subject: str, request: object) -> None:
        self.assertNotIn(b'"error"', client.send(pub(subject, json.dumps(request), "done")).read_op())

    def push(self, server: Server) -> None:
        config = {"name": "c", "ack_policy": "none", "deliver_subject": "inbox.a"}
        self.ask(self.subscribed(server, "done"), "$JS.API.CONSUMER.CREATE.FEED.c", {"stream_name": "FEED", "config": config})

    def test_a_slow_onlooker_does_not_set_the_pace(self) -> None:
        for policy in ("adaptive", "evict"):
            with self.subTest(policy):
                server = self.with_stream(policy)
                slow, healthy = self.slow_reader(server, "inbox.>"), self.subscribed(server, "inbox.a")
                self.push(server)
                self.is_served(healthy)
                self.is_evicted(server, slow)

    def test_a_delivery_leaves_a_worker_that_produces_paced(self) -> None:
        server = self.with_stream("adaptive")
        slow, worker = self.slow_reader(server, "results"), self.subscribed(server, "job")
        config = {"name": "c", "ack_policy": "explicit", "deliver_subject": "job", "deliver_policy": "last"}
        self.ask(self.subscribed(server, "done"), "$JS.API.CONSUMER.CREATE.FEED.c", {"stream_name": "FEED", "config": config})
        self.assertIn(b"$JS.ACK.", worker.read_op())
        self.flood(worker, "results")
        self.holds(server, slow)

    def is_served(self, reader: RawClient) -> None:
        for _ in range(self.count):
            self.assertIn(BODY, reader.read_op())

    def test_its_only_reader_is_awaited_even_under_evict(self) -> None:
        server = self.with_stream("evict")
        slow = self.slow_reader(server, "inbox.a")
        self.push(server)
        self.assertIn("1 in this server's JetStream", self.holds(server, slow))


class Policies(SlowReaderCase):
    def test_pace_keeps_a_reader_until_a_reload(self) -> None:
        server = self.start(config=LIMITS + "slow_consumer_policy: pace", monitor=True)
        self.assertEqual(server.json("/varz")["slow_consumer_policy"], "pace")
        slow = self.slow_reader(server, "feed")
        self.drained(self.subscribed(server, "feed"))
        self.flood(self.client(server), "feed")
        self.holds(server, slow)
        server.reload(LIMITS)
        server.wait_log("Reloaded: slow_consumer_policy = adaptive")
        self.is_evicted(server, slow)

    def test_evict_closes_a_reader_that_is_alone(self) -> None:
        server = self.start(config=LIMITS + "slow_consumer_policy: evict", monitor=True)
        slow = self.slow_reader(server, "feed")
        self.flood(self.client(server), "feed")
        self.is_evicted(server, slow)

    def test_an_account_has_its_own(self) -> None:
        config = LIMITS + "slow_consumer_policy: evict\n"
        server = self.start(config=config + ACCOUNTS % "slow_consumer_policy: pace", monitor=True)
        slow = self.slow_reader(server, "news.>", **A)
        self.flood(self.client(server, **B), "news.feed")
        self.holds(server, slow)
        server.reload(config + ACCOUNTS % "")
        self.is_evicted(server, slow)

    def test_evict_keeps_a_reader_that_outruns_a_stall(self) -> None:
        server = self.start(config="max_pending: 16MB\nslow_consumer_policy: evict", monitor=True)
        reader = self.subscribed(server, "feed")
        self.flood(self.client(server), "feed", 5 * self.count)
        self.assertEqual(len({reader.read_op() for _ in range(5 * self.count)} - {msg("feed", 1, BODY)}), 0)


if __name__ == "__main__":
    unittest.main()
