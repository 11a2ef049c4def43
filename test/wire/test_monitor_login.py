"""The login for monitoring, the console's endpoint and the audit log."""

import base64
import contextlib
import http.client
import json
import os
import pathlib
import select
import signal
import subprocess

from harness import DEADLINE, Server, run_binary, wait_until
from harness.callout import CalloutCase, Request, response, user_of
from harness.commands import command
from harness.issuer import Issuer, signing_key
from harness.jetstream import StreamCase, header
from harness.leaf_case import leaf_port
from harness.letters import kill_jobs
from harness.nkeys import ACCOUNT, USER, Key, Operator, user_jwt
from harness.reload_case import troupe_only
from harness.replica_case import Caller, ReplicaCase
from harness.tls_case import CA, tls

PASSWORD = "s3cr3t-pw"
APP = {"user": "app", "pass": PASSWORD}
OPEN = 'login: true, open_to: ["127.0.0.1/32"]'


def config(monitoring="login: true", audit="audit.log", more=""):
    return """
        jetstream: enabled
        identity {
          roles {
            ops { monitor: true, publish: "s.>", streams { "*" { manage: true } } }
            reader { streams { S { read: "s.a" } } }
            sorter { publish: "s.b", streams { DEAD { manage: true } }, buckets { b { write: "own" } } }
          }
          monitoring { %s }
          audit { file: "%s" }
          %s
        }
        accounts {
          A { jetstream: enabled, mappings { "$JS.API.STREAM.PURGE.DEAD": "nowhere" }, users: [
            {user: app, PW}, {user: ops, PW, roles: [ops]}, {user: reader, PW, roles: [reader]}, {user: sorter, PW, roles: [sorter]}
            {user: both, PW, roles: [ops], permissions: {publish: {deny: "$JS.API.STREAM.MSG.>"}}}
            {user: deaf, PW, permissions: {subscribe: {deny: ">"}}} ] }
          B { jetstream: enabled, users: [{user: other, PW, roles: [ops]}] }
          SYS { users: [{user: sys, PW}, {user: mute, PW, permissions: {publish: "a"}}] }
        }
        system_account: SYS
        """.replace("PW", f'password: "{PASSWORD}"') % (monitoring, audit, more)


def basic(user, password=PASSWORD):
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def begin(server, path, login=None, body=None, port=None):
    c = http.client.HTTPConnection(server.host, port or server.monitor_port, timeout=DEADLINE)
    c.request("GET" if body is None else "POST", path, body and json.dumps(body), {"Authorization": login} if login else {})
    return c


def finish(c):
    with contextlib.closing(c):
        answer = c.getresponse()
        answer.text = answer.read().decode()
        return answer


def ask(*args, **more):
    return finish(begin(*args, **more))


def console(server, user, body):
    answer = ask(server, "/ui/request", basic(user), body)
    assert answer.status == 200, answer.text
    return json.loads(answer.text)


def call(server, user, what, **body):
    return console(server, user, {"subject": "$JS.API." + what, "body": json.dumps(body) if body else ""})


def redrive(server, user, **wishes):
    return console(server, user, {"redrive": {"stream": "DEAD", **wishes}})


def delete_key(server, user, key, revision):
    return console(server, user, {"delete_key": {"subject": "$KV.b." + key, "revision": revision}})


def letters(a, **stream):
    a.create("S", subjects=["s.>"], **stream)
    a.create("DEAD", subjects=["dead.>"], **stream)
    a.consumer(metadata={"troupe.dead_letter": "dead.s"})
    kill_jobs(a, 5, step=5)


def audited(server, file="audit.log", **members):
    path = pathlib.Path(server.dir, file)

    def found():
        text = path.read_text()
        assert "s3cr3t" not in text, text
        return [one for one in map(json.loads, text.split("\n")[:-1]) if members.items() <= one.items()]

    return wait_until(found, f"{members} in {file}")


