"""The proxies before route ports: each fault concerns one link only, and what a link held back still comes."""

import os
import socket
import sys
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from tools import TREE, wait_until

sys.path.insert(0, f"{TREE}/deploy/lib")

from faults.proxy import Proxies  # noqa: E402
from faults.scenario import Fault  # noqa: E402
from local_process import free_port  # noqa: E402


class Links(unittest.TestCase):
    """This process dials as the node n1; an echo behind the proxy is n2."""

    def setUp(self) -> None:
        self.echo = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(self.echo.close)
        self.heard: list[bytes] = []  # by the echo
        threading.Thread(target=self.serve, daemon=True).start()
        self.proxies = Proxies(lambda: {os.getpid(): "n1"})
        self.addCleanup(self.proxies.close)
        self.port = free_port()
        self.open()
        self.client = self.dial()

    def open(self) -> None:
        self.proxies.open("n2", self.port, self.echo.getsockname()[1])

    def serve(self) -> None:
        def answer(peer: socket.socket) -> None:
            with peer:
                while data := peer.recv(65536):
                    self.heard.append(data)
                    peer.sendall(data)

        try:
            while True:
                threading.Thread(target=answer, args=[self.echo.accept()[0]], daemon=True).start()
        except OSError:
            pass

    def dial(self) -> socket.socket:
        client = socket.create_connection(("127.0.0.1", self.port), timeout=10)
        self.addCleanup(client.close)
        return client

    def said(self, client: socket.socket, data: bytes = b"hello") -> float:
        """How long the echo took."""
        began = time.monotonic()
        client.sendall(data)
        got = b""
        while len(got) < len(data):
            more = client.recv(65536)
            if not more:
                raise ConnectionResetError
            got += more
        self.assertEqual(got, data)
        return time.monotonic() - began

    def fault(self, kind: str, **more: float) -> None:
        self.proxies.apply([("n1", "n2")], Fault(kind, ("n1", "n2"), 0, **more))

    def heal(self) -> None:
        self.proxies.apply([("n1", "n2")], None)

    def test_cut(self) -> None:
        self.said(self.client)
        self.fault("cut")
        with self.assertRaises(ConnectionError):
            self.said(self.client)
        with self.assertRaises(ConnectionRefusedError):
            self.dial()
        self.heal()
        self.said(self.dial())

    def test_silence(self) -> None:
        self.said(self.client)
        self.fault("silence")
        self.client.sendall(b"held")
        self.client.settimeout(0.1)
        with self.assertRaises(TimeoutError):
            self.client.recv(10)
        self.heal()
        self.client.settimeout(10)
        self.assertEqual(self.client.recv(10), b"held")

    def assert_held(self, client: socket.socket) -> None:
        client.sendall(b"held")
        client.settimeout(0.2)
        with self.assertRaises(TimeoutError):
            client.recv(10)
        client.settimeout(10)

    def test_silence_in_one_direction(self) -> None:
        self.said(self.client)
        for kind in ("mute", "deafen"):
            self.heard.clear()
            self.fault(kind)
            self.assert_held(self.client)
            if kind == "mute":
                self.assertEqual(self.heard, [])
            else:
                wait_until(lambda: self.heard == [b"held"], "the open direction")
            self.heal()
            self.assertEqual(self.client.recv(10), b"held")

    def test_a_frozen_machine_neither_answers_nor_refuses(self) -> None:
        self.said(self.client)
        self.fault("freeze")
        clients = [self.client, self.dial()]
        for client in clients:
            self.assert_held(client)
        self.assertEqual(self.heard, [b"hello"])
        self.heal()
        self.assertEqual([client.recv(10) for client in clients], [b"held", b"held"])

    def test_delay_and_slow(self) -> None:
        self.fault("delay", delay=0.1)
        self.assertGreaterEqual(self.said(self.client), 0.2)  # there and back
        self.fault("slow", rate=100_000.0)
        self.assertGreaterEqual(self.said(self.client, b"x" * 20_000), 0.2)

    def test_connections_share_a_slow_link(self) -> None:
        self.fault("slow", rate=100_000.0)
        began = time.monotonic()
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda client: self.said(client, b"x" * 20_000), [self.dial() for _ in range(4)]))
        self.assertGreaterEqual(time.monotonic() - began, 0.8)

    def test_another_link(self) -> None:
        """It neither loses its connection nor is it refused one that it needs."""
        self.proxies.open("n1", free_port(), self.echo.getsockname()[1])
        self.proxies.apply([("n3", "n2")], Fault("cut", ("n3", "n2"), 0))
        self.said(self.client)
        self.client.close()
        wait_until(self.dialled, "a connection of its own")

    def dialled(self) -> bool:
        try:
            self.said(self.dial())
            return True
        except ConnectionRefusedError:
            return False

    def test_nobody_listens(self) -> None:
        self.proxies.refuse("n2")
        with self.assertRaises(ConnectionRefusedError):
            self.dial()
        self.open()
        self.said(self.dial())

    def test_an_end_is_passed_on(self) -> None:
        self.said(self.client)
        self.client.shutdown(socket.SHUT_WR)
        wait_until(lambda: self.gone(), "the end of the connection")

    def gone(self) -> bool:
        try:
            return self.client.recv(10) == b""
        except ConnectionResetError:
            return True


if __name__ == "__main__":
    unittest.main()
