"""nats.go, nats.js and nats.py write and read without a break while the leader of all their streams fails.

Their drivers run under ../scenes/driven.py, with two commands:

    start REPLICAS   creates a stream, a bucket and an object store, named after the library. Writes the numbers from 1 on to all
                     three, and prints `written N` after their PubAcks. Each reader prints its name and each number that it gets.
                     A put has no id and may be repeated after a timeout, so each attempt prints `put N`.
    stop             ends the writing, and reads back each key and object
"""

import contextlib
import unittest

from driven import DRIVERS, Driven
from harness import Timeout, wait_until
from harness.fault_cluster import FaultCluster

READERS = {"node": ("consume", "fetch", "push", "ordered", "watch"), "python": ("fetch", "push", "ordered", "watch"),
           "go": ("consume", "ordered", "watch")}
LIBRARIES = [library for library in READERS if library in DRIVERS]
STREAMS = [prefix + library for library in LIBRARIES for prefix in ("", "KV_", "OBJ_")]
AHEAD = 12  # numbers, so an object is among them
RECOVERY = 12  # seconds; a Consume of nats.go that gets no status waits 30 s for its heartbeats


@unittest.skipUnless(LIBRARIES, "no client library")
class Failover(unittest.TestCase):
    def go_on(self) -> None:
        """Each reader gets a number that is written after this call."""
        goals = [len(client.said("written")) + AHEAD for client in self.clients]

        def behind() -> list[str]:
            assert all(client.process.poll() is None for client in self.clients), "a driver has ended"
            return [f"{client.library} {word} at {client.said(word)[-1:]} of {goal}" for client, goal in zip(self.clients, goals, strict=True)
                    for word in ("written", *READERS[client.library]) if max(map(int, client.said(word)), default=0) < goal]

        with contextlib.suppress(Timeout):
            wait_until(lambda: not behind(), "all readers", RECOVERY)
        self.assertEqual(behind(), [])

    def nothing_is_lost(self, client: Driven) -> None:
        client.do("stop")
        written = client.said("written")
        for reader in READERS[client.library]:
            with contextlib.suppress(Timeout):
                wait_until(lambda reader=reader: set(client.said(reader)) >= set(written), reader, RECOVERY)
            self.assertEqual(set(client.said(reader)), set(written), f"{client.library} {reader}")
        self.assertEqual(client.said("ordered"), written, client.library)
        attempts = iter(client.said("put"))  # each `in` takes them up to the one that it finds
        for place, seen in enumerate(watched := client.said("watch")):
            self.assertIn(seen, attempts, f"the watcher of {client.library} repeats or reorders: {watched[max(place - 3, 0):place + 3]}")

    def across(self, fault: str, replicas: int = 3, clients_at: str = "n1") -> None:
        """As many nodes fail as may, the leader n2 first."""
        with FaultCluster.of_test(replicas, proxied=fault == "silence") as nodes:
            self.clients = [Driven(self, library, nodes.url(clients_at)) for library in LIBRARIES]
            for client in self.clients:
                client.do(f"start {replicas}")
            with contextlib.ExitStack() as faults:
                for victim in ("n2", "n3")[:replicas // 2]:
                    nodes.lead_at(victim, *STREAMS)
                    self.go_on()
                    faults.enter_context(nodes.fault(fault, victim))
                    self.go_on()
            self.go_on()
            for client in self.clients:
                self.nothing_is_lost(client)
                client.process.kill()

    def test_the_leader_is_killed(self) -> None:
        self.across("kill")

    def test_the_leader_is_killed_and_they_were_its_clients(self) -> None:
        self.across("kill", clients_at="n2")

    def test_the_leader_is_paused(self) -> None:
        self.across("pause")

    def test_the_leader_is_partitioned(self) -> None:
        self.across("silence")

    def test_two_leaders_of_five_replicas_are_killed(self) -> None:
        self.across("kill", replicas=5)
