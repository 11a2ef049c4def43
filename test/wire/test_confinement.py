"""A stream or consumer passes on no more than the user who has configured it could send or take."""

import unittest
from typing import Any

from harness import wait_until
from harness.backup import restore, snapshot
from harness.consumers import SECOND, ConsumerCase
from harness.jetstream import header
from harness.mqtt_store import nats_login, user
from harness.replica_case import Caller

CONFINED = "_nats.troupe.confined"


class Confinement(ConsumerCase):
    """The team manages T, and may write and read a part of S."""

    login = nats_login("admin")
    config = f"""jetstream: enabled
    identity {{ roles {{ team {{
      publish: ["t.>", "s.team.>", "three-nodes.fence"], subscribe: ["t.>", "three-nodes.fence"]
      streams {{ "T*" {{ manage: true }}, S {{ read: "s.team.>" }}, Q {{ read: ">" }} }} }} }} }}
    accounts {{ A {{ jetstream: enabled, users: [{user("admin")}, {user("team", "roles: [team]")}] }} }}
    """

    def setUp(self) -> None:
        super().setUp()
        self.team = Caller(self, self.node, **nats_login("team"))
        self.team.c.fence()
        self.stream("ab", allow_direct=True, allow_rollup_hdrs=True)

    def forbidden(self, answer: Any) -> None:
        self.assertEqual(answer["error"]["code"], 403, answer)
        self.assertIn("work queue Q", answer["error"]["description"])

    def test_no_stream_stores_a_delivery(self) -> None:
        self.team.create("T", subjects=["t.x"], subject_transform={"src": "t.x", "dest": "s.a"}, allow_direct=True)
        self.team.publish("t.x", "forged")
        verdicts = self.reader("$JS.ACK.>")
        self.reader("s.team.in")  # the wildcard of S starts no push consumer
        self.team.consumer("C", "T", deliver_subject="s.team.in")
        self.assertEqual(verdicts.document()["error"]["err_code"], 10060)
        self.restart()
        verdicts = self.reader("$JS.ACK.>")
        self.reader("s.team.in")
        self.a.publish("t.x", "forged")
        self.assertEqual(verdicts.document()["error"]["err_code"], 10060)
        self.assertEqual(self.state()["messages"], 2)
        self.consumer("FREE", "T", deliver_subject="s.team.in", ack_policy="none")
        self.await_messages(4)

    def test_stored_messages_are_fetched_into_inboxes(self) -> None:
        self.team.create("T", subjects=["t.x"])
        self.team.consumer("C", "T")
        self.assertRegex(self.reader("t.out", **nats_login("team")).pull("T.C").next().status, "^403 .*_INBOX")

    def test_a_republish_gives_no_orders(self) -> None:
        self.team.create("T", subjects=["t.x"], allow_rollup_hdrs=True)
        self.team.publish("t.x", "", header(Nats_Expected_Stream="T", Nats_Rollup="all"))
        # A mirror drops the expected stream.
        copy = {"mirror": {"name": "T"}, "republish": {"src": "t.x", "dest": "s.team.x"}}
        self.team.create("T2", **copy)
        wait_until(lambda: self.state()["last_seq"] == 3, "the republished message")
        self.assertEqual(self.state()["messages"], 3)
        self.a.create("FREE", **copy)
        self.await_messages(1)

    def test_a_reader_takes_no_jobs(self) -> None:
        self.team.create("T", sources=[{"name": "Q"}])
        self.a.create("Q", subjects=["q"], retention="workqueue")
        self.a.publish("q")
        wait_until(lambda: self.a.api("STREAM.INFO.T")["sources"][0].get("error", {}).get("code") == 403, "the refusal")
        self.assertEqual((self.state("Q")["messages"], self.state("T")["messages"]), (1, 0))
        lifted = {"name": "T", "sources": [{"name": "Q"}], "metadata": {CONFINED: "false", f"{CONFINED}.manages.Q": "true"}}
        self.forbidden(self.team.api("STREAM.UPDATE.T", lifted))
        self.forbidden(self.team.api("STREAM.CREATE.T2", {"name": "T2", "mirror": {"name": "Q"}}))
        self.forbidden(restore(self.team, {**lifted, "name": "T2"}, b""))
        self.assertNotIn("error", self.a.api("STREAM.UPDATE.T", lifted))
        self.await_messages(1, "T")

    def test_a_source_copies_no_delivery_of_another_stream(self) -> None:
        self.team.create("TQ", subjects=["t.q"], retention="workqueue")
        self.consumer("C", "TQ", deliver_subject="t.in", ack_policy="flow_control", flow_control=True, idle_heartbeat=SECOND)
        self.team.create("T", sources=[{"name": "TQ", "consumer": {"name": "C", "deliver_subject": "t.in"}}])
        wait_until(lambda: self.a.api("CONSUMER.INFO.TQ.C").get("push_bound"), "the source")
        deliveries = self.reader("t.in")
        self.consumer("C", "S", deliver_subject="t.in")
        wait_until(lambda: deliveries.next().body == b"b", "the deliveries of S")
        self.team.publish("t.q", "job")
        self.assertEqual(wait_until(lambda: self.team.bodies("T"), "a copy"), {1: b"job"})

    def test_a_manager_takes_jobs_also_after_a_restore(self) -> None:
        self.team.create("TQ", subjects=["t.q"], retention="workqueue")
        self.team.create("T", sources=[{"name": "TQ"}, {"name": "S", "filter_subject": "s.team.>"}])
        config, archive = snapshot(self.a, "T")
        self.team.api("STREAM.DELETE.T")
        self.assertIn(CONFINED, restore(self.team, {**config, "metadata": {}}, archive)["config"]["metadata"])
        self.team.publish("t.q")
        self.await_messages(1, "T")

    def test_a_readers_mirror_answers_no_gets_for_its_origin(self) -> None:
        config = {"mirror": {"name": "S", "filter_subject": "s.team.>"}, "mirror_direct": True}
        for answer in (self.team.create("T", **config), self.a.create("T", **config), self.a.api("STREAM.UPDATE.T", {"name": "T", **config})):
            self.assertFalse(answer["config"]["mirror_direct"])
        self.team.publish("s.team.x")
        self.await_messages(1, "T")
        self.assertTrue(self.a.create("FREE", **config)["config"]["mirror_direct"])


if __name__ == "__main__":
    unittest.main()
