"""The time until clients of healthy nodes have full service, without a server: calls, faults and placements are values."""

import sys
import unittest

from tools import TREE

sys.path.insert(0, f"{TREE}/deploy/lib")

from faults import report  # noqa: E402
from faults.expectations import Event, judge  # noqa: E402
from faults.jetstream.checkers import Delivery, Operation  # noqa: E402
from faults.jetstream.key_value import KeyValueTrial  # noqa: E402
from faults.jetstream.trial import Tally  # noqa: E402
from faults.jetstream.work_queue import WorkQueueTrial  # noqa: E402
from faults.run import Result  # noqa: E402
from faults.scenario import Expect, read  # noqa: E402
from faults.service import Calls, Outage, Placement, outages  # noqa: E402
from faults.timeline import Timeline  # noqa: E402
from faults.workload import Load, Workload  # noqa: E402


def fault(kind: str, *nodes: str) -> Event:
    return Event(kind, nodes, 105, 120, kind=kind)


def times(until: float, served: float = 0) -> list[tuple[float, float]]:
    """Four calls a second from 100 s to 140 s. Those from 105 s to `until` fail, or are served at `served`."""
    return [(at, served if 105 <= at <= until else at + 0.01) for at in (100 + i / 4 for i in range(160))]


class Outages(unittest.TestCase):
    def measure(self, calls: Calls, *events: Event) -> list[tuple[str, float]]:
        placements = {"S": [Placement(0, frozenset(("n1", "n2", "n3"))), Placement(112, frozenset(("n1", "n4", "n5")))]}
        return [(outage.change, outage.seconds) for outage in outages([calls], list(events), placements, 100, 140)]

    def test_it_counts_from_the_beginning_of_the_fault(self) -> None:
        self.assertEqual(self.measure(Calls("c", ("n2",), times(111)), fault("freeze", "n1")), [("freeze", 6)])

    def test_held_calls_count_until_their_answer(self) -> None:
        self.assertEqual(self.measure(Calls("c", ("n2",), times(109, served=109.5)), fault("freeze", "n1")), [("freeze", 4.5)])

    def test_an_answer_of_the_returning_node_is_no_outage(self) -> None:
        self.assertEqual(self.measure(Calls("c", ("n2",), times(106, served=120)), fault("freeze", "n1")), [("freeze", 1)])

    def test_clients_of_the_sick_node_count_when_it_has_had_time_to_return(self) -> None:
        self.assertEqual(self.measure(Calls("c", ("n2", "n1"), times(124)), fault("freeze", "n1")), [])
        self.assertEqual(self.measure(Calls("c", ("n2", "n1"), times(127)), fault("freeze", "n1")), [("the end of freeze", 7)])
        self.assertEqual(self.measure(Calls("c", ("n1",), times(111)), fault("lead", "n1")), [("lead", 6)])

    def test_the_quorum_follows_the_placement(self) -> None:
        for other, until, found in (("n2", 111, []), ("n4", 111, [("kill", 6)]), ("n2", 115, [("kill", 10)]), ("n4", 115, [("kill", 6.75)])):
            self.assertEqual(self.measure(Calls("c", ("n5",), times(until), "S"), fault("kill", "n1"), fault("kill", other)), found)

    def test_a_link_costs_the_quorum_one_node(self) -> None:
        calls, cut = Calls("c", ("n5",), times(111), "S"), fault("cut", "n1", "n2")
        self.assertEqual(self.measure(calls, cut), [("cut", 6)])
        self.assertEqual(self.measure(calls, cut, fault("kill", "n3")), [])

    def test_old_values_count_at_a_bad_disk_but_not_behind_a_cut(self) -> None:
        calls = Calls("c", ("n1",), times(111), "S", are_stale=True)
        self.assertEqual((self.measure(calls, fault("hang_disk", "n1")), self.measure(calls, fault("cut", "n1"))), ([("hang_disk", 6)], []))

    def test_a_replica_that_is_cut_from_another_may_give_old_values_to_anybody(self) -> None:
        calls = Calls("c", ("n5",), times(111), "S", are_stale=True)
        self.assertEqual([self.measure(calls, fault("cut", "n1", other)) for other in ("n2", "n4")], [[], [("cut", 6)]])

    def test_a_job_that_a_sick_worker_has_pulled_is_no_outage(self) -> None:
        trial = WorkQueueTrial(Workload({"n2": None, "n3": None}, Load(0, 0, 0)), 1)
        trial.name, (healthy, other) = "S", trial.workers
        trial.clients[0].served.append(111)
        trial.clients[0].sequences.append(1)
        healthy.deliveries, healthy.ack_times = [Delivery("n2/0", 0, 2)], [[114, 114.1]]
        other.deliveries, other.ack_times = [Delivery("n2/0", 0, 1)], [[120, 120.1]]
        (jobs,) = (calls for calls in trial.calls() if calls.name.startswith("deliveries"))
        self.assertEqual([self.measure(jobs, fault("deafen", node)) for node in ("n3", "n1")], [[], [("deafen", 6)]])

    def test_a_long_outage_fails_the_expectation(self) -> None:
        found = [Outage("kill n1", 101, 4.9, "pulls at n2"), Outage("freeze n1", 110, 5.1, "acks at n3")]
        self.assertEqual(report.check(read({"expect": {"full_service_within": "5s"}}), Result(judge([], [], 100), [], {}, Timeline(20), found)),
                         ["full_service_within = 5.0 s: 5.1 s after freeze n1 at 10.0 s (last: acks at n3)"])


class StaleGets(unittest.TestCase):
    def trial(self, direct_gets: bool, *more: Operation) -> KeyValueTrial:
        """Revision 2 is confirmed at 13 s. Two later gets return revision 1."""
        trial = KeyValueTrial(Workload({"n1": None}, Load(0, 0, 0, direct_gets=direct_gets)), 1)
        history = [Operation("write", 10, 11, 1, "x"), Operation("write", 12, 13, 2, "y"),
                   Operation("read", 13.5, 13.6, 1, "x"), Operation("read", 15, 15.1, 1, "x"), *more]
        trial.clients[0].history = [("a", op) for op in history]
        return trial

    def fails(self, trial: KeyValueTrial, stale_gets: bool) -> bool:
        tally = Tally("T", 0, 0, {}, 0)
        trial.judge(tally, gone=False)
        return bool(report.check_jetstream(Expect(stale_gets=stale_gets), [tally]))

    def test_only_old_values_of_direct_gets_can_be_allowed(self) -> None:
        self.assertFalse(self.fails(self.trial(True), stale_gets=True))
        self.assertTrue(self.fails(self.trial(True), stale_gets=False))
        self.assertTrue(self.fails(self.trial(False), stale_gets=True))
        self.assertTrue(self.fails(self.trial(True, Operation("read", 16, 17, 2, "never written")), stale_gets=True))

    def test_a_value_that_is_a_second_old_is_no_service(self) -> None:
        self.assertEqual([list(calls.times) for calls in self.trial(True).calls() if calls.are_stale], [[(15, 0)]])


if __name__ == "__main__":
    unittest.main()
