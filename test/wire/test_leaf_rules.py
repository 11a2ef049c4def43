"""Who gets a message where leaf nodes meet imports, isolation, rings and JetStream; nats-server is the other end too."""

import os
import tempfile
import unittest
from pathlib import Path

from harness import RawClient, peer, pub, wait_until
from harness.jetstream import Asker
from harness.leaf_case import LeafCase, change, interest, leafs, remote, troupe_only
from harness.server import Server

SHOP = """accounts {
  SHOP { users: [{user: shop, password: pw}], exports: [{service: charge}] }
  LINK { users: [{user: link, password: pw}], imports: [{service: {account: SHOP, subject: charge}}],
         mappings: {old: new, pay: charge} }
}
"""
with_go = unittest.skipUnless(peer.recent_go_server(), "no recent nats-server")


@troupe_only
class LeafCluster(LeafCase):
    def site(self, hub: Server, size: int, login: str = "") -> list[Server]:
        """The uplinks come after the routes, so no message is sent for an earlier set of servers."""
        servers: list[Server] = []
        for _ in range(size):
            more = SHOP + self.cluster("edge", servers[0] if servers else None)
            servers.append(self.spoke(remote(hub, "account: LINK, disabled: true", login), more=more))
        clients = [self.user(server, "link") for server in servers]
        for i, sender in enumerate(clients):
            for receiver in clients[:i] + clients[i + 1:]:
                self.reaches(sender, receiver, self.fresh("routed"))
        for server in servers:
            change(server, "disabled: true", "disabled: false")
            self.reaches(self.user(hub, "a") if login else self.client(hub), self.user(server, "link"), self.fresh("linked"))
        return servers

    def received(self, sender: RawClient, subject: str, servers: list[Server], readers: list[RawClient]) -> list[int]:
        """Of 30 messages. A mark down each uplink, then one over each route, flush what is on its way."""
        users = [self.user(server, "link") for server in servers]
        for user in users:
            self.listen(sender, user, subject)  # so each server gets each message from the hub
        self.arrivals(sender, [subject] * 30, *users)
        for name in ("link", "shop"):
            clients = [self.user(server, name) for server in servers]
            for i, one in enumerate(clients):
                for other in clients[:i] + clients[i + 1:]:
                    self.reaches(one, other, self.fresh("flushed"))
        return [len(reader.read_to_fence()) for reader in readers]

    def test_an_imported_service_is_called_once(self) -> None:
        hub = self.hub()
        servers, sender = self.site(hub, 3), self.client(hub)
        for asked in ("charge", "pay"):
            with self.subTest(asked):
                plain = [self.user(server, "shop").send("SUB charge 1\r\n").fence() for server in servers]
                group = [self.user(server, "shop").send(f"SUB charge {asked} 1\r\n").fence() for server in servers]
                self.received(sender, "warm", servers, [])
                counts = self.received(sender, asked, servers, plain + group)
                self.assertEqual((counts[:3], sum(counts[3:])), ([30] * 3, 30))

    def test_a_server_that_has_just_met_a_peer_serves_only_when_it_is_picked(self) -> None:
        hub = self.hub()
        (first,), sender = self.site(hub, 1), self.client(hub)
        service = self.user(first, "shop").send("SUB charge 1\r\n").fence()
        second = self.spoke(remote(hub, "account: LINK"), more=SHOP + self.cluster("edge", first))
        self.received(sender, "warm", [first, second], [])
        self.assertEqual(self.received(sender, "pay", [first, second], [service]), [30])

    def test_a_server_serves_all_that_its_hub_sent_before_it_knew_the_group(self) -> None:
        listener = self.listener()
        first = self.spoke(remote(listener.getsockname()[1], "account: LINK"), more=SHOP + self.cluster("edge"))
        hub = self.accept(listener).greet()
        hub.line_with("CONNECT")
        hub.greet(connect_info=True).line_with("LS+ pay")
        hub.auto_pong = False
        hub.line_with("PING")  # of the heartbeat: its PONG says nothing about the group
        service = self.user(first, "shop").send("SUB charge 1\r\n").fence()
        self.spoke(more=SHOP + self.cluster("edge", first))
        group = hub.line_with("LS+ pay $SYS").split()[2].decode()
        witness = hub.line_with("LS+ pay $SYS").split()[2].decode()
        hub.send(f"PONG\r\nLMSG pay | {witness} 1\r\na\r\nLMSG pay 1\r\nb\r\n")  # b: by a peer of the hub that lags
        hub.line_with("PING")
        hub.send("LMSG pay 1\r\nc\r\nPONG\r\n").line_with(f"LS- pay {witness}")
        hub.send(f"LMSG pay 1\r\nd\r\nLMSG pay | {group} 1\r\ne\r\n")
        self.assertEqual([service.read_op().split()[-1] for _ in range(3)], [b"b", b"c", b"e"])

    def test_a_group_gets_a_mapped_message_once(self) -> None:
        hub = self.hub()
        servers, sender = self.site(hub, 3), self.client(hub)
        for i, (members, filters) in enumerate(((servers, ["new"]), (servers[:1], ["new"]), (servers, ["new", "old"]))):
            with self.subTest(i):
                group = [self.user(server, "link").send(f"SUB {one} q{i} 1\r\n").fence() for server in members for one in filters]
                self.received(sender, "warm", servers, [])
                self.assertEqual(sum(self.received(sender, "old", servers, group)), 30)

    def test_mapped_messages_keep_their_order(self) -> None:
        hub = self.hub()
        sender, readers = self.client(hub), [self.user(server, "link") for server in self.site(hub, 2)]
        for reader in readers:
            self.listen(sender, reader, "new", "direct")
        for got in self.arrivals(sender, ["old", "direct"] * 200, *readers):
            self.assertTrue(got == ["new", "direct"] * 200, got[:20])

    def test_rules_for_groups_at_the_hub_shut_out_no_service(self) -> None:
        for rules in ('deny: ["> >"]', 'allow: [charge, "charge tills", "linked.*"]'):
            with self.subTest(rules):
                leaf_user = f"{{user: l, password: pw, permissions: {{subscribe: {{{rules}}}}}}}"
                hub = self.hub(more=f"authorization {{ users: [{{user: a, password: pw}}, {leaf_user}] }}")
                service = self.user(self.site(hub, 2, "l:pw")[0], "shop").send("SUB charge 1\r\n").fence()
                self.assertEqual(interest(hub).count("charge"), 2)
                self.user(hub, "a").send(pub("charge", "?"))
                self.assertEqual(service.read_op().split()[1], b"charge")

    def test_two_sites_with_one_cluster_name_are_both_asked(self) -> None:
        hub = self.hub()
        sites = [self.site(hub, 2), self.site(hub, 2)]
        services = [self.user(site[0], "shop").send("SUB charge 1\r\n").fence() for site in sites]
        asker = self.client(hub).send("SUB answer 1\r\n")
        for site in sites:
            self.reaches(self.user(site[1], "shop"), self.user(site[0], "shop"), "known")
        asker.send(pub("charge", "?", "answer"))
        for service in services:
            service.send(pub(service.read_op().split()[3].decode(), "!"))
            asker.expect("MSG answer 1 1\r\n!\r\n")

    def test_the_domain_of_a_leaf_cluster_answers(self) -> None:
        hub = self.hub()
        first = self.spoke(remote(hub), more=self.cluster("edge") + "jetstream { domain: edge }")
        self.joined(hub, first, self.spoke(remote(hub), more=self.cluster("edge", first)))
        self.assertEqual(Asker(self, hub).publish("$JS.edge.API.INFO")["domain"], "edge")


