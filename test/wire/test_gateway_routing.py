"""Messages across gateways, and the pages that show them."""

import json
import threading
import time

from harness import connect_line, hpub, msg, pub, wait_until
from harness.gateway_case import ACCOUNTS, GatewayCase, GatewayPort
from harness.nkeys import ACCOUNT, USER, Key, Operator, user_jwt
from harness.peer import recent_go_server
from harness.super_cluster import SuperCluster, body_of


class Routing(SuperCluster):
    def test_two_clusters(self) -> None:
        self.check_all(None, None)

    def test_three_clusters_get_a_message_once_and_one_serves_a_group(self) -> None:
        seed = self.member("seed")
        sender, *others = self.joined(seed, self.member("west", [seed]), self.member("east", [seed]))
        for client in others:
            client.send("SUB x 1\r\n")
        self.assertEqual(self.count(sender, "x", *others), [100, 100])
        for client in others:
            client.send("UNSUB 1\r\nSUB x q 2\r\n")
        self.assertEqual(sum(self.count(sender, "x", *others)), 100)

    def test_the_nearest_cluster_serves_a_group(self) -> None:
        self.only_troupe()  # nats-server measures only after a second
        far = GatewayPort(self, "far")
        west = self.member("west", [far])
        peer = far.accept()
        peer.send_info()
        while peer.wire.read_line() != b"PING\r\n":
            pass
        time.sleep(0.7)  # its distance
        peer.wire.send("PONG\r\nRS+ $G work q 1\r\n")
        near = self.member("near", [west])
        wait_until(lambda: west.json("/gatewayz")["outbound_gateways"].get("near", {}).get("connection", {}).get("rtt", "0s") != "0s",
                   "its distance")
        sender, worker = self.client(west), self.client(near).send("SUB work q 1\r\n")
        self.assertEqual(self.count(sender, "work", worker), [100])
        self.assertEqual(self.count(sender, "work", worker.send("UNSUB 1\r\n")), [0])
        self.assertEqual(peer.line_with("RMSG $G"), ["RMSG", "$G", "work", "|", "q", "0"])

    def test_a_pull_and_a_publish_follow_a_create_before_its_interest(self) -> None:
        self.only_troupe()  # nats-server has the race
        far = GatewayPort(self, "far")
        client = self.client(self.member("west", [far]), headers=True, no_responders=True).send("SUB in 1\r\n")
        peer = far.accept().welcome()
        peer.wire.send("RS+ $G $JS.API.*.CREATE.>\r\n")
        peer.lines_to_fence()
        for create, body, use in (("CONSUMER.CREATE.S.C", "{}", "$JS.API.CONSUMER.MSG.NEXT.S.C"),
                                  ("STREAM.CREATE.T", '{"name":"T","subjects":["t.*"]}', "t.1")):
            self.assertIn(b"NATS/1.0 503", client.send(pub(use, reply="in")).read_op())
            client.send(pub(f"$JS.API.{create}", body, "in"))
            peer.line_with(f"RMSG $G $JS.API.{create}")
            client.send(pub(use, reply="in")).fence()
            peer.line_with(f"RMSG $G {use}")

    def test_attack_case_26_a_trace_needs_the_permission_for_its_destination(self) -> None:
        east = self.member("east")
        west = self.member("west", [east], more='authorization { users: [{user: a, password: p, permissions: {publish: {deny: secret}}}] }')
        sender = self.login(west)
        receiver = self.subscriber(east, "x", sender)
        watcher = self.subscriber(east, "secret", sender).send("SUB end 2\r\n")
        self.reaches(sender, watcher, "known")
        sender.send(hpub("x", "NATS/1.0\r\nNats-Trace-Dest: secret\r\n\r\n") + pub("end"))
        self.assertIn(b"Permissions Violation", sender.read_op())
        watcher.expect(msg("end", 2))
        watcher.fence()
        receiver.fence()

    def test_an_account_is_fetched_from_another_cluster(self) -> None:
        operator, account, user = Operator(), Key(ACCOUNT), Key(USER)
        rest = f"system_account: {operator.system.public}\nauthorization {{ timeout: 30 }}\n"
        east = self.member("east", more=operator.config((account, operator.account(account)), resolver="{type: full, dir: jwt}") + rest)
        west = self.member("west", [east], more=operator.config(resolver="{type: cache, dir: jwt}") + rest)
        for key in (operator.system, account):
            here, there = self.raw(west), self.raw(east)
            for client in (here, there):
                client.send(connect_line(jwt=user_jwt(key, user), sig=user.sign_text(client.read_info()["nonce"]))).fence()
            self.reaches(here, there, "out")
            self.reaches(there, here, "back")

    def test_a_mapping_for_one_cluster(self) -> None:
        rule = 'mappings { in: [{dest: out.west, weight: "100%", cluster: west}, {dest: out.other, weight: "100%"}] }'
        east = self.member("east", more=rule)
        sender = self.client(self.member("west", [east], more=rule))
        receiver = self.subscriber(east, "out.*", sender)
        sender.send(pub("in"))
        receiver.expect(msg("out.west", 1))

    def test_a_slow_subscriber_paces_the_publisher_and_keeps_the_link(self) -> None:
        self.only_troupe()
        east = self.member("east")
        west = self.member("west", [east])
        sender, body = self.client(west), b"x" * 100_000
        receiver = self.subscriber(east, "flood", sender)
        flood = threading.Thread(target=lambda: [sender.send(pub("flood", body)) for _ in range(1000)])
        flood.start()
        for _ in range(1000):
            self.assertGreater(len(receiver.read_op()), len(body))
            time.sleep(0.001)  # the slowness
        flood.join()
        self.assertNotIn("Gateway connection closed", west.log())

    def test_jetstream_in_another_cluster(self) -> None:
        self.only_troupe()  # nats-server wants a JetStream cluster here
        east = self.member("east", more='jetstream { store_dir: "store" }')
        client, _ = self.joined(self.member("west", [east]), east)

        def ask(subject: str, body: str = "") -> bytes:
            inbox = f"inbox.{time.monotonic_ns()}"
            return client.send(f"SUB {inbox} {inbox}\r\n".encode() + pub(subject, body, inbox)).read_op()

        self.assertNotIn("error", body_of(ask("$JS.API.STREAM.CREATE.S", '{"name":"S","subjects":["s"]}')))
        wait_until(lambda: b'"seq":1' in ask("s", "kept").replace(b" ", b""), "the stream's interest")
        ask("$JS.API.CONSUMER.CREATE.S.c", json.dumps({"stream_name": "S", "config": {"durable_name": "c", "ack_policy": "explicit"}}))
        delivery = wait_until(lambda: (op := ask("$JS.API.CONSUMER.MSG.NEXT.S.c")).startswith(b"MSG") and op.split(), "the message")
        self.assertEqual((delivery[1], delivery[-1]), (b"s", b"kept"))
        ask(delivery[3].decode(), "+ACK")
        self.assertEqual(body_of(ask("$JS.API.CONSUMER.INFO.S.c"))["ack_floor"]["stream_seq"], 1)


