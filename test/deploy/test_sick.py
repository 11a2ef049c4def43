"""The scenarios for hanging and failing disks, and for silent machines and links."""

import unittest

from scenario_case import ScenarioCase


class SickServers(ScenarioCase):
    def test_hanging_disk(self) -> None:
        _, *hangs = self.survives("hanging-disk", 5)["faults"]
        for fault in hangs:
            self.assertRegex(fault["detail"], "^n.: [1-9].* blocked")

    def test_silent_machine(self) -> None:
        self.assertTrue(self.survives("silent-machine", 3)["full_service"], "clients must notice the loss of a leader")

    def test_disk_errors(self) -> None:
        for fault in self.survives("disk-errors", 3)["faults"][1::2]:
            self.assertIn("exited with status 1; restarted", fault["detail"])

    def test_one_way_silence(self) -> None:
        self.survives("one-way-silence", 3)


if __name__ == "__main__":
    unittest.main()
