"""A server with roles and a monitoring login, and one Chromium for all tests of a class."""

import json
import unittest
from typing import Any

from . import browser
from .case import WireCase
from .jetstream import Asker
from .server import Server, is_troupe, server_binary

ADMIN = {"user": "admin", "pass": "p"}


def shop(monitoring: str = "", issuers: str = "") -> str:
    return """jetstream: enabled
    identity {
      roles {
        ops { monitor: true, publish: "s.eu.>", streams { "*" { manage: true } }, buckets { "*" { manage: true } } }
        europe { streams { S { read: ["s.eu.>", "s.uk.>"], consumers: [C] }, DEAD { read: ">" } }, buckets { "pri*" { read: "eu.>" } } }
      }
      monitoring { login: true\n""" + monitoring + "}\n" + issuers + """
    }
    accounts { SHOP { jetstream: enabled, users: [
      {user: admin, password: p}, {user: olga, password: p, roles: [ops]}, {user: erik, password: p, roles: [europe]}] } }
    """


class ConsolePageCase(WireCase):
    serve = False

    @classmethod
    def setUpClass(cls) -> None:
        if not is_troupe(server_binary()):
            raise unittest.SkipTest("the Go server has no dashboard")
        browser.require()
        super().setUpClass()
        cls.page = cls.enterClassContext(browser.Browser())

    def setUp(self) -> None:
        self.page.emulate(1280, 900)
        self.page.events.clear()

    def tearDown(self) -> None:
        self.page.open("about:blank")
        # Chromium logs each 401 too.
        self.assertEqual([e for e in self.page.events if e["params"].get("entry", {}).get("source") not in ("network", "recommendation")], [])

    def use(self, server: Server) -> None:
        self.node, self.url = server, f"http://127.0.0.1:{server.monitor_port}/ui"
        self.a = Asker(self, server, **ADMIN)

    def boot(self, config: str = "") -> None:
        self.use(self.start("-sd", "{dir}", config=config or shop(), monitor=True))
        self.a.create("S", subjects=["s.>"])

    def consumer(self, **config: Any) -> None:
        config = {"durable_name": "C", "ack_policy": "explicit", **config}
        self.assertNotIn("error", self.a.api("CONSUMER.CREATE.S.C", {"stream_name": "S", "config": config}))

    def log_in(self, user: str, view: str = "", account: str = "SHOP") -> None:
        self.page.value("location.protocol === 'http:' && sessionStorage.clear()")
        self.page.open("about:blank")
        self.page.open(f"{self.url}#{view}")
        self.page.submit(user=user, password="p")
        self.page.shows("#user", user, account)

    def go(self, view: str) -> None:
        self.page.value(f"location.hash = {json.dumps(view)}")

    def lists(self, *cells: object) -> None:
        """Waits until these are the first column."""
        wanted = ",".join(map(str, cells))
        self.page.wait(f"[...document.querySelectorAll('#table td:first-child')].map((td) => td.innerText).join() === {json.dumps(wanted)}", wanted)

    def confirm(self, verb: str, *texts: str) -> None:
        self.page.follow(verb)
        self.page.shows("dialog", *texts)
        self.page.follow(verb)

    def dismiss(self) -> None:
        """The focus of a dialog is on the button that closes it."""
        self.page.press("Enter")
        self.page.wait("!document.querySelector('dialog')", "no dialog")

    def text(self) -> str:
        return str(self.page.value("document.body.innerText"))

    def messages(self, stream: str = "S") -> int:
        return int(self.a.api(f"STREAM.INFO.{stream}")["state"]["messages"])