def assert_only_it_waits(case, server, waiting):
    case.assertEqual(ask(server, "/healthz?js-enabled-only=true").status, 200)
    case.assertEqual(select.select([waiting.sock], [], [], 0)[0], [])


class LoginCase(StreamCase):
    def node(self, text=None):
        return self.enterContext(Server("-sd", self.folder(), config=text or config(), monitor=True))


@troupe_only
class Pages(LoginCase):
    def test_who_sees_a_page(self):
        s = self.node(config() + "no_auth_user: sys\nprof_port: -1")
        profiles = int(s.ports["profile"][0].rsplit(":", 1)[1])
        wrong = [None, basic("ops", "s3cr3t-no"), basic("s3cr3t-typo"), basic("", ""), "Bearer", "Bearer x", "Basic !", "Digest x"]
        for status, logins in ((401, wrong), (403, map(basic, ("app", "reader", "mute"))), (200, map(basic, ("ops", "sys")))):
            for login in logins:
                for path in ("/", "/varz", "/%76arz", "/metrics", "/healthz?details=1", "/healthz?account=A"):
                    self.assertEqual(ask(s, path, login).status, status, (login, path))
                self.assertEqual(ask(s, "/debug/pprof/", login, port=profiles).status, status)
        self.assertEqual(ask(s, "/varz").headers["WWW-Authenticate"], "Bearer")
        audited(s, action="monitor", name="reader", object="/varz", result="refused")
        self.assertEqual(len(audited(s, action="login", name="ops", result="allowed")), 1)
        audited(s, action="login", identity="user:app")
        status = wait_until(lambda: "over HTTP" in (text := ask(s, "/statusz", basic("ops")).text) and text, "the refused logins")
        self.assertNotIn("s3cr3t", status)

    def test_open_paths(self):
        s = self.node(config() + 'http_base_path: "/n"')
        for path in ("/n/ui?code=1", "/n/ui/app.js", "/n/ui/login", "/n/healthz?js-server-only=true"):
            self.assertEqual(ask(s, path).status, 200, path)
        for path in ("/ui", "/n/ui/../varz", "/n/ui/%2e%2e/varz", "/n/healthz/../varz", "/n/varz?/n/ui"):
            self.assertEqual(ask(s, path).status, 401, path)
        user = json.loads(ask(s, "/n/ui/login", basic("reader")).text)["user"]
        self.assertEqual(user, {"name": "reader", "account": "A", "roles": ["reader"], "monitor": False,
                                "streams": [{"stream": "S", "read": ["s.a"], "manage": False}]})

    def test_reloads_and_open_to(self):
        s = self.node(config("login: false"))
        info = {"subject": "$JS.API.INFO"}
        self.assertEqual(s.json("/ui/login"), {"login": False})
        self.assertEqual(ask(s, "/ui/request", basic("ops"), info).status, 404)
        s.reload(config(OPEN))
        page = ask(s, "/varz")
        self.assertEqual((page.status, page.headers["Access-Control-Allow-Origin"]), (200, None))
        self.assertEqual([ask(s, path, None, info).status for path in ("/varz", "/ui/request")], [401, 401])
        self.assertEqual(ask(s, "/ui/request").status, 405)
        s.reload(config(OPEN.replace(".1/", ".2/")))
        self.assertEqual([ask(s, "/varz", login).status for login in (None, basic("ops"))], [401, 200])
        s.reload(config().replace("monitor: true, ", ""))
        self.assertEqual(ask(s, "/varz", basic("ops")).status, 403)

    def test_without_users_nobody_logs_in(self):
        s = self.node("identity { monitoring { login: true } }")
        self.assertEqual(ask(s, "/ui/login", basic("anybody")).status, 401)

    def test_the_console_needs_jetstream(self):
        s = self.node(config().replace("jetstream: enabled,", "").replace("jetstream: enabled", ""))
        self.assertEqual(call(s, "ops", "INFO")["error"], {"code": 503, "description": "the console needs a server with JetStream"})

    def test_only_a_bearer_jwt_logs_in(self):
        operator, account = Operator(), Key(ACCOUNT)
        sentinel = user_jwt(account, Key(USER), bearer_token=True)
        s = self.node(operator.config((account, operator.account(account)))
                      + f"\ndefault_sentinel: {sentinel}\nidentity {{ monitoring {{ login: true }} }}")
        for login in (basic("anybody"), "Bearer x", "Bearer eyJx.y.z"):
            self.assertEqual(ask(s, "/ui/login", login).status, 401, login)
        for is_bearer, status in ((False, 401), (True, 403)):
            self.assertEqual(ask(s, "/varz", "Bearer " + user_jwt(account, Key(USER), bearer_token=is_bearer)).status, status)

    def test_a_password_does_not_replace_a_certificate(self):
        s = self.node(config() + tls(f'ca_file: "{CA.file}"', "verify: true"))
        self.assertIn("certificate", call(s, "app", "INFO")["error"]["description"])
        self.assertNotIn("error", call(s, "ops", "INFO"))

    def test_status_command(self):
        port = str(self.node().monitor_port)
        self.assertIn(b"TROUPE_MONITOR_LOGIN", run_binary("status", port).stderr)
        done = run_binary("status", port, "--json", env={**os.environ, "TROUPE_MONITOR_LOGIN": f"ops:{PASSWORD}"})
        self.assertNotIn("error", json.loads(done.stdout))

    def test_a_rolling_upgrade_asks_for_the_login(self):
        s = self.node()
        node = f'url = "nats://app:{PASSWORD}@{s.host}:{s.port}"\nmonitor = "http://{s.host}:{s.monitor_port}"\nrestart = "false"\n'
        tool = pathlib.Path(__file__).parents[2] / "deploy/rolling-upgrade"
        done = subprocess.run([tool, s.write("nodes.toml", f"[node.a]\n{node}[node.b]\n{node}")], capture_output=True, timeout=DEADLINE)
        self.assertIn(b"TROUPE_MONITOR_LOGIN", done.stderr)

    def test_a_withdrawn_key_ends_a_kept_login(self):
        issuer = self.enterContext(Issuer())
        s = self.node(config(more='issuers { corp { %s, refresh: "1s", rules: [{account: A, roles: [ops]}] } }' % issuer.config))
        s.wait_log("signing keys: ")
        login = "Bearer " + issuer.token()
        self.assertEqual(ask(s, "/varz", login).status, 200)
        issuer.rotate(withdraw=True)
        wait_until(lambda: ask(s, "/varz", "Bearer " + issuer.token()).status == 200, "the new key")
        self.assertIn(ask(s, "/varz", login).status, (401, 503))  # 503: no further fetch is due

    def test_bcrypt_holds_up_nobody(self):
        s = self.node(config().replace("{user: sys,", '{user: slow, password: "$2a$14$' + "e" * 53 + '"}, {user: sys,'))
        waiting = begin(s, "/varz", basic("slow"))
        self.assertEqual(ask(s, "/varz", basic("ops")).status, 200)
        assert_only_it_waits(self, s, waiting)
        self.assertEqual(finish(waiting).status, 401)

    def test_tokens_and_a_hanging_issuer(self):
        issuer = self.enterContext(Issuer())
        s = self.node(config("login: true, issuer: corp, client_id: ui", more=(
            'issuers { corp { %s, rules: [{claims: {"/sub": alice}, account: A, roles: [ops]}] } }' % issuer.config)))
        s.wait_log("signing keys: ")
        for token, status in ((issuer.token(), 200), (issuer.token("bob"), 401), (issuer.token(lifetime=-100), 401)):
            self.assertEqual(ask(s, "/varz", "Bearer " + token).status, status)
        self.assertEqual(s.json("/ui/login")["oidc"], {"issuer": issuer.url, "client_id": "ui", "audience": "troupe"})
        self.assertIn(f"connect-src 'self' {issuer.url};", ask(s, "/ui").headers["Content-Security-Policy"])
        issuer.answering.clear()
        waiting = begin(s, "/varz", "Bearer " + issuer.token(key=signing_key("unknown")))
        self.assertEqual(ask(s, "/healthz").status, 200)
        answer = finish(waiting)
        self.assertEqual((answer.status, answer.text), (503, "Identity Provider Unavailable\n"))


