"""Bad input on leaf connections: that connection ends, and nobody else notices."""

import json

from harness import pub
from harness.jetstream import Asker, header
from harness.leaf_case import LeafCase, LeafPeer, remote, troupe_only

USERS = """accounts {
  A { users: [{user: a, password: pw},
              {user: l, password: pw, permissions: {publish: {deny: "secret.>"}, subscribe: {deny: "secret.>"}}},
              {user: r, password: pw, permissions: {allow_responses: true}}]
      imports: [{service: {account: B, subject: help}}] }
  B { users: [{user: b, password: pw}], exports: [{service: help}] }
}
no_auth_user: a
"""
MALFORMED = ("LMSG\r\n", "LMSG x\r\n", "LMSG x -1\r\n", "LMSG x ? q 1\r\na\r\n", "LMSG x 1\r\nabc\r\n", "LMSG x 99999999999999999999\r\n",
             "LMSG x 2000000\r\n", "HMSG x 9 2\r\nab\r\n", "HMSG x 2\r\n", "LS+ \r\n", "LS+ a b\r\n", "LS+ a b 1 d\r\n", "INFO {\r\n",
             "PUB x 0\r\n\r\n", "\0\0\r\n", "LS+ " + "x" * 70000)


def with_headers(subject: str, block: str) -> str:
    return f"HMSG {subject} {len(block)} {len(block)}\r\n{block}\r\n"


@troupe_only
class AtTheHub(LeafCase):
    def setUp(self) -> None:
        self.target = self.hub("authorization { timeout: 30 }", USERS)
        self.bystander = self.leaf_peer(self.target).join().send("LS+ alive\r\n")
        self.watcher = self.user(self.target, "a").send("SUB secret.> 1\r\nSUB x 2\r\n").fence()

    def tearDown(self) -> None:
        self.bystander.read_to_fence()
        self.watcher.send(pub("alive")).fence()
        self.bystander.line_with("LMSG alive")

    def stranger(self) -> LeafPeer:
        peer = self.leaf_peer(self.target)
        peer.read_info()
        return peer

    def member(self, user: str = "l") -> LeafPeer:
        return self.stranger().join(user=user, **{"pass": "pw"})

    def test_attack_6_compression_negotiation(self) -> None:
        self.assertIn(b"unsupported", self.stranger().send('INFO {"compression":"zip"}\r\n').wait_closed())
        for rest in (b"LS+ x\r\n" * 9, b"\xff\x06\0\0S2sTwO\0\x09\0\0abcd\xff\xff\xff\xff\x0f"):
            self.stranger().send(b'INFO {"compression":"s2_fast"}\r\n' + rest).wait_closed()

    def test_attack_7_malformed_lines(self) -> None:
        for line in MALFORMED:
            for peer in (self.stranger(), self.member()):
                with self.subTest(line=line[:30]):
                    peer.send_quietly(line).wait_closed()

    def test_attack_8_a_second_info(self) -> None:
        info = 'INFO {"connect_info":true,"remote_account":"B","import":{},"export":{}}\r\n'
        self.assertIn(b"Authorization Violation", self.stranger().send(info * 2).wait_closed())
        self.assertIn(b"Permissions Violation", self.member().send(info + "LMSG secret.x 0\r\n\r\n").wait_closed())

    def test_attack_10_no_auth_user_does_not_stand_for_connect(self) -> None:
        for line in ("LMSG x 0\r\n\r\n", "LS+ x\r\n", "PING\r\n", "INFO {}\r\nLS- x\r\n", "LMSG x 1000000\r\n"):
            self.stranger().send(line).expect_closed("-ERR 'Authorization Violation'\r\n")

    def test_attack_26_a_trace_goes_only_where_the_user_may_publish(self) -> None:
        self.member().send("".join(with_headers("y", header(Nats_Trace_Dest=to)) for to in ("secret.x", "x")))
        self.assertEqual(self.watcher.read_op().split()[1], b"x")

    def test_attack_27_a_forged_requester(self) -> None:
        service = self.user(self.target, "b").send("SUB help 1\r\n").fence()
        peer = self.member()
        for claims in (['{"acc":"ROOT"}'], ['{"acc":"A","ACC":"ROOT"}'], ['{"acc":"A"}', '{"acc":"ROOT"}'], ['{"acc":"ROOT"']):
            block = "NATS/1.0\r\n" + "".join(f"Nats-Request-Info: {one}\r\n" for one in claims) + "\r\n"
            for subject, receiver in (("help in", service), ("x in", self.watcher), ("x", self.watcher)):
                peer.send(with_headers(subject, block))
                self.assertNotIn(b"ROOT", receiver.read_op())
        peer.send(with_headers("help in", header(Nats_Request_Info='{"acc":"A","user":"root"}')))
        self.assertNotIn(b"root", service.read_op())

    def test_no_line_changes_the_account(self) -> None:
        other = self.user(self.target, "b").send("SUB y 1\r\n").fence()
        self.member().hello(user="b", **{"pass": "pw"}).wait_closed()
        self.member().send("RMSG B y 0\r\n\r\n?\r\n").wait_closed()
        self.assertEqual(self.stranger().join(account="B", remote_account="B").info["remote_account"], "A")
        other.fence()

    def test_cluster_names_that_would_break_the_lines_of_routes(self) -> None:
        for name in ("a b", "a\r\nRS+", "a\tb", "_", "x" * 5000):
            self.assertIn(b"-ERR 'cluster name", self.stranger().hello(cluster=name).wait_closed())

    def test_the_hub_applies_permissions_itself(self) -> None:
        self.assertIn(b'Violation for Subscription to "secret.x"', self.member().send("LS+ secret.x\r\n").wait_closed())
        peer = self.member().send("LS+ *.*\r\nLS+ > q 1\r\n")
        self.assertNotIn(b"LS+ secret.>\r\n", peer.read_to_fence())
        self.watcher.send(pub("secret.x") + pub("open.x")).read_op()
        self.assertEqual(peer.line_with("LMSG"), b"LMSG open.x | q 0\r\n")

    def test_one_response_for_a_request(self) -> None:
        peer = self.member("r").send("LS+ ask\r\n")
        peer.read_to_fence()
        self.watcher.send(pub("ask", "", "x"))
        peer.line_with("LMSG ask x")
        self.assertIn(b"Permissions Violation", peer.send("LMSG x 0\r\n\r\n" * 2).wait_closed())
        self.watcher.expect("MSG x 2 0\r\n\r\n")

    def test_a_name_forges_no_line_of_the_log(self) -> None:
        self.stranger().join(name="x\n[1] forged").close()
        self.target.wait_log("forged")
        self.assertNotIn("\n[1] forged", self.target.log())

    def test_a_leaf_node_that_reads_nothing_is_closed_on_request(self) -> None:
        hub = self.hub('write_deadline: "100ms", write_timeout: close')
        self.leaf_peer(hub).join().send("LS+ x\r\n").read_to_fence()
        self.client(hub).send(pub("x", b"-" * 1_000_000) * 20).fence()
        hub.wait_log("Slow Consumer (Write Deadline)")

    def test_a_leaf_node_that_reads_nothing_stops_no_publisher(self) -> None:
        hub = self.hub('write_deadline: "300ms"')
        self.leaf_peer(hub).join().send("LS+ flood\r\n").read_to_fence()
        self.client(hub).send(pub("flood", b"-" * 1_000_000) * 100).fence()
        hub.wait_log("Slow Consumer (Write Deadline)")

    def test_a_stranger_that_says_nothing(self) -> None:
        self.assertIn(b"Authentication Timeout", self.leaf_peer(self.hub("authorization { timeout: 0.1 }")).wait_closed())


