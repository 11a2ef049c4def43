"""Release 0.1.0 does not keep pinned keys, so `troupe.pinned` waits for protocol level 2."""

import unittest
from typing import Any

from release_case import NEW, OLD

# isort: split
from harness import run_binary, wait_until
from harness.replica_case import ON, ReplicaCase

KEYS = {"troupe.pinned": "true", "troupe.order_by": "2"}


class Pinned(ReplicaCase):
    def declare(self, name: str, **config: Any) -> Any:
        request = {"stream_name": "S", "config": {"durable_name": name, "ack_policy": "explicit", **config}}
        return self.at(self.cluster.nodes[1]).insist(f"$JS.API.CONSUMER.CREATE.S.{name}", request)

    def test_a_pin_is_refused_until_every_leader_obeys_it(self) -> None:
        old, new, third = self.plan([ON] * 3)
        old.binary, new.binary, third.binary = OLD, NEW, NEW
        self.cluster.start()
        self.stream()
        self.lead(old)
        self.assertNotIn("error", self.declare("EARLY", metadata=KEYS))
        self.lead(new)
        self.assertLessEqual(KEYS.items(), self.declare("EARLY")["config"]["metadata"].items())
        stream = {"name": "T", "metadata": {"troupe.pinned": "true"}}
        for answer in (self.declare("C", metadata=KEYS), self.at(new).insist("$JS.API.STREAM.CREATE.T", stream)):
            self.assertIn("troupe.pinned needs protocol level 2", answer["error"]["description"])
        old.stop()
        old.binary = NEW
        self.cluster.start(old)
        wait_until(lambda: run_binary("cluster", "upgrade", str(new.server.pid)).returncode == 0, "the upgrade")
        self.assertNotIn("error", self.declare("C", metadata=KEYS))
        self.lead(old)
        self.assertLessEqual(KEYS.items(), self.declare("C")["config"]["metadata"].items())


if __name__ == "__main__":
    unittest.main()