@troupe_only
class Callout(CalloutCase):
    @classmethod
    def config_text(cls):
        return super().config_text() + "\nidentity { monitoring { login: true } }"

    def test_a_service_decides_once_and_holds_up_nobody(self):
        service = self.service()
        waiting = [begin(self.server, "/varz", basic("bob")) for _ in range(3)]
        asked = Request(service.read_op())
        assert_only_it_waits(self, self.server, waiting[0])
        self.answer(service, asked, response(self.issuer, asked, user_of(self.issuer, asked, "SYS")))
        self.assertEqual([finish(c).status for c in waiting], [200] * 3)
        self.assertEqual(service.read_to_fence(), [])


@troupe_only
class Console(LoginCase):
    def setUp(self):
        self.s = self.node()
        self.a = Caller(self, self.s, **APP)
        letters(self.a)

    def test_calls_have_the_rights_of_their_user(self):
        s, spy = self.s, self.client(self.s, **APP)
        spy.send("SUB > 1\r\n").fence()
        self.assertEqual(call(s, "reader", "STREAM.MSG.GET.S", last_by_subj="s.a")["message"]["seq"], 5)
        self.assertEqual(call(s, "reader", "STREAM.NAMES")["streams"], ["S"])
        self.assertEqual([op for op in spy.read_to_fence() if b"msg_get" in op or b"stream_names" in op], [])
        for user, what, code in (("reader", "MSG.GET.S", 403), ("reader", "MSG.DELETE.S", 403), ("both", "MSG.GET.S", 403),
                                 ("deaf", "MSG.GET.S", 403), ("ops", "PURGE.DEAD", 403), ("other", "MSG.GET.S", 404)):
            self.assertEqual(call(s, user, "STREAM." + what, seq=1)["error"]["code"], code, (user, what))
        self.assertTrue(call(s, "ops", "STREAM.MSG.DELETE.S", seq=1)["success"])
        self.assertTrue(call(s, "app", "CONSUMER.PAUSE.S.C", pause_until="2200-01-01T00:00:00Z")["paused"])
        for result in ("allowed", "refused"):
            audited(s, name="reader", account="A", address="127.0.0.1", object="$JS.API.STREAM.MSG.GET.S", result=result)

    def test_other_requests_are_refused(self):
        calls = ("STREAM.REDRIVE.S", "STREAM.SNAPSHOT.S", "CONSUMER.CREATE.S", "CONSUMER.MSG.NEXT.S.C", "STREAM.INFO.*", "STREAM.INFO.S x")
        wishes = ({"force": True}, {"sequence": "1"}, {"sequence": 0}, {"count": -1}, {"dry_run": "yes"}, {"stream": "a.b"}, {"subject": "a..b"})
        for body in ([1], {"subject": "s.a"}, {"subject": "$JS.hub.API.INFO"}, {"subject": "$JS.API.STREAM.PURGE.S", "body": {"keep": 1}},
                     *({"subject": "$JS.API." + one} for one in calls), *({"redrive": {"stream": "DEAD", **one}} for one in wishes)):
            self.assertEqual(ask(self.s, "/ui/request", basic("app"), body).status, 400, body)

    def test_a_key_is_deleted_by_its_writer_at_its_last_revision(self):
        self.a.create("KV_b", subjects=["$KV.b.>"], deny_delete=True)
        for key in ("own", "own", "other"):
            self.a.publish("$KV.b." + key, "value")
        for *request, code in (("reader", "own", 2, 403), ("sorter", "other", 3, 403), ("sorter", "own", 1, 400)):
            self.assertEqual(delete_key(self.s, *request)["error"]["code"], code, request)
        for subject, revision in (("s.a", 5), ("$KV.b.*", 3), ("$KV.b.own", 0)):
            self.assertEqual(ask(self.s, "/ui/request", basic("app"), {"delete_key": {"subject": subject, "revision": revision}}).status, 400)
        self.assertEqual(delete_key(self.s, "sorter", "own", 2), {"success": True})
        self.assertIn(b"KV-Operation: DEL", base64.b64decode(self.a.api("STREAM.MSG.GET.KV_b", {"seq": 4})["message"]["hdrs"]))
        audited(self.s, action="console.key.delete", identity="user:sorter", object="$KV.b.own", result="allowed")

    def test_a_handmade_letter_brings_no_restricted_header(self):
        self.a.publish("dead.s", "", header(Troupe_Dead_Stream="S", Troupe_Dead_Consumer="C", Troupe_Dead_Subject="s.b",
                                            Troupe_Own_Nats_Consumer_Stalled="x", Troupe_Own_Nats_Rollup="all"))
        self.assertEqual(redrive(self.s, "sorter")["sent"], 1)
        self.assertNotIn(b"\nNats-", base64.b64decode(self.a.api("STREAM.MSG.GET.S", {"seq": 6})["message"]["hdrs"]))

    def test_redrive(self):
        s = self.s
        for user, wishes in (("reader", {}), ("both", {}), ("sorter", {"origin": "S"})):
            self.assertEqual(redrive(s, user, **wishes)["error"]["code"], 403, user)
        self.a.publish("dead.s", "", header(Troupe_Dead_Stream="S", Troupe_Dead_Consumer="C", Troupe_Dead_Subject="s.b"))
        done = redrive(s, "sorter")
        self.assertEqual((done["sent"], done["failed"], done["failures"][0]), (1, 5, {"seq": 1, "reason": 'needs publish on "s.a"'}))
        self.assertEqual(redrive(s, "ops", dry_run=True)["sent"], 5)
        self.assertEqual([redrive(s, "ops", sequence=2)["sent"] for _ in range(2)], [1, 0])
        self.assertEqual(redrive(s, "ops", next=3, last=4)["origins"], {"S": 2})
        self.assertEqual(list(self.a.bodies("DEAD")), [1, 5])
        self.assertEqual(redrive(s, "ops", stream="NONE")["error"]["code"], 404)
        command(s, "redrive", "DEAD", "--account", "A")
        audited(s, action="command.call", identity=f"uid:{os.geteuid()}", account="A", object="$JS.API.STREAM.REDRIVE.DEAD")


