"""The scenarios for failed actors, wrong clocks, slow routes, old stores, objects and cold storage."""

import re
import unittest

from scenario_case import ScenarioCase
from tools import server_binary


class Troubles(ScenarioCase):
    def test_actor_restarts(self) -> None:
        _, *restarts, connection = self.survives("actor-restarts", 3)["faults"]
        for fault in restarts:
            self.assertIn("is running after 1 restart", fault["detail"])
        self.assertIn("has closed", connection["detail"])

    def test_actor_budgets(self) -> None:
        _, *offline, listener, _ = self.survives("actor-budgets", 3)["faults"]
        for fault in offline:
            self.assertIn("is failed after 5 restarts", fault["detail"])
        self.assertEqual(listener["detail"], "n1 has stopped with exit code 1 after 5 restarts")

    def test_wrong_clock(self) -> None:
        self.assertIn("n1 shows", self.survives("wrong-clock", 3)["faults"][1]["detail"])

    def test_slow_route(self) -> None:
        self.survives("slow-route", 3)

    def test_old_store(self) -> None:
        self.survives("old-store", 3)

    def test_objects(self) -> None:
        self.survives("objects", 3)

    def test_cold_outage(self) -> None:
        outages = [fault["detail"] for fault in self.survives("cold-outage", 3)["faults"] if "the store has" in fault["detail"]]
        (before, refused), (after, _) = ([int(n) for n in re.findall(r"\d+", detail)] for detail in outages)
        self.assertTrue(0 < before < after and refused > 0, outages)

    def test_a_single_server_loses_messages_to_its_clock_or_an_old_store(self) -> None:
        for faults in ('{ at = "1s", clock = "n1", by = "48h" }, { at = "1.5s", restart = "n1" }',
                       '{ at = 0, copy_store = "n1" }, { at = "1.5s", old_store = "n1", for = 0 }'):
            scenario = self.write("s.toml", f'nodes = 1\nworkload = {{ objects = 10 }}\nfault = [ {faults} ]\nduration = "3s"')
            self.assertIn("FAILED  lost_pubacks", self.run_tool("faults", scenario, "--server", server_binary(), code=1).stdout)


if __name__ == "__main__":
    unittest.main()
