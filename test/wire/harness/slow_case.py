"""Base class of tests with a reader that takes far less than it is sent."""

import contextlib
import socket
import threading
from collections.abc import Callable

from .client import RawClient, msg, pub
from .server import Server, default_deadline, wait_until
from .status_case import StatusCase, problems

LIMITS = 'max_pending: 4MB\nwrite_deadline: "60s"\n'
BODY = b"x" * 4000


class SlowReaderCase(StatusCase):
    count = 5000  # messages that overflow `max_pending` and all sockets on the way

    def beside(self, client: RawClient, work: Callable[[threading.Event], object]) -> None:
        """Works with a client's socket on a thread, until the test ends."""
        over = threading.Event()

        def run() -> None:
            with contextlib.suppress(OSError):
                work(over)

        def end() -> None:
            over.set()
            with contextlib.suppress(OSError):
                client.sock.shutdown(socket.SHUT_RDWR)
            thread.join()

        client.sock.settimeout(None)
        thread = threading.Thread(target=run)
        thread.start()
        self.addCleanup(end)

    def subscribed(self, server: Server, subject: str, **options: object) -> RawClient:
        return self.client(server, **options).send(f"SUB {subject} 1\r\n").fence()

    def slow_reader(self, server: Server, subject: str, **options: object) -> RawClient:
        """Reads 0.8 MB a second at most, and never stops."""
        client = self.subscribed(server, subject, rcvbuf=65536, **options)

        def read(over: threading.Event) -> None:
            while not over.wait(0.02) and client.sock.recv(16384):
                pass

        self.beside(client, read)
        return client

    def drained(self, client: RawClient) -> None:
        def read(_: threading.Event) -> None:
            while client.sock.recv(1 << 20):
                pass

        self.beside(client, read)

    def flood(self, client: RawClient, subject: str, count: int = 10**9) -> None:
        """`{}` in the subject stands for the number of the message."""
        def send(_: threading.Event) -> None:
            for first in range(0, count, 50):
                client.sock.sendall(b"".join(pub(subject.format(n), BODY) for n in range(first, first + 50)))

        self.beside(client, send)

    def gets_all(self, client: RawClient, subject: str, count: int | None = None) -> None:
        for _ in range(count or self.count):
            self.assertEqual(client.read_op(), msg(subject, 1, BODY))

    def is_evicted(self, server: Server, reader: RawClient) -> None:
        """A publisher that waits is read again only when the reader has taken what was in flight, here at half its best pace."""
        page = f"/connz?cid={reader.info['client_id']}"
        deadline = default_deadline() + sum(row["pending_bytes"] for row in server.json(page)["connections"]) / 0.4e6
        closed, = wait_until(lambda: server.json(page + "&state=closed")["connections"], "the slow reader to be closed", deadline)
        self.assertEqual(closed["reason"], "Slow Consumer (Pending Bytes)")

    def holds(self, server: Server, reader: RawClient) -> str:
        """The publishers that the reader's problem names, once it has lagged for two seconds."""
        def reasons() -> list[str]:
            self.assertEqual(server.json("/varz")["slow_consumers"], 0, server.log()[-2000:])
            return [p["reason"] for p in problems(server, "client_lagging")
                    if p["cid"] == reader.info["client_id"] and "publishers that it holds" in p["reason"]]

        reason, = wait_until(reasons, "the slow reader to hold a publisher")
        self.assertEqual(server.json("/varz")["slow_consumers"], 0)
        return reason.split("publishers that it holds: ")[1]
