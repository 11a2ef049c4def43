"""Roles over MQTT, on a leaf node and across reloads, and the audit events of connections."""

import json
import os
import unittest

from harness import hpub, msg, pub, wait_until
from harness.consumers import LONG, ConsumerCase
from harness.jetstream import Asker, StreamCase, header
from harness.leaf_case import LeafCase, remote
from harness.mqtt_store import StoreCase, login, nats_login, user
from harness.own_consumers import ANN, ephemeral, readers

DENIED = 0x87
ROLES = """roles {
  device { publish: "d.>", subscribe: ["d", "d.>"], streams { S { read: ">" } } }
  wide { publish: ">", subscribe: ">", streams { "*" { manage: true } } } }"""
USERS = f'authorization {{ users: [{user("admin")}, {user("device", "roles: [device]")}, {user("wide", "roles: [wide]")}] }}'


class Mqtt(StoreCase):
    more = f"identity {{ {ROLES} }}\n{USERS}"

    def test_topics_and_response_topics(self):
        device, wide = self.connected(**login("device")), self.connected(**login("wide"))
        self.assertEqual(device.publish("other", b"x", 1, retain=True), DENIED)
        self.assertEqual(device.publish("d/x", qos=1, props=[("response", "other")]), DENIED)
        self.assertLess(device.publish("d/x", qos=1, props=[("response", "d/back")]), 128)
        self.assertEqual(device.subscribe("#", "$share/g/other", "_INBOX/a/#", "d/#"), [DENIED] * 3 + [0])
        for topic in ("$JS/API/INFO", "$JS/FC/S/C/x", "$KV/b/k"):
            self.assertEqual(wide.publish(topic, qos=1), DENIED)

    def test_a_wildcard_gets_no_inbox_retained_live_or_stored(self):
        admin = self.connected(**login("admin"))
        self.absent("away", "+/w", **login("wide"))
        admin.publish("_INBOX/w", b"kept", 1, retain=True)
        wide = self.subscriber("+/w", **login("wide"))
        for topic in ("_INBOX/w", "open/w"):
            admin.publish(topic, b"x", 1)
        self.assertEqual(wide.receive().topic, "open/w")
        self.assertEqual(self.resumed("away", **login("wide")).receive().topic, "open/w")

    def test_a_will(self):
        admin = self.subscriber("+/will", **login("admin"))
        for topic in ("other/will", "d/will", "other/will"):  # each takeover ends the connection before it
            self.connected("mortal", will=(topic, b"x", 0), **login("device"))
        self.assertEqual(admin.receive().topic, "d/will")

    def test_an_answer(self):
        device = self.subscriber("d/ask", **login("device"))
        admin = self.subscriber("back", **login("admin"))
        admin.publish("d/ask", props=[("response", "back")])
        device.publish(dict(device.receive().props)["response"], b"yes")
        self.assertEqual(admin.receive().payload, b"yes")


class Imports(StoreCase):
    more = f"""identity {{ roles {{ team {{ publish: "d.>", subscribe: ["news", "ask"], streams {{ T {{ manage: true }} }} }} }} }}
accounts {{
  A {{ jetstream: enabled, users: [{user("team", "roles: [team]")}], exports: [{{service: ask}}]
      imports: [{{service: {{account: B, subject: in}}, to: d.out}}, {{stream: {{account: B, subject: news}}}}] }}
  B {{ jetstream: enabled, users: [{user("other")}], exports: [{{service: in}}, {{stream: news}}]
      imports: [{{service: {{account: A, subject: ask}}}}] }}
}}"""

    def test_rights_do_not_hold_for_equal_names_of_the_exporter(self):
        team, other = self.asker(**nats_login("team")), self.asker(**nats_login("other"))
        other.create("T", subjects=["in", "d.>"], allow_msg_schedules=True, allow_rollup_hdrs=True)
        self.assertEqual(team.publish("d.out", "", header(Nats_Expected_Stream="T"))["seq"], 1)
        for order in (header(Nats_Rollup="all", Nats_Expected_Stream="T"), header(Nats_Schedule="@every 1h", Nats_Schedule_Target="d.x")):
            self.assertIn(b"imported subject", team.c.send(hpub("d.out", order, "") + b"PING\r\n").read_op())
            team.c.expect(b"PONG\r\n")

    def test_an_importer_opens_no_topic_live_or_stored(self):
        device, other = self.subscribed("responder", "ask", **login("team")), self.connected(**login("other"))
        for qos in 0, 1:
            other.publish("ask", qos=qos, props=[("response", "closed")])
            self.assertEqual(device.publish(dict(device.receive().props)["response"], qos=1), DENIED)

    def test_an_exporter_opens_only_an_inbox(self):
        team, other = self.asker(**nats_login("team")).c, self.asker(**nats_login("other")).c
        team.send("SUB news 2\r\n").fence()
        for reply, outcome in (("_INBOX.b.1", b"PONG"), ("closed", b"Permissions Violation")):
            other.send(pub("news", "", reply))
            team.expect(msg("news", 2, "", reply))
            self.assertIn(outcome, team.send(pub(reply) + b"PING\r\n").read_op())
        device = self.subscriber("news", **login("team"))
        other.send(hpub("news", header(Nmqtt_Response="closed"), ""))
        self.assertEqual(device.publish(dict(device.receive().props)["response"], qos=1), DENIED)