@with_go
class LeafClusterBelowGo(LeafCluster):
    hub_binary = peer.recent_go_server()


@troupe_only
class Isolation(LeafCase):
    def test_no_message_passes_between_leaf_nodes_of_a_cluster(self) -> None:
        hub = self.hub("isolate: true", self.cluster("core"))
        other = self.hub("isolate: true", self.cluster("core", hub))
        at_hub = self.client(hub).send("SUB x 1\r\nSUB x q 2\r\nSUB end 3\r\n").fence()
        readers = [self.client(self.spoke(remote(server))) for server in (hub, other)]
        marker = self.client(hub)
        for reader in readers:
            self.listen(marker, reader, "x", "x q")
        for cluster in ("named", ""):
            sender = self.leaf_peer(hub).join(cluster=cluster)
            sender.send("LMSG x | q 0\r\n\r\n").read_to_fence()
            self.assertEqual(self.arrivals(marker, [], at_hub, *readers), [["x", "x"], [], []])


@troupe_only
class Rings(LeafCase):
    def ring_spares_the_old_connections(self, old: str | None, new: str | None) -> None:
        self.hub_binary = old
        top = self.hub()
        middle = self.hub(f"remotes: [{remote(top)}]")
        bottom = self.hub(f"remotes: [{remote(middle)}]")
        wait_until(lambda: all(sum(s.startswith("$LDS.") for s in interest(end)) == 2 for end in (top, bottom)), "the chain")
        self.spoke_binary = new
        for _ in range(3):
            closer = self.spoke(remote(top), remote(bottom))
            closer.wait_log("Loop detected")
            closer.stop()
            self.linked(top), self.linked(bottom)
            self.joined(top, bottom)
            self.assertEqual(len(leafs(middle)), 2)
            self.assertNotIn("Loop detected", middle.log())

    def test_among_troupe_servers(self) -> None:
        self.ring_spares_the_old_connections(None, None)

    @with_go
    def test_made_by_nats_server(self) -> None:
        self.ring_spares_the_old_connections(None, peer.recent_go_server())

    @with_go
    def test_through_nats_servers(self) -> None:
        self.ring_spares_the_old_connections(peer.recent_go_server(), None)


