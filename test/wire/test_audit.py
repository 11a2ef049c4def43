"""The outcomes and details of calls in the audit log."""

import errno
import itertools
import json
import pathlib
import signal
import unittest

from harness import Server, pub, server_binary, wait_until
from harness.audit_case import AUDITED, AuditCase, audit_lines, await_lines
from harness.backup import restore, snapshot
from harness.jetstream import Asker, header
from harness.leaf_case import leaf_port
from harness.letters import kill_jobs
from harness.own_consumers import ANN, ephemeral
from harness.reload_case import troupe_only
from harness.replica_case import Caller
from test_monitor_login import ask, basic, begin, finish

DISK_FAULTS = pathlib.Path(server_binary()).parent / "test" / "disk_faults.so"


def console(server, user, request):
    return json.loads(ask(server, "/ui/request", basic(user, ANN["pass"]), request).text)


def console_call(server, user, what, **body):
    return console(server, user, {"subject": "$JS.API." + what, "body": json.dumps(body) if body else ""})


@troupe_only
class OneServer(AuditCase):
    def serve_s(self, env=None, **stream):
        self.s = self.enterContext(Server("-sd", self.folder(), config=AUDITED + "reactors: 3", monitor=True, env=env))
        self.a = Asker(self, self.s)
        self.a.create("S", subjects=["s.>"], **stream)
        return self.s

    def test_calls(self):
        self.check_calls(self.serve_s())

    def test_pulls_acks_and_their_counts(self):
        self.check_uses(self.serve_s())
        sizes = itertools.count(10 ** 6)

        def refusals():
            self.s.reload(AUDITED + f"reactors: 3, logfile_size_limit: {next(sizes)}")  # writes the counts
            return sum(one.get("count", 1) for one in audit_lines(self.s, name="bob", result="refused"))

        wait_until(lambda: refusals() == 15, "a count for each use")
        self.assertEqual({one["object"] for one in audit_lines(self.s) if "count" in one},
                         {"$JS.ACK.S.JOBS.>", "$JS.FC.S.JOBS.>", "$JS.API.CONSUMER.MSG.NEXT.S.JOBS"})
        self.assertEqual(len(audit_lines(self.s, consumer="OWN")), 1)

    def test_the_checks_of_pulls_are_no_calls_of_the_account(self):
        s = self.serve_s()
        Caller(self, s).consumer("JOBS")
        before = self.a.api("INFO")["api"]
        Caller(self, s, **ANN).c.send(pub("$JS.API.CONSUMER.MSG.NEXT.S.JOBS", "1"))
        self.assert_line(s, "refused", action="consumer.next")
        self.assertEqual(self.a.api("INFO")["api"]["errors"], before["errors"])

    def test_a_work_queue_and_a_limit(self):
        s = self.serve_s(retention="workqueue")
        ann = Caller(self, s, **ANN)
        self.assert_line(s, "refused", consumer="A", reason=ephemeral(ann, "A")["error"]["description"])
        self.a.api("STREAM.DELETE.S")
        self.a.create("S", subjects=["s.>"], max_consumers=1)
        Caller(self, s).consumer()
        self.assert_line(s, "failed", consumer="B", error_code=ephemeral(ann, "B")["error"]["err_code"])

    def test_each_of_many_calls_with_one_reply_subject_has_its_own_outcome(self):
        s = self.serve_s()
        for client in range(6):  # on each reactor
            configs = {f"C{client}-{n}": {"durable_name": f"C{client}-{n}", "max_waiting": -(n % 2)} for n in range(6)}
            self.client(s).send(b"".join(pub(f"$JS.API.CONSUMER.CREATE.S.{name}", json.dumps({"stream_name": "S", "config": config, "pedantic": True}), "r")
                                         for name, config in configs.items()))
        lines = await_lines(s, 36, action="consumer.create")
        made = self.a.api("CONSUMER.NAMES.S")["consumers"]
        self.assertEqual(len(made), 18)
        self.assertEqual([one["outcome"] for one in lines], ["done" if one["consumer"] in made else "failed" for one in lines])

    def test_details_are_what_the_api_has_read(self):
        s = self.serve_s()
        self.a.publish("s.a")
        self.assertEqual(self.a.api("STREAM.PURGE.S", " " * 100_000 + '{"filter":"s.b","filter":"s.a"}')["purged"], 1)
        self.assert_line(s, "done", action="stream.purge", filter="s.a", purged=1)
        Caller(self, s, **{**ANN, "user": "tame"}).c.send(pub("$JS.API.STREAM.PURGE.S", '{"seq":7}'))
        self.assert_line(s, "refused", name="tame", action="stream.purge", seq=7)
        Caller(self, s, **ANN).c.send(pub("_INBOX.s3cr3t.1", ""))
        self.assertNotIn("s3cr3t", str(self.assert_line(s, "refused", name="ann", action="publish")))

    @unittest.skipUnless(DISK_FAULTS.exists(), "no test/disk_faults.so beside the server")
    def test_a_change_that_the_disk_fails(self):
        faults = pathlib.Path(self.folder())
        s = self.serve_s({"LD_PRELOAD": str(DISK_FAULTS), "TROUPE_DISK_FAULTS": str(faults)})
        self.a.publish("s.a")
        (faults / "pwritev").write_text(str(errno.EIO))
        self.assert_line(s, "failed", action="stream.purge", error_code=self.a.api("STREAM.PURGE.S")["error"]["err_code"])
        (faults / "pwritev").unlink()

    def test_a_restore_ends_with_its_archive(self):
        s = self.serve_s()
        config, archive = snapshot(self.a, "S")
        self.assert_line(s, "started", action="stream.snapshot")
        self.a.api("STREAM.DELETE.S")
        self.assertIn("error", restore(self.a, config, b"no archive"))
        self.assertNotIn("error", restore(self.a, config, archive))
        self.assertEqual([one["outcome"] for one in await_lines(s, 4, action="stream.restore", subjects=["s.>"])],
                         ["started", "failed", "started", "done"])

    def test_a_stop_ends_an_open_restore(self):
        s = Server("-sd", self.folder(), config=AUDITED)
        self.addCleanup(s.kill)
        a = Asker(self, s)
        config = a.create("S", subjects=["s.>"])["config"]
        a.api("STREAM.DELETE.S")
        self.assertIn("deliver_subject", a.api("STREAM.RESTORE.S", {"config": config, "state": {}}))
        self.assert_line(s, "started", action="stream.restore")
        s.signal(signal.SIGINT)
        self.assertEqual(s.wait_exit(), 0)
        lines = audit_lines(s, name="admin", action="stream.restore", stream="S", subjects=["s.>"])
        self.assertEqual([(one["outcome"], one.get("error"), one.get("error_code")) for one in lines],
                         [("started", None, None), ("failed", "restore failed: JetStream is stopping", 10062)])

    def test_the_console(self):
        s = self.serve_s()
        admin = Caller(self, s)
        admin.create("DEAD", subjects=["dead.>"])
        admin.consumer(metadata={"troupe.dead_letter": "dead.s"})
        kill_jobs(admin, 2, step=2)
        console_call(s, "ann", "STREAM.MSG.GET.S", last_by_subj="s.a")
        self.assert_line(s, "done", action="console.message.get", last_by_subj="s.a", message_seq=2, message_subject="s.a")
        console_call(s, "ann", "STREAM.MSG.GET.S", seq=1)
        self.assert_line(s, "refused", action="console.message.get", seq=1)
        self.assertEqual(console_call(s, "ann", "CONSUMER.PAUSE.S.C", pause_until="2200-01-01T00:00:00Z")["error"]["code"], 403)
        self.assert_line(s, "refused", action="console.consumer.pause", consumer="C", pause_until="2200-01-01T00:00:00Z")
        for seq, outcome in ((1, "done"), (9, "failed")):
            console_call(s, "admin", "STREAM.MSG.DELETE.S", seq=seq)
            self.assert_line(s, outcome, action="console.message.delete", seq=seq)
        for stream, end in (("DEAD", ("done", 1)), ("NONE", ("failed", None))):
            console(s, "admin", {"redrive": {"stream": stream, "sequence": 2}})
            lines = await_lines(s, 2, action="console.redrive", stream=stream, first_seq=2, last_seq=2)
            self.assertEqual([(one["outcome"], one.get("sent")) for one in lines], [("started", None), end])

    def test_a_redrive_that_sends_only_some_letters(self):
        s = self.serve_s()
        admin = Caller(self, s)
        admin.create("DEAD", subjects=["dead.>"])
        admin.consumer(metadata={"troupe.dead_letter": "dead.s"})
        kill_jobs(admin, 2, step=2)
        admin.publish("dead.s", "", header(Troupe_Dead_Stream="GONE", Troupe_Dead_Consumer="C", Troupe_Dead_Subject="gone.a"))
        console(s, "admin", {"redrive": {"stream": "DEAD"}})
        self.assertEqual(list(admin.bodies("DEAD")), [3])
        lines = await_lines(s, 2, name="admin", action="console.redrive", object="DEAD", result="allowed")
        self.assertEqual([(one["outcome"], one.get("error"), one.get("sent"), one.get("failed")) for one in lines],
                         [("started", None, None, None), ("failed", "some letters were not sent", 2, 1)])

    def test_refused_redrives_key_deletions_and_invalid_requests(self):
        s = self.serve_s()
        for action, target, request, details, reason in (
                ("console.redrive", "S", {"redrive": {"stream": "S", "count": 3}}, {"stream": "S", "limit": 3}, 'needs manage on stream "S"'),
                ("console.redrive.dry_run", "S", {"redrive": {"stream": "S", "dry_run": True}}, {"stream": "S"}, 'needs manage on stream "S"'),
                ("console.key.delete", "$KV.b.k", {"delete_key": {"subject": "$KV.b.k", "revision": 2}}, {"stream": "KV_b", "revision": 2},
                 'the role lacks write "$KV.b.k" on stream "KV_b"')):
            self.assertEqual(console(s, "ann", request)["error"], {"code": 403, "description": reason})
            line = self.assert_line(s, "refused", name="ann", action=action)
            self.assertEqual((line["object"], line["details"], line["reason"]), (target, details, reason))
        self.assertEqual(ask(s, "/ui/request", basic("ann", ANN["pass"]), {"subject": "s.a"}).status, 400)
        self.assertEqual(self.assert_line(s, "refused", name="ann", action="console")["reason"], "the request is invalid")

    def test_no_subscriber_confirms_the_deletion_of_a_key(self):
        s = self.serve_s()
        self.a.create("KV_b", subjects=["$KV.b.>"])
        for _ in range(2):
            self.a.publish("$KV.b.k", "value")
        for revision, outcome in ((2, "done"), (1, "failed")):
            console(s, "admin", {"delete_key": {"subject": "$KV.b.k", "revision": revision}})
            self.assert_line(s, outcome, action="console.key.delete", object="$KV.b.k", revision=revision)
        forger = self.client(s)
        forger.send("SUB $KV.none.k 1\r\n").fence()
        waiting = begin(s, "/ui/request", basic("admin", ANN["pass"]), {"delete_key": {"subject": "$KV.none.k", "revision": 1}})
        forger.send(pub(forger.read_op().split()[3].decode(), '{"stream":"KV_none","seq":2}'))
        finish(waiting)
        self.assert_line(s, "unknown", action="console.key.delete", object="$KV.none.k")

    def test_imports_and_leaf_nodes(self):
        s = self.server_with("""identity { audit { file: audit.log } }, leafnodes { listen: "127.0.0.1:-1" }, jetstream: enabled
            no_auth_user: app
            accounts { A { jetstream: enabled, exports: [{service: "$JS.API.>"}] }
                       B { users: [{user: app}], imports: [{service: {account: A, subject: "$JS.API.>"}, to: "a.>"}] } }""")
        Caller(self, s).insist("a.STREAM.CREATE.S", {"name": "S"})
        self.assert_line(s, "done", action="import.call", name="app", call="$JS.API.STREAM.CREATE.S", stream="S")
        leaf = self.server_with(f'leafnodes {{ remotes: [{{url: "nats://127.0.0.1:{leaf_port(s)}"}}] }}', "edge")
        Caller(self, leaf).insist("a.STREAM.PURGE.S", {"keep": 3})
        self.assert_line(s, "done", identity="leaf:edge", keep=3)

    def test_a_call_from_another_domain(self):
        config = 'leafnodes { listen: "127.0.0.1:-1" }, jetstream { domain: hub }, reactors: 3\n'
        hub = self.enterContext(Server("-sd", self.folder(), config=config + "identity { audit { file: audit.log } }", monitor=True))
        leaf = self.server_with(f'leafnodes {{ remotes: [{{url: "nats://127.0.0.1:{leaf_port(hub)}"}}] }}', "edge")
        caller = Caller(self, leaf)
        for name in "STUV":  # on several reactors
            caller.insist(f"$JS.hub.API.STREAM.CREATE.{name}", {"name": name})
            caller.c.send(pub(f"$JS.hub.API.STREAM.PURGE.{name}", '{"keep":3}') * 2)
        await_lines(hub, 12, outcome="done")
        hub.reload(config)  # writes the lines of calls that still wait
        await_lines(hub, action="audit.stop")
        self.assertEqual([(one.get("identity"), one["outcome"]) for one in audit_lines(hub) if "stream" in one], [("leaf:edge", "done")] * 12)


