"""A JetStream cluster gets, changes and loses its `domain` by rolling restarts."""

import unittest

from harness.consumers import seqs
from harness.reload_case import troupe_only
from harness.replica_case import ON, ReplicaCase


@troupe_only
class DomainChange(ReplicaCase):
    def api_calls(self):
        return sum(node.server.json("/jsz")["api"]["total"] for node in self.others())

    def check_each_server(self):
        for node in self.others():
            a = self.at(node)
            seq = a.store("s.a")
            self.assertEqual(seqs(self.reader(node).pull(batch=1).take(1)), [seq])
            before = self.api_calls()
            for _ in range(5):
                self.assertEqual(a.api("STREAM.NAMES")["streams"], ["S"])
            self.assertEqual(self.api_calls() - before, 5, "one server answers each request")
        self.assertNotIn("JetStream is enabled both", self.cluster.log())

    def test_the_members_go_on_together(self):
        nodes = self.form()
        self.stream()
        self.at(nodes[0]).consumer()
        for config in ("jetstream { domain: hub }", "jetstream { domain: core }", ON):
            for node in nodes:
                node.stop()
                node.config = config
                self.cluster.start(node)
                self.check_each_server()


if __name__ == "__main__":
    unittest.main()
