"""The scenarios for replaced, full and slow disks, and for scaling."""

import unittest

from scenario_case import ScenarioCase


class Operations(ScenarioCase):
    def test_scaling(self) -> None:
        self.assertNotIn("n1", self.survives("scaling", 3)["jetstream"]["replicas_read"])

    def test_the_leader_leaves_a_full_or_slow_disk(self) -> None:
        for name in ("full-disk", "slow-disk"):
            report = self.survives(name, 3)
            self.assertRegex(report["faults"][1]["detail"], "^n1: [1-9]")
            self.assertNotEqual(report["timeline"]["leaders"]["jetstream"][-1]["node"], "n1", name)

    def test_lazy_power_cut(self) -> None:
        self.survives("lazy-power-cut", 3)

    def test_wiped_disk(self) -> None:
        self.survives("wiped-disk", 3)


if __name__ == "__main__":
    unittest.main()
