"""The scenes of bench/mqtt that run at two sizes. Each takes a server's port and process id, and returns its figures by title."""

import contextlib
import socket
import time
from collections.abc import Callable, Sequence

from nodes import cpu_seconds

Scene = Callable[[int, int, int], dict[str, float]]
CONNACK, PUBLISH, PUBACK, SUBACK = 2, 3, 4, 9


class SceneError(Exception):
    """The server has refused a step, or has answered wrongly."""


def require(holds: bool, otherwise: str) -> None:
    if not holds:
        raise SceneError(otherwise)


def text(value: str) -> bytes:
    return len(value).to_bytes(2, "big") + value.encode()


def packet(first: int, body: bytes) -> bytes:
    """All packets of these scenes have a length of one byte."""
    assert len(body) < 128
    return bytes([first, len(body)]) + body


class Device(contextlib.ExitStack):
    """A blocking client of MQTT 3.1.1."""

    def __init__(self, port: int, name: str, clean: bool = True) -> None:
        super().__init__()
        self.port, self.name, self.clean = port, name, clean
        self.connect()

    def connect(self) -> bool:
        """Returns Session Present."""
        self.sock = self.enter_context(socket.create_connection(("127.0.0.1", self.port), 60))
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.enter_context(self.sock.makefile("rb"))
        self.sock.sendall(packet(0x10, text("MQTT") + bytes([4, 2 * self.clean, 0, 0]) + text(self.name)))
        present, code = self.expect(CONNACK)
        require(code == 0, f"CONNACK {code}")
        return bool(present)

    def leave(self) -> None:
        self.sock.sendall(packet(0xE0, b""))
        self.input.read()
        self.close()

    def read(self) -> tuple[int, bytes]:
        # Mosquitto leaves Nagle's algorithm on, so its second packet would wait for a delayed ACK.
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)
        head = self.input.read(2)
        require(len(head) == 2, "the server has closed the connection")
        return head[0], self.input.read(head[1])

    def expect(self, kind: int) -> bytes:
        first, body = self.read()
        require(first >> 4 == kind, f"packet type {first >> 4} in place of {kind}")
        return body

    def subscribe(self, *filters: str, qos: int = 0) -> None:
        self.sock.sendall(packet(0x82, b"\0\1" + b"".join(text(one) + bytes([qos]) for one in filters)))

    def await_grant(self, qos: int = 0) -> None:
        require(set(self.expect(SUBACK)[2:]) == {qos}, "a subscription is refused")

    def await_message(self, topic: str) -> None:
        """Passes over repetitions of earlier messages."""
        while True:
            first, body = self.read()
            require(first >> 4 == PUBLISH, f"packet type {first >> 4} in place of a message")
            if first & 6:
                self.sock.sendall(packet(0x40, body[2 + body[1]:4 + body[1]]))
            if body.startswith(text(topic)):
                return
            require(bool(first & 8), f"{body!r} in place of {topic}")

    def publish(self, topics: Sequence[str], retain: bool = False) -> None:
        """With QoS 1, all in flight at once."""
        self.sock.sendall(b"".join(packet(0x32 | retain, text(one) + n.to_bytes(2, "big") + b"on") for n, one in enumerate(topics, 1)))
        for _ in topics:
            self.expect(PUBACK)


def state_of(number: int, site: str = "site") -> str:
    return f"{site}/device{number}/state"


def retain_states(port: int, count: int) -> None:
    with Device(port, "setup") as setup:
        for first in range(0, count, 500):
            setup.publish([state_of(n) for n in range(first, min(first + 500, count))], retain=True)


def mean_us(pid: int, step: Callable[[int], None], numbers: Sequence[int]) -> float:
    before = cpu_seconds(pid)
    for number in numbers:
        step(number)
    return float(cpu_seconds(pid) - before) / len(numbers) * 1e6


def spread(count: int, among: int) -> list[int]:
    return [n * among // count for n in range(count)]


def wildcard(port: int, pid: int, topics: int) -> dict[str, float]:
    def fetch(number: int, *filters: str) -> None:
        reader.subscribe(*filters)
        reader.await_grant()
        reader.await_message(state_of(number))

    retain_states(port, topics)
    with Device(port, "reader") as reader:
        narrow = mean_us(pid, lambda n: fetch(n, state_of(n, "+")), spread(200, topics))
        # The message of the second filter marks the end of the first.
        wide = mean_us(pid, lambda n: fetch(n, f"site/+/absent{n}", state_of(n)), spread(5, topics))
    return {f"{topics:,} retained topics: + for the site, µs": narrow, f"{topics:,} retained topics: + for the device, µs": wide}


def large_session(port: int, pid: int, subscriptions: int) -> dict[str, float]:
    def subscribe(number: int) -> None:
        hub.subscribe(state_of(number), qos=1)
        hub.await_grant(1)

    def deliver(number: int) -> None:
        publisher.publish([state_of(number)])
        hub.await_message(state_of(number))

    def resume(number: int) -> None:
        hub.leave()
        require(hub.connect(), "the session is lost")
        deliver(number)

    title, most = f"{subscriptions:,} subscriptions", subscriptions * 9 // 10
    with Device(port, "hub", clean=False) as hub, Device(port, "publisher") as publisher:
        for number in range(most):
            subscribe(number)
        return {f"{title}: a SUBSCRIBE, µs": mean_us(pid, subscribe, range(most, subscriptions)),
                f"{title}: a resume, µs": mean_us(pid, resume, spread(10, subscriptions)),
                f"{title}: a delivery, µs": mean_us(pid, deliver, spread(2000, subscriptions))}


def crowd(port: int, pid: int, count: int) -> dict[str, float]:
    retain_states(port, 10 * count)
    with contextlib.ExitStack() as stack:
        devices = {10 * n: stack.enter_context(Device(port, f"device-{n}")) for n in range(count)}
        before, began = cpu_seconds(pid), time.monotonic()
        for number, device in devices.items():
            device.subscribe(state_of(number, "+"))
        for number, device in devices.items():
            device.await_grant()
            device.await_message(state_of(number))
        return {f"{count:,} devices subscribe: each, µs": (cpu_seconds(pid) - before) / count * 1e6,
                f"{count:,} devices subscribe: until all are served, ms": (time.monotonic() - began) * 1e3}
