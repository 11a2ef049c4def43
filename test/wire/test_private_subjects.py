"""$NRG.T.> belongs to replication: no client and no leaf node sends or gets it, by any detour.

A route that is spoken by hand stands for another node: it wants these subjects, and sends them."""

import json

from harness import hpub, pub, wait_until
from harness.client import RawClient
from harness.jetstream import Asker, header
from harness.leaf_case import LeafCase, LeafPeer, troupe_only
from harness.status_case import problems

PRIVATE = "$NRG.T.node.0"
ACCOUNTS = """
jetstream: enabled
accounts {
  A { users: [{user: a, password: pw}], jetstream: enabled
      mappings: { "mapped": "$NRG.T.node.0" }
      exports: [{stream: ">"}, {service: "$NRG.T.>"}] }
  B { users: [{user: b, password: pw}]
      imports: [{stream: {account: A, subject: ">"}, prefix: a},
                {service: {account: A, subject: "$NRG.T.node.0"}, to: call}] }
  SYS { users: [{user: sys, password: pw}] }
}
system_account: SYS
"""


def denied(what: str, subject: str = PRIVATE) -> str:
    return f"-ERR 'Permissions Violation for {what} \"{subject}\"'\r\n"


def to_fence(wire: RawClient) -> bytes:
    wire.send("PING\r\n")
    return b"".join(iter(wire.read_line, b"PONG\r\n"))


