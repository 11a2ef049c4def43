"""The scenes of `pace --against`: one publisher, a healthy subscriber, and slow readers of `>` beside it."""

import contextlib
import socket
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass

from harness import RawClient, Server, pub, wait_until
from harness.server import is_troupe


@dataclass
class Together:
    link: str  # between the publisher and all readers: "route", "leaf", or "" on one server
    size: int
    offered: int  # MB a second of the publisher
    slow: tuple[float, ...]  # MB a second of each slow reader
    max_pending: int = 64  # MB

    def __str__(self) -> str:
        return (f"{self.link or 'one server'}, {self.size} B at {self.offered} MB/s, readers of "
                f"{' and '.join(map(str, self.slow))} MB/s, `max_pending` {self.max_pending} MB")


SCENES = (
    Together("", 1024, 4, (0.2,), 8),
    Together("", 128, 100, (0,)),
    Together("", 1024, 100, (2,)),
    Together("", 1024, 100, (10,)),
    Together("", 1024, 100, (30,)),
    Together("", 16384, 100, (0.2, 1, 4)),
    Together("", 16384, 100, (50,)),
    Together("", 262144, 100, (20,)),
    Together("route", 1024, 100, (2,)),
    Together("leaf", 1024, 100, (2,)),
)


class Reader(threading.Thread):
    """Counts the bytes that it reads, at `pace` MB a second at most, until it is closed."""

    def __init__(self, client: RawClient, pace: float) -> None:
        super().__init__()
        self.sock, self.pace, self.got = client.sock, pace * 1e6, 0

    def run(self) -> None:
        room, started = bytearray(min(1 << 18, 1 + int(self.pace / 100))), time.monotonic()
        self.sock.settimeout(None)
        with contextlib.suppress(OSError):
            while self.pace and (n := self.sock.recv_into(room)):
                self.got += n
                time.sleep(max(0.0, started + self.got / self.pace - time.monotonic()))


@contextlib.contextmanager
def servers(binary: str, scene: Together) -> Iterator[tuple[Server, Server]]:
    """The publisher's server and that of the readers."""
    common = f"max_pending: {scene.max_pending}MB\n" + ("reactors: 2\n" if is_troupe(binary) else "")
    listen = {"": "", "route": 'cluster { name: c, listen: "127.0.0.1:-1" }',
              "leaf": 'leafnodes { listen: "127.0.0.1:-1", compression: off }'}[scene.link]
    with Server(binary=binary, config=common + listen, monitor=True) as near:
        if not scene.link:
            yield near, near
            return
        varz = near.json("/varz")
        if scene.link == "route":
            dial = f'cluster {{ name: c, listen: "127.0.0.1:-1", routes: ["nats://127.0.0.1:{varz["cluster"]["cluster_port"]}"] }}'
        else:
            dial = f'leafnodes {{ remotes: [{{ url: "nats://127.0.0.1:{varz["leaf"]["port"]}" }}] }}'
        with Server(binary=binary, config=common + dial, monitor=True) as far:
            yield near, far


def connect(server: Server, subject: str = "") -> RawClient:
    client = RawClient(server.port, deadline=60).connect()
    return client.send(f"SUB {subject} 1\r\n" if subject else "").fence()


def measure(binary: str, scene: Together, seconds: float) -> tuple[float, int]:
    """MB a second that the healthy subscriber gets, and how many slow readers the server keeps."""
    with servers(binary, scene) as (near, far):
        publisher, slow, healthy = connect(near), [connect(far, ">") for _ in scene.slow], connect(far, "orders")
        wait_until(lambda: publisher.send(pub("orders")).fence() and healthy.read_to_fence(), "the link")
        readers = [Reader(healthy, 1e6), *map(Reader, slow, scene.slow, strict=True)]
        for reader in readers:
            reader.start()
        block = pub("orders", b"x" * scene.size) * max(1, 65536 // scene.size)
        publisher.sock.settimeout(60)
        started = due = time.monotonic()
        while (now := time.monotonic()) < started + seconds:
            publisher.sock.sendall(block)
            due = max(due, now - 0.1) + len(block) / (scene.offered * 1e6)  # time that was lost is not made up for
            time.sleep(max(0.0, due - time.monotonic()))
        rate = readers[0].got / (time.monotonic() - started) / 1e6
        kept = len(slow) - far.json("/varz")["slow_consumers"]
        for client in (publisher, healthy, *slow):
            with contextlib.suppress(OSError):
                client.sock.shutdown(socket.SHUT_RDWR)
            client.close()
        for reader in readers:
            reader.join()
    return rate, kept


def compare(binary: str, other: str, seconds: float) -> int:
    """Prints a table. Returns 1 if a healthy subscriber gets under 90% of its rate on `other`, or fewer readers are kept."""
    print("| scene | healthy subscriber, MB/s | on the other server | part | slow readers kept |\n" + "| --- " * 5 + "|")
    missed = False
    for scene in SCENES:
        (rate, kept), (other_rate, other_kept) = measure(binary, scene, seconds), measure(other, scene, seconds)
        missed |= rate < 0.9 * other_rate or kept < other_kept
        print(f"| {scene} | {rate:.3g} | {other_rate:.3g} | {rate / other_rate:.0%} | {kept} and {other_kept} |", flush=True)
    return int(missed)
