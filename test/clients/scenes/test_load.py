"""Client libraries as slow readers and in a storm. Limits are small, so that a few megabytes exceed them."""

import signal
import time
import unittest

from driven import DRIVERS, PATIENCE, Driven
from harness import Server, WireCase, free_port, server_binary, wait_until
from harness.server import is_troupe
from harness.tls_case import CA, tls

HASH = "$2b$08$troupetroupetroupetroeNLzQ3o4XDdAwlDctMZtRDR7uSqH5q4K"  # of "s3cret"


@unittest.skipUnless(is_troupe(server_binary()), "the Go server closes these readers")
class Readers(WireCase):
    config = "max_pending: 16MB\n"
    monitor = True

    def driven(self, library: str) -> Driven:
        return Driven(self, library, f"nats://127.0.0.1:{self.server.port}")

    def tearDown(self) -> None:
        self.assertEqual(self.server.json("/varz")["slow_consumers"], 0)

    def test_of_their_own_messages(self) -> None:
        for library in DRIVERS:
            client = self.driven(library)
            client.do(*[f"count {library} 1000"] * 3, f"flood {library} 1000 16384")
            client.wait_for("counted", 3)

    def test_that_pause_again_and_again(self) -> None:
        """One publisher for all of them. They stand still until it is held, and for most of the time from then on.

        One that has caught up would end the wait for the others, were the policy `adaptive`."""
        self.server.reload(self.config + "slow_consumer_policy: pace\n")
        readers, publisher = [self.driven(library) for library in DRIVERS], self.driven(list(DRIVERS)[-1])

        def send_signal(number: int) -> None:
            for reader in readers:
                reader.process.send_signal(number)

        def read_a_little() -> bool:
            for number, seconds in ((signal.SIGCONT, 0.01), (signal.SIGSTOP, 0.04)):
                send_signal(number)
                time.sleep(seconds)
            return all(reader.said("counted") for reader in readers)

        for reader in readers:
            reader.do("count all 3000")
        send_signal(signal.SIGSTOP)
        publisher.begin("flood all 3000 16384")
        wait_until(lambda: any(c["pending_bytes"] > 12e6 for c in self.server.json("/connz")["connections"]), "a backlog")
        wait_until(read_a_little, "all messages", PATIENCE)


class Storm(WireCase):
    serve = False

    def test_all_come_back_with_tls_and_bcrypt(self) -> None:
        port, each = free_port(), 40
        config = tls() + f"authorization {{ user: u, password: '{HASH}' }}\n"
        first = Server(config=config, port=port)
        self.addCleanup(first.kill)
        crowds = [Driven(self, library, f"tls://u:s3cret@localhost:{port}", SSL_CERT_FILE=CA.file, NODE_EXTRA_CA_CERTS=CA.file)
                  for library in DRIVERS]
        for crowd in crowds:
            crowd.do(f"crowd {each - 1}")
        first.kill()
        second = self.start(config=config, port=port, monitor=True)
        for crowd in crowds:
            crowd.wait_for("reconnected", each)
        wait_until(lambda: second.json("/varz")["connections"] == each * len(crowds), "one connection for each")
