"""Accounts over two servers: what one exports and another imports, wherever their clients are."""

import json
import unittest

from harness import server_binary, wait_until
from harness.client import RawClient
from harness.cluster_case import ClusterCase
from harness.peer import go_server

ACCOUNTS = """accounts {
  $SYS { users: [{user: sys, password: pw}] }
  OWNER { users: [{user: owner, password: pw}]
    exports: [{stream: "news.>"}, {service: "ask.>", latency: {sampling: 100, subject: "measured"}}] }
  GUEST { users: [{user: guest, password: pw}]
    imports: [{stream: {account: OWNER, subject: "news.>"}, prefix: "from"}, {service: {account: OWNER, subject: "ask.it"}, to: "please"}] }
}
"""


class Accounts(ClusterCase):
    """Whoever imports is at the first server, whoever exports at the second, and the other way round."""

    def binaries(self) -> tuple[str, str]:
        return server_binary(), server_binary()

    def pairs(self) -> list[tuple[RawClient, RawClient]]:
        one, two = self.binaries()
        seed = self.node(more=ACCOUNTS, binary=one)
        servers = seed, self.node([seed], more=ACCOUNTS, binary=two)
        admins = [self.client(server, user="sys", **{"pass": "pw"}) for server in servers]
        found = []
        for at in (0, 1):
            owner = self.client(servers[1 - at], user="owner", **{"pass": "pw"}, headers=True, no_responders=True)
            near = self.client(servers[at], user="owner", **{"pass": "pw"})
            guest = self.client(servers[at], user="guest", **{"pass": "pw"}, headers=True, no_responders=True)
            far = self.client(servers[1 - at], user="guest", **{"pass": "pw"})
            self.reaches(near, owner, f"met.{at}")
            self.reaches(owner, near, f"met.{at}")
            self.reaches(far, guest, f"met.{at}")
            self.reaches(guest, far, f"met.{at}")
            self.reaches(admins[at], admins[1 - at], f"met.{at}")
            found.append((owner, guest))
        return found

    def test_streams(self) -> None:
        for owner, guest in self.pairs():
            guest.send("SUB from.news.* 1\r\n").fence()

            def came(owner: RawClient = owner, guest: RawClient = guest) -> bytes:
                owner.send("PUB news.today 2\r\nhi\r\n").fence()
                return b"".join(guest.read_to_fence())

            self.assertIn(b"MSG from.news.today 1 2\r\nhi\r\n", wait_until(came, "the news"))

    def test_services(self) -> None:
        for owner, guest in self.pairs():
            owner.send("SUB ask.* 1\r\nSUB measured 2\r\n").fence()
            guest.send("SUB inbox 7\r\n").fence()

            def asked(owner: RawClient = owner, guest: RawClient = guest) -> list[bytes]:
                guest.send("PUB please inbox 2\r\nhi\r\n").read_to_fence()  # "nobody is there", until the interest has come
                return [op for op in owner.read_to_fence() if op.startswith((b"MSG ask.it", b"HMSG ask.it"))]

            request = wait_until(asked, "the question")[-1]
            reply = request.split(b"\r\n")[0].split()[3].decode()
            guest.read_to_fence()  # "nobody is there", from before the servers knew better
            owner.send(f"PUB {reply} 3\r\nyes\r\n")
            guest.expect("MSG inbox 7 3\r\nyes\r\n")
            measured = wait_until(lambda owner=owner: [op for op in owner.read_to_fence() if b'"status":200' in op], "the latency")
            event = json.loads(measured[-1].split(b"\r\n", 1)[1])
            self.assertEqual(event["requestor"]["acc"], "GUEST")
            self.assertEqual((event["responder"]["acc"], event["responder"]["id"]), ("OWNER", owner.info["client_id"]))
            self.assertGreater(event["total"], event["service"])


class LatencyParts(ClusterCase):
    """The responder's server is scripted."""

    def test_in_either_order_malformed_or_missing(self) -> None:
        server = self.node(more=ACCOUNTS)
        owner, guest = (self.client(server, user=name, **{"pass": "pw"}) for name in ("owner", "guest"))
        owner.send("SUB measured 1\r\n").fence()
        peer = self.route_peer(server).join()
        peer.wire.send("RS+ OWNER ask.it\r\n")
        peer.lines_to_fence()
        guest.send("SUB inbox 1\r\n")
        good = {"service": 7, "responder": {"name": "far", "rtt": 1}}
        absurd = {"service": 2**63 - 1, "responder": {"name": "far", "rtt": 2**63 - 1}}
        for part, order, responder in ((good, 1, "far"), (good, -1, "far"), (absurd, 1, "far"), ([], 1, None)):
            guest.send("PUB please inbox 0\r\n\r\n")
            reply = peer.line_with("HMSG OWNER ask.it")[3]
            body = json.dumps({"account": "OWNER", "req_id": reply, "m2": part})
            for line in (f"OWNER {reply} 1\r\nx", f"$SYS $SYS.LATENCY.M2.{reply.split('.')[-2]} {len(body)}\r\n{body}")[::order]:
                peer.wire.send(f"RMSG {line}\r\n")
                peer.lines_to_fence()
            event = json.loads(owner.read_op().split(b"\r\n", 1)[1])
            self.assertEqual((event["status"], event.get("responder", {}).get("name")), (200, responder))
            self.assertTrue(0 <= event["service"] + event["system"] <= event["total"] < 60e9, event)
            if part is good:
                self.assertEqual(event["service"], 7)


@unittest.skipIf(go_server() is None, "no Go server: set NATS_SERVER, or have apt-get download Debian's")
class WithGoServer(Accounts):
    def binaries(self) -> tuple[str, str]:
        return server_binary(), go_server() or ""


if __name__ == "__main__":
    unittest.main()