@troupe_only
class ThreeNodes(AuditCase):
    def test_the_leader_is_on_another_node(self):
        self.form(AUDITED)
        server = self.others(self.stream())[0].server
        self.check_calls(server)
        self.check_uses(server)

    def test_the_leader_is_on_this_node(self):
        self.form(AUDITED)
        self.check_calls(self.stream().server)

    def test_no_answer_comes(self):
        self.form(AUDITED)
        leader = self.stream(replicas=1)
        near = self.others(leader)[0]
        client = self.at(near)
        client.insist("$JS.API.STREAM.INFO.S")
        leader.server.signal(signal.SIGSTOP)
        client.c.send(pub("$JS.API.STREAM.PURGE.S", '{"keep":1}'))
        await_lines(near.server, action="stream.purge", keep=1, outcome="unknown")
        leader.kill()
        self.assertEqual({one["outcome"] for one in audit_lines(near.server, action="stream.purge")}, {"unknown"})

    def test_a_restore_on_another_node_has_no_known_end(self):
        near, far, _ = self.plan(AUDITED + f"server_tags: [{tag}]" for tag in ("near", "far", "third"))
        self.cluster.start()
        config = {"name": "S", "subjects": ["s.>"], "storage": "file", "placement": {"tags": ["far"]}}
        self.assertIn("deliver_subject", self.at(near).api("STREAM.RESTORE.S", {"config": config, "state": {}}))
        far.server.wait_log("Starting restore for stream")
        lines = await_lines(near.server, 2, name="admin", action="stream.restore", stream="S", subjects=["s.>"])
        self.assertEqual([(one["outcome"], one.get("error")) for one in lines],
                         [("started", None), ("unknown", "this server has not seen the end of the restore")])

    def test_a_server_without_jetstream(self):
        nodes = self.plan([AUDITED] * 3 + [AUDITED.removeprefix("jetstream: enabled")])
        for node in nodes[:3]:
            node.routes = self.cluster.nodes[:3]
            node.start()
        self.at(nodes[0]).insist("$JS.API.STREAM.CREATE.S", {"name": "S"})
        nodes[3].routes = nodes[:1]
        nodes[3].start()
        self.at(nodes[3]).insist("$JS.API.STREAM.INFO.S")
        self.assertTrue(self.at(nodes[3]).api("STREAM.PURGE.S", {"keep": 2})["success"])
        self.assert_line(nodes[3].server, "unknown", name="admin", action="stream.purge", keep=2)
        lines = wait_until(lambda: [one for node in nodes[:3] for one in audit_lines(node.server, action="route.call")], "the outcome")
        self.assertEqual([(one["outcome"], one["keep"]) for one in lines], [("done", 2)])


if __name__ == "__main__":
    unittest.main()
