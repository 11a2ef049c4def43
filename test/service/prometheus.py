"""Prometheus with the files of deploy/observe: the one in PATH, else Debian's, which is unpacked and not installed."""

import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest
import urllib.parse
import urllib.request
from collections.abc import Iterable
from typing import Any

from harness import Server, free_port, toolbox, wait_until
from harness.server import die_with_parent

OBSERVE = pathlib.Path(__file__).resolve().parents[2] / "deploy" / "observe"
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def tool(name: str) -> str:
    for package in dict.fromkeys(["prometheus", name]):  # Debian 13 has a package promtool
        try:
            if found := shutil.which(name) or shutil.which(f"{toolbox.debian_package(package)}/usr/bin/{name}"):
                return found
        except (OSError, ValueError, subprocess.SubprocessError):
            continue
    raise unittest.SkipTest(f"no {name} (apt-get install prometheus)")


def instance(server: Server) -> str:
    return f"127.0.0.1:{server.monitor_port}"


class Prometheus:
    """Scrapes the servers until the test ends."""

    def __init__(self, case: unittest.TestCase, servers: Iterable[Server], interval: str = "15s") -> None:
        self.address = f"127.0.0.1:{free_port()}"
        folder = pathlib.Path(case.enterContext(tempfile.TemporaryDirectory(prefix="troupe-prometheus-")))
        targets = json.dumps(sorted({instance(server) for server in servers}))
        config = (OBSERVE / "prometheus.yml").read_text()
        assert '["127.0.0.1:8222"]' in config
        (folder / "prometheus.yml").write_text(config.replace('["127.0.0.1:8222"]', targets).replace("15s", interval))
        shutil.copy(OBSERVE / "alerts.yml", folder)
        process = case.enterContext(subprocess.Popen(
            [tool("prometheus"), "--config.file=prometheus.yml", "--storage.tsdb.path=data", "--log.level=error",
             f"--web.listen-address={self.address}"], cwd=folder, preexec_fn=die_with_parent))
        case.addCleanup(process.kill)
        wait_until(self._is_ready, "Prometheus", 60)

    def _is_ready(self) -> bool:
        try:
            return bool(self.query("vector(1)"))
        except OSError:
            return False

    def get(self, path: str) -> Any:
        with DIRECT.open(f"http://{self.address}/api/v1/{path}", timeout=30) as answer:
            return json.load(answer)["data"]

    def query(self, expression: str) -> Any:
        return self.get(f"query?query={urllib.parse.quote(expression)}")["result"]

    def alerts(self, expression: str) -> set[tuple[str, str]]:
        """The names and instances in the result."""
        return {(one["metric"]["alertname"], one["metric"]["instance"]) for one in self.query(expression)}
