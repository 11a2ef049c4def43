"""The life of leaf connections: dialing, refusals, loops, limits, reloads, and what monitoring shows."""

import json
import signal
import socket
from collections.abc import Callable

from harness import RawClient, Server, free_port, pub, wait_until
from harness.jetstream import Asker
from harness.leaf_case import ACCOUNTS, LeafCase, LeafPeer, change, interest, leaf_port, leafs, remote, troupe_only


class Dialing(LeafCase):
    def test_a_remote_is_dialed_until_it_is_there_and_after_its_restart(self) -> None:
        port = free_port()
        spoke = self.spoke(remote(port))
        spoke.wait_log(f'Error trying to connect as leafnode to remote server "127.0.0.1:{port}" (attempt 1)')
        self.client(spoke).send("SUB early 1\r\n").fence()
        for _ in range(2):
            hub = self.hub(port=port)
            wait_until(lambda hub=hub: "early" in interest(hub), "the interest")
            hub.kill()

    def subscribe_while_it_opens(self, server: Server, peer: LeafPeer, opens: Callable[[], object]) -> None:
        """The list that opens a connection and the changes after it must leave no gap between them."""
        subjects = {f"s.{i}" for i in range(3000)}
        client = self.client(server).send("PING\r\n" + "".join(f"SUB {one} {one}\r\n" for one in subjects))
        opens()
        client.expect("PONG\r\n").fence()
        try:
            while subjects:
                subjects.discard(peer.line_with("LS+").split()[1].decode())
        except AssertionError as e:
            raise AssertionError(f"not announced: {sorted(subjects)[:10]}") from e

    def test_a_hub_announces_what_is_subscribed_while_the_connection_opens(self) -> None:
        hub = self.hub()
        peer = self.leaf_peer(hub)
        peer.read_info()
        self.subscribe_while_it_opens(hub, peer, peer.hello)

    def test_a_spoke_announces_what_is_subscribed_while_the_connection_opens(self) -> None:
        listener = self.listener()
        spoke = self.spoke(remote(listener.getsockname()[1]))
        peer = self.accept(listener).greet()
        peer.line_with("CONNECT")
        self.subscribe_while_it_opens(spoke, peer, lambda: peer.greet(connect_info=True, remote_account="$G"))

    def test_urls_in_their_order(self) -> None:
        hubs = [self.hub() for _ in range(3)]
        self.spoke(f"{{ no_randomize: true, urls: {json.dumps([f'nats://127.0.0.1:{leaf_port(hub)}' for hub in hubs])} }}")
        for hub in hubs:
            self.linked(hub)
            hub.kill()

    def test_discovered_servers_get_the_login_of_the_configured_one(self) -> None:
        login = "authorization { user: l, password: s3cr3t-leaf }"
        first = self.hub(login, self.cluster("core"))
        follower = self.spoke(remote(first, login="l:s3cr3t-leaf"))
        stayer = self.spoke(remote(first, "ignore_discovered_servers: true", "l:s3cr3t-leaf"))
        self.linked(first, 2)
        second = self.hub(login, self.cluster("core", first))
        wait_until(lambda: len(self.leaf_peer(first).read_info()["leafnode_urls"]) == 2, "the second URL")
        self.joined(first, follower, stayer)
        first.kill()
        self.joined(second, follower)
        stayer.wait_log("(attempt 3)")
        self.assertEqual(leafs(stayer), [])

    def test_advertise(self) -> None:
        self.assertEqual(self.leaf_peer(self.hub('advertise: "localhost:1234"')).read_info()["leafnode_urls"], ["localhost:1234"])

    @troupe_only
    def test_no_advertise_leaves_an_empty_list(self) -> None:
        self.assertEqual(self.leaf_peer(self.hub("no_advertise: true")).read_info()["leafnode_urls"], [])

    def test_wrong_ports(self) -> None:
        hub = self.hub()
        self.spoke(remote(hub.port)).wait_log("attempted to connect to wrong port")
        self.assertIn(b"attempted to connect to leaf node port", self.leaf_peer(hub).hello(lang="go").wait_closed())
        self.assertIn(b"on the leafnode port", self.leaf_peer(hub).hello(gateway="east").wait_closed())

    def test_lame_duck_mode_takes_no_more_and_keeps_those_that_are_there(self) -> None:
        hub = self.hub()
        up, down = self.joined(hub, self.spoke(remote(hub)))
        hub.signal(signal.SIGUSR2)

        def refuses() -> bool:
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", leaf_port(hub))) != 0

        wait_until(refuses, "the end of the listener")
        self.reaches(down, up, "still")
        hub.kill()


