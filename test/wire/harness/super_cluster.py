"""The behaviour of a super-cluster, for any mix of servers: west has two servers, east has two and a leaf node."""

import json
from typing import Any

from . import hmsg, hpub, msg, pub
from .client import RawClient
from .gateway_case import ACCOUNTS, GatewayCase, Member
from .server import Server, wait_until

GATEWAY = 2  # the kind of a connection in traces


def body_of(op: bytes) -> Any:
    return json.loads(op[op.index(b"\r\n{"):])


class SuperCluster(GatewayCase):
    """`check_all` runs each scenario_* on one set of servers, since starting them takes longer than the scenarios."""

    def check_all(self, west: str | None, east: str | None, *, second: str | None = None, without: str = "") -> None:
        """`second`: the other server of west. The first server of each cluster takes the inbound connections of the first."""
        self.east = self.member("east", more=ACCOUNTS, binary=east, routes=[])
        self.east2 = self.member("east", more=ACCOUNTS + '\nleafnodes { listen: "127.0.0.1:-1" }', binary=east, routes=[self.east])
        self.west = self.member("west", [self.east], more=ACCOUNTS, binary=west, routes=[])
        self.west2 = self.member("west", more=ACCOUNTS, binary=second or west, routes=[self.west])
        self.members: list[Member] = [self.west, self.west2, self.east, self.east2]
        self.joined(*self.members)
        for name in dir(self):
            if name.startswith("scenario_") and name != without:
                with self.subTest(name):
                    getattr(self, name)()

    def subscriber(self, server: Server, subject: str, sender: RawClient, user: str = "a") -> RawClient:
        """A client whose subscription, with the sid 1, is known to the sender's server."""
        client = self.login(server, user).send(f"SUB {subject} 1\r\n")
        self.reaches(sender, client, self.fresh("known"))
        return client

    def count(self, sender: RawClient, subject: str, *receivers: RawClient) -> list[int]:
        """How many of 100 messages each receiver gets."""
        for receiver in receivers:
            receiver.send(f"SUB end.{subject} end\r\n")
            self.reaches(sender, receiver, self.fresh("counted"))
        sender.send(pub(subject) * 100 + pub(f"end.{subject}"))
        return [len(list(iter(receiver.read_op, msg(f"end.{subject}", "end")))) for receiver in receivers]

    def scenario_each_subscription_gets_a_message_once(self) -> None:
        receivers = [self.login(server).send("SUB once.* 1\r\nSUB once.x 2\r\n") for server in self.members]
        self.assertEqual(self.count(self.login(self.west), "once.x", *receivers), [200] * 4)

    def scenario_headers_and_large_payloads(self) -> None:
        sender, headers, body = self.login(self.west), "NATS/1.0\r\nA: b\r\n\r\n", b"x" * 500_000
        receiver = self.subscriber(self.east2, "large", sender)
        sender.send(hpub("large", headers, body))
        receiver.expect(hmsg("large", 1, headers, body))

    def scenario_no_responders(self) -> None:
        self.assertIn(b"NATS/1.0 503", self.login(self.west).send(b"SUB none 1\r\n" + pub("nobody", reply="none")).read_op())

    def scenario_queue_groups_prefer_the_own_cluster(self) -> None:
        sender = self.login(self.west)
        near, far, far2 = (self.login(server).send("SUB work q 1\r\n") for server in (self.west2, self.east, self.east2))
        other = self.login(self.east2).send("SUB work other 1\r\n")
        self.assertEqual(self.count(sender, "work", near, far, far2, other), [100, 0, 0, 100])
        near.send("UNSUB 1\r\n")
        self.assertEqual(sum(self.count(sender, "work", near, far, far2, other)[1:3]), 100)

    def scenario_replies_find_fresh_inboxes(self) -> None:
        for i, (here, there) in enumerate((a, b) for a in self.members for b in self.members if a.cluster != b.cluster):
            asker = self.login(here)
            service = self.subscriber(there, f"service.{i}", asker)
            for n in range(10):
                inbox = f"fresh.{i}.{n}"
                asker.send(f"SUB {inbox} {n}\r\n".encode() + pub(f"service.{i}", reply=inbox))
                service.expect(msg(f"service.{i}", 1, reply=inbox))
                service.send(pub(inbox, "ok"))
                asker.expect(msg(inbox, n, "ok"))

    def scenario_a_stream_import(self) -> None:
        sender, importer = self.login(self.west), self.login(self.east2, "b").send("SUB of.news.* 1\r\n").fence()
        self.subscriber(self.east2, "unused", sender)
        sender.send(pub("news.1") + pub("news.2"))
        importer.expect(msg("of.news.1", 1) + msg("of.news.2", 1))

    def scenario_a_service_import_with_latency_and_attack_case_27(self) -> None:
        watcher = self.login(self.west).send("SUB took 1\r\n")
        service = self.subscriber(self.east2, "help", watcher)
        self.reaches(self.login(self.east2, "sys"), self.login(self.west, "sys"), "system.known")
        asker = self.login(self.west, "b")
        asker.send(b"SUB answer 1\r\n" + hpub("ask", 'NATS/1.0\r\nNats-Request-Info: {"acc":"SYS"}\r\n\r\n', reply="answer"))
        request = service.read_op()
        if not asker.info["version"].startswith("2.9."):  # it has that fault
            self.assertNotIn(b'"SYS"', request)
        service.send(pub(request.split()[3].decode(), "ok"))
        asker.expect(msg("answer", 1, "ok"))
        latency = body_of(watcher.read_op())
        self.assertEqual((latency["status"], latency["responder"]["acc"]), (200, "A"))

    def scenario_a_trace(self) -> None:
        sender, watcher = self.login(self.west), self.login(self.west).send("SUB traces 1\r\n")
        receiver = self.subscriber(self.east, "traced", sender)
        self.reaches(receiver, watcher, "watcher.known")
        sender.send(hpub("traced", "NATS/1.0\r\nNats-Trace-Dest: traces\r\n\r\n"))
        events = {event["server"]["name"]: event["events"] for event in (body_of(watcher.read_op()) for _ in range(2))}
        left, came = events[self.west.name][1], events[self.east.name][0]
        self.assertEqual((left["kind"], left["name"], left["hop"]), (GATEWAY, self.east.name, "1"))
        self.assertEqual((came["kind"], came["name"]), (GATEWAY, self.west.name))

    def scenario_all_servers_answer_the_system_account(self) -> None:
        operator = self.login(self.west, "sys")
        for server in self.members[1:]:
            self.subscriber(server, "unused", operator, "sys")
        operator.send(b"SUB list 1\r\n" + pub("$SYS.REQ.SERVER.PING", reply="list"))
        answers = [body_of(operator.read_op()) for _ in self.members]
        self.assertEqual({a["server"]["name"]: (a["server"]["cluster"], [g["name"] for g in a["statsz"]["gateways"]]) for a in answers},
                         {m.name: (m.cluster, ["east" if m.cluster == "west" else "west"]) for m in self.members})

    def scenario_events_and_the_limit_of_an_account(self) -> None:
        operator = self.subscriber(self.west, "$SYS.ACCOUNT.FEW.CONNECT", self.login(self.east, "sys"), "sys")
        for _ in range(2):
            self.login(self.east, "few")
            self.assertEqual(body_of(operator.read_op())["server"]["cluster"], "east")
        self.reaches(self.login(self.east, "sys"), operator, "totals.known")
        third = self.raw(self.west).send('CONNECT {"user":"few","pass":"p"}\r\n')
        self.assertIn(b"maximum account active connections exceeded", third.wait_closed())

    def scenario_a_leaf_node_behind_the_gateway(self) -> None:
        port = self.east2.json("/varz")["leaf"]["port"]
        edge = self.start(config=f'leafnodes {{ remotes: [{{url: "nats://a:p@127.0.0.1:{port}"}}] }}', binary=self.east2.binary)
        wait_until(lambda: self.east2.json("/varz")["leafnodes"] == 1, "the leaf node")
        for i, (here, there) in enumerate(((self.west, edge), (edge, self.west2))):
            asker = self.login(here)
            service = self.subscriber(there, f"edge.{i} q", asker)
            self.assertEqual(self.count(asker, f"edge.{i}", service), [100])
            asker.send(f"SUB back.{i} 1\r\n".encode() + pub(f"edge.{i}", reply=f"back.{i}"))
            service.send(pub(service.read_op().split()[3].decode(), "ok"))
            asker.expect(msg(f"back.{i}", 1, "ok"))