class Pages(GatewayCase):
    def test_gatewayz(self) -> None:
        east = self.member("east", more=ACCOUNTS)
        west = self.member("west", [east], more=ACCOUNTS)
        here, there = self.joined(west, east)
        self.reaches(here, there.send("SUB shown q 1\r\n"), "known")
        page = west.json("/gatewayz?acc_name=A&subs=detail")
        self.assertEqual((page["name"], page["host"], page["port"]), ("west", "127.0.0.1", west.gateway_port))
        outbound, (inbound,) = page["outbound_gateways"]["east"], page["inbound_gateways"]["east"]
        self.assertEqual((outbound["configured"], outbound["connection"]["kind"], outbound["connection"]["name"]),
                         (True, "Gateway", there.info["server_id"]))
        self.assertTrue(outbound["connection"]["out_msgs"] and inbound["connection"]["in_msgs"] and outbound["connection"]["subscriptions"])
        (account,) = outbound["accounts"]
        self.assertEqual((account["name"], account["interest_mode"], account["num_queue_subs"]), ("A", "Interest-Only", 1))
        self.assertIn(("shown", "q"), [(sub["subject"], sub.get("qgroup")) for sub in account["subscriptions_list_detail"]])
        self.assertEqual(inbound["accounts"], [{"name": "A", "interest_mode": "Interest-Only", "interest_only_threshold": 1000}])
        self.assertFalse(east.json("/gatewayz")["outbound_gateways"]["west"]["configured"])
        self.assertEqual(west.json("/gatewayz?gw_name=other")["inbound_gateways"], {})

    def test_gatewayz_lists_many_filters_once(self) -> None:
        east = self.member("east", more=ACCOUNTS)
        west = self.member("west", [east], more=ACCOUNTS)
        subjects = sorted(f"many.{i}" for i in range(2500))
        for user in "ab":
            self.reaches(self.login(west, user), self.login(east, user).send("".join(f"SUB {s} {s}\r\n" for s in subjects)), "known")
        listed = {account["name"]: sorted(s for s in account.get("subscriptions_list", []) if s.startswith("many"))
                  for account in west.json("/gatewayz?accs=1&subs=1")["outbound_gateways"]["east"]["accounts"]}
        self.assertTrue(listed["A"] == listed["B"] == subjects)

    def test_healthz_asks_for_the_remotes_of_a_leaf_node(self) -> None:
        mute = GatewayPort(self, "mute")
        edge = self.start(config=f'leafnodes {{ remotes: [{{url: "{mute.url()}"}}] }}', monitor=True)
        status, _, body = edge.http("/healthz?leaf-remotes-connected=1")
        self.assertEqual((edge.http("/healthz")[0], status, json.loads(body)["error"]),
                         (200, 503, f'leafnode remote for account "$G" (urls=["{mute.url()}"]) is not connected'))
        status, _, body = edge.http("/healthz?leaf-remotes-connected=1&details=1")
        self.assertEqual((status, json.loads(body)["status"], len(json.loads(body)["errors"])), (503, "error", 1))

    def test_the_blocks_of_varz_are_those_of_nats_server(self) -> None:
        if not recent_go_server():
            self.skipTest("no recent nats-server")
        far, blocks = GatewayPort(self, "far"), []
        leaf = f'\nleafnodes {{ listen: "127.0.0.1:-1", remotes: [{{url: "nats://u:p@{far.address}", account: A, deny_imports: x}}] }}'
        for binary in (None, recent_go_server()):
            varz = self.member("west", {"far": far.url(), "west": far.url()}, gateway="connect_retries: 3, reject_unknown: true",
                               more=ACCOUNTS + leaf, binary=binary).json("/varz")
            self.assertTrue(varz["gateway"].pop("port") > 0 and varz["leaf"].pop("port") > 0)
            blocks.append((varz["gateway"], varz["leaf"], varz["cluster"]))
        self.assertEqual(*blocks)

    def test_actorz_has_a_row_for_each_link(self) -> None:
        self.only_troupe()
        west = self.member("west", [GatewayPort(self, "mute")])
        self.joined(west, self.member("east", [west]))
        self.assertIn("no gateway to mute", west.json("/healthz?details=1")["errors"][0]["error"])
        self.assertIn(b'"east"', west.http("/metrics")[2])
        (actor,) = [child for child in west.json("/actorz")["root"]["children"] if child["kind"] == "gateways"]
        self.assertEqual([(row["kind"], row["name"].split()[0], row["state"]) for row in actor["children"]],
                         [("outbound gateway", "east", "running"), ("outbound gateway", "mute", "connecting"),
                          ("inbound gateway", "east", "running")])