@troupe_only
class Acks(LeafCase):
    def test_an_ack_counts_only_for_the_message_that_it_names(self) -> None:
        hub = self.hub()
        servers = [self.spoke(remote(hub), more=f"jetstream {{ domain: {name} }}") for name in ("north", "south")]
        shops, acks = [Asker(self, server) for server in servers], []
        for i, shop in enumerate(shops):
            shop.n = 1000 * i  # each sees the answers to the other
            shop.create("JOBS", subjects=[f"jobs.{i}"], retention="workqueue")
            shop.api("CONSUMER.CREATE.JOBS.w", {"stream_name": "JOBS", "config": {"durable_name": "w", "ack_policy": "explicit"}})
            shop.publish(f"jobs.{i}", "job")
            puller = self.client(servers[i]).send(f"SUB job.{i} 1\r\n".encode() + pub("$JS.API.CONSUMER.MSG.NEXT.JOBS.w", "1", f"job.{i}"))
            acks.append(puller.read_op().split()[3].decode())
        self.assertEqual(len(acks[0].split(".")), 9)
        north, south = self.joined(*servers)

        def left() -> list[int]:
            self.reaches(north, south, self.fresh("flushed"))
            return [shop.api("STREAM.INFO.JOBS")["state"]["messages"] for shop in shops]

        for body in ("+TERM", "+ACK"):
            north.send(pub(acks[0], body))
            self.assertEqual(left(), [0, 1])
        north.send(pub(acks[1], "+ACK"))
        self.assertEqual(left(), [0, 0])

    def jobs(self, server: Server, subject: str, count: int, policy: str) -> list[str]:
        """Fills the stream JOBS, and returns the ack subjects of the deliveries to its consumer."""
        shop = Asker(self, server)
        shop.create("JOBS", subjects=[subject], retention="interest")
        shop.api("CONSUMER.CREATE.JOBS.w", {"stream_name": "JOBS", "config": {"durable_name": "w", "ack_policy": policy}})
        for _ in range(count):
            shop.publish(subject, "x" * 50_000)
        puller = self.client(server).send(b"SUB job 1\r\n" + pub("$JS.API.CONSUMER.MSG.NEXT.JOBS.w", str(count), "job"))
        return [puller.read_op().split()[3].decode() for _ in range(count)]

    def test_a_doubtful_ack_touches_no_other_message(self) -> None:
        hub = self.hub(more="jetstream { domain: south }")
        acks, shop = self.jobs(hub, "jobs", 3, "all"), Asker(self, hub)
        shop.api("STREAM.MSG.DELETE.JOBS", {"seq": 3})
        shop.publish("jobs", "fourth")
        leaf = self.leaf_peer(hub).join().send("LS+ next\r\n")

        def counts() -> tuple[int, int]:
            info = shop.api("CONSUMER.INFO.JOBS.w")
            return info["num_ack_pending"], info["num_pending"]

        wait_until(lambda: counts() == (2, 1), "the end of the third delivery")
        for body in ("+NXT", "+TERM", "+ACK"):
            leaf.send(f"LMSG {acks[2]} next {len(body)}\r\n{body}\r\n")
        for _ in range(2):
            self.assertEqual(leaf.line_with("LMSG next"), b"LMSG next 0\r\n")
        self.assertEqual(counts(), (2, 1))
        shop.ask(acks[2], "+ACK")  # a client here may work for the other domain too
        self.assertEqual(counts(), (2, 1))
        shop.ask(acks[1], "+ACK")
        self.assertEqual(counts(), (0, 1))

    def restarted_cold(self) -> tuple[Asker, list[str]]:
        """A server with 20 delivered jobs that are not in memory, and their ack subjects."""
        folder = self.enterContext(tempfile.TemporaryDirectory())
        server = Server("-sd", folder, config="jetstream { domain: north }")
        self.addCleanup(server.kill)
        acks = self.jobs(server, "jobs", 20, "explicit")
        server.stop()
        server = Server("-sd", folder, config="jetstream { domain: north }")
        self.addCleanup(server.kill)
        shop = Asker(self, server)
        self.assertEqual(shop.api("CONSUMER.INFO.JOBS.w")["num_ack_pending"], 20)
        for path in filter(Path.is_file, Path(folder).rglob("*")):
            with path.open("rb") as file:
                os.fsync(file.fileno())
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        return shop, acks

    def test_answers_that_wait_for_their_message_keep_their_order(self) -> None:
        shop, acks = self.restarted_cold()
        for ack in acks:
            shop.c.send(pub(ack, '-NAK {"delay": 500000000000}')).fence()
            shop.ask(ack, "-NAK")
        shop.c.send(b"SUB job 2\r\n" + pub("$JS.API.CONSUMER.MSG.NEXT.JOBS.w", "20", "job"))
        self.assertEqual({shop.c.read_op().split()[3].split(b".")[4] for _ in acks}, {b"2"})

    def test_an_ack_is_judged_when_its_message_is_not_in_memory(self) -> None:
        shop, acks = self.restarted_cold()
        foreign = [ack.split(".") for ack in acks[10:]]
        shop.c.send(b"".join(pub(".".join([*parts[:7], str(int(parts[7]) + 1), parts[8]]), "+ACK") for parts in foreign))
        for ack in acks[:10]:
            shop.ask(ack, "+ACK")
        self.assertEqual(shop.api("CONSUMER.INFO.JOBS.w")["num_ack_pending"], 10)