@troupe_only
class ThreeNodes(ReplicaCase):
    login = APP

    def test_any_node_serves_the_console_and_waits_off_its_monitor(self):
        nodes = self.form(config(OPEN))
        letters(self.at(nodes[0]), num_replicas=3)
        self.at(nodes[0]).create("KV_b", subjects=["$KV.b.>"], num_replicas=3)
        for node in nodes:
            self.assertEqual(delete_key(node.server, "sorter", "own", self.at(node).store("$KV.b.own")), {"success": True})
            self.assertEqual(call(node.server, "reader", "STREAM.NAMES")["streams"], ["S"])
            self.assertEqual(call(node.server, "reader", "STREAM.MSG.GET.S", seq=2, next_by_subj="s.a")["message"]["seq"], 2)
            self.assertEqual(redrive(node.server, "ops", count=1)["sent"], 1)
        for node in nodes[1:]:
            node.server.signal(signal.SIGSTOP)
        waiting = begin(nodes[0].server, "/ui/request", basic("app"), {"redrive": {"stream": "DEAD"}})
        audited(nodes[0].server, action="console.redrive", name="app")
        assert_only_it_waits(self, nodes[0].server, waiting)
        for node in nodes[1:]:
            node.server.signal(signal.SIGCONT)
        self.assertEqual(json.loads(finish(waiting).text)["sent"], 2)


