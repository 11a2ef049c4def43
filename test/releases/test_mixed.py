"""A cluster of two releases under kills. Requests may fail, but nothing confirmed may be lost."""

import pathlib
import unittest
from functools import partial

from release_case import NEW, ReleaseCase

# isort: split
from faults.jetstream import groups
from faults.jetstream.api import Session, Unavailable
from harness import wait_until
from harness.fault_cluster import PATIENCE


def check_size(session: Session, stream: str, replicas: int) -> None:
    group = groups.cluster_of(session, stream)
    if "desired" in group or len(groups.members(group)) != replicas or ("raft_group" in group) != (replicas > 1):
        raise Unavailable(f"{stream} still changes: {group}")


class Mixed(ReleaseCase):
    """n3 is alone with its release. So whichever node wins an election, its transfers and its successor are of the other one."""

    def test_one_new_node(self) -> None:
        self.survive_kills(new=["n3"])

    def test_one_old_node(self) -> None:
        self.survive_kills(new=["n1", "n2"])

    def survive_kills(self, new: list[str]) -> None:
        for name in new:
            with self.nodes.fault("kill", name):
                self.cluster.node(name).server = NEW
            self.wait_recovered()
        self.kill_leader("n1", client_at="n3")
        self.regroup()
        self.transfer_to("n3")
        self.kill_leader("n3", client_at="n1")
        self.lead_all_at("n3")  # the absent MQTT session reads from the transferred replica
        self.audit(requests_may_fail=True)

    def kill_leader(self, name: str, client_at: str) -> None:
        self.lead_all_at(name)
        self.add_stream(client_at)
        with self.nodes.fault("kill", name):
            self.wait_progress()
        self.wait_recovered()

    def regroup(self) -> None:
        """The log of a new group lacks the stream's beginning, so an empty replica cannot catch up without a transfer."""
        for replicas in (1, 3):
            for step in (partial(groups.scale, replicas=replicas), partial(check_size, replicas=replicas)):
                for stream in self.streams:
                    self.trials.api.retry(partial(step, stream=stream), PATIENCE)
        self.wait_recovered()

    def transfer_to(self, name: str) -> None:
        log = pathlib.Path(self.cluster.log(self.cluster.node(name)))
        with self.nodes.fault("wipe", name):
            before = log.stat().st_size
            self.wait_progress()
        self.wait_recovered()
        for stream in self.streams:
            line = f"{stream}': this replica has copied".encode()
            wait_until(lambda line=line: line in log.read_bytes()[before:], f"the transfer of {stream}", PATIENCE)


if __name__ == "__main__":
    unittest.main()