@troupe_only
class WiderPermissions(LeafCase):
    def widened(self) -> tuple[RawClient, RawClient]:
        """Clients of the hub and of the leaf node; the latter has subscribed to `down.new` before."""
        rules = 'publish: [up.old, "end.>"], subscribe: [down.old, end, "end.>"]'
        hub = self.hub(more=f"authorization {{ users: [{{user: a, password: pw}}, {{user: l, password: pw, permissions: {{{rules}}}}}] }}")
        above, below = self.user(hub, "a"), self.client(self.spoke(remote(hub, login="l:pw")))
        self.listen(above, below, "down.old", "down.new")
        before = leafs(hub)[0]["id"]
        change(hub, rules, rules.replace("up.old", '"up.*"').replace("down.old", '"down.*"'))
        hub.wait_log("Permissions widened")
        self.assertIn("down.old", self.arrivals(above, ["down.old"], below)[0])
        self.assertEqual(leafs(hub)[0]["id"], before)
        return above, below

    def test_they_apply_to_the_open_connection(self) -> None:
        above, below = self.widened()
        self.reaches(below, above, "up.new")
        wait_until(lambda: self.arrivals(above, ["down.new"], below) == [["down.new"]], "the older subscription")

    def test_the_end_of_rules_for_groups_takes_a_new_connection(self) -> None:
        hub = self.hub(more='authorization { users: [{user: l, password: pw, permissions: {subscribe: {deny: ["old q"]}}}] }')
        self.leaf_peer(hub).join(go="troupe 1", troupe_new_terms=True, user="l", **{"pass": "pw"})
        self.linked(hub)
        change(hub, '["old q"]', "[]")
        self.linked(hub, 0)

    @with_go
    def test_nats_server_stays_too(self) -> None:
        self.spoke_binary = peer.recent_go_server()
        self.widened()