@troupe_only
class Audit(LoginCase):
    def test_counts_reloads_and_commands(self):
        s = self.node()
        for _ in range(4):
            ask(s, "/varz", basic("ops", "s3cr3t-no"))
        s.write("server.conf", config(audit="missing/audit.log"))
        self.assertIn("audit log", command(s, "reload", code=1)[0]["error"])
        s.wait_log("Failed to reload")  # or the next reload would take this line for its own
        audited(s, action="command", object="reload", identity=f"uid:{os.geteuid()}")
        audited(s, action="reload", result="refused")
        s.reload(config(audit="next.log"))
        audited(s, action="audit.stop")
        self.assertEqual([one.get("count") for one in audited(s, action="login", name="ops")], [None, 3])
        audited(s, "next.log", action="reload", result="allowed")

    def test_imports_and_leaf_nodes(self):
        s = self.node("""
            identity { audit { file: audit.log } }
            leafnodes { listen: "127.0.0.1:-1" }
            jetstream: enabled
            accounts {
              A { jetstream: enabled, exports: [{service: "$JS.API.>"}] }
              B { users: [{user: app, password: "%s"}], imports: [{service: {account: A, subject: "$JS.API.>"}, to: "a.>"}] }
            }""" % PASSWORD)
        port = leaf_port(s)
        edge = 'server_name: edge, leafnodes { remotes: [{url: "nats://app:%s@127.0.0.1:%s"}] }'
        leaf, _ = (self.node(edge % (one, port)) for one in (PASSWORD, "s3cr3t-no"))
        for call_there in ("INFO", "STREAM.DELETE.S"):
            Caller(self, s, **APP).ask("a." + call_there)
        Caller(self, leaf).insist("a.STREAM.DELETE.L")
        self.assertEqual([one["object"] for one in audited(s, action="import.call", name="app")], ["a.STREAM.DELETE.S"])
        for result in ("allowed", "refused"):
            audited(s, action="login", object="leaf:edge", result=result)
        audited(s, identity="leaf:edge", account="B", object="a.STREAM.DELETE.L")

    def test_a_full_table_of_tickets_is_logged(self):
        max_tickets, max_per_user = 1024, 16
        users = [f"u{n}" for n in range(max_tickets // max_per_user)]
        listed = ", ".join(f'{{user: {user}, password: "{PASSWORD}"}}' for user in (*users, "late"))
        s = self.node("identity { monitoring { login: true }, audit { file: audit.log } }, authorization { users: [%s] }" % listed)

        def log_in(user):
            return ask(s, "/ui/ticket", None, {"user": user, "password": PASSWORD})

        why = "Too many users are logged in to this server's dashboard"
        self.assertEqual({log_in(user).status for user in users * max_per_user}, {200})
        self.assertNotIn(why, s.log())
        answer = log_in("late")
        self.assertEqual(answer.status, 503)
        self.assertIn(why, answer.text)
        s.wait_log("[WRN] Monitoring: " + why)
        self.assertEqual([(one["name"], one["reason"]) for one in audited(s, action="login", result="refused")], [("late", why)])

    def test_reopening_and_rotation(self):
        s = self.node(config() + "logfile_size_limit: 2000")
        path = pathlib.Path(s.dir, "audit.log")
        path.rename(path.with_name("moved"))
        s.signal(signal.SIGUSR1)
        wait_until(path.exists, "a new file")
        for _ in range(14):
            call(s, "ops", "INFO")
        wait_until(lambda: list(path.parent.glob("audit.log.*")) and path.exists(), "a rotation")
        audited(s, action="audit.note")

    def test_a_stuck_file_stops_nothing(self):
        pipe = os.path.join(self.folder(), "pipe")
        os.mkfifo(pipe)
        reader = os.open(pipe, os.O_RDONLY | os.O_NONBLOCK)
        s = self.node(config(OPEN, audit=pipe))
        for _ in range(150):  # more than the pipe takes
            call(s, "ops", "STREAM.INFO." + "x" * 500)
        os.close(reader)
        wait_until(lambda: any("audit" in one["kind"] for one in s.json("/statusz")["problems"]), "a warning")
        s.signal(signal.SIGUSR1)
        s.wait_log("could not be opened again")
