"""The checkers of the JetStream workloads: each accepts what is allowed, and fails on what is not."""

import itertools
import random
import sys
import unittest

from tools import TREE

sys.path.insert(0, f"{TREE}/deploy/lib")

from faults import drawing, report  # noqa: E402
from faults.expectations import Event, judge  # noqa: E402
from faults.jetstream.checkers import Delivery, Operation, came_again, differences, doubles, lost, not_linearizable, overtaken, repeated  # noqa: E402
from faults.jetstream.objects import ObjectTrial  # noqa: E402
from faults.jetstream.trial import Tally  # noqa: E402
from faults.quorum import groups_of, memory_losses  # noqa: E402
from faults.run import Result  # noqa: E402
from faults.scenario import read  # noqa: E402
from faults.timeline import Slot, Term, Timeline  # noqa: E402
from faults.workload import Load, Workload  # noqa: E402


def has_an_order(history: list[Operation]) -> bool:
    """The definition, by trying all orders of operations that have answers."""
    def legal(order: tuple[Operation, ...]) -> bool:
        revision, value = 0, None
        for op in order:
            if not {"write": op.revision > revision and op.expected in (None, revision),
                    "read": op.revision == revision and (op.value == value or not revision),
                    "refusal": op.revision == revision != op.expected}[op.kind]:
                return False
            if op.kind == "write":
                revision, value = op.revision, op.value
        return not any(b.ended < a.began for a, b in itertools.combinations(order, 2))

    return any(map(legal, itertools.permutations(history)))


class Linearizable(unittest.TestCase):
    def found(self, *history: Operation) -> str:
        return "; ".join(not_linearizable([Operation("write", 0, 1, 1, "a"), *history]))

    def test_contradictions(self) -> None:
        second = Operation("write", 2, 3, 2, "b", 1)
        for op, text in ((Operation("read", 4, 5, 1, "a"), "read got revision 1, though a client had seen revision 2"),
                         (Operation("read", 4, 5, 0), "read got revision 0"),
                         (Operation("read", 4, 5, 2, "c"), "no write has put there"),
                         (Operation("write", 2, 3, 2, "c"), "two writes got revision 2"),
                         (Operation("write", 2, 3, 3, "c", 1), "on revision 1 has replaced revision 2"),
                         (Operation("refusal", 4, 5, 2, "c", 2), "was refused"),
                         (Operation("refusal", 4, 5, 7, "c", 2), "no write has made")):
            self.assertIn(text, self.found(second, op))

    def test_a_write_without_an_answer_takes_effect_late_or_never_but_once(self) -> None:
        unknown, old, new = Operation("write", 2, value="b"), Operation("read", 4, 5, 1, "a"), Operation("read", 6, 7, 2, "b")
        self.assertFalse(self.found(unknown, old))
        self.assertFalse(self.found(unknown, old, new))
        self.assertFalse(self.found(unknown, Operation("refusal", 4, 5, 2, "c", 1)))
        self.assertTrue(self.found(unknown, new, old._replace(began=8, ended=9)))
        self.assertTrue(self.found(unknown, new, Operation("read", 8, 9, 3, "b")))
        self.assertTrue(self.found(unknown._replace(began=8), new))
        self.assertTrue(self.found(unknown._replace(expected=0), new))

    def test_it_agrees_with_a_search(self) -> None:
        draw, good = random.Random(1), 0
        for _ in range(5000):
            history = []
            for n in range(draw.randint(2, 4)):
                kind, began = draw.choice(("write", "write", "read", "refusal")), draw.random() + n / 3
                expected = draw.randint(0, 2) if kind == "refusal" or draw.random() < 0.3 else None
                history.append(Operation(kind, began, began + draw.random(), draw.randint(kind == "write", n + 1),
                                         str(draw.randint(0, 1) if kind == "read" else n), expected))
            good += (expectation := has_an_order(history))
            self.assertEqual(not not_linearizable(history), expectation, history)
        self.assertTrue(300 < good < 4700, good)


class Messages(unittest.TestCase):
    def test_missing_replaced_and_extra(self) -> None:
        self.assertEqual(lost([(1, 11), (2, 22), (3, 33)], {1: 11, 3: 99, 4: 44}), [2, 3])
        self.assertEqual(differences({1: 11, 2: 22, 3: 33}, {1: 11, 3: 99, 4: 44}), [2, 3, 4])
        self.assertEqual(doubles({1: 11, 2: 22, 3: 11}), [3])

    def test_only_a_pull_after_the_confirmation_counts(self) -> None:
        deliveries = [Delivery("late", 0, 1), Delivery("late", 1, 2), Delivery("again", 0, 1), Delivery("again", 3, 1), Delivery("open", 9, 2)]
        self.assertEqual(came_again(deliveries, [("late", 2), ("again", 2), ("again", 4)]), ["again"])
        self.assertEqual(repeated(deliveries), 3)

    def test_order_holds_within_a_connection(self) -> None:
        self.assertEqual(overtaken([(1, 1), (1, 7), (2, 3), (2, 5), (2, 4)]), [(5, 4)])

    def test_a_confirmed_object_is_whole_and_in_order(self) -> None:
        for change, lost_puts in ((list, []), (reversed, ["n1-0"]), (lambda p: p[1:], ["n1-0"]), (lambda p: p[:-1], ["n1-0"]),
                                  (lambda p: p[:1] + p, ["n1-0"])):
            trial = ObjectTrial(Workload({"n1": None}, Load(0, 0, 0)), 1)
            trial.clients[0].served.extend([1, 0])  # the second put has failed
            content = {}
            for subject, body in change(trial.clients[0].pieces(0)):
                content.setdefault(subject, []).append(hash(body))
            trial.compare(content)
            self.assertEqual(sorted(trial.unreadable), lost_puts)

    def test_each_finding_fails_its_expectation(self) -> None:
        strict = read({"expect": {"redeliveries": 0, "failed_requests": 0, "served_within": "1s"}}).expect
        clean = {"title": "T", "requests": 1, "served": 1, "failed": {}, "gap": 0}
        self.assertEqual(report.check_jetstream(strict, [Tally(**clean)]), [])
        for name, finding in {"lost_pubacks": {"lost": [1]}, "repeated_after_ack": {"came_again": ["a"]}, "T: x": {"unread": ["x"]},
                              "linearizable": {"contradictions": ["x"]}, "replicas_agree": {"differences": ["x"]}, "in_order": {"overtaken": ["x"]},
                              "redeliveries": {"redeliveries": 1}, "failed_requests": {"served": 0}, "served_within": {"gap": 2}}.items():
            (failure,) = report.check_jetstream(strict, [Tally(**clean | finding)])
            self.assertTrue(failure.startswith(name), failure)


