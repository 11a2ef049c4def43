"""The benchmarks of the nats tool, and what they print. Used by report, request and sync."""

import pathlib
import re
import subprocess
from typing import NamedTuple

from nodes import PATIENCE

# isort: split
from harness import Server, wait_until
from harness.peer import nats_tool

DRAIN_SECONDS = 20
RATE, MEDIAN = r"stats: ([\d,]+) msgs/sec", r"P50:? ([\d,.]+)us"


class Result(NamedTuple):
    rate: float  # of all clients together
    p50_us: float


def figure(pattern: str, printed: str) -> float:
    """With several clients, the totals come last."""
    if not (found := re.findall(pattern, printed)):
        raise SystemExit(f"nats bench printed no rate or no median; version 0.5 does:\n{printed}")
    return float(found[-1].replace(",", ""))


def refuse_unoptimized(binary: str) -> None:
    """The tests build their Go programs that way. Go records the flags in the binary."""
    if re.search(rb"\nbuild\t-gcflags=[^\n]*-N\b", pathlib.Path(binary).read_bytes()):
        raise SystemExit(f"{binary} was built without optimization (-gcflags=-N); take a release, or build it with `go install`")


class NatsBench:
    def __init__(self) -> None:
        tool = nats_tool(optimized=True)
        if not tool:
            raise SystemExit("the nats tool is not in PATH, and could not be built; set NATS_CLI")
        self.tool: str = tool

    def command(self, ports: int | list[int], words: str, messages: int, clients: int = 1, payload: str = "") -> list[str]:
        """`payload` names a file with the body of each message. Without it the tool sends zeros."""
        urls = ",".join(f"127.0.0.1:{port}" for port in (ports if isinstance(ports, list) else [ports]))
        return [self.tool, "--no-context", "-s", urls, "bench", *words.split(), "--no-progress",
                "--msgs", str(messages), "--clients", str(clients), *(["--payload", payload] if payload else [])]

    def run(self, ports: int | list[int], words: str, messages: int, clients: int = 1, payload: str = "") -> Result:
        done = subprocess.run(self.command(ports, words, messages, clients, payload), capture_output=True, text=True, check=False,
                              timeout=PATIENCE)
        if done.returncode:
            raise SystemExit(f"nats bench {words} ended with {done.returncode}:\n{done.stderr}")
        return Result(figure(RATE, done.stdout), figure(MEDIAN, done.stdout))

    def deliveries(self, server: Server, count: int) -> float:
        """The rate at which one subscriber gets the messages of one publisher. The server needs a monitoring port."""
        command = self.command(server.port, "sub delivered", count)
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as subscriber:
            try:
                wait_until(lambda: any("delivered" in c.get("subscriptions_list", []) for c in server.json("/connz?subs=1")["connections"]),
                           "the subscriber", PATIENCE)
                self.run(server.port, "pub delivered", count)
                return figure(RATE, subscriber.communicate(timeout=DRAIN_SECONDS)[0])
            except subprocess.TimeoutExpired:
                raise SystemExit(f"the subscriber did not get all messages from {server.binary}:\n{server.log()[-1000:]}") from None
            finally:
                subscriber.kill()

    def requests(self, port: int, service_port: int, count: int) -> Result:
        """One request at a time to a service that is the tool as well."""
        serve, probe = self.command(service_port, "service serve asked", 2 * count), self.command(port, "service request asked", 1)
        with subprocess.Popen(serve, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as service:
            try:
                wait_until(lambda: subprocess.run(probe, capture_output=True, check=False).returncode == 0, "the service", PATIENCE)
                return self.run(port, "service request asked", count)
            finally:
                service.kill()
