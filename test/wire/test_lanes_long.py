"""The lanes whose jobs wait for a long timer, or need nats-server. See test_lanes.py."""

import pathlib
import unittest

from harness.lane_case import FLAG, REASON, LaneCase
from harness.migration import MigrationCase
from harness.nkeys import ACCOUNT, Key
from test_lanes import ResolverCase
from test_lanes_streams import ClusterLaneCase


class Timers(ResolverCase):
    def check_retry(self) -> None:
        """Makes the next run throw, and holds the one after it."""
        self.thrown(lambda: None)
        self.held(self.await_idle, begin=lambda: self.await_row(lambda row: row["jobs"], "the next run"))

    def test_survey(self) -> None:
        self.interval = 10
        self.boot()
        self.check_retry()

    def test_http_idle(self) -> None:
        self.interval = 30
        other = Key(ACCOUNT)
        web = self.begin_with_url(other)
        before = web.connections
        self.check_retry()
        self.admitted(self.target, other)
        self.assertEqual(web.connections, before + 1)


class Peers(ClusterLaneCase):
    interval = 5

    def test_raft_peers(self) -> None:
        leader, node = self.begin()
        path = pathlib.Path(node.store, "troupe", "peers")
        self.eventually(path.exists, "the file of the peers")

        def await_save() -> None:
            before = path.read_bytes()
            self.eventually(lambda: self.at(leader).store("s.a") and path.read_bytes() != before, "new positions")

        self.held(await_save)
        self.thrown(lambda: self.at(leader).store("s.a"))
        await_save()
        self.cluster.await_health()


class Migration(LaneCase, MigrationCase):
    def before_start(self) -> None:
        self.cluster.nodes[0].flags = [FLAG]

    def test_migration(self) -> None:
        server = self.begin()[0].server
        self.watch(server, self.client(server))
        self.make("S")
        self.a.store("s.a", "kept")
        self.assertIn(REASON, self.thrown(lambda: self.migrate(code=1)))
        self.assertEqual(self.served_here(), set())
        self.held(self.migrate, meanwhile=lambda: self.a.store("s.a", "held"))
        self.assertEqual((self.served_here(), self.a.bodies()), ({"S"}, {1: b"kept", 2: b"held"}))


if __name__ == "__main__":
    unittest.main()
