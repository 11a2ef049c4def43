"""Configuration, operator and PEM files as people save them; what a configuration that seems to protect really does, and
whether messages name what is to be mended."""

import os
import re
import unittest

from harness import Server, run_binary, server_binary
from harness.certificates import Authority, Certificate, client_context
from harness.nkeys import OPERATOR, Key, Operator
from harness.server import is_troupe
from harness.tls_case import CA, CLIENT, SERVER, TlsCase, tls

LOGIN = "authorization {user: alice, password: sEcret1}\n"
VIOLATION = "-ERR 'Authorization Violation'\r\n"


def blank_line_in(pem: str) -> str:
    lines = pem.splitlines()
    return "\n".join([*lines[:3], "", *lines[3:]]) + "\n"


@unittest.skipUnless(is_troupe(server_binary()), "the Go server refuses or misreads these files, or says nothing")
class Files(TlsCase):
    serve = False

    def saved(self, name: str, content: str | bytes) -> str:
        path = CA.path(name)
        with open(path, "wb") as f:
            f.write(content if isinstance(content, bytes) else content.encode())
        return path

    def check(self, content: str | bytes, *more: str, env: dict[str, str] | None = None) -> tuple[int, str]:
        """What -t says."""
        done = run_binary("-t", "-c", self.saved("checked.conf", content), *more, env={**os.environ, **(env or {})})
        return done.returncode, done.stderr.decode()

    def start_with(self, content: str | bytes, *more: str) -> Server:
        return self.start("-c", self.saved("started.conf", content), *more)

    def test_encodings(self) -> None:
        for content in LOGIN.encode("utf-8-sig"), LOGIN.encode("utf-16"), ("\ufeff" + LOGIN).encode("utf-16-be"):
            with self.subTest(content[:8]):
                server = self.start_with(content)
                self.client(server, user="alice", **{"pass": "sEcret1"})
                stranger = self.raw(server)
                stranger.read_info()
                stranger.send_quietly("CONNECT {}\r\n").expect_closed(VIOLATION)
        for encoding in "utf-32", "utf-16-le", "utf-16-be":
            code, said = self.check(LOGIN.encode(encoding))
            self.assertEqual(code, 1)
            self.assertRegex(said, r"checked\.conf: .*UTF-32 and UTF-16 without a byte order mark.*save it as UTF-8")

    def test_operator_file_with_a_byte_order_mark(self) -> None:
        first, rest = Operator().config().split("\n", 1)
        token = first.split(":", 1)[1].strip()
        path = self.saved("operator.jwt", f"\ufeff-----BEGIN NATS OPERATOR JWT-----\n{token}\n"
                          "------END NATS OPERATOR JWT------\n")
        code, said = self.check(f'operator: "{path}"\n{rest}')
        self.assertEqual(code, 0, said)

    def test_blank_line_in_a_certificate(self) -> None:
        """The authority behind it still counts."""
        with open(CA.file, encoding="ascii") as f, open(Authority("Another CA").file, encoding="ascii") as g:
            bundle = self.saved("bundle.pem", g.read() + blank_line_in(f.read()))
        server = self.start(config=tls(f'ca_file: "{bundle}"', "verify: true"))
        self.secure(server, client_context(CA, CLIENT))

    def test_pem_files_in_utf16_name_the_cause(self) -> None:
        good = {"cert_file": SERVER.cert, "key_file": SERVER.key, "ca_file": CA.file}
        for option, path in good.items():
            for encoding in "utf-16", "utf-16-le", "utf-16-be":
                with self.subTest(option=option, encoding=encoding), open(path, encoding="utf-8") as f:
                    files = good | {option: self.saved("wide.pem", f.read().encode(encoding))}
                    code, said = self.check("tls {\n" + "".join(f'{name}: "{file}"\n' for name, file in files.items()) + "}\n")
                    self.assertEqual(code, 1)
                    self.assertIn("wide.pem", said)
                    self.assertIn("it is UTF-16 or UTF-32: save it as UTF-8", said)

    def test_certificate_signed_with_sha1(self) -> None:
        """Clients decide whether they trust it."""
        old = CA.path("old.pem")
        base = SERVER.cert.removesuffix(".pem")
        run = ["x509", "-req", "-in", base + ".csr", "-extfile", base + ".ext", "-CA", CA.file, "-CAkey", CA.key, "-sha1",
               "-set_serial", "7", "-days", "3", "-out", old]
        self.assertEqual(run_binary(*run, binary="/usr/bin/openssl").returncode, 0)
        context = client_context(CA)
        context.set_ciphers("DEFAULT:@SECLEVEL=0")
        self.secure(self.start(config=tls(certificate=Certificate(old, SERVER.key))), context)

    def test_protection_never_starts_open(self) -> None:
        empty = {"NOTHING": ""}
        for text, word in (('resolver: {type: full, dir: "/tmp/none"}', "operator"),
                           ("resolver: MEM", "operator"),
                           ("operator: []", "operator"),
                           ("authorization {password: sEcret1}", "no user"),
                           ("authorization {token: $NOTHING}", "NOTHING"),
                           ("authorization {user: $NOTHING, password: $NOTHING}", "NOTHING"),
                           ("authorization {users: [{user: alice, password: $NOTHING}]}", "NOTHING")):
            with self.subTest(text):
                code, said = self.check(text, env=empty)
                self.assertEqual(code, 1, said)
                self.assertIn(word, said)
        code, said = self.check("port: -1", "--auth", "")
        self.assertEqual(code, 1, said)
        self.assertIn("-auth is empty", said)

    def test_doubts_are_warnings(self) -> None:
        """The file is valid; the message has the line where one is to blame."""
        operator = Key(OPERATOR)
        token = operator.jwt(operator.public, {"type": "operator", "version": 2}, name="O")
        for text, words in (("authorization {}", "authorization .*everybody may connect"),
                            ("authorization {\n user: alice\u00a0\n password: x }", r":2:\d+: .*no-break space \(U\+00A0\)"),
                            ("authorization {\n user: alice, password: \u201cx\u201d }", r":2:\d+: .*quote \(U\+201C\)"),
                            (b"authorization {\n user: j\xf6rg, password: x }", r":2:\d+: .*no UTF-8 \(.*xF6\)"),
                            ('authorization {user: a, password: "$2a$11$W2zko751KUvVy59mUTWmpO"}', ":1:.*bcrypt hash"),
                            ("authorization {user: a, password: x, permissions: {publish: ok}}", "permissions .*hold"),
                            ("max_payload: 1000\nmax_payload: 2000", ':2:.*"max_payload" .*again'),
                            (f"operator: {token}\nresolver: MEM", "no system account")):
            with self.subTest(text):
                code, said = self.check(text)
                self.assertEqual(code, 0, said)
                self.assertRegex(said, words)

    def test_permissions_beside_a_single_user(self) -> None:
        server = self.start_with('authorization {user: alice, password: x, permissions: {publish: "ok.>"}}')
        c = self.client(server, user="alice", **{"pass": "x"})
        c.send("PUB other 0\r\n\r\nPING\r\n").expect("-ERR 'Permissions Violation for Publish to \"other\"'\r\nPONG\r\n")

    def test_messages_name_the_cause(self) -> None:
        with open(SERVER.cert, encoding="ascii") as f:
            cut = self.saved("cut.pem", f.read()[:300])
        locked = CA.path("locked.pem")
        run_binary("pkey", "-in", SERVER.key, "-aes256", "-passout", "pass:x", "-out", locked, binary="/usr/bin/openssl")
        for text, words in (("\nauthorization {\n user: a\n\nport: 1\n", "'{' of line 2 is never closed"),
                            ('\n\nserver_name: "abc\nport: 1\n', "begins on line 3"),
                            ("max_payload: $SIZE", "SIZE"),
                            ("accounts {SALES {users: [{user: a}]}\nSTORE {users: [{user: a}]}}", '"SALES".*"STORE"'),
                            (f'tls {{cert_file: "{cut}", key_file: "{SERVER.key}"}}', "cut.pem: .*line 1 is cut off"),
                            (f'tls {{cert_file: "{SERVER.cert}", key_file: "{locked}"}}', "locked.pem: .*passphrase"),
                            ("port: $MY\x1b[31m\u200bPORT", re.escape(r"MY\x1b[31m\u200bPORT"))):
            with self.subTest(text):
                code, said = self.check(text, env={"SIZE": "2Megs"})
                self.assertEqual(code, 1, said)
                self.assertRegex(said, words)

    def test_messages_hide_secrets(self) -> None:
        user = "{user: alice, password: sEcret1}"
        seed = "SUAMLK2ZNL35WSMW37E7UD4VZ7ELPKW7DHC3BWBSD2GCZ7IUQQXZIORRBU"
        for text in (f"authorization {{users: {user}}}", f"authorization {{users: [[{user}]]}}",
                     f"accounts {{A {{users: {user}}}}}", "authorization {user: alice, password: sEcret1 more}",
                     "authorization {user: alice, password: 1sEcret1-, x}", "authorization {user: a, password: $sEcret1}",
                     f"authorization {{users: [{{nkey: {seed}}}]}}", f"trusted: {seed}", f"accounts {{A {{nkey: {seed}}}}}"):
            with self.subTest(text):
                _, said = self.check(text)
                self.assertNotIn("sEcret1", said)
                self.assertNotIn(seed, said)

    def test_include(self) -> None:
        os.makedirs(CA.path("users"), exist_ok=True)
        for name in "b", "a":
            self.saved(f"users/{name}.conf", f"{{user: {name}, password: x}}\n")
        self.saved("beside.conf", "authorization {users: [include 'users/*.conf']}\n")
        server = self.start_with("include /beside.conf\n")
        for name in "a", "b":
            self.client(server, user=name, **{"pass": "x"})
        code, said = self.check("authorization {users: [include 'nobody/*.conf']}\n")
        self.assertEqual(code, 1)
        self.assertRegex(said, r"no file matches .*nobody/\*\.conf")

    def test_password_that_reads_as_a_number(self) -> None:
        for text in "0123", "1e5", "true", "a b;c":
            with self.subTest(text):
                code, said = self.check("authorization {user: a, password: $WORD}", env={"WORD": text})
                self.assertEqual(code, 0, said)


if __name__ == "__main__":
    unittest.main()
