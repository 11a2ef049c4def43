"""The dashboard's tickets, the server's part of single sign-on, and requests that come through a proxy."""

import http.client
import json
import pathlib
import time

from harness import DEADLINE, wait_until
from harness.issuer import signing_key
from harness.nkeys import ACCOUNT, USER, Key, Operator, user_jwt
from harness.login_provider import PROVIDERS, LoginProvider
from harness.reload_case import troupe_only
from test_monitor_login import OPEN, PASSWORD, LoginCase, ask, assert_only_it_waits, audited, basic, begin, config, finish


def ticket(server, body=None, user="ops"):
    answer = ask(server, "/ui/ticket", None, body or {"user": user, "password": PASSWORD})
    assert answer.status == 200 and not answer.headers["Set-Cookie"], answer.text
    return "Ticket " + json.loads(answer.text)["ticket"]


def status(server, login, path="/varz"):
    return ask(server, path, login).status


def with_headers(server, path, headers):
    c = http.client.HTTPConnection(server.host, server.monitor_port, timeout=DEADLINE)
    c.request("GET", path, None, headers)
    return finish(c)


@troupe_only
class Tickets(LoginCase):
    def test_it_stands_for_the_login_until_the_logout(self):
        s = self.node(config() + "debug: true, trace: true")
        one, other = ticket(s), ticket(s)
        self.assertEqual(ask(s, "/ui/request", one, {"subject": "$JS.API.STREAM.NAMES"}).status, 200)
        self.assertEqual(status(s, ticket(s, user="reader")), 403)
        text = one.split()[1]
        for login in ({"auth_token": text}, {"user": "ops", "pass": text}):
            c = self.raw(s)
            c.read_op()
            c.send(f"CONNECT {json.dumps(login)}\r\nPING\r\n")
            self.assertIn(b"Authorization Violation", c.read_op())
        self.assertEqual(ask(s, "/ui/ticket", one, {"token": text}).status, 401)
        self.assertEqual(ask(s, "/ui/logout", one, {"a": 1}).status, 200)
        self.assertEqual([status(s, one), status(s, other)], [401, 200])
        audited(s, action="logout", name="ops")
        self.assertNotIn(text, s.log() + pathlib.Path(s.dir, "audit.log").read_text() + ask(s, "/statusz", other).text)

    def test_bad_requests(self):
        s = self.node()
        for body in ([1], {"user": "ops"}, {"code": "c"}, {"token": 1}, {"code": "c", "code_verifier": "v", "redirect_uri": "u"}):
            self.assertEqual(ask(s, "/ui/ticket", basic("ops"), body).status, 400, body)
        self.assertEqual(ask(s, "/ui/ticket", None, {"user": "ops", "password": "s3cr3t-no"}).status, 401)
        self.assertEqual([status(s, None, path) for path in ("/ui/ticket", "/ui/logout")], [405, 405])

    def test_that_of_a_server_token_ends_with_the_token(self):
        text = "identity { monitoring { login: true } }, authorization { token: %s }"
        s = self.node(text % "s3cr3t")
        one = ticket(s, {"token": "s3cr3t"})
        self.assertEqual(status(s, one, "/ui/login"), 200)
        s.reload(text % "s3cr3t-next")
        self.assertEqual(status(s, one, "/ui/login"), 401)

    def test_that_of_a_user_jwt_ends_with_a_revocation(self):
        operator, account, user = Operator(), Key(ACCOUNT), Key(USER)

        def text(**claims):
            return operator.config((account, operator.account(account, **claims))) + "\nidentity { monitoring { login: true } }"

        s = self.node(text())
        one, other = (ticket(s, {"token": user_jwt(account, key, bearer_token=True)}) for key in (user, Key(USER)))
        s.reload(text(revocations={user.public: int(time.time()) + 60}))
        wait_until(lambda: status(s, one, "/ui/login") == 401, "the end of the ticket")
        self.assertEqual(status(s, other, "/ui/login"), 200)

    def test_it_follows_reloads(self):
        s = self.node()
        ops, app = ticket(s), ticket(s, user="app")
        s.reload(config().replace("monitor: true, ", "").replace("{user: app,", "{user: app, roles: [reader],"))
        self.assertEqual(status(s, ops), 403)
        self.assertEqual(json.loads(ask(s, "/ui/login", app).text)["user"]["roles"], ["reader"])
        s.reload(config())
        self.assertEqual(status(s, ops), 200)
        for changed in (config().replace(PASSWORD, "s3cr3t-new"), config().replace("user: ops", "user: oops")):
            used, unused = ticket(s), ticket(s)
            s.reload(changed)
            self.assertEqual(status(s, used), 401)
            s.reload(config())
            self.assertEqual(status(s, unused), 401)


