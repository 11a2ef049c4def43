"""What the chart nats 2.14.2 asks of a server with deploy/helm/values.yaml. The chart itself is not in this repository."""

import json
import os
import subprocess
from dataclasses import dataclass

from tools import TREE  # also puts the harness on the path

from harness import toolbox

# Of the values from which RECORDED was taken.
VALUES_SHA256 = "afbcf8ca2d245f9b00e87e2d3735ba543afa8303c11ea1acdf2007077691afce"
PID_FILE, CONFIG_FILE, VOLUME = "/var/run/nats/nats.pid", "/etc/nats-config/nats.conf", "/data"
PORT, MONITOR_PORT = 4222, 8222


@dataclass(frozen=True)
class Chart:
    config: str
    hosts: dict[str, str]  # by pod
    parallel: bool
    user: int
    args: list[str]
    probes: dict[str, str]
    pre_stop: list[str]
    reloader_args: list[str]
    grace_seconds: int


def _recorded() -> Chart:
    hosts = {f"nats-{n}": f"nats-{n}.nats-headless" for n in range(3)}
    settings = dict(server_name="<$SERVER_NAME>", port=PORT, http_port=MONITOR_PORT, pid_file=PID_FILE,
                    lame_duck_grace_period="10s", lame_duck_duration="30s",
                    cluster=dict(name="nats", port=6222, no_advertise=True, routes=[f"nats://{host}:6222" for host in hosts.values()]),
                    jetstream=dict(store_dir=VOLUME, max_file_store="<7Gi>", max_memory_store=0))
    config = json.dumps(settings, indent=2, sort_keys=True).replace('"<', "").replace('>"', "") + "\n"
    probes = dict(startup="/healthz", readiness="/healthz?js-server-only=true", liveness="/healthz?js-enabled-only=true")
    return Chart(config, hosts, True, 999, ["--config", CONFIG_FILE], probes, ["nats-server", f"-sl=ldm={PID_FILE}"],
                 ["-pid", PID_FILE, "-config", CONFIG_FILE], 60)


RECORDED = _recorded()


def python_with_yaml() -> str:
    """Returns an interpreter that has PyYAML. The first call needs the network."""
    return os.path.join(toolbox.python_packages("yaml", os.path.join(TREE, "test/deploy/requirements.txt")), "bin", "python")


def documents(path: str) -> list:
    """Returns the documents of a YAML file."""
    convert = "import json, sys, yaml; json.dump(list(yaml.safe_load_all(sys.stdin.buffer)), sys.stdout)"
    with open(path, "rb") as f:
        return json.loads(subprocess.check_output([python_with_yaml(), "-c", convert], stdin=f))


def of_manifest(path: str) -> Chart:
    """From the manifest of a release named nats."""
    objects = {(item["kind"], item["metadata"]["name"]): item for item in documents(path) if item}
    spec = objects["StatefulSet", "nats"]["spec"]
    pod = spec["template"]["spec"]
    server, reloader = pod["containers"]
    return Chart(objects["ConfigMap", "nats-config"]["data"]["nats.conf"],
                 {f"nats-{n}": f"nats-{n}.{spec['serviceName']}" for n in range(spec["replicas"])},
                 spec["podManagementPolicy"] == "Parallel", pod["securityContext"]["runAsUser"], server["args"],
                 {kind: server[f"{kind}Probe"]["httpGet"]["path"] for kind in RECORDED.probes},
                 server["lifecycle"]["preStop"]["exec"]["command"], reloader["args"], pod["terminationGracePeriodSeconds"])
