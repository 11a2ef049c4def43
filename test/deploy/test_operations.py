"""The scenarios for replaced, full and slow disks, and for scaling."""

import unittest

from scenario_case import ScenarioCase


class Operations(ScenarioCase):
    def test_scaling(self) -> None:
        self.assertNotIn("n1", self.survives("scaling", 3)["jetstream"]["replicas_read"])

    def test_wiped_disk(self) -> None:
        self.survives("wiped-disk", 3)


if __name__ == "__main__":
    unittest.main()
