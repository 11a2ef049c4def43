"""A source's position passes between the releases in both directions, and an origin of the earlier one is watched too."""

import unittest

from release_case import NEW, OLD

# isort: split
from harness.edges import EdgeCase, numbered


class Sources(EdgeCase):
    edge_binary = OLD

    def test_an_edited_source_repeats_nothing_after_each_change_of_release(self) -> None:
        self.at(self.edge).create("Q", subjects=["q.*"])
        self.declare("CREATE", sources=[self.origin(filter_subject="q.a")])
        for step, binary in enumerate((OLD, NEW, OLD, NEW)):
            self.hub.stop()
            self.hub.binary = binary
            self.hub.start()
            if step == 1:
                self.declare("UPDATE", sources=[self.origin(filter_subject="q.*")])
            self.send([b"%d" % step])
            self.await_copies([b"%d" % step])
            self.at(self.hub).api("STREAM.PURGE.ALL")

    def test_a_rewound_origin_of_the_earlier_release(self) -> None:
        self.at(self.edge).create("Q", subjects=["q.*"])
        self.declare("CREATE", sources=[self.origin()])
        self.edge.take_image()
        self.send(numbered("lost", 2))
        self.await_copies(numbered("lost", 2))
        self.edge.restart(self.edge.offline, rewinds=True)
        self.send(numbered("new", 3))
        self.edge.restart(self.edge.online)
        self.await_copies(numbered("lost", 2) + numbered("new", 3))


if __name__ == "__main__":
    unittest.main()