@troupe_only
class SingleSignOn(LoginCase):
    def start_at(self, name):
        p = self.enterContext(LoginProvider(PROVIDERS[name]))
        self.text = config("login: true\n" + p.monitoring, more=p.issuers.replace("SHOP", "A").replace("rules:", 'refresh: "1s", rules:'))
        s = self.node(self.text + "debug: true")
        s.wait_log("signing keys: ")
        return p, s

    def test_a_ticket_ends_with_its_token_rule_or_key(self):
        p, s = self.start_at("Keycloak")
        self.assertEqual(ask(s, "/ui/ticket", None, {"token": p.token(groups="sre", lifetime=-1)}).status, 401)
        end = int(time.time() + 0.3 * DEADLINE)
        brief = ticket(s, {"token": p.token(groups="sre", exp=end)})
        one = ticket(s, {"token": p.token(groups="sre")})
        s.reload(self.text.replace("monitor: true, ", ""))
        self.assertEqual(status(s, one), 403)
        s.reload(self.text)
        wait_until(lambda: time.time() >= end, "the token's end")
        self.assertEqual([status(s, brief), status(s, one)], [401, 200])
        s.reload(self.text.replace(": sre", ": dev"))
        self.assertEqual(status(s, one), 401)
        one = ticket(s, {"token": p.token(groups="dev")})
        p.rotate(withdraw=True)
        wait_until(lambda: status(s, "Bearer " + p.token(groups="dev")) == 200, "the new key")
        self.assertEqual(status(s, one), 401)

    def test_the_id_token_counts_if_the_access_token_does_not(self):
        p, s = self.start_at("Keycloak")
        ticket(s, {"access_token": p.token(), "id_token": p.token(groups="sre")})
        self.assertNotIn("refused", s.log())
        self.assertEqual(ask(s, "/ui/ticket", None, {"access_token": p.token(), "id_token": p.token(lifetime=-100)}).status, 401)
        self.assertRegex(audited(s, result="refused")[0]["reason"], "no rule.*expired")
        ask(s, "/ui/ticket", None, {"access_token": p.token(aud=p.url, key=signing_key("unpublished")), "id_token": p.token()})
        s.wait_log(r'refused: "token of issuer \"corp\": no rule matches its claims"')  # without a word about that key
        self.assertIn("no JWT of a configured issuer", ask(s, "/ui/ticket", None, {"access_token": "opaque"}).text)

    def test_the_secret_goes_only_to_the_token_endpoint(self):
        p, s = self.start_at("Google")
        grant = p.grant()
        login = ticket(s, {**grant, "token_endpoint": p.url + "/elsewhere"})
        said = [ask(s, "/ui/ticket", None, grant)]
        p.secret = "s3cr3t-another"
        said.append(ask(s, "/ui/ticket", None, p.grant()))
        for answer in ((307, {"Location": p.url + "/elsewhere"}, b""), (200, {}, b"x" * (4 << 20)), (400, {}, b'{"error": "s3cr3t", "error_codes": [7]}')):
            p.answers["/token"] = answer
            said.append(ask(s, "/ui/ticket", None, p.grant()))
        self.assertEqual([one.status for one in said], [401, 401, 503, 503, 401])
        self.assertIn("invalid_grant", said[0].text)
        self.assertIn("check client_id and client_secret", said[1].text)
        self.assertEqual(set(p.posts), {"/token"})
        audited(s, reason="the code was not redeemed: the provider's token endpoint answers with 400 (error code 7)")
        s.reload(self.text.replace("s3cr3t+", "s3cr3t-new") + "debug: true")
        said += [ask(s, path, login) for path in ("/ui/login", "/varz", "/statusz", "/debug/vars", "/actorz")]
        self.assertNotIn("s3cr3t", s.log() + "".join(one.text for one in said))

    def test_wrong_codes_do_not_flood_the_provider(self):
        p, s = self.start_at("Google")
        statuses = [ask(s, "/ui/ticket", None, {**p.grant(), "code": "wrong"}).status for _ in range(50)]
        self.assertEqual((statuses, len(p.posts)), ([401] * 32 + [503] * 18, 32))
        audited(s, reason="the code was not redeemed: too many codes have failed within a minute")
        other = http.client.HTTPConnection(s.host, s.monitor_port, timeout=DEADLINE)
        other.request("POST", "/ui/ticket", json.dumps(p.grant()), {"X-Forwarded-For": "203.0.113.7"})
        self.assertEqual(finish(other).status, 200)

    def test_forged_headers_block_no_client_behind_a_proxy(self):
        p, s = self.start_at("Google")

        def send(grant, forwarded):
            c = http.client.HTTPConnection(s.host, s.monitor_port, timeout=DEADLINE)
            c.request("POST", "/ui/ticket", json.dumps(grant), {"X-Forwarded-For": forwarded, "X-Real-IP": forwarded[:6]})
            return finish(c).status

        statuses = [send({**p.grant(), "code": "wrong"}, f"10.{n}; 1, 203.0.113.6:{4000 + n}") for n in range(45)]
        self.assertEqual(statuses, [401] * 32 + [503] * 13)
        self.assertEqual(send(p.grant(), "203.0.113.7"), 200)

    def test_a_hanging_provider_holds_up_nobody(self):
        p, s = self.start_at("Google")
        p.answering.clear()
        waiting = begin(s, "/ui/ticket", None, p.grant())
        wait_until(lambda: p.posts, "the request")
        self.assertEqual(status(s, ticket(s)), 200)
        assert_only_it_waits(self, s, waiting)
        crowd = [begin(s, "/ui/ticket", None, p.grant()) for _ in range(30)]
        audited(s, action="login", result="refused")
        p.answering.set()
        self.assertEqual(finish(waiting).status, 200)
        self.assertEqual({finish(one).status for one in crowd}, {200, 503})