@troupe_only
class AtTheSpoke(LeafCase):
    def setUp(self) -> None:
        self.port = self.listener()
        self.target = self.spoke(remote(self.port.getsockname()[1], 'deny_imports: "secret.>", first_info_timeout: "30s"'))

    def welcomed(self) -> LeafPeer:
        hub = self.accept(self.port).greet()
        self.assertEqual(json.loads(hub.read_op()[8:])["deny_pub"], ["secret.>"])
        return hub.greet(connect_info=True, remote_account="THERE")

    def test_it_dials_again_after_each_bad_line(self) -> None:
        for line in ("x" * 70000, "HTTP/1.1 400 Bad\r\n", "INFO [1]\r\n", "LMSG x 0\r\n\r\n"):
            self.accept(self.port).send_quietly(line).wait_closed()
        for line in MALFORMED:
            self.welcomed().send_quietly(line).wait_closed()
        for info in ({"compression": "zip"}, {"cluster": "a b"}, {"nonce": "{}"}):
            self.assertNotIn(b"CONNECT", self.accept(self.port).greet(**info).wait_closed())

    def test_it_drops_what_it_denies(self) -> None:
        client = self.client(self.target).send("SUB > 1\r\n").fence()
        hub = self.welcomed()
        hub.line_with("LS+ >")
        hub.send("LMSG secret.x 0\r\n\r\nLMSG $KV.b.k 0\r\n\r\nLMSG x 0\r\n\r\n")
        client.expect("MSG x 1 0\r\n\r\n")

    def test_the_requester_gets_the_name_of_its_account_at_the_hub(self) -> None:
        hub = self.welcomed().send("LS+ x\r\n")
        hub.read_to_fence()
        self.client(self.target, headers=True).send(with_headers("x in", header(Nats_Request_Info='{"acc":"$G"}')).replace("HMSG", "HPUB"))
        self.assertEqual(Asker.parts(hub.line_with("HMSG"))[0].decode(), header(Nats_Request_Info='{"acc":"THERE"}'))
