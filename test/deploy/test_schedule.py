"""Random schedules without a server: what a seed draws, and what becomes of a round that fails."""

import contextlib
import io
import sys
import tomllib
import unittest
from pathlib import Path

from tools import TREE, ToolCase

sys.path.insert(0, f"{TREE}/deploy/lib")

from faults import rounds, schedule  # noqa: E402
from faults.actors import ACTORS  # noqa: E402
from faults.scenario import KINDS, load, read  # noqa: E402

LASTING = ("flip", "cut_file", "wipe", "old_store", "scale", "remove_peer", "remove_server")


class Draws(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.tables = [table for seed in range(300) for seconds in (25, 180) for table in schedule.rounds(seed, seconds)]
        cls.scenarios = [read(table) for table in cls.tables]

    def test_a_seed_repeats_and_others_differ(self) -> None:
        self.assertEqual(list(schedule.rounds(7, 600)), list(schedule.rounds(7, 600)))
        texts = [schedule.to_toml(table) for seed in (7, 8, -7) for table in schedule.rounds(seed, 600)]
        self.assertEqual(len(set(texts)), len(texts))

    def test_rounds_are_short_and_fill_the_time(self) -> None:
        for seconds in (25, 91, 7200):
            lengths = [read(table).seconds for table in schedule.rounds(1, seconds)]
            self.assertAlmostEqual(sum(lengths), seconds, delta=0.1 * len(lengths))
            self.assertLessEqual(max(lengths), schedule.ROUND_SECONDS)

    def test_a_file_has_what_was_drawn(self) -> None:
        for table in self.tables:
            self.assertEqual(tomllib.loads(schedule.to_toml(table)), table)

    def test_all_faults_and_shapes_are_drawn(self) -> None:
        faults = [fault for scenario in self.scenarios for fault in scenario.faults]
        self.assertEqual({fault.kind for fault in faults}, set(KINDS))
        self.assertEqual({fault.actor for fault in faults if fault.actor}, set(ACTORS))
        self.assertEqual({(len(s.nodes), s.load.replicas, s.load.direct_gets) for s in self.scenarios},
                         {(*shape, direct) for shape in ((3, 3), (5, 3), (5, 5)) for direct in (False, True)})

    def test_each_round_has_faults_and_permits_no_loss(self) -> None:
        for scenario in self.scenarios:
            self.assertTrue([fault for fault in scenario.faults if fault.kind != "lead"])
            self.assertEqual((scenario.expect.lost_pubacks, scenario.expect.linearizable, scenario.expect.full_service_within), (0, True, 5))
            self.assertLessEqual(sum(len(fault.nodes) or 1 for fault in scenario.faults if fault.kind in LASTING), 1)
            self.assertTrue(all(fault.is_instant or fault.lasts for fault in scenario.faults))
            self.assertGreater(scenario.seconds - max(fault.at + (fault.lasts or 0) for fault in scenario.faults), 7)

    def test_a_node_whose_disk_was_slow_need_not_lead(self) -> None:
        later = [fault for scenario in self.scenarios for fault in scenario.faults
                 if any(e.kind in ("slow_disk", "hang_disk") and e.at < fault.at and set(e.nodes) & set(fault.nodes) for e in scenario.faults)]
        self.assertEqual({fault.may_fail for fault in later if fault.kind == "lead"}, {True})
        self.assertNotIn("consumer", [fault.actor for fault in later])


class Rounds(ToolCase):
    def run_rounds(self, code: int) -> tuple[int, str]:
        """A stand-in for the tool writes a log, and ends the second of three rounds with `code`."""
        tool = self.write("tool.py", f"""import pathlib, sys
logs = pathlib.Path(sys.argv[sys.argv.index("--dir") + 1])
logs.mkdir()
(logs / "n1.log").touch()
sys.exit({code} if pathlib.Path(sys.argv[1]).read_text().startswith("# Round 2 ") else 0)
""")
        with contextlib.redirect_stdout(io.StringIO()) as output:
            return rounds.run(tool, 7, 270, self.path("rounds"), "troupe", []), output.getvalue()

    def test_a_failed_round_is_kept_as_a_scenario_with_its_logs(self) -> None:
        code, output = self.run_rounds(1)
        (kept,) = Path(self.path("rounds")).iterdir()
        self.assertEqual(code, 1)
        self.assertEqual(load(str(kept / "scenario.toml")), read(list(schedule.rounds(7, 270))[1]))
        self.assertTrue((kept / "nodes/n1.log").exists())
        self.assertIn(str(kept / "scenario.toml"), output)
        self.assertNotIn("round 3", output)

    def test_a_round_that_cannot_be_run(self) -> None:
        self.assertEqual(self.run_rounds(2)[0], 2)

    def test_rounds_that_pass_leave_nothing(self) -> None:
        self.assertEqual((self.run_rounds(0)[0], list(Path(self.path("rounds")).iterdir())), (0, []))

    def test_a_seed_is_chosen_and_printed(self) -> None:
        done = self.run_tool("faults", "--random", "--server", self.script("server", "exit 1"), "--dir", self.path("rounds"), code=2)
        self.assertRegex(done.stdout, r"--random --seed \d+ --for 600s: 7 rounds")

    def test_bad_arguments(self) -> None:
        for message, *args in (("either a SCENARIO or --random",), ("either a SCENARIO or --random", "slow-disk", "--random"),
                               ("need --random", "slow-disk", "--seed", "0"), ("invalid int", "--random", "--seed", "x"),
                               ("--for is a time from 25s", "--random", "--for", "5s"), ("not 'long'", "--random", "--for", "long"),
                               ("takes one --server", "--random", "--server", "a", "--server", "b"),
                               ("is missing", "--random", "--server", self.path("none")),
                               ("cannot be used", "--random", "--server", self.script("server", "exit 1"), "--dir", self.write("file", ""))):
            self.assertIn(message, self.run_tool("faults", *args, code=2).stderr)


if __name__ == "__main__":
    unittest.main()
