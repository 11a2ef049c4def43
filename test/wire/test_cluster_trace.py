"""Messages that ask for a trace and pass between servers: each server tells its part, whichever kind it is."""

import json
import unittest
from typing import Any

from harness import hpub, server_binary, wait_until
from harness.client import RawClient
from harness.cluster_case import ClusterCase, cluster_url
from harness.peer import recent_go_server
from harness.route_peer import RoutePeer

CLIENT, ROUTE = 0, 1


def traced(subject: str, *lines: str, dest: str = "traces", body: str = "hi") -> bytes:
    headers = "".join(f"{line}\r\n" for line in (f"Nats-Trace-Dest: {dest}", *lines))
    return hpub(subject, f"NATS/1.0\r\n{headers}\r\n", body)


def event_of(op: bytes) -> Any:
    return json.loads(op.split(b"\r\n", 1)[1])


class Behaviour:
    """The same for clusters of every mix: `binaries` says which server is which."""

    def pair(self) -> tuple[RawClient, RawClient, RawClient]:
        """Who publishes, who gets it at the other server, and who gets the events, at the first."""
        one, two = self.binaries()
        self.seed = self.node(binary=one)
        self.other = self.node([self.seed], binary=two)
        sender, receiver, watcher = (self.client(server, headers=True, no_responders=True)
                                     for server in (self.seed, self.other, self.seed))
        watcher.send("SUB traces 1\r\n").fence()
        receiver.send("SUB far.* 1\r\n").fence()
        self.reaches(receiver, watcher, "watcher.known")
        self.reaches(sender, receiver, "receiver.known")
        return sender, receiver, watcher

    def events(self, watcher: RawClient, count: int) -> list:
        """So many, those of the publisher's server first."""
        found = [event_of(watcher.read_op()) for _ in range(count)]
        return sorted(found, key=lambda event: event["request"]["header"].get("Nats-Trace-Hop", [""]))

    def test_both_servers_tell(self) -> None:
        sender, receiver, watcher = self.pair()
        sender.send(traced("far.away"))
        here, there = self.events(watcher, 2)
        self.assertEqual(here["hops"], 1)
        self.assertNotIn("Nats-Trace-Hop", here["request"]["header"])
        self.assertEqual([e["type"] for e in here["events"]], ["in", "eg"])
        way = here["events"][1]
        self.assertEqual((way["kind"], way["name"], way["hop"]), (ROUTE, there["server"]["name"], "1"))
        self.assertNotIn("error", way)
        self.assertNotIn("hops", there)
        self.assertEqual(there["request"]["header"], {"Nats-Trace-Dest": ["traces"], "Nats-Trace-Hop": ["1"]})
        came, went = there["events"]
        self.assertEqual((came["type"], came["kind"], came["name"], came["acc"], came["subj"]),
                         ("in", ROUTE, here["server"]["name"], "$G", "far.away"))
        self.assertEqual((went["type"], went["kind"], went["sub"]), ("eg", CLIENT, "far.*"))
        got, = receiver.read_to_fence()
        self.assertTrue(got.startswith(b"HMSG far.away 1 "))
        self.assertIn(b"Nats-Trace-Hop: 1\r\n", got)

    def test_only_traced(self) -> None:
        sender, receiver, watcher = self.pair()
        sender.send(traced("far.away", "Nats-Trace-Only: true"))
        _, there = self.events(watcher, 2)
        self.assertEqual([e["type"] for e in there["events"]], ["in", "eg"])
        self.assertEqual(receiver.read_to_fence(), [])

    def test_each_way_has_a_number(self) -> None:
        sender, receiver, watcher = self.pair()
        third = self.client(self.node([self.seed], binary=self.binaries()[1]))
        third.send("SUB far.> 1\r\n").fence()
        self.reaches(sender, third, "third.known")
        self.reaches(third, watcher, "watcher.known")
        sender.send(traced("far.away"))
        here, *others = self.events(watcher, 3)
        self.assertEqual(here["hops"], 2)
        self.assertEqual([event["request"]["header"]["Nats-Trace-Hop"] for event in others], [["1"], ["2"]])
        names = {e["hop"]: e["name"] for e in here["events"] if e["type"] == "eg"}
        self.assertEqual([event["server"]["name"] for event in others], [names["1"], names["2"]])
        receiver.read_op()


