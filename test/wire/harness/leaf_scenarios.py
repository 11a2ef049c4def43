"""Scenarios with leaf nodes that hold whichever server plays the hub and the spoke."""

import json
from typing import Any

from .client import RawClient, hpub, pub
from .jetstream import Asker, header
from .leaf_case import ACCOUNTS, LeafCase, interest, remote
from .server import Server, wait_until

LISTENS = 'listen: "127.0.0.1:-1"'


def answer_once(service: RawClient, asker: RawClient, subject: str) -> bytes:
    """One request to a fresh inbox and its answer; returns the request as the service saw it."""
    asker.send(b"SUB inbox.fresh inbox\r\n" + pub(subject, "?", "inbox.fresh"))
    request = service.read_op()
    service.send(pub(request.split()[3].decode(), "!"))
    asker.expect("MSG inbox.fresh inbox 1\r\n!\r\n").send("UNSUB inbox\r\n")
    return request


class Pair(LeafCase):
    def test_messages_headers_and_requests(self) -> None:
        hub = self.hub()
        spoke = self.spoke(remote(hub))
        self.exchange(hub, spoke)
        up, down = self.joined(hub, spoke)
        for sender, receiver, subject in ((up, down, "a"), (down, up, "b")):
            self.listen(sender, receiver, subject)
            sender.send(hpub(subject, header(K="v"), "body"))
            self.assertEqual(Asker.parts(receiver.read_op()), (header(K="v").encode(), b"body"))
            answer_once(receiver, sender, subject)

    def test_overlapping_filters_get_one_copy_each_and_are_withdrawn(self) -> None:
        hub = self.hub()
        up, down = self.client(hub), self.client(self.spoke(remote(hub)))
        self.listen(up, down, "x.*", "x.>", "x.y q")
        self.assertEqual(self.arrivals(up, ["x.y"], down), [["x.y"] * 3])
        self.assertIn("x.>", interest(hub))
        down.close()
        wait_until(lambda: not [one for one in interest(hub) if one.startswith("x.")], "the end of the interest")

    def test_the_permissions_of_the_user_and_the_denies_of_the_remote(self) -> None:
        rules = ('publish: {allow: ["up.>", "end", "end.*"], deny: "up.user"}, '
                 'subscribe: {allow: ["down.>", "end", "end.*"], deny: "down.user"}')
        hub = self.hub(more=f"authorization {{ users: [{{user: a, password: pw}}, "
                            f"{{user: l, password: pw, permissions: {{{rules}}}}}] }}")
        spoke = self.spoke(remote(hub, 'deny_imports: "down.remote", deny_exports: "up.remote"', "l:pw"))
        for way in ("up", "down"):
            ends = [self.client(spoke), self.user(hub, "a")]
            sender, receiver = ends if way == "up" else reversed(ends)
            self.listen(sender, receiver, f"{way}.*", f"{way}.user", "other")
            self.assertEqual(self.arrivals(sender, [f"{way}.user", f"{way}.remote", "other", f"{way}.ok"], receiver), [[f"{way}.ok"]])
        self.assertNotIn("Violation", hub.log())

    def test_each_remote_binds_two_accounts(self) -> None:
        hub = self.hub(more=ACCOUNTS)
        spoke = self.spoke(remote(hub, "account: A", "b:pw"), remote(hub, "account: B", "a:pw"), more=ACCOUNTS)
        stranger = self.user(hub, "a").send("SUB x 1\r\n")
        self.reaches(self.user(spoke, "b"), stranger, "y")
        self.reaches(self.user(spoke, "a"), self.user(hub, "b"), "x")
        stranger.fence()

    def test_imports_and_mappings_at_the_hub(self) -> None:
        hub = self.hub(more="""accounts {
          A { users: [{user: a, password: pw}], exports: [{service: help}, {stream: "news.>"}] }
          B { users: [{user: b, password: pw}], mappings: {old: new}
              imports: [{service: {account: A, subject: help}, to: ask}, {stream: {account: A, subject: "news.>"}, prefix: a}] }}""")
        service, beside = self.user(hub, "a").send("SUB help 1\r\n").fence(), self.user(hub, "b")
        edge = self.client(self.spoke(remote(hub, login="b:pw")))
        self.listen(edge, beside, "new")
        self.assertEqual(self.arrivals(edge, ["old"], beside), [["new"]])
        self.assertIn(b'"acc":"B"', answer_once(service, edge, "ask"))
        self.listen(beside, edge, "a.news.*")
        service.send(pub("news.x"))
        self.assertEqual(edge.read_op().split()[1], b"a.news.x")

    def test_an_exported_service_behind_a_leaf_node(self) -> None:
        hub = self.hub(more="""accounts {
          A { users: [{user: a, password: pw}], exports: [{service: help}] }
          B { users: [{user: b, password: pw}], imports: [{service: {account: A, subject: help}}] }}""")
        service = self.client(self.spoke(remote(hub, login="a:pw")))
        self.listen(self.user(hub, "a"), service, "help")
        answer_once(service, self.user(hub, "b"), "help")

    def test_a_daisy_chain(self) -> None:
        top = self.hub()
        middle = self.spoke(remote(top), block=LISTENS)
        first, last = self.joined(top, self.hub(f"remotes: [{remote(middle)}]"))
        self.listen(first, last, "work q")
        self.assertEqual(self.arrivals(first, ["work"] * 5, last), [["work"] * 5])
        answer_once(last, first, "work")

    def test_a_queue_group_prefers_members_at_the_publishers_server(self) -> None:
        hub = self.hub()
        spoke = self.spoke(remote(hub))
        for near_server, far_server, subject in ((hub, spoke, "a"), (spoke, hub, "b")):
            sender, near, far = self.client(near_server), self.client(near_server), self.client(far_server)
            self.listen(sender, far, *[f"{subject} q"] * 3)
            self.assertEqual(len(self.arrivals(sender, [subject] * 20, far)[0]), 20)
            self.listen(sender, near, f"{subject} q")
            self.assertEqual(list(map(len, self.arrivals(sender, [subject] * 20, near, far))), [20, 0])


