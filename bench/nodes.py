"""A local cluster, and two clients that measure what the load of others costs them."""

import argparse
import contextlib
import json
import multiprocessing
import os
import pathlib
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from multiprocessing.connection import Connection
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "test" / "wire"))
from harness import RawClient, Server, build_note, free_port, wait_until  # noqa: E402

__all__ = ["Bystanders", "Nodes", "RawClient", "cpu_seconds", "executable", "fresh", "print_head", "print_row", "run_load", "server_program",
           "stream_load", "table_row"]

PATIENCE = 120


class Nodes:
    """Servers that all dial each other. A single one has no cluster block."""

    def __init__(self, binary: str, count: int, config: str = "") -> None:
        self.binary, self.config = binary, config
        self.route_ports = [free_port() for _ in range(count)]
        self.servers: dict[int, Server] = {}
        self.marks = 0

    def __enter__(self) -> "Nodes":
        for i in range(len(self.route_ports)):
            self.start(i)
        clients = [self.client(i) for i in self.servers]
        self.settle(clients)
        for client in clients:
            client.close()
        return self

    def __exit__(self, *_: object) -> None:
        for server in self.servers.values():
            server.kill()

    def start(self, i: int) -> None:
        routes = ", ".join(f'"nats://127.0.0.1:{port}"' for port in self.route_ports if port != self.route_ports[i])
        block = f'cluster {{ name: bench, listen: "127.0.0.1:{self.route_ports[i]}", routes: [{routes}] }}\n'
        self.servers[i] = Server(config=self.config + (block if routes else ""), binary=self.binary)

    def client(self, i: int) -> RawClient:
        return RawClient(self.servers[i].port, deadline=PATIENCE).connect(user="quick", **{"pass": "pw"})

    def settle(self, clients: list[RawClient]) -> None:
        """Returns when each client's server knows all that the other clients have subscribed to.

        The first mark shows that the routes are up. A new route sends its interest in any order, so a second mark follows it."""
        for _ in range(2):
            self.marks += 1
            heard: list[set[bytes]] = [set() for _ in clients]
            for client in clients:
                client.send(f"SUB mark.{self.marks} mark{self.marks}\r\n")

            def all_heard_all(heard: list[set[bytes]] = heard) -> bool:
                for i, client in enumerate(clients):
                    ops = client.send(f"PUB mark.{self.marks} 1\r\n{i}\r\n").read_to_fence()
                    heard[i].update(op for op in ops if op.startswith(b"MSG mark.%d " % self.marks))
                return all(len(some) == len(clients) for some in heard)

            wait_until(all_heard_all, "messages between all servers", PATIENCE)


class Bystanders:
    """A process in which one client sends a byte to another every 2 ms, from construction to `stop`."""

    def __init__(self, nodes: Nodes, sender: int, receiver: int) -> None:
        one, two = nodes.client(sender), nodes.client(receiver)
        two.send("SUB beside.* 1\r\n")
        nodes.settle([one, two])
        self.pipe, theirs = multiprocessing.Pipe()
        self.process = multiprocessing.get_context("fork").Process(target=self._run, args=(one, two, theirs), daemon=True)
        self.process.start()
        self.pipe.recv()

    @staticmethod
    def _run(one: RawClient, two: RawClient, pipe: Connection) -> None:
        spans: list[float] = []
        pipe.send(None)
        while not pipe.poll(0.002) or not spans:
            begin = time.monotonic()
            one.send(f"PUB beside.{len(spans)} 1\r\nx\r\n")
            while not two.read_op().startswith(b"MSG beside."):
                pass
            spans.append(time.monotonic() - begin)
        pipe.send(sorted(spans))

    def stop(self) -> tuple[float, float, float]:
        """Median, 99th percentile and maximum of the delivery times, in milliseconds."""
        self.pipe.send(None)
        spans = self.pipe.recv()
        self.process.join()
        return spans[len(spans) // 2] * 1e3, spans[len(spans) * 99 // 100] * 1e3, spans[-1] * 1e3


@contextlib.contextmanager
def fresh(binary: str, monitor: bool = False, config: str | None = None) -> Iterator[Server]:
    """A single server with JetStream, on its defaults unless `config` changes them."""
    server = Server("-js", "-sd", "{dir}/store", binary=binary, monitor=monitor, config=config)
    try:
        yield server
    finally:
        server.kill()


def cpu_seconds(pid: int) -> float:
    """User and system time of a process, from its CPU clock: /proc counts in ticks of 10 ms."""
    return time.clock_gettime(~pid << 3 | 2)  # as clock_getcpuclockid(3) makes it


def executable(name: str) -> str:
    """An argument type: the absolute path of a program."""
    if not (found := shutil.which(os.path.abspath(name)) or shutil.which(name)):
        raise argparse.ArgumentTypeError(f"{name} is not an executable file")
    return found


def server_program(name: str) -> str:
    """An argument type: the absolute path of a server that is built for measuring."""
    found = executable(name)
    if build_note(found):
        raise argparse.ArgumentTypeError(f"{name} is a quick build, which is not for measuring: ./deploy/run builds build/release/troupe")
    return found


def run_load(load: str, binary: str, scenario: str, **flags: float | str) -> Any:
    """The report of troupe-load, which is at `load`. `binary` names the server in an error."""
    words = [word for name, value in flags.items() for word in ("--" + name.replace("_", "-"), str(value))]
    done = subprocess.run([load, scenario, *words], stdout=subprocess.PIPE, text=True)
    assert done.returncode == 0, f"{binary}: {done.stdout}"
    return json.loads(done.stdout)


def stream_load(load: str, binary: str, scenario: str, subject: str, **flags: float) -> Any:
    return run_load(load, binary, scenario, subject=subject, **flags)


def table_row(*cells: object) -> str:
    return "| " + " | ".join(map(str, cells)) + " |"


def print_row(*cells: object) -> None:
    print(table_row(*cells), flush=True)


def print_head(*titles: str) -> None:
    print_row(*titles)
    print_row(*["---"] * len(titles))
