"""The benchmarks of the nats tool, and what they print. Used by request and sync."""

import re
import subprocess
from typing import NamedTuple

from nodes import PATIENCE

# isort: split
from harness import wait_until
from harness.peer import nats_tool


class Result(NamedTuple):
    rate: float  # of all clients together
    p50_us: float


def parse(printed: str) -> Result:
    """With several clients, the totals come last."""
    rates, medians = re.findall(r"stats: ([\d,]+) msgs/sec", printed), re.findall(r"P50:? ([\d,.]+)us", printed)
    if not rates or not medians:
        raise SystemExit(f"nats bench printed no rate and median; version 0.5 does:\n{printed}")
    return Result(float(rates[-1].replace(",", "")), float(medians[-1].replace(",", "")))


class NatsBench:
    def __init__(self) -> None:
        tool = nats_tool()
        if not tool:
            raise SystemExit("the nats tool is not in PATH, and could not be built; set NATS_CLI")
        self.tool: str = tool

    def command(self, port: int, words: str, messages: int, clients: int = 1) -> list[str]:
        return [self.tool, "--no-context", "-s", f"127.0.0.1:{port}", "bench", *words.split(), "--no-progress",
                "--msgs", str(messages), "--clients", str(clients)]

    def run(self, port: int, words: str, messages: int, clients: int = 1) -> Result:
        done = subprocess.run(self.command(port, words, messages, clients), capture_output=True, text=True, check=False)
        if done.returncode:
            raise SystemExit(f"nats bench {words} ended with {done.returncode}:\n{done.stderr}")
        return parse(done.stdout)

    def requests(self, port: int, service_port: int, count: int) -> Result:
        """One request at a time to a service that is the tool as well."""
        serve, probe = self.command(service_port, "service serve asked", 2 * count), self.command(port, "service request asked", 1)
        with subprocess.Popen(serve, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as service:
            try:
                wait_until(lambda: subprocess.run(probe, capture_output=True, check=False).returncode == 0, "the service", PATIENCE)
                return self.run(port, "service request asked", count)
            finally:
                service.kill()