class Exports(StreamCase):
    def test_rights_do_not_hold_for_equal_names_of_the_importer(self):
        node = self.start(f"""identity {{ roles {{ team {{ publish: "d.>", streams {{ T {{ manage: true }} }} }} }} }}
accounts {{
  A {{ jetstream: enabled, users: [{user("team", "roles: [team]")}], exports: [{{stream: "d.out.*"}}, {{service: d.own}}] }}
  B {{ jetstream: enabled, users: [{user("other")}], imports: [{{stream: {{account: A, subject: "d.out.*"}}}}] }}
}}""")
        team, other = (Asker(self, node, **nats_login(name)) for name in ("team", "other"))
        other.create("T", subjects=["d.>"], allow_msg_schedules=True, allow_rollup_hdrs=True)
        other.publish("d.kept")
        rollup = header(Nats_Rollup="all", Nats_Expected_Stream="T")
        team.c.send(hpub("d.own", rollup, "") + b"PING\r\n").expect(b"PONG\r\n")
        for order in (rollup, header(Nats_Schedule="@every 1h", Nats_Schedule_Target="d.kept")):
            self.assertIn(b"exported", team.c.send(hpub("d.out.x", order, "") + b"PING\r\n").read_op())
            team.c.expect(b"PONG\r\n")
        team.c.send(hpub("d.out.x", header(Nats_Rollup="sub"), ""))
        wait_until(lambda: other.api("STREAM.INFO.T")["state"]["messages"] == 2, "both messages")


class Leaf(LeafCase):
    def test_a_refused_message_does_not_reach_the_hub(self):
        hub = self.hub()
        spoke = self.spoke(remote(hub), more=f"identity {{ {ROLES} }}\n{USERS}")
        self.linked(spoke)
        watcher, device = self.client(hub), Asker(self, spoke, **nats_login("device"))
        self.listen(self.client(spoke, **nats_login("admin")), watcher, "$JS.>", "other", "d.end")
        for subject in ("$JS.API.STREAM.DELETE.S", "$JS.hub.API.STREAM.INFO.S", "$JS.API.CONSUMER.INFO.S.C"):
            self.assertEqual(device.publish(subject)["error"]["code"], 403)
        device.c.send(pub("other") + pub("d.end"))
        self.assertEqual(watcher.read_op().split()[1], b"d.end")

    def first_at_the_hub(self, sent, permissions="", on_spoke=""):
        leaf = user("leaf", f"permissions {{ {permissions} }}")
        hub = self.hub(more=f'mappings {{ d.alias: other }}\nauthorization {{ users: [{user("admin")}, {leaf}] }}')
        spoke = self.spoke(remote(hub, login="leaf:" + nats_login("leaf")["pass"]), more=f"identity {{ {ROLES} }}\n{USERS}\n{on_spoke}")
        self.linked(spoke)
        watcher = self.client(hub, **nats_login("admin"))
        self.listen(self.client(spoke, **nats_login("admin")), watcher, "other", "d.>")
        self.client(spoke, **nats_login("device")).send(sent + pub("d.STREAM.end"))
        return watcher.read_op().split()[1]

    def test_no_call_leaves_under_another_prefix(self):
        calls = ("d.STREAM.DELETE.S", "d.js.CONSUMER.MSG.NEXT.S.C", "d.DIRECT.GET.S.s.x")
        self.assertEqual(self.first_at_the_hub(b"".join(pub(one) + pub("d.x", "", one) for one in calls)), b"d.STREAM.end")

    def test_the_two_ways_to_close_an_alias_of_the_hub(self):
        for way in ({"permissions": "publish { deny: d.alias }"}, {"on_spoke": "mappings { d.alias: other }"}):
            self.assertEqual(self.first_at_the_hub(pub("d.alias"), **way), b"d.STREAM.end")

    def test_the_leaf_login_closes_an_alias_of_a_call(self):
        leaf = user("leaf", "permissions { publish { deny: [d.mapped, d.imported] } }")
        hub = self.hub(more=f"""accounts {{
  A {{ users: [{leaf}, {user("admin")}], mappings {{ d.mapped: "$JS.API.STREAM.PURGE.S" }}
      imports: [{{service: {{account: B, subject: "$JS.API.STREAM.PURGE.S"}}, to: d.imported}}, {{service: {{account: B, subject: d.end}}}}] }}
  B {{ users: [{user("other")}], exports: [{{service: "$JS.API.>"}}, {{service: d.end}}] }}
}}""")
        spoke = self.spoke(remote(hub, login="leaf:" + nats_login("leaf")["pass"]), more=f"identity {{ {ROLES} }}\n{USERS}")
        self.linked(spoke)
        admin, other = (self.client(hub, **nats_login(name)) for name in ("admin", "other"))
        other.send("SUB $JS.API.> 1\r\nSUB d.end 2\r\n").fence()
        self.listen(self.client(spoke, **nats_login("admin")), admin, "$JS.API.>", "d.end")
        self.client(spoke, **nats_login("device")).send(pub("d.mapped") + pub("d.imported") + pub("d.end"))
        self.assertEqual([one.read_op().split()[1] for one in (admin, other)], [b"d.end"] * 2)


