"""A rolling upgrade meets a hanging disk on another node: it keeps the needed nodes running, and loses nothing."""

import contextlib
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterator

from old_release import TREE
from release_case import GRACE, NEW, NODES, OLD

# isort: split
from faults import pages
from faults.cluster import Cluster
from faults.jetstream.trials import Trials
from faults.report import check_jetstream
from faults.scenario import Expect
from faults.upgrade import Gates, LocalUpgrade, lasting_objections, runs
from faults.workload import Load, Workload
from harness import run_binary, wait_until
from harness.fault_cluster import PATIENCE, FaultCluster
from harness.server import die_with_parent

LIBRARY = pathlib.Path(NEW).resolve().parent / "test" / "disk_faults.so"
LOAD = Load(0, 0, 0, clients_move=True, jetstream=60, work_queue=30, replicas=3)
NOT_YET = 3


@unittest.skipUnless(LIBRARY.exists(), "no test/disk_faults.so beside the server")
class HangingDisk(unittest.TestCase):
    def setUp(self) -> None:
        self.faults = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.nodes = FaultCluster(OLD, proxied=False, more=GRACE)
        self.cluster = self.nodes.cluster
        self.cluster.environment["n3"] = {"LD_PRELOAD": str(LIBRARY), "TROUPE_DISK_FAULTS": str(self.faults)}
        self.enterContext(self.nodes)
        self.cluster.wait_jetstream(PATIENCE)
        self.load = Workload(self.nodes.addresses, LOAD)
        self.addCleanup(self.load.stop)
        self.trials = Trials(self.load, LOAD)
        self.trials.start()
        self.trials.wait_for_answers()
        self.streams = [trial.name for trial in self.trials.running]

    @contextlib.contextmanager
    def hanging_disk(self) -> Iterator[None]:
        """Holds the syncs of n3: the library first opens the file of the call's name, and a FIFO opens only with a writer."""
        fifo, calls = self.faults / "fifo", [self.faults / "fdatasync", self.faults / "fsync"]
        os.mkfifo(fifo)
        for call in calls:
            call.symlink_to(fifo)

        def has_recovered() -> bool:
            os.close(os.open(fifo, os.O_RDWR))
            return all(self.nodes.current(stream) == set(NODES) for stream in self.streams) and pages.healthy(self.cluster.node("n3").monitor)

        try:
            yield
        finally:
            for call in calls:
                call.unlink()
        wait_until(has_recovered, "the recovery of n3", PATIENCE)
        fifo.unlink()

    def tool(self, *flags: str, code: int) -> str:
        command = [sys.executable, TREE / "deploy" / "rolling-upgrade", "--dir", self.cluster.folder, "--server", NEW, "--no-spread", *flags]
        try:
            done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=5 * PATIENCE,
                                  preexec_fn=die_with_parent)
        finally:
            self.nodes.deaths()  # reaps the processes that the tool has replaced
            if code == 0:
                self.cluster.nodes[:] = Cluster.load(self.cluster.folder).nodes
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def may_stop(self, *flags: str) -> subprocess.CompletedProcess[bytes]:
        return run_binary("status", self.cluster.node("n1").monitor, "--may-stop", *flags, timeout=2 * PATIENCE)

    def older(self) -> list[str]:
        return [node.name for node in self.cluster.nodes if runs(node, OLD)]

    def test_the_upgrade_waits_for_the_disk(self) -> None:
        upgrade = LocalUpgrade(self.cluster, [NEW] * len(NODES))
        self.nodes.lead_at("n3", *self.streams)  # /jsz shows a leader's hanging disk last
        with self.hanging_disk():
            self.assertNotEqual(lasting_objections(upgrade, "n1", Gates(0)), [])
            self.assertIn("stopped before n1", self.tool("--repair", "--wait", "1", code=1))
            self.assertEqual(self.older(), NODES)

        upgrade.replace("n1")
        self.nodes.wait_current(*self.streams)
        self.nodes.lead_at("n2", *self.streams)  # n1 has to ask the earlier release
        self.assertEqual(self.may_stop("--wait", "1m").returncode, 0)
        with self.hanging_disk():
            self.assertIn("stopped before n2", self.tool("--repair", "--wait", "1", code=1))
            self.assertEqual(self.older(), ["n2", "n3"])
            done = self.may_stop()
            self.assertEqual(done.returncode, NOT_YET, done.stdout + done.stderr)
            self.assertIn(b"(n3: ", done.stdout)

        self.tool(code=0)
        self.assertEqual(self.older(), [])
        self.nodes.wait_current(*self.streams)
        self.load.quiet.set()
        self.load.stop()
        tallies = list(self.trials.tally().values())
        print(*tallies, sep="\n", flush=True)
        self.assertEqual(check_jetstream(Expect(), tallies), [])
        self.assertEqual([tally.replicas for tally in tallies], [NODES] * len(tallies))
        self.assertEqual(self.nodes.deaths(), [])


if __name__ == "__main__":
    unittest.main()
