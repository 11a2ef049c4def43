"""Five failures. The dashboard's first screen has to name the cause of each, on a desktop and on a phone. The screenshots stay in
the folder of the binary, as ui-scene-*.png."""

import os
import pathlib
import shlex
import ssl
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "wire"))

from harness import Server, browser, free_port, pub, server_binary, wait_until  # noqa: E402
from harness.certificates import Authority, client_context  # noqa: E402
from harness.jetstream import Asker  # noqa: E402
from harness.status_case import LOGIN, USERS, StatusCase, problems  # noqa: E402

CONFIG = "server_name: shop-1\n" + USERS


class Scenes(StatusCase):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        browser.require()
        cls.page = cls.enterClassContext(browser.Browser(deadline=30))

    def tearDown(self) -> None:
        self.page.open("about:blank")
        self.assertEqual(self.page.events, [])

    def first_screen(self, server: Server, kind: str, *texts: str) -> None:
        card = f"[data-kind={kind}]"
        self.problem(server, kind)
        self.page.open(f"http://127.0.0.1:{server.monitor_port}/ui")
        for name, width, height in ("phone", 390, 844), ("desktop", 1280, 900):
            self.page.emulate(width, height)
            self.page.shows(card, "since", *texts)
            self.assertLess(self.page.value(f"document.querySelector('{card}').getBoundingClientRect().bottom"), height)
            self.assertLessEqual(self.page.value("document.documentElement.scrollWidth"), width)
            self.page.save(f"scene-{kind}-{name}")

    def test_a_consumer_that_does_not_read(self) -> None:
        server = self.start(config=CONFIG + 'write_deadline: "5m"', monitor=True)
        self.client(server, rcvbuf=4096, name="invoice-worker", **LOGIN).send("SUB orders.> 1\r\n").fence()
        self.client(server, name="checkout", **LOGIN).send(pub("orders.new", "x" * 100000) * 200).fence()
        self.first_screen(server, "client_lagging", '"invoice-worker" does not read', "MiB wait", "SHOP")
        self.page.follow("connection ")
        self.page.shows("#table", "orders.>")

    def test_a_wrong_password_in_a_loop(self) -> None:
        server = self.start(config=CONFIG, monitor=True)
        for _ in range(25):
            self.fail_login(server)
        self.first_screen(server, "login_failed", 'user "app"', "refused: 25", "password", '"billing" at 127.0.0.1')
        self.page.follow("closed connections")
        self.page.shows("#view", "Authentication Failure", "of 25")

    def test_a_link_that_flaps(self) -> None:
        address = f"127.0.0.1:{free_port()}"
        server = self.node([f"nats://{address}"], name="shop-1", cluster="pool_size: -1", monitor=True)
        for lost in range(4):
            peer = Server(config=f'server_name: shop-2\ncluster {{ name: west, listen: "{address}", pool_size: -1 }}')
            self.addCleanup(peer.kill)
            wait_until(lambda n=lost: [(x["state"], x["losses"]) for x in server.json("/statusz?links=1")["links"]] == [("up", n)], "the route")
            if lost < 3:
                self.joined(server, peer)  # only a route that the peer has confirmed can be lost
                peer.kill()
        self.first_screen(server, "link_lost", '"shop-2"', "lost: 3", "flaps", address)
        self.page.shows("#nodes", "shop-1", "shop-2\tok")
        self.page.follow("link shop-2")
        self.page.shows("#view", "Last error", "this server")

    def test_a_full_disk(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        disk = folder + "/disk"
        os.mkdir(disk)
        # In a mount namespace of its own, so that the disk ends with the server.
        on_small_disk = ["unshare", "-m", "sh", "-c", 'mount -t tmpfs -o size=48m tmpfs "$0" && exec "$@"', disk]
        if subprocess.run([*on_small_disk, "true"], capture_output=True).returncode:
            self.skipTest("a small disk needs root and mount namespaces")
        script = pathlib.Path(folder, "troupe")
        script.write_text(f'#!/bin/sh\nexec {shlex.join([*on_small_disk, server_binary()])} "$@"\n')
        script.chmod(0o755)
        server = self.start("-sd", disk, binary=str(script), config=CONFIG + "jetstream { max_file_store: 1GB }", monitor=True)
        a = Asker(self, server, **LOGIN)
        a.create("ORDERS", subjects=["orders.>"])
        self.assertTrue(any("error" in a.publish("orders.new", "x" * 500000) for _ in range(120)))
        self.first_screen(server, "stream_failed", '"ORDERS" cannot write', "no space left", "purge")
        self.page.follow("stream ORDERS")
        self.page.shows("dl", "orders.>")
        # The advice works.
        wait_until(lambda: a.api("STREAM.PURGE.ORDERS").get("success"), "the purge")
        wait_until(lambda: "error" not in a.publish("orders.new", "x") and not problems(server, "stream_failed"), "room")

    def test_an_expired_certificate(self) -> None:
        ca = Authority()
        certificate = ca.issue("shop", days=-1)
        server = self.start(config=CONFIG + f"tls {{ {certificate.config} }}", monitor=True)
        c = self.raw(server)
        c.read_info()
        with self.assertRaises(ssl.SSLCertVerificationError):
            client_context(ca).wrap_socket(c.sock, server_hostname="localhost")
        self.problem(server, "tls_failed")
        self.first_screen(server, "certificate_expired", "has expired", certificate.cert, "troupe reload")


if __name__ == "__main__":
    unittest.main()
