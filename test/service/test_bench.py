"""The measuring tools of bench/: their arithmetic and their gates. Only the count of instructions judges the server."""

import json
import os
import pathlib
import runpy
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock
from xml.etree import ElementTree

BENCH = pathlib.Path(__file__).resolve().parents[2] / "bench"
sys.dont_write_bytecode = True
sys.path.insert(0, str(BENCH))

import report_rows  # noqa: E402
from report_pages import chart, lines_of, tables  # noqa: E402

# isort: split
from harness.server import server_binary  # noqa: E402

IS_RELEASE = os.environ.get("TROUPE_TEST_SLACK", "1") == "1"


def python(*words):
    return subprocess.run([sys.executable, "-B", *words], cwd=BENCH, capture_output=True, text=True)


class Pages(unittest.TestCase):
    def test_a_higher_rate_and_a_lower_latency_are_better(self):
        lines = lines_of({"core": [[{"rate": 6}, {"rate": 2}]], "request": [[{"p50_us": 8}, {"p50_us": 2}]]})
        self.assertEqual([line.ratios for line in lines], [[3], [0.25]])

    def test_the_ratio_is_the_median_of_the_rounds_ratios(self):
        rounds = [[{"rate": a}, {"rate": b}] for a, b in ((100, 80), (200, 50), (150, 100))]
        self.assertIn("| 150 /s | 80 /s | 1.50 (1.25 to 4.00) |", tables(list(lines_of({"core": rounds})), ["a", "b"]))

    def test_a_failed_run_gives_no_ratio(self):
        lines = list(lines_of({"core": [[{}, {"rate": 2000}]]}))
        self.assertIn("| - | 2,000 /s | - |", tables(lines, ["a", "b"]))
        self.assertIn("no figure", ElementTree.fromstring(chart(lines, "a & b")).itertext())


class Rows(unittest.TestCase):
    def test_each_group_makes_one_table(self):
        lines = list(lines_of({name: [[{}, {}]] for name in report_rows.ROWS}))
        self.assertEqual(tables(lines, ["a", "b"]).count("times better"), len({row.group for row in report_rows.ROWS.values()}))
        self.assertEqual(len({(line.heading, line.title) for line in lines}), len(lines))

    def test_only_the_row_of_zeros_sends_zeros(self):
        def run(ports, words, messages, clients=1, payload=""):
            bodies.add(pathlib.Path(payload).read_bytes())
            return mock.Mock(rate=1)

        self.enterContext(mock.patch.multiple(report_rows, NatsBench=lambda: mock.Mock(run=run), fresh_stream=mock.MagicMock(), Meter=mock.Mock()))
        for name, values in (("r3-async64k", 256), ("r3-zeros64k", 1)):
            bodies = set()
            report_rows.ROWS[name].measure(report_rows.Run("server", "load", 1, False))
            self.assertEqual([(len(body), len(set(body))) for body in bodies], [(65_536, values)])

    def test_equal_durability_reaches_the_servers(self):
        def settings(run):
            with report_rows.fresh_stream(run, replicas) as stream:
                commands = [pathlib.Path(f"/proc/{pid}/cmdline").read_text().split("\0") for pid in stream.pids]
                return ["sync_interval: always" in pathlib.Path(words[words.index("-c") + 1]).read_text() for words in commands]

        row = report_rows.durable_row(report_rows.Row(report_rows.TOOL, "", settings), 1)
        for replicas in (1, 3):
            self.assertEqual(row.measure(report_rows.Run(server_binary(), "load", 1, False)), [True] * replicas)

    def test_disk_bytes_are_the_devices_or_else_the_servers(self):
        for device, expected in (([1000, 1600], 3), ([None, None], 5)):
            with mock.patch.multiple(report_rows, device_bytes=mock.Mock(side_effect=device), written_bytes=mock.Mock(side_effect=[0, 1000]),
                                     sync_file_system=mock.DEFAULT) as mocks:
                self.assertEqual(report_rows.Meter([os.getpid()]).figures(1, 2, 100)["disk"], expected)
                self.assertEqual(mocks["sync_file_system"].call_count, 2)


class QuickBuild(unittest.TestCase):
    def test_each_tool_refuses_it(self):
        quick = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "troupe"
        quick.write_text("#!/bin/sh\necho 'troupe: v1.0.0 (quick build: not for measuring or production)'\n")
        quick.chmod(0o755)
        for tool in (path for path in BENCH.iterdir() if path.is_file() and not path.suffix):
            with self.subTest(tool.name):
                done = python(tool, *(["--server"] if tool.name in ("dashboard", "pages") else []), quick, quick)
                self.assertEqual(done.returncode, 2)
                self.assertIn("is a quick build", done.stderr)


