"""deploy/observe, against promtool and a Prometheus that scrapes a server: those in PATH, else Debian's."""

import datetime
import json
import os
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "test" / "wire"))

from harness import wait_until  # noqa: E402
from harness.certificates import Authority  # noqa: E402
from harness.cluster_case import cluster_url  # noqa: E402
from harness.held_threads import hung_reactors  # noqa: E402
from harness.jetstream import Asker  # noqa: E402
from harness.status_case import LOGIN, USERS, StatusCase, metric  # noqa: E402
from prometheus import DIRECT, OBSERVE, Prometheus, tool  # noqa: E402


@unittest.skipIf(os.environ.get("WIRE_SANITIZED"), "the files are the same in every build")
class Observe(StatusCase):
    def setUp(self) -> None:
        """A server with something for every panel."""
        tls = f"tls {{ {Authority().issue('n').config} }}\nallow_non_tls: true\n"
        cold = f'jetstream {{ cold_storage {{ url: "file://{self.enterContext(tempfile.TemporaryDirectory())}", accounts {{ SHOP: 1GB }} }} }}\n'
        self.server = self.start("-js", "-sd", "{dir}", monitor=True,
                                 config=USERS + cold + tls + 'server_name: a\ncluster { name: west, listen: "127.0.0.1:-1" }')
        self.start("-js", "-sd", "{dir}", "--routes", cluster_url(self.server),
                   config=USERS + cold + 'server_name: b\ncluster { name: west, listen: "127.0.0.1:-1" }')
        wait_until(lambda: self.server.json("/jsz").get("meta_cluster", {}).get("cluster_size") == 2, "a JetStream cluster", 30)
        a = Asker(self, self.server, **LOGIN)
        a.create('S"{}', subjects=["s"], num_replicas=2, metadata={"troupe.cold_after": "1h"})
        wait_until(lambda: "already leader" in str(a.api('STREAM.LEADER.STEPDOWN.S"{}', {"placement": {"preferred": "a"}})), "the lead")
        a.api('CONSUMER.CREATE.S"{}.c', {"stream_name": 'S"{}', "config": {"durable_name": "c"}})
        self.fail_login(self.server)

    def test_each_problem_has_an_alert_and_a_section(self) -> None:
        kinds = re.findall(r'troupe_problems\{kind="(\w+)",severity="(\w+)"', self.server.http("/metrics")[2].decode())
        alerts = re.findall(r'kind="(\w+)"\} > 0.*?severity: (\w+).*?troubleshooting.md#(\w+)', (OBSERVE / "alerts.yml").read_text(), re.S)
        self.assertEqual(alerts, [(kind, severity, kind) for kind, severity in kinds])
        self.assertEqual(re.findall(r"^### (\w+)$", (ROOT / "docs/troubleshooting.md").read_text(), re.M), ["Down", *dict(kinds)])

    def test_promtool(self) -> None:
        request = urllib.request.Request(f"http://127.0.0.1:{self.server.monitor_port}/metrics", headers={"Accept": "text/plain"})
        with DIRECT.open(request) as answer:
            metrics = answer.read().decode()
        for args in "check config prometheus.yml", "test rules alerts_test.yml alerts_backup_test.yml alerts_cold_test.yml", "check metrics":
            done = subprocess.run([tool("promtool"), *args.split()], cwd=OBSERVE, input=metrics, capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_a_scrape_outlasts_hung_reactors(self) -> None:
        with hung_reactors(self.server):
            wait_until(lambda: metric(self.server, "troupe_problems", kind="unresponsive"), "the problem", 30)
            for page in ("connz", "subsz", "accstatz", "actorz", "healthz?details=true") * 6:  # each waits for seconds
                viewer = self.enterContext(socket.create_connection(("127.0.0.1", self.server.monitor_port)))
                viewer.sendall(f"GET /{page} HTTP/1.0\r\n\r\n".encode())
            self.assertEqual(metric(self.server, "troupe_problems", kind="login_failed"), 1)
            self.assertIn("unresponsive", str(self.server.json("/statusz?peers=1")["problems"]))
        wait_until(lambda: not metric(self.server, "troupe_problems", kind="unresponsive"), "the next survey", 60)
        self.assertEqual(metric(self.server, "troupe_account_connections", account="SHOP"), 1)

    def test_alerts_and_panels_in_prometheus(self) -> None:
        query = Prometheus(self, [self.server], "1s").query
        wait_until(lambda: query('ALERTS{alertname="TroupeLoginFailed"}'), "the alert", 60)
        for panel in json.loads((OBSERVE / "grafana.json").read_text())["panels"]:
            for target in panel["targets"]:
                expression = target["expr"].replace("$instance", ".*").replace("$__rate_interval", "1m")
                wait_until(lambda e=expression: query(e), f"data for {expression}")


class Unobserved(StatusCase):
    def test_a_problem_has_its_start_although_nobody_looked(self) -> None:
        server = self.start("-l", "/dev/full", monitor=True)
        time.sleep(14)  # what is measured: any request would make a survey of its own
        asked = time.time()
        self.assertLess(datetime.datetime.fromisoformat(self.problem(server, "log_lines_lost")["since"]).timestamp(), asked - 1)


if __name__ == "__main__":
    unittest.main()
