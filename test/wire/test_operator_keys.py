"""Which keys may sign what, and operators over time: expiry, renewal, several of them."""

import json
import tempfile

from harness import RawClient, Server, connect_line, msg, pub, run_binary, wait_until
from harness.callout import SUBJECT, Request, response, user_of
from harness.expiry import before_expiry
from harness.nkeys import ACCOUNT, NO_LIMITS, OPERATOR, USER, Key, Operator, user_jwt
from harness.operator_case import FULL, VIOLATION, OperatorCase


def scope(key: Key) -> dict[str, object]:
    return {"kind": "user_scope", "key": key.public, "role": "r", "template": NO_LIMITS}


class Signers(OperatorCase):
    def test_a_strict_account_signs_no_users_itself(self) -> None:
        signer = Key(ACCOUNT)
        keys = [signer.public, self.a.public]
        server = self.alone(self.op.config((self.a, self.account(100, signing_keys=keys)), resolver=FULL))
        own, signed = self.admitted(server), self.admitted(server, signer=signer)
        self.assertIn("requires at least one signing key", self.push(server, self.account(strict_signing_key_usage=True)))
        self.assertEqual(self.push(server, self.account(signing_keys=keys, strict_signing_key_usage=True)), "jwt updated")
        own.wait_closed()
        signed.fence()
        self.rejected(server)
        self.rejected(server, signer=self.a)

    def test_an_operator_becomes_strict(self) -> None:
        key, signer, other = Key(OPERATOR), Key(ACCOUNT), Key(ACCOUNT)
        self.op.system_jwt = self.op.account(self.op.system, signer=key)
        accounts = ((self.a, self.account(signer=key, signing_keys=[self.a.public, signer.public])),
                    (other, self.op.account(other, signing_keys=[signer.public])))
        self.reissue(signing_keys=[key.public])
        server = self.alone(self.op.config(*accounts))
        own, signed, others = self.admitted(server), self.admitted(server, signer=signer), self.admitted(server, other, signer)
        self.reissue(signing_keys=[key.public, self.op.key.public], strict_signing_key_usage=True)
        server.reload(self.op.config(*accounts))
        own.wait_closed()
        others.wait_closed()
        signed.fence()
        self.rejected(server)
        self.rejected(server, other, signer)

    def test_an_activation_needs_an_unscoped_signer(self) -> None:
        plain, scoped = Key(ACCOUNT), Key(ACCOUNT)
        export = {"subject": "prices", "type": "stream"}
        for signer, strict, arrives in ((plain, True, 1), (self.a, False, 1), (scoped, False, 0), (self.a, True, 0)):
            importer = Key(ACCOUNT)
            token = signer.jwt(importer.public, {"type": "activation", "subject": "prices", "kind": "stream",
                                                 "issuer_account": self.a.public})
            server = self.alone(self.op.config(
                (self.a, self.account(signing_keys=[plain.public, scope(scoped)], strict_signing_key_usage=strict,
                                      exports=[{**export, "token_req": True}])),
                (importer, self.op.account(importer, imports=[{**export, "account": self.a.public, "token": token}]))))
            receiver = self.admitted(server, importer).send("SUB prices 1\r\n").fence()
            self.admitted(server, signer=plain).send(pub("prices", "x")).fence()
            self.assertEqual(len(receiver.read_to_fence()), arrives)
            if arrives:
                self.assertNotIn("with an unscoped signing key", server.log())
            else:
                server.wait_log("with an unscoped signing key")

    def test_a_callout_answer_needs_a_current_unscoped_signer(self) -> None:
        plain, scoped, key = Key(ACCOUNT), Key(ACCOUNT), Key(USER)
        callout = {"authorization": {"auth_users": [key.public]}}
        server = self.alone(self.op.config((self.a, self.account(100, signing_keys=[plain.public, scope(scoped)], **callout))))
        service = self.raw(server)
        nonce = service.read_info()["nonce"]
        service.send(connect_line(jwt=user_jwt(self.a, key), sig=key.sign_text(nonce))).send(f"SUB {SUBJECT} 1\r\n").fence()

        def answered(signer: Key, meanwhile: str = "") -> RawClient:
            client, request = self.login(server), Request(service.read_op())
            if meanwhile:
                self.assertEqual(self.push(server, meanwhile), "jwt updated")
            answer = response(signer, request, user_of(self.a, request, None), nats={"issuer_account": self.a.public})
            service.send(pub(request.reply, answer))
            return client
        answered(plain).expect("PONG\r\n")
        answered(scoped).expect_closed(VIOLATION)
        answered(plain, meanwhile=self.account(**callout)).expect_closed(VIOLATION)


