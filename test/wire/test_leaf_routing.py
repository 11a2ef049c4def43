"""Which subscribers get a message across leaf connections, and JetStream domains."""

import json

from harness import hpub, leaf_scenarios, pub, wait_until
from harness.jetstream import Asker, header
from harness.leaf_case import ACCOUNTS, LeafCase, interest, remote, troupe_only


class Pair(leaf_scenarios.Pair):
    pass


class Clusters(leaf_scenarios.Clusters):
    pass


class Domains(leaf_scenarios.Domains):
    pass


class Routing(LeafCase):
    def test_queue_weights_are_totals(self) -> None:
        hub = self.hub()
        peer, client = self.leaf_peer(hub).join(), self.client(hub)
        for line, told in (("SUB w q 1", "LS+ w q 1"), ("SUB w q 2", "LS+ w q 2"), ("UNSUB 1", "LS+ w q 1"), ("UNSUB 2", "LS- w q")):
            client.send(line + "\r\n")
            self.assertEqual(peer.line_with(told[:5]).decode(), told + "\r\n")

    def test_leaf_nodes_share_a_queue_group_by_weight(self) -> None:
        hub = self.hub()
        sender, light, heavy = self.client(hub), self.client(self.spoke(remote(hub))), self.client(self.spoke(remote(hub)))
        self.listen(sender, light, "w q")
        self.listen(sender, heavy, *["w q"] * 9)
        few, many = map(len, self.arrivals(sender, ["w"] * 1000, light, heavy))
        self.assertEqual(few + many, 1000)
        self.assertTrue(30 < few < 250, few)

    def test_isolation(self) -> None:
        for block, options, hears in (("", "", True), ("isolate: true", "", False), ("", "request_isolation: true", False)):
            with self.subTest(block=block, options=options):
                hub = self.hub(block)
                west, east = self.spoke(remote(hub)), self.spoke(remote(hub, options))
                self.listen(self.client(hub), self.client(west), "west")
                self.reaches(self.client(east), self.client(hub), "hub")
                self.assertEqual("west" in interest(east), hears)

    def test_a_trace_has_an_event_of_each_hop(self) -> None:
        hub = self.hub()
        up, down = self.joined(hub, self.spoke(remote(hub)))
        self.listen(down, up, "x")
        self.listen(up, down, "trace")
        down.send(hpub("x", header(Nats_Trace_Dest="trace")))
        second, first = sorted((json.loads(Asker.parts(down.read_op())[1]) for _ in range(2)), key=lambda e: e.get("hops", 0))
        out, into = first["events"][-1], second["events"][0]
        self.assertEqual((first["hops"], out["kind"], out["hop"]), (1, 4, "1"))
        self.assertEqual((into["kind"], into["name"]), (4, first["server"]["name"]))

    def test_the_latency_of_a_service_that_a_leaf_node_asks(self) -> None:
        hub = self.hub(more="""accounts {
          A { users: [{user: a, password: pw}], exports: [{service: help, latency: {sampling: 100, subject: took}}] }
          B { users: [{user: b, password: pw}], imports: [{service: {account: A, subject: help}}] }
          SYS {} }, system_account: SYS""")
        service = self.user(hub, "a").send("SUB help 1\r\nSUB took 2\r\n").fence()
        spoke = self.spoke(remote(hub, login="b:pw"))
        wait_until(lambda: "help" in interest(spoke), "the import at the leaf node")
        leaf_scenarios.answer_once(service, self.client(spoke), "help")
        event = json.loads(Asker.parts(service.read_op())[1])
        self.assertEqual((event["status"], event["requestor"]["acc"]), (200, "B"))

    def test_interest_right_before_a_request_counts_for_its_answer(self) -> None:
        names, pull = "bcdefghi", '"$JS.API.CONSUMER.MSG.NEXT.>"'  # some share the stream's reactor
        importers = "\n".join(f"{name} {{ users: [{{user: {name}, password: pw}}], "
                              f'imports: [{{service: {{account: A, subject: {pull}}}, to: "pull.>"}}] }}' for name in names)
        hub = self.hub(more=f"""jetstream {{}}\naccounts {{ {importers}
          A {{ jetstream: enabled, users: [{{user: a, password: pw}}], exports: [{{service: {pull}, response: stream}}] }} }}""")
        owner = Asker(self, hub, user="a", **{"pass": "pw"})
        owner.create("S", subjects=["job"], storage="memory")
        owner.api("CONSUMER.DURABLE.CREATE.S.c", {"stream_name": "S", "config": {"durable_name": "c", "ack_policy": "explicit"}})
        for name in names:
            owner.publish("job", name)
            peer = self.leaf_peer(hub).join(user=name, **{"pass": "pw"})
            peer.send("LS+ fresh\r\nLMSG pull.S.c fresh 1\r\n1\r\n").line_with("LMSG fresh")
            self.assertEqual(peer.read_line(), f"{name}\r\n".encode())

    def test_interest_right_before_a_traced_message_counts_for_its_event(self) -> None:
        block, peer = header(Nats_Trace_Dest="fresh"), self.leaf_peer(self.hub()).join()
        peer.send(f"LS+ fresh\r\nHMSG x {len(block)} {len(block)}\r\n{block}\r\n").line_with("LMSG fresh")

    def test_a_peer_without_headers_gets_the_body(self) -> None:
        hub = self.hub()
        peer = self.leaf_peer(hub).join(headers=False).send("LS+ x\r\n")
        peer.read_to_fence()
        self.client(hub, headers=True).send(hpub("x", header(K="v"), "body"))
        self.assertEqual(peer.line_with("LMSG") + peer.read_line(), b"LMSG x 4\r\nbody\r\n")

    def test_a_shared_system_account_answers_for_both_servers(self) -> None:
        hub = self.hub(more=ACCOUNTS)
        spoke = self.spoke(remote(hub, "account: SYS", "sys:pw"), more=ACCOUNTS)
        admin = self.user(hub, "sys")
        self.reaches(admin, self.user(spoke, "sys"), "x")
        admin.send(b"SUB in 1\r\n" + pub("$SYS.REQ.SERVER.PING.LEAFZ", "", "in"))
        answers = [json.loads(Asker.parts(admin.read_op())[1]) for _ in range(2)]
        self.assertCountEqual([one["data"]["leafs"][0]["is_spoke"] for one in answers], [False, True])


