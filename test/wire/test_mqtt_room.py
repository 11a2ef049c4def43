"""With the default options a session ends only when the store is short of room."""

from harness.mqtt_cluster import STORE, OnOneNode, OnThreeNodes
from harness.mqtt_store import troubles, user

BODY, MIB = b"x" * 16_000, 1 << 20


def account(max_file):
    return f"no_auth_user: a, accounts {{ A {{ jetstream {{ max_file: {max_file} }}, users: [{user('a')}] }} }}"


class Room:
    def send(self, count, topic="laptop"):
        self.connected(self.there).pour(topic, [BODY] * count, 1, window=4)

    def outgrows(self, limit, kept):
        """The store has room for `kept` messages, and not for a third more."""
        for name in ("laptop", "siren"):
            self.absent(self.here, name, name)
        self.send(1, "siren")
        self.send(kept * 2 // 3)
        self.warns("is ended if the store runs short of room")
        self.send(kept - kept * 2 // 3)
        self.shows("laptop", queued=kept)
        self.assertEqual(troubles(self.keeper.server, "ended"), 0)
        self.send(kept // 2)
        self.warns(f"short of room under {limit}, so a large session is ended")
        self.assertEqual(troubles(self.keeper.server, "full"), 0)
        self.persistent(self.here, "laptop", False)
        self.assertEqual(len(self.persistent(self.here, "siren", True).take(1)), 1)

    def test_of_the_account(self):
        self.begin(more=account(4 * MIB * self.replicas) + "\nmax_payload: 128KB")
        self.outgrows("the account's limit", 220)


class ThreeNodes(Room, OnThreeNodes):
    replicas = 3


class OneNode(Room, OnOneNode):
    replicas = 1

    def limit_stream(self, **limit):
        self.begin(more="max_payload: 128KB")
        self.connected(self.here, clean=False).leave()
        api = self.at(self.here).api
        self.assertNotIn("error", api(f"STREAM.UPDATE.{STORE}", api(f"STREAM.INFO.{STORE}")["config"] | limit))

    def test_of_the_stream(self):
        self.limit_stream(max_bytes=4 * MIB)
        self.outgrows("the stream's max_bytes", 220)

    def test_of_the_stream_in_messages(self):
        self.limit_stream(max_msgs=260)
        self.outgrows("the stream's max_msgs", 220)

    def test_beside_another_stream(self):
        self.begin(more=account(20 * MIB) + "\nmax_payload: 128KB")
        self.at(self.here).create("LOGS", subjects=["logs"])
        for _ in range(160):
            self.assertIn("seq", self.at(self.here).publish("logs", b"x" * 100_000))
        self.outgrows("the account's limit", 200)