class Trips(unittest.TestCase):
    def test_a_share_has_a_minimum_and_trips_have_a_maximum(self):
        trips = runpy.run_path(str(BENCH / "trips"))
        for (name, figure), limit in trips["MUSTS"].items():
            with self.subTest(name=name, figure=figure):
                self.assertIn(name, trips["ROWS"])
                verdicts = [trips["judge"](name, figure, limit * factor)[1] for factor in (0.99, 1, 1.01)]
                self.assertEqual(verdicts, [False, True, True] if figure == trips["SHARE"] else [True, True, False])

    def test_it_names_what_the_machine_lacks(self):
        done = subprocess.run([sys.executable, "-B", BENCH / "trips", server_binary()], env={"PATH": str(BENCH)}, capture_output=True, text=True)
        self.assertRegex(done.stderr, "^skipped: .*(root|mkfs)")
        self.assertEqual(done.returncode, 77)


class SlowSync(unittest.TestCase):
    def test_the_sync_of_a_child_waits(self):
        with tempfile.NamedTemporaryFile() as file:
            done = python("-c", "import slow_sync, subprocess, time; slow_sync.delay_syncs(0.5); began = time.monotonic();"
                                f"subprocess.run(['sync', '-d', {file.name!r}], check=True); print(time.monotonic() - began)")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertGreaterEqual(float(done.stdout), 0.5)

    def test_a_slow_row_leaves_no_filter_behind(self):
        done = python("-c", "import slow_sync\n"
                            "def filters(): return int(open('/proc/self/status').read().split('Seccomp_filters:')[1].split()[0])\n"
                            "before = filters(); print([slow_sync.with_slow_syncs(0.1, filters) - before for _ in range(2)], filters() - before)")
        self.assertEqual(done.stdout, "[1, 1] 0\n", done.stderr)

    def test_a_file_that_syncs_by_itself_is_refused(self):
        done = python("-c", "import os, slow_sync; os.open(os.devnull, os.O_DSYNC); slow_sync.refuse_undelayed(os.getpid())")
        self.assertIn("cannot be delayed", done.stderr)


@unittest.skipUnless(IS_RELEASE, "sanitizers do not run under a tracer")
class Gates(unittest.TestCase):
    def expect(self, done, code, text):
        self.assertIn(text, done.stdout, done.stderr)
        self.assertEqual(done.returncode, code)

    @unittest.skipUnless(shutil.which("go"), "needs Go")
    def test_size(self):
        slow = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "slow"
        slow.write_text(f'#!/bin/sh\nn=0; while [ $n -lt 200000 ]; do n=$((n + 1)); done\nexec {server_binary()} "$@"\n')
        slow.chmod(0o755)
        done = python("size", slow, server_binary(), "--scenes", "long-stream", "--shares", "0.001", "--gate")
        self.expect(done, 1, "\nlong-stream at 0.001: a start after a stop, until healthy\n")
        self.assertEqual(done.stdout.count("until 10 filtered consumers deliver |"), 2)

    @unittest.skipUnless(shutil.which("go"), "needs Go")
    def test_history(self):
        done = python("size", server_binary(), "--scenes", "history,failover", "--shares", "0.001")
        self.expect(done, 0, "| a publish at max_msgs |")
        self.assertIn("| a new leader, until 10 filtered consumers near the end deliver |", done.stdout)

    @unittest.skipUnless(shutil.which("strace"), "needs strace")
    def test_calls(self):
        for gate, code, text in (("3", 1, "is missed"), ("10000", 0, "is met")):
            done = python("calls", server_binary(), "--messages", "50", "--gate", gate)
            if "could not attach" in done.stderr:
                self.skipTest(done.stderr)
            self.expect(done, code, text)

    @unittest.skipUnless(shutil.which("valgrind"), "needs valgrind")
    def test_core_messages_cost_the_recorded_instructions(self):
        cache = pathlib.Path(server_binary()).with_name("CMakeCache.txt")
        settings = cache.read_text() if cache.exists() else ""
        compiler = "".join(one.read_text() for one in cache.parent.glob("CMakeFiles/*/CMakeCXXCompiler.cmake"))
        is_gcc_16 = 'CMAKE_CXX_COMPILER_ID "GNU"' in compiler and 'CMAKE_CXX_COMPILER_VERSION "16.' in compiler
        if "\nCMAKE_CXX_FLAGS:STRING=\n" not in settings or not is_gcc_16:
            self.skipTest("the gate is for GCC 16 without further flags")
        done = python("instructions", server_binary(), "--messages", "40000")
        if "lacks values" in done.stderr:
            self.skipTest(done.stderr)
        self.expect(done, 0, "is met")

    @unittest.skipUnless(shutil.which("valgrind"), "needs valgrind")
    def test_instructions_repeat_and_a_loss_misses_the_gate(self):
        values = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "values.json")
        command = ["instructions", server_binary(), "--scenes", "publish", "--values", values]
        self.expect(python(*command, "--record"), 0, "publish")
        self.expect(python(*command), 0, "is met")
        values.write_text(json.dumps({system: {"publish": scenes["publish"] / 1.06} for system, scenes in json.loads(values.read_text()).items()}))
        self.expect(python(*command), 1, "is missed: publish")


if __name__ == "__main__":
    unittest.main()