class Quorum(unittest.TestCase):
    def test_the_leader_knows_who_lags(self) -> None:
        def page(**current: bool) -> dict:
            return {"meta_cluster": {"leader": "a", "replicas": [{"name": name, "current": its} for name, its in current.items()]}}

        (group,) = groups_of("b", {"a": page(b=True, c=False), "b": page(a=True, c=True)})
        self.assertEqual(group.objection("b"), "the meta group needs 2 of its 3 servers and would have 1 (c: down or behind)")
        self.assertEqual([group.objection("c"), group.objection("d"), group.objection("b", at_best=True)], ["", "", ""])

    @staticmethod
    def page(leader: str, voters: str, learners: str = "") -> dict:
        """Each letter is another server with a current replica."""
        replicas = [{"name": name, "current": True, "pending": name in learners} for name in voters + learners]
        return {"account_details": [{"name": "A", "stream_detail": [{"name": "S", "cluster": {"leader": leader, "replicas": replicas}}]}]}

    def test_a_replica_without_a_vote_makes_no_majority(self) -> None:
        (group,) = groups_of("a", {"a": self.page("a", "b", "c")})
        self.assertEqual(group.objection("a"), "the stream A > S needs 2 of its 2 servers and would have 1 (c: down or behind)")
        self.assertEqual([group.objection("c"), group.objection("a", at_best=True)], ["", ""])

    def test_a_learner_does_not_raise_the_majority(self) -> None:
        (group,) = groups_of("a", {"a": self.page("a", "bc", "d")})
        self.assertEqual(group.objection("a"), "")

    def test_the_only_voter_waits_for_its_learner(self) -> None:
        (group,) = groups_of("a", {"a": self.page("a", "", "b")})
        self.assertIn("would have 0", group.objection("a"))
        self.assertEqual(group.objection("a", at_best=True), "")

    def test_a_learner_that_leads_has_no_vote(self) -> None:
        (group,) = groups_of("b", {"a": self.page("a", "bc"), "b": self.page("a", "c", "a")})
        self.assertIn("needs 2 of its 2 servers and would have 1", group.objection("b"))

    def test_a_former_leader_vouches_for_nobody(self) -> None:
        (group,) = groups_of("b", {"a": self.page("c", "bcde"), "b": self.page("a", "acde")})
        self.assertIn("needs 3 of its 5 servers and would have 0", group.objection("b"))

    def test_a_memory_stream_needs_another_current_copy(self) -> None:
        def losses(voters: str, learners: str = "", storage: str = "memory", at_best: bool = False) -> list[str]:
            page = self.page("a", voters, learners)
            page["account_details"][0]["stream_detail"][0]["config"] = {"storage": storage}
            return memory_losses("a", {"a": page}, at_best)

        self.assertEqual(losses("", at_best=True), ["the stream A > S has its only replica in memory"])
        self.assertEqual(losses("", "b"), ["the stream A > S has no other copy in memory that is known to be whole"])
        self.assertEqual([losses("", storage="file"), losses("b"), losses("", "b", at_best=True)], [[], [], []])

    def test_an_observer_is_not_awaited(self) -> None:
        meta = {"leader": "a", "cluster_size": 1, "replicas": [{"name": "leaf", "current": True, "pending": True}]}
        (group,) = groups_of("a", {"a": {"meta_cluster": meta}})
        self.assertEqual(group.objection("a"), "")


class Drawing(unittest.TestCase):
    def test_slots_terms_and_foreign_text(self) -> None:
        timeline = Timeline(5)
        timeline.add_latency("kv", [(99, 99.1), (100, 100.1), (100.1, 100.3), (100.2, 101.2), (102, 0)], 100)
        timeline.add_leaders("kv", [(100, "<i>"), (100.5, "<i>"), (103, "<i>"), (103.25, "b")], 100)
        self.assertEqual(timeline.latency["kv"], [Slot(0, 3, 0, 0.2, 1), Slot(2, 0, 1, None, None)])
        self.assertEqual(timeline.leaders["kv"], [Term("<i>", 0, 0.5), Term("<i>", 3, 3), Term("b", 3.25, 3.25)])
        page = drawing.page("<i>", Result(judge([], [Event("kill <i>", (), 101, 102, detail="<i>")], 100), [], {}, timeline), ["<i>"], "<i>")
        self.assertNotIn("<i>", page)
        for shown in ("kill &lt;i&gt;, 1.0 to 2.0 s", "&lt;i&gt;, 0.0 to 0.5 s", "median 200 ms", "1 of 1 failed"):
            self.assertIn(shown, page)


if __name__ == "__main__":
    unittest.main()
