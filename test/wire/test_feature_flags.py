"""The flags that choose JetStream's subjects follow a reload, also for consumers and sources that exist."""

import json
import unittest

from harness import RawClient, pub, wait_until
from harness.jetstream import Asker, StreamCase
from harness.reload_case import troupe_only


def reply_of(op: bytes) -> str:
    return op.split()[3].decode()


@troupe_only
class Flags(StreamCase):
    config = "jetstream { domain: D }\n"

    def setUp(self) -> None:
        self.node = self.start()
        self.js = Asker(self, self.node)

    def switch(self, flag: str, on: bool) -> None:
        self.node.reload(f"{self.config}feature_flags {{ {flag}: {on} }}\n")

    def listener(self, subject: str) -> RawClient:
        return self.client(self.node, headers=True).send(f"SUB {subject} 1\r\n").fence()

    def consumer(self, **config: object) -> None:
        self.js.create("S", subjects=["s"], storage="memory")
        self.assertNotIn("error", self.js.api("CONSUMER.CREATE.S.C", {"stream_name": "S", "config": {
            "durable_name": "C", "deliver_subject": "to", **config}}))

    def test_ack_subjects(self) -> None:
        reader, replies = self.listener("to"), []
        self.consumer(ack_policy="explicit")
        for on in (False, True, False):
            self.switch("js_ack_fc_v2", on)
            self.js.publish("s", "x")
            replies.append(reply_of(reader.read_op()))
        self.assertEqual([len(x.split(".")) for x in replies], [9, 11, 9])
        for reply in replies:
            self.js.ask(reply, "+ACK")
        self.assertEqual(self.js.api("CONSUMER.INFO.S.C")["num_ack_pending"], 0)

    def test_flow_control_is_answered_in_the_new_format(self) -> None:
        reader, count, requests = self.listener("to"), 12, []
        self.consumer(ack_policy="none", flow_control=True, idle_heartbeat=60 * 10**9)
        self.switch("js_ack_fc_v2", True)
        for _ in range(count):
            self.js.publish("s", b"x" * 900_000)
        while count:
            op = reader.read_op()
            if b"FlowControl Request" in op[:200]:
                requests.append(reply_of(op))
                reader.send(pub(requests[-1], ""))
            else:
                count -= 1
        self.assertRegex(requests[0], r"^\$JS\.FC\.D\.\w{8}\.S\.C\.")

    def test_replies_to_a_source_name_domain_account_stream_and_consumer(self) -> None:
        origin = self.listener("far.CONSUMER.>")
        self.js.create("M", sources=[{"name": "O", "external": {"api": "far"}}])
        self.assertRegex(reply_of(origin.read_op()), r"^\$JSC\.R\.\w+$")
        self.switch("js_api_reply_v2", True)
        self.js.api("STREAM.DELETE.M")
        op = origin.read_op()
        name = op.split()[1].decode().removeprefix("far.CONSUMER.DELETE.O.")
        self.assertRegex(reply_of(op), rf"^\$JSC\.R\.D\.\w{{8}}\.O\.{name}\.\w+$")
        self.js.create("N", mirror={"name": "O", "external": {"api": "far"}})
        while b".DELETE." in (op := origin.read_op()):  # a replicated stream may ask twice
            pass
        name = json.loads(Asker.parts(op)[1])["config"]["name"]
        self.assertRegex(reply_of(op), rf"^\$JSC\.R\.D\.\w{{8}}\.O\.{name}\.\w+$")

    def test_a_mirror_copies_with_scoped_replies(self) -> None:
        self.switch("js_api_reply_v2", True)
        self.js.create("O", subjects=["o"], storage="memory")
        self.js.publish("o", "x")
        self.js.create("M", mirror={"name": "O"}, storage="memory")
        wait_until(lambda: self.js.api("STREAM.INFO.M")["state"]["messages"] == 1, "the copy")


if __name__ == "__main__":
    unittest.main()
