"""deploy/cluster --super, and the scenarios of deploy/faults for gateways and leaf nodes."""

import json
import unittest

from tools import TREE, ToolCase, server_binary


class SuperCluster(ToolCase):
    def test_all_nodes_reach_each_other(self) -> None:
        self.cluster("--super", "--port", "0", "--server", server_binary())
        self.assertRegex(self.cluster("status").stdout, r"edge  healthy .* reaches west1, west2, east1, east2\n")

    def test_with_jetstream(self) -> None:
        self.cluster("--super", "--jetstream", "--port", "0", "--server", server_binary())
        self.assertRegex(self.cluster("status").stdout, r"edge  healthy .* east3  has JetStream\n")

    def test_too_many_nodes(self) -> None:
        self.assertIn("1 to 7 nodes", self.cluster("--super", "-n", "8", "--server", server_binary(), code=2).stderr)

    def paths_cut_by(self, scenario: str) -> list[str]:
        """The streams that lose messages to its last fault. All its expectations have to hold."""
        self.run_tool("faults", f"{TREE}/deploy/scenarios/{scenario}.toml", "--server", server_binary(), "--out", self.path("report"))
        with open(self.path("report"), encoding="utf-8") as f:
            return [path["path"] for path in json.load(f)["faults"][-1]["paths"] if path["lost"]]

    def test_gateways(self) -> None:
        paths = self.paths_cut_by("gateways")
        self.assertIn("stream edge -> east2", paths)
        self.assertNotIn("stream west1 -> west2", paths)

    def test_a_leaf_node(self) -> None:
        paths = self.paths_cut_by("leaf-node")
        self.assertIn("stream east1 -> edge", paths)
        self.assertNotIn("stream east1 -> east2", paths)


if __name__ == "__main__":
    unittest.main()