class Imports:
    """A request to a service of another account, whose responder is at another server."""

    accounts = """accounts {
      OWNER { users: [{user: owner, password: pw}], exports: [{service: "ask", allow_trace: true}] }
      GUEST { users: [{user: guest, password: pw}], imports: [{service: {account: OWNER, subject: "ask"}}] }
    }
    """

    def test_a_trace_comes_back_over_an_import(self) -> None:
        one, two = self.binaries()
        seed = self.node(binary=one, more=self.accounts)
        other = self.node([seed], binary=two, more=self.accounts)
        login = {"headers": True, "no_responders": True, "pass": "pw"}
        guest, watcher = (self.client(seed, user="guest", **login) for _ in range(2))
        near, owner = (self.client(server, user="owner", **login) for server in (seed, other))
        watcher.send("SUB traces 1\r\n").fence()
        owner.send("SUB ask 1\r\n").fence()
        self.reaches(near, owner, "owner.known")
        self.reaches(owner, near, "near.known")
        guest.send(traced("ask"))
        here, there = sorted((event_of(watcher.read_op()) for _ in range(2)), key=lambda e: e["events"][0]["kind"])
        self.assertEqual([e["type"] for e in here["events"]], ["in", "si", "eg"])
        self.assertEqual((there["events"][0]["acc"], there["events"][1]["kind"]), ("OWNER", CLIENT))


class Own(Behaviour, Imports, ClusterCase):
    def binaries(self) -> tuple[str, str]:
        return server_binary(), server_binary()


class ByHand(ClusterCase):
    """A peer spoken by hand: what this server makes of headers that no client of its own has sent."""

    def setUp(self) -> None:
        self.one = self.node()
        self.client_here = self.client(self.one, headers=True)

    def peer(self, **info: Any) -> RoutePeer:
        peer = RoutePeer(int(cluster_url(self.one).rsplit(":", 1)[1]), name="mock").join(**info)
        self.addCleanup(peer.close)
        return peer

    def routed(self, subject: str, headers: str, body: str = "hi") -> bytes:
        block = f"NATS/1.0\r\n{headers}\r\n"
        return f"HMSG $G {subject} {len(block)} {len(block) + len(body)}\r\n{block}{body}\r\n".encode()

    def test_a_server_that_traces_nothing(self) -> None:
        peer = self.peer(proto=2)
        peer.wire.send("RS+ $G there\r\n")
        self.client_here.send("SUB traces 1\r\n").fence()
        wait_until(lambda: self.one_event(traced("there")), "the peer's interest")

    def one_event(self, message: bytes) -> bool:
        event = event_of(self.client_here.send(message).read_op())
        if len(event["events"]) == 1:
            return False  # nobody was there yet
        self.assertIn("Message delivered but remote does not support message tracing", event["events"][1]["error"])
        event = event_of(self.client_here.send(traced("there", "Nats-Trace-Only: true")).read_op())
        self.assertEqual(event["events"][1]["error"], "Not delivered because remote does not support message tracing")
        return True

    def test_events_go_where_clients_may_publish_and_nowhere_else(self) -> None:
        """Attack case 26: a header that makes the server publish."""
        peer = self.peer(proto=3)
        self.client_here.send("SUB > 1\r\n").fence()
        for dest in ("$NRG.x", "_GR_.a.b.c", "$GR.a.b"):
            peer.wire.send(self.routed("here", f"Nats-Trace-Dest: {dest}\r\n"))
        for dest in ("a..b", "a.*", "trace disabled"):
            peer.wire.send(self.routed("here", f"Nats-Trace-Dest: {dest}\r\n"))
            self.assertTrue(self.client_here.read_op().startswith(b"HMSG here 1 "))
        peer.wire.send("RMSG $G last 0\r\n\r\n")
        self.client_here.expect("MSG last 1 0\r\n\r\n")


@unittest.skipIf(recent_go_server() is None, "no recent Go server: set NATS_SERVER or install Go")
class BesideGo(Behaviour, Imports, ClusterCase):
    def binaries(self) -> tuple[str, str]:
        return server_binary(), recent_go_server()


@unittest.skipIf(recent_go_server() is None, "no recent Go server: set NATS_SERVER or install Go")
class AtGo(Behaviour, Imports, ClusterCase):
    def binaries(self) -> tuple[str, str]:
        return recent_go_server(), server_binary()


if __name__ == "__main__":
    unittest.main()