class Reloads(ConsumerCase):
    config = readers()

    def test_an_absent_user_keeps_no_wider_consumer(self):
        self.stream()
        ann = Asker(self, self.node, **ANN)
        both = {"filter_subject": "", "filter_subjects": ["s.a", "s.b"]}
        for name, more in (("C", {}), ("P", {"deliver_subject": "_INBOX.ann.push"})):
            self.assertNotIn("error", ephemeral(ann, name, **both, **more))
        keeper = self.reader("_INBOX.ann.pull")  # its interest keeps the pull waiting
        ann.c.send(pub("$JS.API.CONSUMER.MSG.NEXT.S.C", json.dumps({"batch": 9, "expires": LONG}), keeper.inbox))
        self.await_waiting(1)
        ann.c.send("BYE\r\n").wait_closed()
        self.node.reload(readers('"s.b"'))
        self.reader("_INBOX.ann.push")
        back = [self.reader(f"_INBOX.ann.{kind}", **ANN) for kind in ("pull", "push")]
        self.fill("ab")
        self.assertEqual([one.next().subject for one in (keeper, *back)], ["s.a", "s.b", "s.b"])

    def test_a_closed_session_keeps_its_consumers_on_other_streams(self):
        self.stream()
        self.a.create("Q", subjects=["q.>"])
        ann = Asker(self, self.node, **ANN)
        for stream in "SQ":
            self.assertNotIn("error", ephemeral(ann, stream=stream))
        self.node.reload(readers().replace('"Q*" { read: ">" }', '"Q*" { read: "q.b" }'))
        ann.c.wait_closed()
        wait_until(lambda: "error" in self.a.api("CONSUMER.INFO.Q.C"), "the deletion")  # S has its turn before Q
        self.assertNotIn("error", Asker(self, self.node, **ANN).api("CONSUMER.INFO.S.C"))


class Audit(StreamCase):
    def test_changes_and_refusals(self):
        path = os.path.join(self.folder(), "audit.log")
        node = self.start(f'identity {{ {ROLES}\naudit {{ file: "{path}" }} }}\n{USERS}')
        admin = Asker(self, node, **nats_login("admin"))
        admin.create("S")
        admin.api("STREAM.INFO.S")
        Asker(self, node, **nats_login("device")).api("STREAM.DELETE.S")

        def events():
            with open(path, encoding="utf-8") as lines:
                found = [json.loads(line) for line in lines if '"stream.' in line and line.endswith("\n")]
            return len(found) > 1 and [(one["name"], one["action"], one["result"]) for one in found]

        self.assertEqual(wait_until(events, "two lines"), [("admin", "stream.create", "allowed"), ("device", "stream.delete", "refused")])


if __name__ == "__main__":
    unittest.main()