class Refusals(LeafCase):
    def test_the_same_cluster_name(self) -> None:
        spoke = self.spoke(remote(self.hub(more=self.cluster("one"))), more=self.cluster("one"))
        spoke.wait_log("remote leafnode has same cluster name")

    def test_min_version(self) -> None:
        hub = self.hub('min_version: "2.10.0"')
        self.assertIn(b'minimum version required is "2.10.0"', self.leaf_peer(hub).hello(version="2.9.10").wait_closed())
        self.leaf_peer(hub).join(version="2.10.0").read_to_fence()

    def test_a_second_connection_of_a_server_replaces_the_first(self) -> None:
        hub = self.hub()
        old, other_account = self.leaf_peer(hub).join(name="edge"), self.leaf_peer(hub).join(name="edge", remote_account="B")
        self.leaf_peer(hub).join(name="edge")
        self.assertIn(b"-ERR 'Duplicate Remote LeafNode Connection'", old.wait_closed())
        other_account.read_to_fence()

    def test_loops_of_two_and_of_three(self) -> None:
        for size in (2, 3):
            port = free_port()
            ring = [self.hub(f"remotes: [{remote(port)}]")]
            while len(ring) < size:
                ring.append(self.hub(f"remotes: [{remote(ring[-1])}]", port=port if len(ring) == size - 1 else -1))
            wait_until(lambda ring=ring: any('Loop detected for leafnode account="$G"' in one.log() for one in ring), "the loop")
            wait_until(lambda ring=ring: sum(len(leafs(one)) for one in ring) <= 2 * len(ring) - 2, "an open ring")

    def test_a_silent_peer_is_stale(self) -> None:
        hub = self.hub('ping_interval: "50ms", ping_max: 1')
        self.assertIn(b"-ERR 'Stale Connection'", self.leaf_peer(hub).join().wait_closed())
        wait_until(lambda: hub.json("/varz")["stale_connection_stats"]["leafs"] == 1, "the count")


class Limits(LeafCase):
    @staticmethod
    def limited(limits: str) -> str:
        return ACCOUNTS.replace("A {", f"A {{ limits: {{{limits}}},") + "no_auth_user: a\n"

    @troupe_only
    def test_max_leafnodes_and_a_lower_one(self) -> None:
        hub = self.hub(more=self.limited("max_leafnodes: 2"))
        older, newer = self.leaf_peer(hub).join(), self.leaf_peer(hub).join()
        self.assertIn(b"maximum account active connections exceeded", self.leaf_peer(hub).hello().wait_closed())
        change(hub, "max_leafnodes: 2", "max_leafnodes: 1")
        newer.wait_closed()
        older.read_to_fence()

    @troupe_only
    def test_max_leafnodes_counts_the_whole_cluster(self) -> None:
        first = self.hub(more=self.limited("max_leafnodes: 1") + self.cluster("core"))
        second = self.hub(more=self.limited("max_leafnodes: 1") + self.cluster("core", first))
        self.reaches(self.user(first, "sys"), self.user(second, "sys"), "x")
        self.leaf_peer(first).join()

        def is_refused() -> bool:
            with self.leaf_peer(second).hello() as peer:
                line = peer.read_op()
            self.linked(second, 0)
            return b"maximum account" in line

        wait_until(is_refused, "the count at the other server")

    def test_subscriptions_and_payload(self) -> None:
        hub = self.hub(more=self.limited("max_subscriptions: 2, max_payload: 10"))
        peer = self.leaf_peer(hub).join().send("LS+ a\r\nLS+ b\r\nLS+ c\r\n")
        self.assertIn(b"-ERR 'maximum subscriptions exceeded'\r\n", peer.read_to_fence())
        self.assertCountEqual(interest(hub), ["a", "b"])
        self.assertIn(b"Maximum Payload Violation", peer.send("LMSG a 11\r\n").wait_closed())


