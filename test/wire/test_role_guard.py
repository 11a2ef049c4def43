"""A user with roles gets no more than they give, through any feature of streams."""

import json
import unittest

from harness import hpub, msg, pub, wait_until
from harness.backup import archive_v2, entry, restore, s2, snapshot
from harness.jetstream import Asker, StreamCase, header
from harness.mqtt_store import nats_login, user

USERS = ", ".join(user(name, f"roles: [fence, {name}]") for name in ("eu", "team", "wide"))


class Member(Asker):
    """Has an inbox of its own. `snapshot` needs the usual one, which the team keeps."""

    def __init__(self, case, node, name):
        self.inbox = Asker.inbox if name == "team" else f"_INBOX.{name}"
        super().__init__(case, node, **nats_login(name))
        self.c.fence()


class RoleGuard(StreamCase):
    config = f"""jetstream {{ domain: hub }}
    identity {{ roles {{
      fence {{ publish: "three-nodes.fence", subscribe: "three-nodes.fence" }}
      eu {{ publish: "s.eu.>", subscribe: "ask", streams {{ S {{ read: "s.eu.>", consumers: [C] }} }}
            buckets {{ b {{ read: "mine", write: "mine" }} }} }}
      team {{ publish: ["t.>", "s.team"], subscribe: "t.>", streams {{ T {{ manage: true }}, S {{ read: "s.eu.>" }} }} }}
      wide {{ publish: ">", subscribe: ">" }} }} }}
    accounts {{
      A {{ jetstream: enabled, users: [{user("admin")}, {USERS}], mappings {{ alias: "$JS.API.STREAM.DELETE.S" }}
           imports [{{service: {{account: B, subject: "$JS.API.>"}}, to: "js.>"}}] }}
      B {{ jetstream: enabled, exports [{{service: "$JS.API.>"}}] }} }}
    """

    def setUp(self):
        node = self.start()
        self.admin, self.eu, self.team, self.wide = (Member(self, node, name) for name in ("admin", "eu", "team", "wide"))
        self.admin.create("S", subjects=["s.>"], allow_direct=True, allow_rollup_hdrs=True, allow_msg_schedules=True, allow_atomic=True,
                          allow_batched=True)
        self.admin.create("KV_b", subjects=["$KV.b.>"], allow_rollup_hdrs=True)
        for subject in ("s.us.x", "s.eu.x", "$KV.b.theirs"):
            self.admin.publish(subject, "v")
        self.admin.c.fence()

    def forbidden(self, answer, right):
        self.assertEqual(answer["error"]["code"], 403, answer)
        self.assertIn(right, answer["error"]["description"])

    def violation(self, who, sent, text=""):
        (line,) = who.c.send(sent).read_to_fence()
        self.assertTrue(line.startswith(b"-ERR 'Permissions Violation"), line)
        self.assertIn(text.encode(), line)

    def unanswered(self, who, subject):
        line, status = who.c.send(pub(subject, "", f"{who.inbox}.refused")).read_to_fence()
        self.assertIn(b"Permissions Violation", line)
        self.assertIn(b"NATS/1.0 503", status)

    def messages(self, stream):
        return self.admin.api(f"STREAM.INFO.{stream}")["state"]["messages"]

    @staticmethod
    def durable(who, stream="S", name="C", **more):
        config = {"durable_name": name, "ack_policy": "explicit", **more}
        return who.api(f"CONSUMER.CREATE.{stream}.{name}", {"stream_name": stream, "config": config})

    def test_gets_and_consumers(self):
        eu = self.eu
        self.assertEqual(eu.api("STREAM.MSG.GET.S", {"last_by_subj": "s.eu.x"})["message"]["seq"], 2)
        self.forbidden(eu.api("STREAM.MSG.GET.S", {"seq": 1, "multi_last": ["s.eu.x"]}), 'read ">" on stream "S"')
        self.assertIn(b'403 the role lacks read "s.us.x"', eu.ask("$JS.API.DIRECT.GET.S.s.us.x")[0])
        self.assertIn(b'403 the role lacks consumers "C"', self.wide.ask("$JS.API.CONSUMER.MSG.NEXT.S.C")[0])
        self.violation(eu, pub("$JS.API.DIRECT.GET.S.s.eu.x", "", "$KV.b.theirs"), "reply subject")
        self.forbidden(self.durable(eu), "read")
        self.forbidden(self.durable(eu, name="D", filter_subject="s.eu.x"), "consumers")
        for more in ({"deliver_subject": "t.x"}, {"metadata": {"troupe.dead_letter": "t.x"}}):
            self.forbidden(self.durable(eu, filter_subject="s.eu.x", **more), 'publish "t.x"')
        self.assertNotIn("error", self.durable(eu, filter_subject="s.eu.x"))
        ack = eu.c.send(pub("$JS.API.CONSUMER.MSG.NEXT.S.C", "1", "_INBOX.eu.pull")).read_op().split()[3].decode()
        self.unanswered(self.wide, ack)
        self.team.c.send(pub("$JS.ACK.S.C.T.C." + ".".join(ack.split(".")[-5:]), "")).fence()  # an ack for its own T
        self.assertEqual(self.admin.api("CONSUMER.INFO.S.C")["num_ack_pending"], 1)
        self.assertEqual(eu.ask(ack), (b"", b""))

    def test_headers(self):
        self.unanswered(self.eu, "no.stream")
        self.forbidden(self.eu.publish("$KV.b.theirs"), "write")
        self.assertNotIn("error", self.eu.publish("$KV.b.mine", "", header(Nats_Msg_Id="the subject is known from now on")))
        self.forbidden(self.eu.publish("$KV.b.mine", "", header(Nats_Rollup="all")), "manage")
        self.assertNotIn("error", self.eu.publish("$KV.b.mine", "", header(Nats_Rollup="sub")))
        schedule = {"Nats_Schedule": "@every 1h", "Nats_Schedule_Target": "s.eu.to", "Nats_Expected_Stream": "S"}
        for fields in ({**schedule, "Nats_Schedule_Target": "s.us.x"}, {**schedule, "Nats_Schedule_Source": "s.us.x"},
                       {"Nats_Scheduler": "s.us.x", "Nats_Schedule_Next": "purge"}, {"Nats_Trace_Dest": "$KV.b.theirs"},
                       {"Nats_Batch_Id": "b", "Nats_Batch_Sequence": 1, "Nats_Batch_Commit": 1, "Nats_Rollup": "all"}):
            self.violation(self.eu, hpub("s.eu.y", header(**fields)))
        self.assertEqual((self.messages("S"), self.messages("KV_b")), (2, 2))
        self.assertNotIn("error", self.eu.publish("s.eu.y", "", header(**schedule, Nats_Schedule_Source="s.eu.x")))
        self.admin.c.send("SUB s.eu.letter 2\r\n").fence()
        self.eu.c.send(hpub("s.eu.letter", header(Troupe_Dead_Subject="s.us.x")))
        self.assertIn(b"Troupe-Dead-Claimed", self.admin.c.read_op())

    def test_sources_and_restores(self):
        team = self.team
        for more in ({"sources": [{"name": "S"}]}, {"mirror": {"name": "KV_b"}}, {"subjects": ["ask"]},
                     {"subjects": ["t.x"], "republish": {"src": "t.x", "dest": "s.us.x"}}):
            self.forbidden(team.api("STREAM.CREATE.T", {"name": "T", **more}), "the role lacks")
            self.forbidden(restore(team, {"name": "T", **more}, b""), "the role lacks")
        team.create("T", sources=[{"name": "S", "filter_subject": "s.eu.>"}])
        wait_until(lambda: self.messages("T") == 1, "the copy")
        plain = snapshot(team, "T")
        self.assertNotIn("error", self.durable(self.admin, "T", deliver_subject="elsewhere"))
        pushing = snapshot(team, "T")
        team.api("STREAM.DELETE.T")
        self.assertIn("under a role", json.dumps(restore(team, *pushing)))
        wait_until(lambda: "error" not in restore(team, *plain), "the restore")

    def test_restored_headers_act_only_within_their_stream(self):
        def restored(who, **fields):
            message = entry("t.x", b"v", 1, 10**18, header(**fields))
            return restore(who, {"name": "T", "subjects": ["t.>"], "storage": "file"}, s2(archive_v2(message, messages=1)))

        for who, fields in ((self.team, {"Nats_Trace_Dest": "trace disabled"}), (self.admin, {"Troupe_Dead_Subject": "s.us.x"})):
            self.assertNotIn("error", restored(who, **fields))
            who.api("STREAM.DELETE.T")
        for key in ("Troupe-Dead-Subject", "Nats-Trace-Dest", "Nmqtt-Response"):
            wait_until(lambda key=key: key in json.dumps(restored(self.team, **{key: "s.us.x"})), f"the refusal of {key}")

    def test_a_batch_borrows_no_right_from_another_stream(self):
        team, rollup = self.team, {"Nats_Rollup": "all", "Nats_Expected_Stream": "T"}
        self.violation(team, pub("s.team", "", "s.us.f.1.ok.1.0.$FI"), "reply subject")
        atomic = hpub("s.team", header(**rollup, Nats_Batch_Id="b", Nats_Batch_Sequence=1))
        atomic += hpub("s.team", header(Nats_Batch_Id="b", Nats_Batch_Sequence=2, Nats_Batch_Commit=1), "", f"{team.inbox}.b")
        for sent in (atomic, hpub("s.team", header(**rollup), "", f"{team.inbox}.f.1.ok.1.0.$FI")):
            self.assertIn(b"expected stream does not match", team.effects(sent, "s.team")[-1][1])
        self.assertEqual(self.messages("S"), 2)

    def test_prefixes_inboxes_and_answers(self):
        wide, eu = self.wide, self.eu
        for subject in ("alias", "$JS.hub.API.STREAM.DELETE.S"):
            self.forbidden(wide.publish(subject), "manage")
        self.forbidden(eu.publish("$JS.far.API.STREAM.INFO.S"), "another domain")
        self.forbidden(eu.publish("$JS.hub.API.$KV.b.theirs"), "write")
        self.assertNotIn("error", eu.publish("$JS.hub.API.$KV.b.mine"))
        for sent in (pub("js.INFO"), pub("ask", "", "js.INFO"), pub("ask", "", "alias"), pub("$SYS.REQ.ACCOUNT.PING.CONNZ"),
                     "SUB _INBOX.> 2\r\n", "SUB _INBOX.*.1 2\r\n", "SUB $KV.> 2\r\n", "SUB $JS.API.> q 2\r\n"):
            self.violation(wide, sent)
        wide.c.send("SUB *.*.* 2\r\n").fence()
        self.admin.c.send(pub("_INBOX.z.1") + pub("$KV.none.k") + pub("_INBOX.wide.own") + pub("a.b.c"))
        wide.c.expect(msg("_INBOX.wide.own", 1) + msg("a.b.c", 2))
        self.violation(eu, pub("_INBOX.z.1"))
        eu.c.send("SUB ask 2\r\n").fence()
        self.admin.c.send("SUB _INBOX.z.1 2\r\n").send(pub("ask", "", "_INBOX.z.1"))
        eu.c.expect(msg("ask", 2, "", "_INBOX.z.1")).send(pub("_INBOX.z.1", "yes"))
        self.admin.c.expect(msg("_INBOX.z.1", 2, "yes"))


if __name__ == "__main__":
    unittest.main()
