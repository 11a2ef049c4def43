"""MQTT across leaf connections: one session store for both ends, or one for each."""

import base64
import re

from harness.leaf_case import LeafCase, leaf_port, remote
from harness.mqtt import PUBACK
from harness.mqtt_cluster import RETAINED, Line, account_of, await_session, block, brief, numbers, payloads, troupe_only
from harness.mqtt_scenarios import OneStore, TwoStores
from harness.replica_case import Caller
from harness.server import DEADLINE, patience, wait_until

HUB = "jetstream { domain: hub }\n"
ONLY_BY_THE_LINE = "no_advertise: true"


@troupe_only
class LeafOnTheHubsStore(OneStore, LeafCase):
    def sites(self, both="", on_edge=""):
        hub = self.hub(ONLY_BY_THE_LINE, HUB + block() + both)
        self.line = self.enterContext(Line(leaf_port(hub)))
        edge = self.spoke(remote(self.line.port), more=(on_edge or block("js_domain: hub")) + both)
        self.joined(hub, edge)
        return hub, edge

    def test_the_default_domain_of_the_account(self):
        hub, edge = self.sites(on_edge=block("js_domain: elsewhere") + 'default_js_domain { "$G": hub }\n')
        self.absent(edge, "valve", "t")
        self.connected(hub).publish("t", b"kept", 1)
        self.assertEqual(brief(self.persistent(edge, "valve", True).take(1)), [("t", b"kept", 1)])
        self.assertEqual(account_of(edge)["domain"], "hub")

    def test_a_leaf_that_names_no_domain_has_clean_sessions_only(self):
        hub, edge = self.sites(on_edge=block())
        self.absent(hub, "valve", "t")
        self.assertEqual(self.device(edge).login("valve2", clean=False), 3)
        sender, receiver = self.connected(edge), self.subscriber(edge, "down")
        self.await_path(self.connected(hub), receiver, "down", 1)
        self.await_path(sender, self.subscriber(hub, "up"), "up", 1)
        sender.publish("t", b"kept", 1)
        self.assertEqual(brief(self.persistent(hub, "valve", True).take(1)), [("t", b"kept", 1)])

    def test_payloads_near_max_payload(self):
        for limit in (4096, 1 << 20):
            with self.subTest(limit):
                hub, edge = self.sites(f"max_payload: {limit}\n")
                receivers = [self.subscribed(self.persistent(at, name, False), "big", qos=2) for name, at in (("h", hub), ("e", edge))]
                largest = limit - len(b"NATS/1.0\r\nNmqtt-Pub:1\r\n\r\n")
                for at in (edge, hub):
                    sender = self.connected(at)
                    for size, qos in ((largest, 1), (largest - 1, 2), (largest - 60, 1)):
                        body = (bytes(range(251)) * (size // 251 + 1))[:size]
                        self.assertEqual(sender.publish("big", body, qos), 0)
                        for receiver in receivers:
                            self.assertTrue(brief(receiver.take(1)) == [("big", body, qos)])
                body = b"r" * (limit - 200)
                self.connected(edge).publish("kept", body, 1, retain=True)
                self.assertTrue(self.retained_at(edge, "kept") == {"kept": body})
                self.assertEqual(self.line.connections, 1)

    def test_the_headers_for_late_wills_take_no_room_from_a_retained_message(self):
        limit = 4096
        for bound in ("max_payload", "max_msg_size"):
            hub, edge = self.sites(f"max_payload: {limit}\n" if bound == "max_payload" else "")
            api = Caller(self, hub).api

            def retain(body, as_will, at=edge):
                if as_will:
                    self.connected(at, will=("kept", body, 1), will_retain=True).vanish()
                else:
                    self.connected(at).publish("kept", body, 1, retain=True)
                wait_until(lambda: self.retained_at(at, "kept") == {"kept": body}, f"{len(body)} retained bytes")

            for as_will in (False, True):
                with self.subTest(bound, as_will=as_will):
                    retain(b"small", as_will)
                    if bound == "max_msg_size":
                        config = api(f"STREAM.INFO.{RETAINED}")["config"] | {bound: limit}
                        self.assertNotIn("error", api(f"STREAM.UPDATE.{RETAINED}", config))
                    record = api(f"STREAM.MSG.GET.{RETAINED}", {"last_by_subj": "$MQTT.rmsgs.kept"})["message"]
                    headers, lines = re.subn(rb"Nmqtt-(RConn|Will):.*\n", b"", base64.b64decode(record["hdrs"]))
                    self.assertEqual(lines, 1)
                    spare = 8 if as_will else 0  # the length of its message id varies
                    retain(b"r" * (limit - len(headers) - spare), as_will)
            self.assertEqual(self.line.connections, 1)

    def test_messages_wait_while_the_link_is_broken(self):
        hub, edge = self.sites()
        below, above = self.subscriber(edge, "down"), self.subscriber(hub, "up")
        local, sender, waiting = self.subscriber(edge, "local", qos=0), self.connected(edge), self.connected(edge)
        self.line.cut()
        self.linked(edge, 0)
        self.linked(hub, 0)
        pids = [waiting.begin_publish("up", b"plain", 1), waiting.begin_publish("up", b"retained", 1, retain=True)]
        self.connected(hub).pour("down", numbers(5), 1)
        sender.publish("local", b"goes on")
        self.assertEqual(payloads(local.take(1)), [b"goes on"])
        self.connected(edge).leave()
        waiting.fence()
        self.line.mend()
        self.assertEqual([waiting.acked(PUBACK, pid) for pid in pids], [0, 0])
        self.assertEqual(payloads(above.take(2)), [b"plain", b"retained"])
        self.assertEqual(payloads(below.take(5)), numbers(5))

    def test_a_will_that_has_waited_for_the_link_spares_newer_state(self):
        hub, edge = self.sites(on_edge=block(f'js_domain: hub, js_api_timeout: "{2 * DEADLINE:g}s"'))
        watcher = self.subscriber(hub, "state/+")
        devices = {name: self.connected(edge, name, will=(f"state/{name}", b"offline", 1), will_retain=True)
                   for name in ("back", "gone")}
        self.await_path(devices["back"], watcher, "state/probe", 1)
        self.line.cut()
        wait_until(lambda: not edge.json("/leafz")["leafnodes"], "the end of the link")
        for name, device in devices.items():
            device.vanish()
            wait_until(lambda n=name: not edge.json(f"/connz?mqtt_client={n}")["connections"], "the end of the connection")
        for body in (b"starting", b"online"):  # the second is stored in a later millisecond
            self.connected(hub).publish("state/back", body, 1, retain=True)
        self.line.mend()
        self.assertEqual(brief(watcher.take(3))[1:], [("state/back", b"online", 1), ("state/gone", b"offline", 1)])
        edge.wait_log('a late will is dropped, since its topic has a newer message; last on "state.back"')
        self.assertEqual(self.retained_at(hub, "state/+"), {"state/back": b"online", "state/gone": b"offline"})
        self.assertEqual(watcher.settle(), [])

    def test_nothing_is_lost_or_repeated_when_the_link_breaks_under_load(self):
        self.enterContext(patience(30))
        hub, edge = self.sites()
        receivers = [self.subscribed(self.persistent(edge, "valve", False), "t", qos=2), self.subscriber(edge, "t", qos=2, level=5),
                     self.subscriber(hub, "t", qos=2)]

        def flicker(count):
            if count % 60 == 0:
                self.line.cut()
                self.line.mend()

        for at in (edge, hub):
            readers = [self.in_background(receiver.until) for receiver in receivers]
            self.connected(at).pour("t", [*numbers(200), b"end"], 2, after=flicker)
            for reader in readers:
                self.assertEqual(b" ".join(payloads(reader.result())), b" ".join(numbers(200)))
        self.assertGreater(self.line.connections, 3)

    def test_a_leaf_that_starts_without_its_link_finds_the_store_later(self):
        hub = self.hub(ONLY_BY_THE_LINE, HUB + block())
        line = self.enterContext(Line(leaf_port(hub)))
        line.cut()
        edge = self.spoke(remote(line.port), more=block('js_domain: hub, js_api_timeout: "1s"'))
        early = self.connected(edge)
        self.assertEqual(self.device(edge).login("valve", clean=False), 3)
        self.absent(hub, "away", "t")
        pid = early.begin_publish("t", b"early", 1)
        line.mend()
        self.assertEqual(early.acked(PUBACK, pid), 0)
        self.assertEqual(payloads(self.persistent(hub, "away", True).take(1)), [b"early"])
        await_session(edge, "away", connected=True)


@troupe_only
class NamedDomains(TwoStores, LeafCase):
    streams = (HUB, "jetstream { domain: edge }\n")

    def sites(self):
        hub = self.hub(more=self.streams[0] + block())
        edge = self.spoke(remote(hub), more=self.streams[1] + block())
        self.joined(hub, edge)
        return hub, edge


class UnnamedDomains(NamedDomains):
    streams = ("jetstream {}\n",) * 2

    def test_a_client_id_has_a_session_in_each(self):
        """One at a time, since domains without names take client ids from each other."""
        servers = self.sites()
        for n, server in enumerate(servers):
            self.absent(server, "valve", *(f"t/{i}" for i in range(n + 1)))
        self.assertEqual([[s["subscriptions"] for s in account_of(server)["sessions"]] for server in servers], [[1], [2]])