class Operators(OperatorCase):
    def checked(self, config: str) -> tuple[int, str]:
        """What `-t` says."""
        with tempfile.NamedTemporaryFile("w", suffix=".conf") as f:
            f.write(config)
            f.flush()
            done = run_binary("-t", "-c", f.name)
        return done.returncode, (done.stdout + done.stderr).decode()

    def invalid(self, config: str, why: str) -> None:
        code, said = self.checked(config)
        self.assertEqual(code, 1)
        self.assertIn(why, said)

    def not_reloaded(self, server: Server, config: str, why: str) -> None:
        with self.assertRaisesRegex(AssertionError, why):
            server.reload(config)

    def test_what_stops_the_start(self) -> None:
        self.invalid(self.op.config((Key(ACCOUNT), self.account())), "does not match preload key")
        self.invalid(self.op.config().replace(self.op.jwt, f"[{self.op.jwt}, {Operator().jwt}]"),
                     "system_account in operator JWTs must be identical")
        for times, why in (({"exp": self.now - 5}, "JWT expired at"), ({"nbf": self.now + 600}, "JWT is not valid before")):
            self.reissue(times)
            self.invalid(self.op.config(), why)
        self.reissue(strict_signing_key_usage=True, signing_keys=[self.op.key.public])
        self.invalid(self.op.config(), "no usable signing keys")

    def test_useless_preloads_are_named(self) -> None:
        for jwt, why in ((self.account(expires=self.now - 5), " admits no users (claim is expired"),
                         (Operator().account(self.a), "]: issuer")):
            self.alone(self.op.config((self.a, jwt), resolver=FULL)).wait_log(self.a.public + why)

    def test_expiry_and_renewal(self) -> None:
        preload = (self.a, self.account(100))

        def start(end: int) -> tuple[Server, RawClient, RawClient]:
            self.reissue({"exp": end})
            server = self.alone(self.op.config(preload))
            self.assertEqual(server.json("/healthz?operators-valid=true"), {"status": "ok"})
            return server, self.admitted(server), self.admitted(server, self.op.system)
        server, session, console = before_expiry(start)
        server.wait_log("is valid until")
        wait_until(lambda: server.http("/healthz?operators-valid=true")[0] == 503, "the expiry")
        self.assertEqual(server.json("/healthz"), {"status": "ok"})
        self.assertIn(self.op.key.public, self.problem(server, "operator_expired")["reason"])
        self.rejected(server)
        server.wait_log("reload a renewed operator JWT")
        console.send("SUB answer 1\r\n")
        for subject, body in ((f"$SYS.REQ.ACCOUNT.{self.a.public}.CLAIMS.UPDATE", self.account()),
                              ("$SYS.REQ.SERVER.PING.HEALTHZ", json.dumps({"operators-valid": True}))):
            self.assertIn(b"JWT expired at", console.send(pub(subject, body, "answer")).read_op())
        server.reload(self.op.config(preload) + "max_payload: 4096\n")
        self.op.system_jwt = self.op.account(self.op.system, revocations={"*": self.now + 600})
        server.reload(self.op.config(preload))
        self.assertIn(b"Revoked", console.wait_closed())
        self.reissue({"exp": self.now - 5})
        self.not_reloaded(server, self.op.config(preload), "JWT expired at")
        self.reissue()
        server.reload(self.op.config(preload))
        self.admitted(server)
        session.fence()
        self.assertEqual(server.json("/healthz?operators-valid=true"), {"status": "ok"})

    def test_a_reload_replaces_a_signing_key(self) -> None:
        leaked, fresh, moved = Key(OPERATOR), Key(OPERATOR), Key(ACCOUNT)
        export = {"subject": "ask", "type": "service"}
        exporter = (self.a, self.account(signer=leaked, exports=[export]))
        imports = {"imports": [{**export, "account": self.a.public}]}
        for resolver in ("MEM", FULL):
            with self.subTest(resolver=resolver):
                self.reissue(signing_keys=[leaked.public])
                server = self.alone(self.op.config(exporter, (moved, self.op.account(moved, signer=leaked, **imports)),
                                                   resolver=resolver))
                gone, stays = self.admitted(server).send("SUB ask 1\r\n").fence(), self.admitted(server, moved)
                stays.send(pub("ask", "x"))
                gone.expect(msg("ask", 1, "x"))
                self.reissue(signing_keys=[fresh.public])
                resigned = self.op.account(moved, signer=fresh, issued=self.now - 100, **imports)
                server.reload(self.op.config(exporter, (moved, resigned), resolver=resolver))
                gone.wait_closed()
                stays.fence()
                self.rejected(server)
                detail = server.json(f"/accountz?acc={moved.public}")["account_detail"]
                self.assertNotIn(self.a.public, [one["account"] for one in detail.get("imports", [])])

    def test_a_preload_counts_once_its_key_is_trusted(self) -> None:
        fresh = Key(OPERATOR)
        revoking = (self.a, self.account(signer=fresh, revocations={"*": self.now + 600}))
        for resolver in ("MEM", FULL):
            with self.subTest(resolver=resolver):
                self.reissue()
                server = self.alone(self.op.config((self.a, self.account(100)), resolver=resolver))
                session = self.admitted(server)
                server.reload(self.op.config(revoking, resolver=resolver))
                session.fence()
                self.reissue(signing_keys=[fresh.public])
                server.reload(self.op.config(revoking, resolver=resolver))
                self.assertIn(b"Revoked", session.wait_closed())

    def test_what_a_reload_refuses(self) -> None:
        system = f"system_account: {self.op.system.public}\n"
        server, key = self.alone(self.op.config() + system), self.op.key
        claims = {"type": "operator", "system_account": self.op.system.public}
        for jwt, why in ((Key(OPERATOR).jwt(key.public, claims), "must be self-signed"),
                         (key.jwt(key.public, {"type": "operator"}), "system_account changed")):
            self.not_reloaded(server, self.op.config().replace(self.op.jwt, jwt) + system, why)

    def test_a_second_operator_pushes_and_deletes(self) -> None:
        first, key = self.op.jwt, Key(OPERATOR)
        self.op.key = key
        self.reissue()
        server = self.alone(self.op.config(resolver=FULL).replace(self.op.jwt, f"[{first}, {self.op.jwt}]"))
        self.assertEqual(self.push(server, self.account(100)), "jwt updated")
        self.admitted(server)
        self.assertEqual(self.delete(server, self.deletion()), "deleted 1 accounts")
        self.rejected(server)
