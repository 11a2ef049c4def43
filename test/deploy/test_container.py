"""The Compose file and the image's health check, without a container engine: their commands run on this machine."""

import json
import os
import re
import shutil
import signal
import subprocess
import unittest
from pathlib import Path
from typing import Any

from tools import SECONDS, TREE, Server, ToolCase, wait_until

from harness import free_port
from harness.toolbox import cache, installed


def compose() -> list[str]:
    if shutil.which("docker") and subprocess.run(["docker", "compose", "version"], capture_output=True, check=False).returncode == 0:
        return ["docker", "compose"]
    if not shutil.which("micromamba"):
        print("skipped: no `docker compose`, and no micromamba to install it", flush=True)
        raise unittest.SkipTest("no docker compose")

    def install(folder: str) -> None:
        subprocess.run(["micromamba", "create", "--yes", "--quiet", "--prefix", folder, "--override-channels", "--channel", "conda-forge",
                        "docker-compose>=2"], check=True, stdout=subprocess.DEVNULL)

    return [str(next(path for path in Path(installed(cache("compose"), install)).rglob("docker-compose") if path.is_file()))]


def health(monitor_port: int | str, client_port: int, **environment: str) -> subprocess.CompletedProcess[str]:
    ports = {"TROUPE_HEALTH_PORT": str(monitor_port), "TROUPE_HEALTH_CLIENT_PORT": str(client_port)}
    return subprocess.run([f"{TREE}/deploy/healthcheck"], env={**os.environ, **environment, **ports}, capture_output=True, text=True,
                          timeout=SECONDS, check=False)


class HealthCheck(unittest.TestCase):
    def test_a_server_that_hangs_or_has_ended_is_unhealthy(self) -> None:
        monitor = free_port()
        server = Server("-m", str(monitor), port=free_port())
        self.addCleanup(server.kill)
        wait_until(lambda: health(monitor, server.port).returncode == 0, "a healthy server")
        server.signal(signal.SIGSTOP)
        self.assertEqual(health(monitor, server.port).returncode, 1)
        server.kill()
        self.assertEqual(health(monitor, server.port).returncode, 1)

    def test_without_monitoring_the_client_port_decides(self) -> None:
        with Server() as server:
            for monitor in (free_port(), ""):
                self.assertEqual(health(monitor, server.port).returncode, 0)
                self.assertEqual(health(monitor, free_port()).returncode, 1)


class Compose(ToolCase):
    def setUp(self) -> None:
        super().setUp()
        # `config` needs no engine, and must not depend on one that the machine has.
        environment = {**os.environ, "DOCKER_HOST": f"unix://{self.path('no-engine')}"}
        text = subprocess.check_output([*compose(), "-f", f"{TREE}/deploy/compose.yaml", "config", "--format", "json"], env=environment)
        self.services: dict[str, Any] = json.loads(text)["services"]
        self.route_ports = {name: free_port() for name in self.services}

    def start(self, name: str) -> Server:
        """Free loopback ports and a folder stand for the container's addresses and its volume."""
        service = self.services[name]
        flags = " ".join(service["entrypoint"][1:] + service["command"]).replace("0.0.0.0", name).replace("=8222", "=-1")
        flags = re.sub(r"//(\w+):6222", lambda route: f"//127.0.0.1:{self.route_ports[route[1]]}", flags)
        store = f"--store_dir={service['volumes'][0]['target']}"
        self.assertIn(store, flags.split())
        return self.enterContext(Server(*flags.replace(store, "--store_dir={dir}/data").split()))

    def test_each_node_has_its_own_volume_and_loopback_ports(self) -> None:
        ports = [(port["host_ip"], int(port["published"]), port["target"]) for node in self.services.values() for port in node["ports"]]
        self.assertCountEqual(ports, [("127.0.0.1", first + i, first) for first in (4222, 8222) for i in range(3)])
        self.assertEqual(len({node["volumes"][0]["source"] for node in self.services.values()}), 3)
        build = self.services["n1"]["build"]
        self.assertTrue(Path(build["context"], build["dockerfile"]).is_file())

    def test_the_nodes_become_healthy_as_one_jetstream_cluster(self) -> None:
        environment = self.services["n1"]["environment"]
        first = self.start("n1")
        wait_until(lambda: health(first.monitor_port, first.port).returncode == 0, "the image's default check, which needs no peers")
        alone = health(first.monitor_port, first.port, **environment)
        self.assertEqual(alone.returncode, 1)
        self.assertIn(" 503", alone.stdout)
        nodes = [first, self.start("n2"), self.start("n3")]
        wait_until(lambda: first.json("/jsz").get("meta_cluster", {}).get("cluster_size") == 3, "a cluster of three", SECONDS)
        wait_until(lambda: all(health(n.monitor_port, n.port, **environment).returncode == 0 for n in nodes), "healthy nodes", SECONDS)


if __name__ == "__main__":
    unittest.main()
