"""How a run is judged, without a server: messages and faults are values."""

import sys
import unittest
from array import array
from dataclasses import replace

from tools import TREE, ToolCase

sys.path.insert(0, f"{TREE}/deploy/lib")

from faults.expectations import Event, Verdict, judge  # noqa: E402
from faults.scenario import load, read  # noqa: E402
from faults.text import Problem, plain, seconds  # noqa: E402
from faults.workload import Path  # noqa: E402

RATE = 10  # messages a second


def path(sender: str, receiver: str, lost: list[tuple[float, float]], late: list[tuple[float, float]] = ()) -> Path:
    """Messages from 100 s to 130 s; those published within these spans are lost, or come 1.5 s late."""
    sent = array("d", [100 + i / RATE for i in range(30 * RATE)])

    def arrival(at: float) -> float:
        if any(a <= at < b for a, b in lost):
            return 0.0
        return at + (1.5 if any(a <= at < b for a, b in late) else 0.001)

    return Path("stream", sender, receiver, sent, array("d", map(arrival, sent)), [], [], [])


class Judgement(unittest.TestCase):
    def judge(self, paths: list[Path], *events: Event) -> Verdict:
        return judge(paths, list(events), 100)

    def test_a_cut_and_its_recovery(self) -> None:
        cut = Event("cut", ("n1", "n2"), 105, 110)
        verdict = self.judge([path("n1", "n2", [(105, 112)]), path("n1", "n3", [])], cut)
        outcome, outside = verdict.outcomes
        self.assertEqual((outcome.lost, outside.lost, verdict.lost), (70, 0, 70))
        self.assertAlmostEqual(outcome.recovery, 1.9)
        self.assertEqual(outcome.losses["stream n1 -> n2"].ranges, [(50, 119)])
        self.assertEqual((round(verdict.gap.seconds, 1), verdict.gap.path), (7.1, "stream n1 -> n2"))

    def test_a_loss_of_its_own(self) -> None:
        cut = Event("cut", ("n1", "n2"), 105, 110)
        verdict = self.judge([path("n1", "n2", [(102, 103), (105, 110), (120, 121)])], cut)
        self.assertEqual([outcome.lost for outcome in verdict.outcomes], [50, 20])

    def test_late_is_not_lost_but_not_recovered_either(self) -> None:
        pause = Event("pause", ("n1",), 105, 106)
        outcome = self.judge([path("n1", "n2", [], late=[(105, 108)])], pause).outcomes[0]
        self.assertEqual((outcome.lost, outcome.losses["stream n1 -> n2"].late), (0, 30))
        self.assertAlmostEqual(outcome.recovery, 1.9)

    def test_what_never_recovers(self) -> None:
        outcome = self.judge([path("n1", "n2", [(105, 130)])], Event("cut", ("n1", "n2"), 105, 110)).outcomes[0]
        self.assertFalse(outcome.recovered)

    def test_a_node_that_is_gone(self) -> None:
        """What is for it is lost; the others have to recover."""
        kill = Event("kill", ("n2",), 105, gone=("n2",))
        outcome, outside = self.judge([path("n1", "n2", [(105, 130)]), path("n1", "n3", [(105, 106)])], kill).outcomes
        self.assertEqual((outcome.lost, outside.lost, outcome.recovered), (260, 0, True))
        self.assertAlmostEqual(outcome.recovery, 0.9)

    def test_a_fault_that_goes_on_comes_before_one_that_is_over(self) -> None:
        one, two = Event("one", ("n1", "n2"), 105, 110), Event("two", ("n3",), 111, 113)
        outcomes = self.judge([replace(path("n1", "group", [(111, 113)]), kind="queue")], one, two).outcomes
        self.assertEqual([outcome.lost for outcome in outcomes], [0, 20, 0])

    def test_two_faults_at_a_time(self) -> None:
        """A loss goes to the fault of its own nodes."""
        one, two = Event("one", ("n1", "n2"), 105, 110), Event("two", ("n3", "n4"), 106, 110)
        outcomes = self.judge([path("n1", "n2", [(105, 110)]), path("n3", "n4", [(106, 110)])], one, two).outcomes
        self.assertEqual([outcome.lost for outcome in outcomes], [50, 40, 0])


class Texts(unittest.TestCase):
    def test_logins_and_control_characters(self) -> None:
        self.assertEqual(plain("to nats://me:p@ss@h:1,tls://h2 \x1b[2J\u202e\r\nnext"),
                         "to nats://[redacted]@h:1,tls://h2 \\x1b[2J\\x202e\nnext")

    def test_spans(self) -> None:
        self.assertEqual([seconds(s) for s in (0.0351, 2.44, 200)], ["35 ms", "2.4 s", "3 min 20 s"])


