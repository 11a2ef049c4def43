"""The servers of one scene of `size`, their client, and what a step costs them."""

import contextlib
import json
import os
import pathlib
import subprocess
import tempfile
import time
from typing import Any, NamedTuple

from disk import written_bytes
from nodes import cpu_seconds

# isort: split
from harness import Server, free_port, toolbox, wait_until
from harness.server import is_troupe, patience

GO_CLIENTS = pathlib.Path(__file__).resolve().parents[1] / "test" / "clients" / "go"
PATIENCE = 600
QUIET = 0.25  # seconds without new work, after which a step counts as over


class Cost(NamedTuple):
    """Of all nodes together."""

    cpu: float
    written: int


def build_client(folder: str) -> str:
    """Returns the program for a `Client`."""
    subprocess.run(["go", "build", "-mod=readonly", "-o", folder, "./size"], cwd=GO_CLIENTS, env=toolbox.go_environment(True), check=True)
    return f"{folder}/size"


class Client(contextlib.ExitStack):
    """A process of test/clients/go/size, which has the steps."""

    def __init__(self, program: str) -> None:
        super().__init__()
        self.process = self.enter_context(subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.callback(self.process.kill)

    def do(self, step: str, **arguments: Any) -> Any:
        assert self.process.stdin and self.process.stdout
        print(json.dumps({"do": step, **arguments}), file=self.process.stdin, flush=True)
        if not (answer := self.process.stdout.readline()):
            raise RuntimeError(f"the step {step} has failed")
        return json.loads(answer)


class Stage(contextlib.ExitStack):
    def __init__(self, binary: str, program: str, rest: float) -> None:
        super().__init__()
        self.binary, self.program, self.rest = binary, program, rest
        self.folder = self.enter_context(tempfile.TemporaryDirectory(prefix="size-"))
        self.servers: list[Server] = []
        self.configs: list[str] = []
        self.env: dict[str, str] = {}
        self.callback(self.kill)
        self.client = self.enter_context(Client(program))

    def start(self, nodes: int = 1, cores: int = 0, config: str = "", jetstream: str | None = "") -> None:
        """Starts servers with the settings that they choose by themselves on a host with `cores`, or on this one."""
        if cores:
            self.env = {"GOMAXPROCS": str(cores)}
            config += f"reactors: {cores}\n" if is_troupe(self.binary) else ""
        ports = [free_port() for _ in range(nodes)]
        routes = ", ".join(f'"nats://127.0.0.1:{port}"' for port in ports)
        self.configs = [
            f"server_name: n{i}\n{config}"
            + ("" if jetstream is None else f'jetstream {{ store_dir: "{self.folder}/n{i}"\n{jetstream}\n}}\n')
            + (f'cluster {{ name: size, listen: "127.0.0.1:{port}", routes: [{routes}] }}\n' if nodes > 1 else "")
            for i, port in enumerate(ports)]
        self.resume()

    def resume(self) -> None:
        """Starts the servers on their stores, and returns when all are healthy."""
        with patience(PATIENCE):
            for config in self.configs:
                self.servers.append(Server(config=config, binary=self.binary, monitor=True, env=self.env))
            for server in self.servers:
                wait_until(lambda server=server: server.http("/healthz", PATIENCE)[0] == 200, "a healthy server")

    def stop(self, signal: int) -> None:
        self.do("close")
        for server in self.servers:
            server.signal(signal)
            server.wait_exit(PATIENCE)
        self.kill()

    def kill(self) -> None:
        while self.servers:
            self.servers.pop().kill()

    def do(self, step: str, **arguments: Any) -> Any:
        return self.client.do(step, **arguments)

    def connect(self, count: int = 1, users: list[str] | None = None, client: Client | None = None) -> None:
        (client or self.client).do("connect", urls=[f"nats://127.0.0.1:{server.port}" for server in self.servers], count=count, users=users)

    def second_client(self) -> Client:
        """Returns another process with one connection."""
        client = self.enter_context(Client(self.program))
        self.connect(client=client)
        return client

    def used(self) -> Cost:
        return Cost(sum(cpu_seconds(s.pid) for s in self.servers), sum(written_bytes(s.pid) for s in self.servers))

    def settle(self) -> Cost:
        """Waits until the servers are idle, or their load no longer falls, and returns what they have used."""
        now, load = self.used(), float("inf")
        for _ in range(int(30 / QUIET)):
            time.sleep(QUIET)
            before, now = now, self.used()
            earlier, load = load, (now.cpu - before.cpu) / QUIET
            if load < 0.02 or earlier <= load < 0.5:
                break
        return now

    def cost(self, step: str, linger: float = 0, **arguments: Any) -> Cost:
        """Returns the cost of a step, with that of `linger` seconds behind it."""
        before = self.settle()
        self.do(step, **arguments)
        time.sleep(linger)
        after = self.used()
        return Cost(after.cpu - before.cpu, after.written - before.written)

    def memory(self, field: str = "RssAnon") -> int:
        """Returns a field of /proc/PID/status in bytes, summed over the nodes, when they have rested."""
        self.settle()
        time.sleep(self.rest)
        lines = (line for s in self.servers for line in pathlib.Path(f"/proc/{s.pid}/status").read_text().splitlines())
        return sum(int(line.split()[1]) * 1024 for line in lines if line.startswith(field + ":"))

    def descriptors(self) -> int:
        return sum(len(os.listdir(f"/proc/{s.pid}/fd")) for s in self.servers)