@troupe_only
class Forwarded(LoginCase):
    def test_open_to_does_not_count(self):
        s = self.node(config(OPEN))
        self.assertEqual(status(s, None), 200)
        for name in ("X-Forwarded-For", "forwarded", "X-Real-IP", "Via", "X-Forwarded-Proto", "X-Forwarded-Host", "CF-Connecting-IP"):
            for value in ("127.0.0.1", ""):
                self.assertEqual(with_headers(s, "/varz", {name: value}).status, 401, name)
            self.assertFalse(json.loads(with_headers(s, "/ui/login", {name: "a"}).text)["open"])

    def test_the_audit_log_has_the_claimed_address(self):
        s = self.node()
        for login, headers, shown in (
                (basic("ops"), {"X-Forwarded-For": "203.0.113.7", "X-Real-IP": "203.0.113.7"}, "203.0.113.7"),
                (basic("ops"), {"X-Forwarded-For": "a", "Forwarded": 'for="[::7]"'}, 'a; for="[::7]"'),
                (basic("ops", "s3cr3t-no"), {"X-Forwarded-For": "x" * 9000 + "\xff, 203.0.113.8"}, "..." + "x" * 114 + "?, 203.0.113.8"),
                (basic("ops"), {"X-Forwarded-For": "2001:db8::1, [::2]:80, 203.0.113.9:4711"}, "2001:db8::1, [::2], 203.0.113.9"),
                (basic("ops"), {"Forwarded": 'for="[::8]:4711";proto=https'}, 'for="[::8]";proto=https'),
                (basic("ops"), {"CloudFront-Viewer-Address": "2001:db8::3:4711"}, "2001:db8::3"),
                (ticket(s, user="reader"), {"Via": "1.1 proxy"}, "unknown")):
            with_headers(s, "/varz", {"Authorization": login, **headers})
            audited(s, address="127.0.0.1", forwarded=shown)
