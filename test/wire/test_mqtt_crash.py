"""The wills of servers that crash or fall silent. One test has all cases, since each takes 30 s."""

import signal
import time

from harness import wait_until
from harness.mqtt_cluster import MqttClusterCase, await_session, block, brief, troupe_only
from harness.replica_case import ON
from harness.server import patience


@troupe_only
class Crash(MqttClusterCase):
    def test_the_store_publishes_the_wills_after_30_seconds(self):
        self.enterContext(patience(70))
        *servers, frozen = self.plan([ON + block()] * 3 + [block()])
        for node in servers:
            node.routes = servers
        self.cluster.start(*servers)
        crashed, b, c = self.with_store()
        frozen.start()
        self.at(frozen).insist("$JS.API.INFO")

        def will(name):
            return {"will": (f"will/{name}", b"gone", 1)}

        watcher, quiet = self.subscriber(b, "will/+"), self.connected(c, **will("quiet"))
        self.absent(c, "away", "will/+")
        self.connected(crashed, **will("clean"), will_retain=True)
        self.connected(crashed, **will("left")).leave()
        self.subscribed(self.persistent(crashed, "valve", False, **will("persistent")), "t")
        stranded, plain = self.persistent(frozen, "pump", False, **will("frozen")), self.connected(frozen)
        self.connected(crashed).publish("t", b"kept", 1)
        began = time.monotonic()
        frozen.server.signal(signal.SIGSTOP)
        crashed.kill()

        wills = [(f"will/{name}", b"gone", 1) for name in ("clean", "persistent", "frozen")]
        first = watcher.take(1)
        self.assertGreater(time.monotonic() - began, 20)
        self.assertCountEqual(brief(first + watcher.take(2)), wills)
        wait_until(lambda: self.retained_at(c, "will/+") == {"will/clean": b"gone"}, "the retained will", 10)
        await_session(b.server, "valve", connected=False)
        self.assertEqual(brief(self.persistent(b, "valve", True).take(1)), [("t", b"kept", 1)])

        frozen.server.signal(signal.SIGCONT)
        self.assertEqual(stranded.last_words(), [])
        plain.publish("will/none", b"back", 1)
        quiet.publish("will/none", b"end", 1)
        self.assertEqual(brief(watcher.until()), [("will/none", b"back", 1)])
        self.assertCountEqual(brief(self.persistent(b, "away", True).until(b"back")), wills)
