"""One short random schedule on real servers."""

import os
import unittest

from scenario_case import ScenarioCase, need_seccomp
from tools import server_binary


class Random(ScenarioCase):
    def test_a_short_schedule_passes_and_leaves_nothing(self) -> None:
        need_seccomp()
        done = self.run_tool("faults", "--random", "--seed", "1", "--for", "25s", "--server", server_binary(), "--dir", self.path("rounds"))
        for text in ("clients of healthy nodes had full service", "all expectations hold", "seed 1: 1 round passed"):
            self.assertIn(text, done.stdout)
        self.assertEqual(os.listdir(self.path("rounds")), [])


if __name__ == "__main__":
    unittest.main()
