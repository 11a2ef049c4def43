"""Three nodes live as the pods of the official Helm chart do."""

import hashlib
import json
import os
import subprocess
import sys
import time
import unittest
from pathlib import Path

from chart import PORT, RECORDED, VALUES_SHA256, documents, of_manifest, python_with_yaml
from pods import Pod, make_network
from tools import SECONDS, TREE, ToolCase, server_binary, wait_until

sys.path.insert(0, f"{TREE}/deploy/lib")

from faults import pages  # noqa: E402
from faults.address import Address, connect  # noqa: E402
from faults.jetstream.api import Api  # noqa: E402
from faults.jetstream.trials import Trials  # noqa: E402
from faults.report import check_jetstream  # noqa: E402
from faults.scenario import Expect, Fault  # noqa: E402
from faults.workload import Load, Workload  # noqa: E402

ISOLATED = "TROUPE_TEST_OWN_NETWORK"
MANIFEST = os.environ.get("TROUPE_HELM_MANIFEST")
CHART = of_manifest(MANIFEST) if MANIFEST else RECORDED


class Record(unittest.TestCase):
    def test_it_is_current(self) -> None:
        self.assertEqual(vars(CHART), vars(RECORDED))
        self.assertEqual(hashlib.sha256(Path(TREE, "deploy/helm/values.yaml").read_bytes()).hexdigest(), VALUES_SHA256,
                         "the values have changed: README.md says how to renew chart.py")


class Tokens(ToolCase):
    def test_the_server_accepts_the_values(self) -> None:
        """The chart adds `config.merge` to its configuration as JSON."""
        merge = documents(f"{TREE}/deploy/helm/tokens.yaml")[0]["config"]["merge"]
        file = self.write("nats.conf", json.dumps(merge, indent=2).removesuffix("\n}") + "," + CHART.config.removeprefix("{"))
        subprocess.run([server_binary(), "-t", "-c", file], env={**os.environ, "SERVER_NAME": "nats-0"}, check=True)


@unittest.skipUnless(ISOLATED in os.environ, "no namespaces")
class StatefulSet(ToolCase):
    def setUp(self) -> None:
        super().setUp()
        os.umask(0o022)
        make_network()
        self.pods = [Pod(CHART, name, self.folder) for name in CHART.hosts]
        self.addresses: dict[str, Address] = {}

    def probe(self, pod: Pod, kind: str) -> int:
        self.assertIsNone(pod.process.poll(), f"{pod.name} has ended")
        return pages.answer(pod.monitor, CHART.probes[kind][1:], 5)[0]

    def wait_for(self, pod: Pod, kind: str) -> None:
        wait_until(lambda: self.probe(pod, kind) == 200, f"the {kind} probe of {pod.name}", SECONDS)

    def start(self, *pods: Pod) -> None:
        """No name leads to them yet, and they find nobody."""
        for pod in pods:
            pod.start()
            self.addCleanup(pod.kill)
        for pod in pods:
            self.wait_for(pod, "liveness")
            self.assertEqual(self.probe(pod, "startup"), 503)

    def publish_names(self) -> None:
        for pod in self.pods:
            pod.resolve(self.pods)
        for pod in self.pods:
            for kind in CHART.probes:
                self.wait_for(pod, kind)
            self.addresses[pod.name] = Address(pod.address, PORT)

    def install(self) -> None:
        self.start(*self.pods)
        early = self.pods[:2]
        for pod in early:
            pod.resolve(early)
        wait_until(lambda: pages.peers(early[0].monitor) == {early[1].name}, "a route", SECONDS)
        self.assertEqual([self.probe(pod, "startup") for pod in self.pods], [503] * 3)
        self.publish_names()

    def reload(self) -> None:
        for pod in self.pods:
            pod.reconfigure(CHART.config.replace("{", '{\n  "max_payload": 2000000,', 1))
        wait_until(lambda: all(pages.fetch(pod.monitor, "varz")["max_payload"] == 2000000 for pod in self.pods), "the reload", SECONDS)

    def roll(self, trials: Trials) -> None:
        for pod in reversed(self.pods):
            trials.step(Fault("lead", (pod.name,), 0), None)
            with connect(self.addresses[pod.name], "stays"):
                began = time.monotonic()
                self.assertEqual(pod.delete(), 0)
                self.assertGreater(time.monotonic() - began, 9, "TERM has cut lame duck mode short")
            if pod is self.pods[1]:
                pod.new_volume()
            self.start(pod)
            self.publish_names()
            trials.api = Api(self.addresses, trials.workload.prefix)

    def test_install_reload_and_roll_with_a_new_volume(self) -> None:
        try:
            self.install()
            load = Load(0, 0, 0, clients_move=True, jetstream=30, work_queue=15, replicas=3)
            workload = Workload(self.addresses, load)
            self.addCleanup(workload.ended.set)
            trials = Trials(workload, load)
            trials.start()
            trials.wait_for_answers()
            self.reload()
            self.roll(trials)
            workload.stop()
            tallies = list(trials.tally().values())
            self.assertEqual(check_jetstream(Expect(failed_requests=0, redeliveries=0), tallies), [], "\n".join(map(str, tallies)))
            self.assertEqual([tally.replicas for tally in tallies], [list(CHART.hosts)] * 2)
        except Exception as e:
            e.add_note("\n".join(f"{pod.name}:\n{pod.log.read_text()[-3000:]}" for pod in self.pods))
            raise


if __name__ == "__main__":
    if ISOLATED not in os.environ:
        python_with_yaml()  # the namespace has no network to install it
        tried = subprocess.run(["unshare", "--net", "--mount", "sh", "-ec", "ip link add type bridge; ip link add type veth"],
                               capture_output=True, text=True, check=False)
        if not tried.returncode:
            os.execvpe("unshare", ["unshare", "--net", sys.executable, "-B", *sys.argv], {**os.environ, ISOLATED: "1"})
        print(f"skipped: the pods need root and network namespaces: {tried.stderr.strip()}", flush=True)
    unittest.main()