class Clusters(LeafCase):
    def each_gets_one_copy(self, *servers: Server) -> None:
        receivers = [self.client(server).send("SUB x.* x\r\n") for server in servers]
        for server in servers:
            sender = self.client(server)
            for receiver in receivers:
                self.listen(sender, receiver)
            self.assertEqual(self.arrivals(sender, ["x.1", "x.2"], *receivers), [["x.1", "x.2"]] * len(servers))
        for receiver in receivers:
            receiver.fence()

    def count_until(self, least: int, sender: RawClient, members: list[RawClient]) -> int:
        """A server may pass a queue group's message to a peer, where it arrives behind the mark."""
        seen: list[str] = []

        def enough() -> bool:
            before = len(seen)
            for more in self.arrivals(sender, [], *members):
                seen.extend(more)
            return len(seen) == before >= least

        wait_until(enough, f"{least} messages")
        return len(seen)

    def two_uplinks(self, apart: bool) -> list[Server]:
        hub = self.hub(more=self.cluster("core"))
        other = self.hub(more=self.cluster("core", hub))
        first = self.spoke(remote(hub), more=self.cluster("edge"))
        return [hub, other, first, self.spoke(remote(other if apart else hub), more=self.cluster("edge", first))]

    def test_two_uplinks_to_one_server(self) -> None:
        self.each_gets_one_copy(*self.two_uplinks(apart=False))

    def test_two_uplinks_to_two_servers(self) -> None:
        self.each_gets_one_copy(*self.two_uplinks(apart=True))

    def test_a_queue_group_behind_two_uplinks_gets_each_message_once(self) -> None:
        hub, _, *edge = self.two_uplinks(apart=True)
        members = [self.client(server) for server in edge]
        for sender in (self.client(hub), self.client(edge[0])):
            for member in members:
                self.listen(sender, member, "work q")
            sender.send(pub("work") * 50)
            self.assertEqual(self.count_until(50, sender, members), 50)

    def test_a_hub_that_dials(self) -> None:
        edge = self.hub()
        dialer = self.spoke(remote(edge, "hub: true"), more=self.cluster("core"))
        self.each_gets_one_copy(edge, dialer, self.spoke(more=self.cluster("core", dialer)))


class Domains(LeafCase):
    def setUp(self) -> None:
        hub = self.hub(more="jetstream { domain: hub }")
        edge = self.spoke(remote(hub), more="jetstream { domain: edge }")
        self.joined(hub, edge)
        self.at = {"hub": Asker(self, hub), "edge": Asker(self, edge)}
        self.at["edge"].n = 1_000_000  # each sees the answers to the other

    def api(self, place: str, domain: str, what: str, body: Any = "") -> Any:
        answer = json.loads(self.at[place].ask(f"$JS.{domain}.API.{what}", body)[1])
        self.assertNotIn("error", answer)
        return answer

    def test_each_side_reaches_the_streams_of_the_other(self) -> None:
        for here, there in (("edge", "hub"), ("hub", "edge")):
            self.api(here, there, f"STREAM.CREATE.{there}", {"name": there, "subjects": [f"{there}.*"]})
            client = self.at[here]
            ack = json.loads(wait_until(lambda c=client, s=f"{there}.x": c.ask(s, "one")[1], "the stream's interest"))
            self.assertEqual((ack["domain"], ack["seq"]), (there, 1))
            self.api(here, there, f"CONSUMER.DURABLE.CREATE.{there}.c",
                     {"stream_name": there, "config": {"durable_name": "c", "ack_policy": "explicit"}})
            client.c.send(pub(f"$JS.{there}.API.CONSUMER.MSG.NEXT.{there}.c", "1", "_INBOX.a.pull"))
            words = client.c.read_op().decode().split()
            self.assertEqual((words[1], words[-1]), (f"{there}.x", "one"))
            self.assertEqual(client.ask(words[3], "+ACK"), (b"", b""))
            self.assertEqual(self.api(here, there, f"CONSUMER.INFO.{there}.c")["ack_floor"]["stream_seq"], 1)
        for place, client in self.at.items():
            self.assertEqual(client.api("STREAM.NAMES")["streams"], [place])

    def test_a_mirror_and_a_source_across_domains(self) -> None:
        self.at["hub"].create("ORIGIN", subjects=["o"])
        self.at["hub"].publish("o", "before")
        self.at["edge"].create("COPY", mirror={"name": "ORIGIN", "external": {"api": "$JS.hub.API"}})
        self.at["hub"].create("BACK", sources=[{"name": "COPY", "external": {"api": "$JS.edge.API"}}])
        self.at["hub"].publish("o", "after")
        wait_until(lambda: self.at["hub"].api("STREAM.INFO.BACK")["state"]["messages"] == 2, "both messages")