class Reload(LeafCase):
    def test_remotes_are_added_disabled_and_removed(self) -> None:
        first, second = self.hub(), self.hub()
        spoke = self.spoke(remote(first))
        before = self.linked(first)[0]["id"]
        entry = remote(second, "disabled: false") + ","
        for old, new, count in (("remotes: [", "remotes: [" + entry, 1), ("disabled: false", "disabled: true", 0),
                                ("disabled: true", "disabled: false", 1), (entry, "", 0)):
            change(spoke, old, new)
            self.linked(second, count)
        self.assertEqual(leafs(first)[0]["id"], before)

    @troupe_only
    def test_the_first_remote_carries_the_interest_from_before(self) -> None:
        hub, spoke = self.hub(), self.spoke(more="reactors: 1")
        early = self.client(spoke).send("SUB early 1\r\n").fence()
        change(spoke, "remotes: [", "remotes: [" + remote(hub))
        wait_until(lambda: "early" in interest(hub), "the interest")
        self.client(hub).send(pub("early"))
        early.expect("MSG early 1 0\r\n\r\n")
        self.exchange(hub, spoke)

    @troupe_only
    def test_changed_denies_and_permissions_take_effect(self) -> None:
        hub = self.hub(more="authorization { users: [{user: l, password: pw, permissions: {subscribe: {deny: x.a}}}] }")
        spoke = self.spoke(remote(hub, "deny_imports: x.b", "l:pw"))
        self.client(spoke).send("SUB x.a 1\r\nSUB x.b 2\r\nSUB x.c 3\r\nSUB x.d 4\r\n").fence()
        for server, old, new, wanted in ((hub, "x.a", "x.c", {"x.a", "x.d"}), (spoke, "x.b", "x.d", {"x.a", "x.b"})):
            self.linked(hub)
            change(server, old, new)
            wait_until(lambda wanted=wanted: {s for s in interest(hub) if s.startswith("x.")} == wanted, f"{wanted}")

    @troupe_only
    def test_a_changed_password_ends_the_connections_of_that_user(self) -> None:
        hub = self.hub("authorization { users: [{user: one, password: pw1}, {user: two, password: pw2}] }")
        one, two = (self.leaf_peer(hub).join(user=user, **{"pass": word}) for user, word in (("one", "pw1"), ("two", "pw2")))
        change(hub, "pw1", "pw3")
        self.assertIn(b"Authorization Violation", one.wait_closed())
        two.read_to_fence()
        self.leaf_peer(hub).join(user="one", **{"pass": "pw3"})

    def test_compression(self) -> None:
        hub = self.hub("compression: s2_fast")
        spoke = self.spoke(remote(hub))
        before = self.linked(hub)[0]["id"]
        for old, new, stays in (("s2_fast", "s2_best", True), ("s2_best", "off", False)):
            change(hub, old, new)
            wait_until(lambda new=new: [row["compression"] for row in leafs(hub)] == [new], new)
            self.assertEqual(leafs(hub)[0]["id"] == before, stays)
        self.exchange(hub, spoke)


class Monitoring(LeafCase):
    def test_leafz_and_the_totals(self) -> None:
        hub = self.hub(more=ACCOUNTS)
        peer = self.leaf_peer(hub).join(name="edge", user="a", **{"pass": "pw"})
        peer.send("LS+ x\r\nLS+ w q 3\r\nLMSG y 5\r\nhello\r\n").read_to_fence()
        self.user(hub, "a").send(pub("x", "hi"))
        peer.line_with("LMSG x")
        (row,) = leafs(hub)
        self.assertCountEqual(row.pop("subscriptions_list"), ["x", "w"])
        row.pop("rtt")
        self.assertEqual(row, {"id": peer.info["client_id"], "name": "edge", "is_spoke": False, "account": "A", "ip": "127.0.0.1",
                               "port": peer.sock.getsockname()[1], "in_msgs": 1, "out_msgs": 1, "in_bytes": 5, "out_bytes": 2,
                               "subscriptions": 2, "compression": "not supported"})
        self.assertEqual([hub.json(page)["leafnodes"] for page in ("/leafz?acc=A", "/leafz?acc=B", "/varz")], [1, 0, 1])
        (account,) = (one for one in hub.json("/accstatz")["account_statz"] if one["acc"] == "A")
        self.assertEqual((account["conns"], account["leafnodes"], account["total_conns"]), (1, 1, 2))
        self.assertEqual(hub.json("/accountz?acc=A")["account_detail"]["leafnode_connections"], 1)

    def test_a_long_list_of_subscriptions(self) -> None:
        hub = self.hub()
        subjects = [f"s.{i}" for i in range(3000)]
        self.leaf_peer(hub).join().send("".join(f"LS+ {one}\r\n" for one in subjects)).read_to_fence()
        self.assertEqual(sorted(interest(hub)), sorted(subjects))

    def test_events_and_a_kick(self) -> None:
        hub = self.hub(more=ACCOUNTS)
        comings, refusals = (self.user(hub, "sys").send(f"SUB {subject} 1\r\n").fence()
                             for subject in ("$SYS.ACCOUNT.A.*", "$SYS.SERVER.*.CLIENT.AUTH.ERR"))

        def event(client: RawClient) -> tuple[str, str, str | None]:
            body = json.loads(Asker.parts(client.read_op())[1])
            return body["client"]["kind"], body["client"]["name"], body.get("reason")

        peer = self.leaf_peer(hub).join(name="edge", user="a", **{"pass": "pw"})
        self.assertEqual(event(comings), ("Leafnode", "edge", None))
        Asker(self, hub, user="sys", **{"pass": "pw"}).ask(f"$SYS.REQ.SERVER.{peer.info['server_id']}.KICK", {"cid": peer.info["client_id"]})
        self.assertEqual(event(comings), ("Leafnode", "edge", "Kicked"))
        self.leaf_peer(hub).hello(name="stranger", user="a")
        self.assertEqual(event(refusals), ("Leafnode", "stranger", "Authentication Failure"))

    @troupe_only
    def test_actorz_shows_a_lost_remote(self) -> None:
        hub = self.hub()
        spoke = self.spoke(remote(hub))
        name = self.linked(spoke)[0]["name"]
        hub.kill()
        spoke.wait_log("(attempt 2)")
        self.assertRegex(json.dumps(spoke.json("/actorz")),
                         f'"kind": "leaf", "name": "{name}", "state": "connecting"[^}}]*"restarts": 1[^}}]*connection refused')
