"""The soak test's verdict tells growth from noise."""

import unittest
from collections.abc import Callable

from verdict import KIB, MIB, OPEN_FILES_MAX, RESERVE, Sample, beyond_limits, growth, oversized


def run_with(figure: str, value: Callable[[int], int]) -> list[Sample]:
    return [Sample(second, 0, 0, 0, 0, 0)._replace(**{figure: value(second)}) for second in range(60)]


class Verdict(unittest.TestCase):
    def test_steady_growth_is_found(self) -> None:
        for figure, step in (("streams", MIB // 2), ("memory", MIB // 2), ("descriptors", 1)):
            complaints = growth(run_with(figure, step.__mul__))
            self.assertEqual([complaint.split(":")[0] for complaint in complaints], [figure])

    def test_a_peak_at_the_start_hides_nothing(self) -> None:
        self.assertTrue(growth(run_with("memory", lambda t: MIB * (t or 100))))

    def test_a_warm_up_a_sawtooth_and_a_late_peak_are_no_growth(self) -> None:
        for shape in (lambda t: min(t, 25), lambda t: t % 20, lambda t: 100 * (t > 55)):
            self.assertEqual(growth(run_with("memory", lambda t, shape=shape: 4 * MIB * shape(t))), [])

    def test_too_few_samples_do_not_pass(self) -> None:
        self.assertTrue(growth(run_with("memory", lambda t: 0)[:3]))

    def test_one_sample_beyond_the_limits_is_enough(self) -> None:
        self.assertEqual(beyond_limits(run_with("streams", lambda t: RESERVE + MIB), MIB), [])
        self.assertTrue(beyond_limits(run_with("streams", lambda t: RESERVE + MIB + (t == 7)), MIB))
        self.assertTrue(beyond_limits(run_with("shared", lambda t: RESERVE + (t == 7)), MIB))
        self.assertTrue(beyond_limits(run_with("files", lambda t: OPEN_FILES_MAX + (t == 7)), MIB))

    def test_the_space_of_quiet_streams(self) -> None:
        live = {"FULL": MIB, "EMPTY": 0}
        most = {"FULL": 2 * MIB + 256 * KIB, "EMPTY": 16 * KIB}
        self.assertEqual(oversized(most, live), [])
        self.assertEqual(len(oversized({name: size + 1 for name, size in most.items()}, live)), 2)
        self.assertEqual(oversized({**most, "GONE": 0}, live), ["GONE is no stream, and has a folder of 0 KiB"])
        self.assertEqual(oversized({"EMPTY": 0}, live), ["FULL has no folder"])


if __name__ == "__main__":
    unittest.main()