class Scenarios(ToolCase):
    """Mistakes are named, with what would be right."""

    def refused(self, message: str, **table: object) -> None:
        with self.assertRaisesRegex(Problem, message):
            read(table)

    def test_faults(self) -> None:
        self.refused("fault 1 needs one of kill, pause", fault=[{"at": "1s"}])
        self.refused("needs one of", fault=[{"at": "1s", "kill": "n1", "pause": "n2"}])
        self.refused("the nodes are n1, n2, n3", fault=[{"at": "1s", "kill": "n4"}])
        self.refused("kill takes one node", fault=[{"at": "1s", "kill": ["n1", "n2"]}])
        self.refused("needs a time", fault=[{"kill": "n1"}])
        self.refused("at is a time such as", fault=[{"kill": "n1", "at": "soon"}])
        self.refused("has no 'form', only kill, at, for", fault=[{"kill": "n1", "at": "1s", "form": "2s"}])
        self.refused("two faults at a time", fault=[{"cut": ["n1", "n2"], "at": 1, "for": 5}, {"silence": "n2", "at": 3}])
        for second in ({"cut": ["n1", "n2"]}, {"kill": "n1"}):
            self.refused("two faults at a time", fault=[{"freeze": "n1", "at": 1, "for": 5}, {**second, "at": 3}])
        self.refused("two faults at a time", workload={"kv": 1}, fault=[{"disk_errors": "n1", "at": 1, "for": 5}, {"pause": "n1", "at": 3}])
        self.refused("by is at most 10 s", fault=[{"delay": "n1", "at": 1, "by": "1min"}])
        self.refused("at is a time such as", fault=[{"kill": "n1", "at": "-1s"}])
        self.refused("clock needs a shift", fault=[{"clock": "n1", "at": 1}])
        self.refused("actor is one of stream", fault=[{"fail": "n1", "at": 1}])
        self.refused("times is from 1", fault=[{"fail": "n1", "at": 1, "actor": "link", "times": 0}])
        self.refused("needs a workload with work_queue", fault=[{"fail": "n1", "at": 1, "actor": "consumer"}])
        self.refused("is for local nodes", node={"a": {"url": "127.0.0.1"}}, fault=[{"clock": "a", "at": 1, "by": "-1h"}])
        self.refused("an earlier copy_store", workload={"kv": 1}, fault=[{"copy_store": "n2", "at": 0}, {"old_store": "n1", "at": 1}])

    def test_the_rest(self) -> None:
        self.refused("nodes is from 1 to 16", nodes=17)
        self.refused("not both", nodes=3, node={"a": {"url": "h"}})
        self.refused("needs the url", node={"a": {}})
        self.refused("is no URL of a node", node={"a": {"url": "http://h"}})
        self.refused("has no NO_SUCH_NAME", node={"a": {"url": "nats://me:$NO_SUCH_NAME@h"}})
        self.refused("workload needs messages", workload={"stream": 0})
        self.refused("stream cannot be 'many'", workload={"stream": "many"})
        self.refused("lower its rates", workload={"stream": 10_000}, duration="1h")
        self.refused("leave time to recover", fault=[{"kill": "n1", "at": "9s"}], duration="5s")
        self.refused('needs clients = "stay"', workload={"core": 1, "clients": "move"}, expect={"full_service_within": 5})
        self.refused("expect has no 'loss'", expect={"loss": 0})

    def test_files(self) -> None:
        self.assertIn("No such file", self.run_tool("faults", "nowhere.toml", code=2).stderr)
        self.assertIn("is no TOML", self.run_tool("faults", self.write("s.toml", "nodes ="), code=2).stderr)
        for empty in ("", "# later\n", "\ufeff"):
            self.assertIn("s.toml is empty", self.run_tool("faults", self.write("s.toml", empty), code=2).stderr)
        self.assertIn("more than 4 MiB", self.run_tool("faults", self.write("s.toml", "#" * (5 << 20)), code=2).stderr)

    def test_byte_order_marks(self) -> None:
        self.assertEqual(load(self.write("s.toml", "\ufeffnodes = 2")).nodes, ["n1", "n2"])
        with open(self.path("s.toml"), "w", encoding="utf-16") as f:
            f.write("nodes = 2")
        with self.assertRaisesRegex(Problem, "is UTF-16: save it as UTF-8"):
            load(self.path("s.toml"))

    def test_kinds_of_messages(self) -> None:
        self.assertEqual(read({"workload": {"core": 7}}).load, read({"workload": {"stream": 7}}).load)
        self.refused("stream is another name for core", workload={"core": 1, "stream": 1})
        self.assertEqual([read({"workload": table}, flag).load.jetstream
                          for table, flag in (({"core": 1}, False), ({"core": 1}, True), ({"jetstream": 7}, True))], [0, 100, 7])


if __name__ == "__main__":
    unittest.main()