class DefaultDomain(LeafCase):
    def edge(self, at_hub: str, at_edge: str) -> Asker:
        hub = self.hub(more=at_hub)
        edge = self.spoke(remote(hub), more=at_edge)
        self.joined(hub, edge)
        return Asker(self, edge)

    def test_the_plain_api_does_not_cross(self) -> None:
        edge = self.edge("jetstream { domain: hub }", "")
        self.assertNotIn(b"hub", edge.ask("$JS.API.INFO")[1])
        self.assertEqual(edge.publish("$JS.hub.API.INFO")["domain"], "hub")

    def test_it_leads_the_plain_api_to_the_hub(self) -> None:
        self.assertEqual(self.edge("jetstream { domain: hub }", 'default_js_domain { "$G": hub }').api("INFO")["domain"], "hub")

    @troupe_only
    def test_an_empty_one_opens_the_border(self) -> None:
        both = 'default_js_domain { "$G": "" }'
        self.edge(f"jetstream {{}}\n{both}", both).create("S")

    def test_a_hub_does_not_refuse_the_requests_that_it_passes_on(self) -> None:
        both = 'jetstream {}\ndefault_js_domain { A: "" }\naccounts { A { jetstream: %s, users: [{user: a, password: pw}] } }'
        hub = self.hub(more=both % "disabled")
        a = Asker(self, hub, user="a", **{"pass": "pw"})
        self.assertEqual(a.api("INFO")["error"]["err_code"], 10039)
        self.spoke(remote(hub, "account: A", "a:pw"), more=both % "enabled")
        wait_until(lambda: any(one.startswith(("$JS.API.STREAM.", "$JS.API.>")) for one in interest(hub)), "the API of the leaf node")
        for name in "ST":
            self.assertTrue(a.api(f"STREAM.CREATE.{name}", {"name": name}).get("did_create"))
            a.c.fence()

    @troupe_only
    def test_a_server_without_jetstream_has_no_responders(self) -> None:
        both = 'default_js_domain { A: "" }\naccounts { A { jetstream: %s, users: [{user: a, password: pw}] } }\n'
        plain = self.hub(more=both % "disabled" + self.cluster("core"))
        peer = self.hub(more="jetstream {}\n" + both % "disabled" + self.cluster("core", plain))
        a = self.user(plain, "a")
        self.reaches(a, self.user(peer, "a"), "routed")
        self.assertIn(b"NATS/1.0 503", a.send(b"SUB answer 1\r\n" + pub("$JS.API.INFO", "", "answer")).read_op())
