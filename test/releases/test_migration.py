"""This build leads a migration in a cluster with nodes of the earlier release, which do not tell whether they have the copy."""

import unittest

from release_case import OLD

# isort: split
from harness.migration import COMPARISON, OFFER, RELEASE, SERVE, TrappedMigration

COMPARED = "moved A > S: .*; compared"


class MixedMigration(TrappedMigration):
    """n1 to n3 run the earlier release."""

    def before_start(self) -> None:
        super().before_start()
        for node in self.cluster.nodes[1:]:
            node.binary = OLD

    def setUp(self) -> None:
        super().setUp()
        self.begin()
        self.make("S", num_replicas=1)
        self.a.store("s.a", "before")


class OldCopier(MixedMigration):
    def test_a_release_is_repeated_after_other_nodes_have_taken_it(self) -> None:
        self.trap.arm([RELEASE] * 3, lambda: None, drops=True)
        self.await_wait(run := self.start_migrate(), "all servers to reach it")
        self.trap.disarm()
        self.assertRegex(self.output_of(run, 0), COMPARED)
        self.assertEqual([self.at(node).store("s.a") for node in self.cluster.nodes], [2, 3, 4, 5])

    def test_a_late_comparison_outlasts_a_node_without_the_stream(self) -> None:
        self.trap.lost = COMPARISON
        self.trap.arm([RELEASE], lambda: next(one for one in self.cluster.nodes[1:] if one is not self.copier()).kill())
        self.await_wait(run := self.start_migrate(), "its answer")
        self.trap.lost = None
        self.assertRegex(self.output_of(run, 0), COMPARED)

    def test_the_run_ends_if_the_copier_leaves(self) -> None:
        self.trap.arm([SERVE, OFFER], lambda: self.copier().kill(), drops=True)
        text = self.migrate(code=1)
        (gone,) = (one for one in self.cluster.nodes if not one.is_up)
        self.assertIn(f'failed A > S: server "{gone}": it may have the copy, and has left the cluster', text)


class NewCopier(MixedMigration):
    """n1 runs this build, and only it takes replicas."""

    def before_start(self) -> None:
        super().before_start()
        self.cluster.nodes[1].binary = None
        for node in self.cluster.nodes[2:]:
            node.config += 'server_tags: ["!jetstream"]\n'

    def test_the_order_to_serve_outlasts_a_node_of_the_earlier_release(self) -> None:
        self.trap.arm([SERVE], self.cluster.nodes[2].kill, drops=True)
        self.await_wait(run := self.start_migrate(), "its copy to start")
        self.trap.disarm()
        self.assertRegex(self.output_of(run, 0), COMPARED)


if __name__ == "__main__":
    unittest.main()