class OldPeer(LeafCase):
    @troupe_only
    def test_it_is_told_the_origin(self) -> None:
        hub = self.hub(more=self.cluster("west"))
        old = self.route_peer(hub).join(lnoc=True)
        leaf = self.leaf_peer(hub).join(cluster="edge").send("LS+ bar\r\n")
        self.assertEqual(old.line_with("LS+"), ["LS+", "edge", "$G", "bar"])
        leaf.send("LS- bar\r\n")
        self.assertEqual(old.line_with("LS-"), ["LS-", "$G", "bar"])

    @troupe_only
    @unittest.skipUnless(peer.debian_go_server(), "no nats-server of Debian")
    def test_a_second_origin_costs_no_message(self) -> None:
        hub = self.hub(more=self.cluster("west"))
        old = self.node([hub], binary=peer.debian_go_server(), more='leafnodes { listen: "127.0.0.1:-1" }')
        sender, reader, local = self.client(old), self.client(self.spoke(remote(hub), more=self.cluster("edge"))), self.client(hub)
        self.listen(sender, reader, "bar")
        for _ in range(40):
            sender.send(pub("bar") * 500)
            local.send("SUB bar 1\r\n").read_to_fence()
            local.send("UNSUB 1\r\n").read_to_fence()
        self.assertEqual(len(self.arrivals(sender, [], reader)[0]), 20_000)
        self.reaches(self.client(self.spoke(remote(old), more=self.cluster("edge"))), local, "bar")


class Counts(LeafCase):
    def test_other_servers_and_imports_are_subscriptions(self) -> None:
        hub = self.hub(more=SHOP.replace("subject: charge}", "subject: charge}, to: pay") + self.cluster("west"))

        def counts() -> list[int]:
            account, = [a for a in hub.json("/accstatz?unused=1")["account_statz"] if a["acc"] == "LINK"]
            return [hub.json("/varz")["subscriptions"], hub.json("/subsz?acc=LINK")["num_subscriptions"], account["num_subscriptions"]]

        route, leaf = self.route_peer(hub).join(), self.leaf_peer(hub).join(user="link", **{"pass": "pw"})
        leaf.read_to_fence()
        before = counts()
        route.wire.send("RS+ LINK a\r\nRS+ LINK a q 7\r\n")
        leaf.send("LS+ a\r\n")
        wait_until(lambda: counts() == [n + 3 for n in before], "three more")
        leaf.close()
        wait_until(lambda: counts() == [n + 2 for n in before], "the end of the leaf node's")
        page = hub.json("/subsz?subs=1&acc=LINK")
        self.assertIn(("LINK", "pay"), [(sub["account"], sub["subject"]) for sub in page["subscriptions_list"]])
        self.assertEqual(page["num_subscriptions"], page["total"] + 2)