@troupe_only
class Guards(LeafCase):
    def setUp(self) -> None:
        self.target = self.hub(more=ACCOUNTS + self.cluster("west"))
        self.peer = self.route_peer(self.target).join(go="troupe 1", troupe_jetstream="off")
        for account in ("A", "SYS"):
            self.peer.wire.send(f"RS+ {account} $NRG.T.>\r\nRS+ {account} end\r\n")
        self.peer.lines_to_fence()

    def leaf(self, user: str) -> LeafPeer:
        return self.leaf_peer(self.target).join(user=user, **{"pass": "pw"})

    def nothing_left(self, sender: RawClient) -> None:
        """The route gets this client's `end`, and no private message before it but the node's own beats."""
        sender.send(pub("end"))
        while (words := self.peer.next_line().split())[:3:2] != [b"RMSG", b"end"]:
            if words[:1] in ([b"RMSG"], [b"HMSG"], [b"LMSG"]) and not (words[1] == b"SYS" and words[2].startswith(b"$NRG.T.beat.")):
                self.assertFalse([word for word in words[2:4] if word.startswith(b"$NRG.T.")], words)

    def test_clients_are_refused(self) -> None:
        for name in ("a", "sys"):
            c = self.user(self.target, name)
            c.send(pub(PRIVATE)).expect(denied("Publish to"))
            c.send(pub("$JS.API.INFO", "", PRIVATE)).expect(denied("Publish with Reply of"))
            c.send(hpub("x", header(Nats_Trace_Dest=PRIVATE))).expect(denied("Publish to"))
            for subject in (PRIVATE, "$NRG.T.>"):
                c.send(f"SUB {subject} 1\r\n").expect(denied("Subscription to", subject))
            self.nothing_left(c)

    def test_a_mapping_and_an_imported_service_lead_nowhere(self) -> None:
        a, b = self.user(self.target, "a"), self.user(self.target, "b")
        a.send(pub("mapped")).expect(denied("Publish to"))
        b.send("SUB inbox 1\r\n").send(pub("call", "", "inbox"))
        self.assertIn(b"NATS/1.0 503", b.read_op())
        self.nothing_left(a)

    def test_a_snapshot_of_a_client_reaches_no_command(self) -> None:
        api, a = Asker(self, self.target, user="a", **{"pass": "pw"}), self.user(self.target, "a")
        api.create("S")
        a.send("SUB $JS.EVENT.ADVISORY.STREAM.SNAPSHOT_COMPLETE.S 1\r\n").fence()
        self.peer.wire.send("RS+ A $NRG.T.O.chunks\r\n")
        api.api("STREAM.SNAPSHOT.S", {"deliver_subject": "$NRG.T.O.chunks"})
        a.read_op()
        self.nothing_left(a)

    def test_wildcards_groups_imports_and_streams_get_nothing(self) -> None:
        api = Asker(self, self.target, user="a", **{"pass": "pw"})
        api.create("ALL", subjects=[">"], no_ack=True)
        filters = (">", "*.*.*.*", "$NRG.>", "$NRG.*.node.0", "*.T.>", "> group")
        clients = {name: self.user(self.target, name) for name in ("a", "sys", "b")}
        for c in clients.values():
            c.send("".join(f"SUB {one} {sid}\r\n" for sid, one in enumerate(filters))).fence()
        clients["b"].send("SUB a.$NRG.T.> import\r\n").fence()
        for account in ("A", "SYS"):
            self.peer.wire.send(f"RMSG {account} {PRIVATE} | group 6\r\nsecret\r\nRMSG {account} $NRG.U.node.0 4\r\nopen\r\n")
        self.peer.lines_to_fence()
        for c in clients.values():
            while b"open" not in (op := c.read_op()):
                self.assertNotIn(b"secret", op)
        self.assertEqual(api.api("STREAM.INFO.ALL", {"subjects_filter": "$NRG.>"})["state"]["subjects"], {"$NRG.U.node.0": 1})

    def test_the_server_publishes_nothing_there_for_a_client(self) -> None:
        api = Asker(self, self.target, user="a", **{"pass": "pw"})
        api.create("S", subjects=["s"], republish={"src": "s", "dest": PRIVATE})
        self.peer.wire.send(f"RS+ A {PRIVATE}\r\n")  # a push consumer awaits literal interest
        self.peer.lines_to_fence()
        for name, to in (("private", PRIVATE), ("open", "push")):
            api.api(f"CONSUMER.CREATE.S.{name}", {"stream_name": "S", "config": {"durable_name": name, "deliver_subject": to}})
        api.c.send("SUB push 2\r\n").send(pub("s", "stored"))
        self.assertIn(b"stored", api.c.read_op())
        # Replies that no session has judged.
        self.peer.wire.send(f"RMSG A s {PRIVATE} 4\r\nnext\r\nRMSG A $JS.API.INFO {PRIVATE} 0\r\n\r\n")
        self.assertIn(b"next", api.c.read_op())
        self.assertEqual(api.api("INFO")["streams"], 1)
        self.nothing_left(api.c)

    def test_the_clients_of_a_nats_server_neither_get_nor_send(self) -> None:
        go = self.route_peer(self.target).join()
        go.wire.send("RS+ SYS $NRG.T.>\r\n")
        go.lines_to_fence()
        received = []
        watcher = self.user(self.target, "a").send("SUB end 1\r\n").fence()
        for peer in (go, self.peer):
            peer.wire.send(f"RMSG A {PRIVATE} 0\r\n\r\nRMSG A end 0\r\n\r\n")
            watcher.read_op()
            received.append(next(r["in_msgs"] for r in self.target.json("/routez")["routes"] if r["remote_name"] == peer.name))
        self.assertEqual(received, [1, 2])
        self.peer.lines_to_fence()
        self.peer.line_with("RMSG SYS $NRG.T.beat.")
        self.assertEqual([line for line in go.lines_to_fence() if line.startswith(b"RMSG SYS $NRG.T.")], [])

    def test_a_leaf_connection_sends_nothing(self) -> None:
        for name in ("a", "sys"):
            leaf = self.leaf(name).send(f"LMSG {PRIVATE} 0\r\n\r\nLMSG mapped 0\r\n\r\n")
            to_fence(leaf)
            self.nothing_left(self.user(self.target, name))

    def test_a_leaf_connection_gets_nothing(self) -> None:
        for name, account in (("a", "A"), ("sys", "SYS")):
            leaf = self.leaf(name).send(f"LS+ >\r\nLS+ {PRIVATE}\r\nLS+ $NRG.T.>\r\n")
            heard = to_fence(leaf)
            self.peer.wire.send(f"RMSG {account} {PRIVATE} 0\r\n\r\nRMSG {account} last 0\r\n\r\n")
            while not (line := leaf.read_line()).startswith(b"LMSG last"):
                heard += line
            self.assertNotIn(b"$NRG.T.", heard)
            self.assertNotIn(b"$NRG.T.", b"".join(self.peer.lines_to_fence()))

    def test_statusz_shows_a_malformed_beat_and_a_twin(self) -> None:
        while not (words := self.peer.next_line().split())[2:3] or not words[2].startswith(b"$NRG.T.beat."):
            pass
        own = json.loads(self.peer.next_line())
        for beat, kind, reason in (("{", "replication_refused", "a malformed beat"),
                                   (json.dumps({**own, "start": 2, "name": "twin"}), "duplicate_server", '"twin"')):
            self.assertEqual(problems(self.target, kind), [])
            self.peer.wire.send(f"RMSG SYS {words[2].decode()} {len(beat)}\r\n{beat}\r\n")
            (found,) = wait_until(lambda kind=kind: problems(self.target, kind), kind)
            self.assertIn(reason, found["reason"])
            self.assertEqual(found["count"], 1)
