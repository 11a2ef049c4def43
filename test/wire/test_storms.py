"""Many clients come at once, as after a restart: over TLS, and with a password whose check takes its time."""

from __future__ import annotations

import contextlib
import os
import signal
import ssl
import threading
import unittest
from typing import Any

from harness import Closed, RawClient, Server, Timeout, WireCase, connect_line, not_yet, server_binary, wait_until
from harness.certificates import client_context
from harness.tls_case import CA, TlsCase, tls

# Some 100 ms of a processor.
HASH = "$2b$11$troupetroupetroupetroe9Hje8hwQqn3h9sxGeKMoP0KX6Ow7ndu"
LOGIN = connect_line(user="u", **{"pass": "s3cret"}) + b"PING\r\n"
WRONG = connect_line(user="u", **{"pass": "secret"}) + b"PING\r\n"
USERS = f"authorization {{ users: [{{user: u, password: {HASH}}}] }}\n"
RSA = tls(certificate=CA.issue("rsa", key="rsa"))


def client_hello() -> bytes:
    outgoing = ssl.MemoryBIO()
    handshake = client_context(CA).wrap_bio(ssl.MemoryBIO(), outgoing, server_hostname="localhost")
    with contextlib.suppress(ssl.SSLWantReadError):
        handshake.do_handshake()
    return outgoing.read()


class Storm(TlsCase):
    config = RSA
    clients = 200

    def come_back(self, patience: float) -> None:
        """Tries until it is in, as client libraries do."""
        context = client_context(CA)
        while not self.over.is_set():
            c = RawClient(self.server.port, deadline=patience)
            try:
                c.read_info()
                c.start_tls(context).send(connect_line() + b"PING\r\n").expect("PONG\r\n")
                self.inside.append(c)
                return
            except (OSError, Closed, Timeout):
                c.close()
                self.over.wait(0.1)

    def test_all_come_in(self) -> None:
        self.inside: list[RawClient] = []
        self.over = threading.Event()
        patience = 5 if os.environ.get("WIRE_SANITIZED") else 1  # in step with the cost of a handshake
        threads = [threading.Thread(target=self.come_back, args=(patience,)) for _ in range(self.clients)]
        for thread in threads:
            thread.start()
        try:
            wait_until(lambda: len(self.inside) == self.clients, "all clients to be in", 30)
        finally:
            self.over.set()
            for thread in threads:
                thread.join()
            for c in self.inside:
                c.close()


class SlowLogins(WireCase):
    def log_in(self, login: bytes = LOGIN, **options: Any) -> RawClient:
        """Has sent all that it has to say."""
        c = self.raw(**options)
        c.read_info()
        return c.send(login)


@unittest.skipUnless(not_yet.is_troupe(server_binary()), "the Go server checks passwords of clients that have left")
class Leavers(SlowLogins):
    config = USERS + "reactors: 2\n"  # each has a thread for logins, which begins a check before its client can leave

    def test_their_passwords_are_not_checked(self) -> None:
        before = self.server.cpu_seconds()
        self.log_in(WRONG).wait_closed()
        one = self.server.cpu_seconds() - before
        count = 40
        for c in [self.log_in(WRONG) for _ in range(count)]:
            c.close()
        self.log_in().expect("PONG\r\n")
        self.assertLess(self.server.cpu_seconds() - before, count * one / 2)


class Stop(WireCase):
    serve = False

    def test_while_many_wait(self) -> None:
        server = Server(config=RSA + "allow_non_tls: true\n" + USERS)
        self.addCleanup(server.kill)
        hello = client_hello()
        for i in range(300):
            c = self.raw(server)
            c.read_info()
            c.send(hello if i % 10 else LOGIN)
        server.signal(signal.SIGTERM)
        self.assertEqual(server.wait_exit(), 0)


if __name__ == "__main__":
    unittest.main()
