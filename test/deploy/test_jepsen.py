"""Jepsen's findings on real processes."""

import unittest

from scenario_case import ScenarioCase, need_seccomp
from tools import server_binary


class Jepsen(ScenarioCase):
    def test_crash(self) -> None:
        self.survives("jepsen-crash", 3)

    def test_power_cut(self) -> None:
        self.assertRegex(self.survives("jepsen-power-cut", 3)["faults"][1]["detail"], r"lost [1-9][\d,]* unsynced bytes")

    def test_split_brain(self) -> None:
        self.survives("jepsen-split-brain", 3)

    def test_bit_flips(self) -> None:
        self.survives("jepsen-bit-flips", 5)

    def test_cut_files(self) -> None:
        self.survives("jepsen-cut-files", 5)

    def test_snapshots(self) -> None:
        self.assertIn("catalog at ", self.survives("jepsen-snapshots", 5)["faults"][2]["detail"])

    def test_membership(self) -> None:
        self.assertEqual(self.survives("jepsen-membership", 3)["jetstream"]["replicas_read"], ["n1", "n2", "n3"])

    def test_a_server_that_does_not_sync_is_found_out(self) -> None:
        need_seccomp()
        lazy = self.script("lazy", f'[ "$1" != -c ] || sed -i "s/: always/: 2m/" "$2"\nexec {server_binary()} "$@"')
        scenario = self.write("s.toml", """
            nodes = 1
            sync_always = true
            workload = { jetstream = 50, kv = 50 }
            fault = [ { at = "700ms", power_cut = "all", for = 0 } ]
            duration = "2s"
        """)
        self.run_tool("faults", scenario, "--server", server_binary())
        self.assertRegex(self.run_tool("faults", scenario, "--server", lazy, code=1).stdout,
                         "(?s)FAILED  lost_pubacks.*FAILED  linearizable: key-value")


if __name__ == "__main__":
    unittest.main()
