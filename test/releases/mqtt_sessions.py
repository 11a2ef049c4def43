"""MQTT clients with persistent sessions. Each publishes with QoS 1, and must get every message that had a PUBACK."""

import contextlib
import itertools
import select
import time

from faults.workload import RETRY, Member, Workload
from harness import Closed, RawClient
from harness.fault_cluster import PATIENCE
from harness.mqtt import DISCONNECT, PUBACK, publish_packet
from harness.mqtt_cluster import Device

TOPIC = "readings"
FIRST_ERROR_CODE = 0x80


class SessionClient(Member):
    """Has one publish in flight. After a lost connection it resumes at the next port and sends that again, as MQTT requires."""

    def __init__(self, load: Workload, client_id: str, ports: list[int], level: int) -> None:
        super().__init__(load, client_id, "mqtt")
        self.ports, self.level = itertools.cycle(ports), level
        self.confirmed: list[bytes] = []
        self.received: list[bytes] = []
        self.in_flight = b""
        self.errors: list[str] = []

    def login(self, device: Device) -> bool:
        return device.login(self.node, clean=False, props=[("session_expiry", 3600)]) == 0

    def create_session(self) -> bool:
        with RawClient(next(self.ports), deadline=PATIENCE) as raw:
            if accepted := self.login(device := Device(raw, self.level)):
                assert device.subscribe(TOPIC, options=1) == [1]
                device.leave()
            return accepted

    def run(self) -> None:
        try:
            while not self.load.ended.wait(RETRY):
                with contextlib.suppress(Closed, OSError), RawClient(next(self.ports), deadline=PATIENCE) as raw:
                    if self.login(device := Device(raw, self.level)):
                        assert device.present, "the session is lost"
                        self.exchange(device)
        except AssertionError as e:
            self.errors.append(f"{self.name}: {e}")

    def publish(self, device: Device, dup: bool) -> None:
        device.send(publish_packet(TOPIC, self.in_flight, 1, len(self.confirmed) + 1, dup=dup, props=() if self.level == 5 else None))

    def exchange(self, device: Device) -> None:
        if self.in_flight:
            self.publish(device, dup=True)
        due = 0.0
        while not self.load.ended.is_set():
            if not self.in_flight and time.monotonic() >= due and not self.load.quiet.is_set():
                self.in_flight, due = f"{self.node}/{len(self.confirmed)}".encode(), time.monotonic() + self.tick
                self.publish(device, dup=False)
            if not device.raw.buffer and not select.select([device.raw.sock], [], [], self.tick)[0]:
                continue
            kind, flags, body = device.read()
            if kind == DISCONNECT:
                return
            if kind == PUBACK:
                assert int.from_bytes(body[2:3]) < FIRST_ERROR_CODE, f"a publish was refused: {body!r}"
                assert int.from_bytes(body[:2]) == len(self.confirmed) + 1, f"a PUBACK for another publish: {body!r}"
                self.confirmed.append(self.in_flight)
                self.in_flight = b""
            else:
                self.received.append(device.answer(kind, flags, body)[1].payload)

    def busy(self) -> bool:
        return bool(self.in_flight)

    def received_from(self, sender: "SessionClient") -> list[bytes]:
        """Without the repetitions that QoS 1 allows."""
        return [payload for payload in dict.fromkeys(self.received) if payload.startswith(f"{sender.node}/".encode())]
