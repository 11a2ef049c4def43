"""Replication over slow routes, and catch-ups within `max_outstanding_catchup`."""

from harness import pub, wait_until
from harness.reload_case import troupe_only
from harness.replica_case import ON, ReplicaCase

MB = 1 << 20


@troupe_only
class Routes(ReplicaCase):
    def test_a_quiet_stream_overtakes_a_busy_one(self) -> None:
        lines = self.plan_behind_lines([ON] * 3)
        self.cluster.start()
        leader = self.stream("BUSY")
        self.stream("QUIET")
        a, busy = self.lead(leader, "QUIET"), self.reader(leader)
        self.await_current("BUSY")
        for line in lines:
            line.rate = MB
        writer = self.client(leader.server)
        writer.send(pub("busy.a", "x" * (MB // 2), busy.inbox) * 14)  # more would hold the writer
        writer.fence()
        self.assertEqual(a.publish("quiet.a", "")["seq"], 1)
        confirmed = busy.c.read_to_fence()
        self.assertLess(len(confirmed), 12)
        for line in lines:
            line.rate = 0
        busy.take(14 - len(confirmed))

    def test_streams_take_turns_with_the_smallest_budget_for_catch_ups(self) -> None:
        *_, away = self.form("jetstream { max_outstanding_catchup: 1G }\n")
        for node in self.others():
            node.reload("jetstream { max_outstanding_catchup: 1 }\n")
        streams = {"A": "file", "B": "file", "C": "file", "D": "memory", "E": "memory", "F": "memory"}
        for name, storage in streams.items():
            self.stream(name, storage=storage)
            self.await_current(name)
        self.kill(away)
        for name in [*streams] * 8:
            self.at(self.others()[0]).store(f"{name.lower()}.a", "x" * (MB // 2))
        self.cluster.start(away)
        wait_until(lambda: away.server.json("/jsz")["messages"] == 8 * len(streams), "all messages")
