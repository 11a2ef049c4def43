"""No field of the API, header, claim or option puts a blank or a line end into a protocol line, or makes one too long."""

import json
import pathlib
import shutil
import unittest
from collections.abc import Callable
from typing import Any

from harness import Server, pub, wait_until
from harness.backup import archive_v2, entry, restore, s2
from harness.client import hpub
from harness.jetstream import Asker, StreamCase, header
from harness.nkeys import ACCOUNT, USER, Key, Operator, user_jwt
from harness.server import run_binary
from harness.status_case import StatusCase, metric, problems
from harness.stored import store_tool

BREAKING = ("a b", "a\tb", "a\rb", "a\r\nPING\r\nb")
LONG = "x" * 70_000
# Written by 0.1.0: ALL has three messages and the sources GOOD and ORDERS, COPY mirrors ORDERS; filters of ORDERS have a CRLF.
OLD_STORE = pathlib.Path(__file__).parent / "golden" / "store-with-bad-filters.tar.gz"

Field = Callable[[str], dict[str, Any]]


def origin_fields(mirror: bool) -> dict[str, tuple[Field, set[int]]]:
    """For each field: the stream's configuration with a text in it, and the errors that refuse it."""
    def at(**origin: Any) -> dict[str, Any]:
        return {"mirror": {"name": "O", **origin}} if mirror else {"sources": [{"name": "O", **origin}]}

    name, pattern, source, destination, consumer = (10142, 10049, 10151, 10154, 10213) if mirror else (10141, 10145, 10145, 10146, 10215)
    return {
        "name": (lambda t: at(name=t), {name}),
        "name in another domain": (lambda t: at(name=t, external={"api": "$JS.far.API"}), {name}),
        "filter": (lambda t: at(filter_subject=t), {pattern}),
        "transform source": (lambda t: at(subject_transforms=[{"src": t}]), {source, pattern}),
        "transform destination": (lambda t: at(subject_transforms=[{"src": "o", "dest": t}]), {destination}),
        "api prefix": (lambda t: at(external={"api": t}), {10052}),
        "deliver prefix": (lambda t: at(external={"api": "$JS.far.API", "deliver": t}), {10024, 10052}),
        "consumer": (lambda t: at(consumer={"name": t, "deliver_subject": "d"}), {consumer}),
        "deliver subject": (lambda t: at(consumer={"name": "c", "deliver_subject": t}), {consumer}),
    }


STREAM_FIELDS: dict[str, tuple[Field, set[int]]] = {
    "subject": (lambda t: {"subjects": [t]}, {10052}),
    "transform source": (lambda t: {"subject_transform": {"src": t, "dest": "t"}}, {10155}),
    "transform destination": (lambda t: {"subject_transform": {"src": "s", "dest": t}}, {10156}),
    "republish": (lambda t: {"subjects": ["s"], "republish": {"src": "s", "dest": t}}, {10052}),
    **{"mirror " + name: row for name, row in origin_fields(True).items()},
    **{"source " + name: row for name, row in origin_fields(False).items()},
}
CONSUMER_FIELDS: dict[str, tuple[Field, set[int]]] = {
    "name": (lambda t: {"name": t}, {10052, 10102}),
    "deliver subject": (lambda t: {"deliver_subject": t}, {10112}),
    "deliver group": (lambda t: {"deliver_subject": "d", "deliver_group": t}, {10052}),
    "priority group": (lambda t: {"priority_policy": "overflow", "priority_groups": [t]}, {10162}),
}


class LineCase(StatusCase):
    folder = StreamCase.folder

    def jetstream(self, store: str | None = None) -> Server:
        return self.node(more=f'jetstream {{ store_dir: "{store or self.folder()}" }}', monitor=True)

    def assert_refused(self, answer: Any, codes: set[int]) -> None:
        self.assertIn(answer.get("error", {}).get("err_code"), codes, str(answer)[:300])


class Entries(LineCase):
    def setUp(self) -> None:
        self.server = self.jetstream()
        self.a = Asker(self, self.server)
        self.a.create("OLD", subjects=["old.>"], allow_msg_schedules=True, allow_direct=True)

    def tearDown(self) -> None:
        self.assertEqual(problems(self.server, "line_refused"), [], "it got past its entry")

    def test_fields_of_streams(self) -> None:
        for name, (field, codes) in STREAM_FIELDS.items():
            for text in BREAKING if "transform" in name else (*BREAKING, LONG):
                with self.subTest(field=name, text=text[:20]):
                    self.assert_refused(self.a.api("STREAM.CREATE.S", {"name": "S", **field(text)}), codes)
                    self.assert_refused(self.a.api("STREAM.UPDATE.OLD", {"name": "OLD", **field(text)}), codes)
                    self.assert_refused(restore(self.a, {"name": "S", **field(text)}, b""), codes)
            with self.subTest(field=name, text="sound"):
                self.a.create("S", **field("sound"))
                self.a.api("STREAM.DELETE.S")

    def test_a_filter_with_an_empty_token(self) -> None:
        for name in ("mirror filter", "source filter"):
            field, codes = STREAM_FIELDS[name]
            self.assert_refused(self.a.api("STREAM.CREATE.S", {"name": "S", **field("orders..new")}), codes)

    def test_fields_of_consumers(self) -> None:
        for name, (field, codes) in CONSUMER_FIELDS.items():
            for text in (*BREAKING, LONG):
                with self.subTest(field=name, text=text[:20]):
                    config = {"ack_policy": "explicit", **field(text)}
                    self.assert_refused(self.a.api("CONSUMER.CREATE.OLD", {"stream_name": "OLD", "config": config}), codes)
            config = {"ack_policy": "explicit", **field("sound")}
            self.assertNotIn("error", self.a.api("CONSUMER.CREATE.OLD", {"stream_name": "OLD", "config": config}))

    def test_snapshots_and_archives(self) -> None:
        for text in (*BREAKING, LONG):
            self.assert_refused(self.a.api("STREAM.SNAPSHOT.OLD", {"deliver_subject": text}), {10015})
        for text in BREAKING:
            archive = s2(archive_v2(entry(text, b"x", 1, 1), messages=1))
            self.assertIn("invalid subject", restore(self.a, {"name": "S"}, archive)["error"]["description"])

    def test_headers(self) -> None:
        watcher = self.client(self.server, headers=True)
        watcher.send("SUB old.* 1\r\n").fence()
        for text in ("old.a b", "old.a\tb", "old.a\rb", "old.a\nb"):
            with self.subTest(text=text):
                once = {"Nats_Schedule": "@at 2000-01-01T00:00:00Z"}
                self.assert_refused(self.a.publish("old.s.1", "", header(**once, Nats_Schedule_Target=text)), {10190})
                self.assert_refused(self.a.publish("old.s.1", "", header(**once, Nats_Schedule_Target="old.t", Nats_Schedule_Source=text)),
                                    {10203})
                watcher.send(hpub("traced", header(Nats_Trace_Dest=text), "")).fence()
        wait_until(lambda: self.server.log().count("won't be able to trace") == 4, "a warning for each destination")

    def test_a_direct_get_mends_the_block_of_a_client(self) -> None:
        self.a.publish("old.a", "body", "HTTP\r\nKept: yes\r\nno end")
        head, body = self.a.ask("$JS.API.DIRECT.GET.OLD", {"seq": 1})
        self.assertRegex(head, rb"\ANATS/1.0\r\nKept: yes\r\nNats-Stream: OLD\r\n([\w-]+: \S+\r\n)+\r\n\Z")
        self.assertEqual(body, b"body")


class Options(LineCase):
    def test_refused_with_the_file(self) -> None:
        cluster = 'cluster { name: c, listen: "127.0.0.1:-1" }\n'
        exporter = "A { exports: [{stream: s}, {stream: w.*}, {service: r}] }"
        rows = {
            "account in a cluster": cluster + "accounts { TEXT {} }",
            "account behind a gateway": 'gateway { name: c, listen: "127.0.0.1:-1" }\naccounts { TEXT {} }',
            "domain": "jetstream { domain: TEXT }",
            "mapping source": "mappings { TEXT: b }",
            "mapping destination": "mappings { a: TEXT }",
            "imported subject": "accounts { A { exports: [{stream: TEXT}] }, B { imports: [{stream: {account: A, subject: TEXT}}] } }",
            "latency": "accounts { S {}, A { exports: [{service: r, latency: TEXT}] } }\nsystem_account: S",
            "trace destination": "accounts { A { trace_dest: TEXT } }",
            "stream import to": f"accounts {{ {exporter}, B {{ imports: [{{stream: {{account: A, subject: s}}, to: TEXT}}] }} }}",
            "stream import prefix": f"accounts {{ {exporter}, B {{ imports: [{{stream: {{account: A, subject: w.*}}, prefix: TEXT}}] }} }}",
            "service import to": f"accounts {{ {exporter}, B {{ imports: [{{service: {{account: A, subject: r}}, to: TEXT}}] }} }}",
        }
        path = pathlib.Path(self.folder(), "server.conf")
        for name, config in rows.items():
            for text in ("sound", "a b", "a\r\nb"):
                with self.subTest(option=name, text=text):
                    path.write_text(config.replace("TEXT", f"'{text}'"))
                    done = run_binary("-t", "-c", str(path))
                    self.assertEqual(done.returncode, 0 if text == "sound" else 1, done)

    def test_an_account_with_a_blank_asks_about_itself(self) -> None:
        server = self.start(config='accounts { $SYS { users: [{user: s, password: p}] }, "a b" { users: [{user: a, password: p}] } }')
        system = self.client(server, user="s", **{"pass": "p"})
        system.send("SUB $SYS.REQ.ACCOUNT.> 1\r\n").fence()
        answer = Asker(self, server, user="a", **{"pass": "p"}).publish("$SYS.REQ.ACCOUNT.PING.STATZ")
        self.assertEqual([one["acc"] for one in answer["data"]["account_statz"]], ["a b"])
        self.assertEqual(system.read_op().split()[1].decode(), "$SYS.REQ.ACCOUNT.a\u2420b.STATZ")

    def test_claims(self) -> None:
        op, a, b, bad = Operator(), Key(ACCOUNT), Key(ACCOUNT), "x\r\nPING\r\n"
        exports = [{"subject": "s", "type": "stream"}, {"subject": "fine", "type": "stream"},
                   {"subject": "r", "type": "service", "service_latency": {"sampling": 100, "results": bad + "latency"}}]
        imports = [{"account": a.public, "subject": "s", "type": "stream", "local_subject": bad + "local"},
                   {"account": a.public, "subject": "fine", "type": "stream"}, {"account": a.public, "subject": "r", "type": "service"}]
        server = self.start(config=op.config((a, op.account(a, exports=exports, mappings={"m": [{"subject": bad}]}, trace={"dest": bad})),
                                             (b, op.account(b, imports=imports))))
        clients = []
        for account in (a, b):
            user, c = Key(USER), self.raw(server)
            login = {"jwt": user_jwt(account, user), "sig": user.sign_text(c.read_info()["nonce"]), "verbose": False}
            clients.append(c.send(f"CONNECT {json.dumps(login)}\r\nSUB > 1\r\n").fence())
        clients[0].send(pub("m") + pub("s") + pub("fine"))
        clients[0].expect("MSG m 1 0\r\n\r\n")
        clients[1].expect("MSG fine 1 0\r\n\r\n")
        for text in (r'PING\r\nlocal" has a blank', r'PING\r\nlatency" has a blank', 'mapping of "m" is left out'):
            server.wait_log(text)


class Stores(LineCase):
    def test_a_stored_filter_halts_its_source_only(self) -> None:
        store = self.folder()
        shutil.unpack_archive(OLD_STORE, store)
        server = self.jetstream(store)
        a = Asker(self, server)
        a.publish("good", "x")
        wait_until(lambda: a.api("STREAM.INFO.ALL")["state"]["messages"] == 4, "the copy from the sound source")
        config = a.api("STREAM.INFO.ALL")["config"]
        self.assertEqual(a.api("STREAM.INFO.COPY")["mirror"]["error"]["err_code"], 10049)
        reasons = wait_until(lambda: [p["reason"] for p in problems(server, "source_failed") if p["stream"] == "ALL"], "the problem")
        self.assertRegex(reasons[0], "(?s)invalid subject orders.*nats stream edit")
        server.wait_log("a part of its configuration does not work")
        for source in config["sources"]:
            source.pop("filter_subject", None)
        self.assertNotIn("error", a.api("STREAM.UPDATE.ALL", config))
        a.publish("orders.new", "x")
        wait_until(lambda: a.api("STREAM.INFO.ALL")["state"]["messages"] == 5, "the copy from the corrected source")
        self.assertTrue(a.api("STREAM.DELETE.COPY")["success"])
        self.assertEqual(problems(server, "line_refused"), [])

    def test_import(self) -> None:
        store = self.folder()
        streams = {"FINE": {}, "MIRROR": {"mirror": {"name": "O", "filter_subject": "a b"}},
                   "SOURCE": {"sources": [{"name": "O", "filter_subject": "a\r\nb"}]}, "CONSUMER": {}}
        files = {name: {"name": name, "storage": "file", **more} for name, more in streams.items()}
        files["CONSUMER/obs/c"] = {"durable_name": "c", "deliver_subject": "a b"}
        for path, config in files.items():
            folder = pathlib.Path(store, "jetstream/$G/streams", path)
            (folder / "msgs").mkdir(parents=True)
            (folder / "meta.inf").write_text(json.dumps({"Created": "2024-01-01T00:00:00Z", **config}))
        done = store_tool("import", store)
        self.assertEqual(done.returncode, 1)
        self.assertIn("FINE: imported", done.stdout)
        for name, code in (("MIRROR", 10049), ("SOURCE", 10145), ("CONSUMER", 10112)):
            self.assertRegex(done.stdout + done.stderr, f"{name}: not imported: .*{code}.*import again")


class Links(LineCase):
    def test_a_line_that_is_too_long_spares_the_route(self) -> None:
        near = self.node(monitor=True)
        far = self.node([near])
        sender, receiver = self.joined(near, far)
        receiver.send("".join(f"SUB wide {'q' * 4000}{i} {i}\r\n" for i in range(20)))
        self.reaches(sender, receiver, "before")
        sender.send(pub("wide", "x") * 50)
        self.reaches(sender, receiver, "after")
        found = self.problem(near, "line_refused")
        self.assertEqual((found["count"], found["account"]), (50, "$G"))
        self.assertIn('"wide" is longer', found["reason"])
        self.assertEqual(metric(near, "troupe_lines_refused", part="length"), 50)
        near.wait_log("a message or subscription is refused")
        self.assertEqual(near.log().count("a message or subscription is refused"), 1)
        self.assertEqual(problems(near, "link_lost"), [])

    def test_interest_that_is_too_long_spares_the_route(self) -> None:
        near = self.node(more=f'max_control_line: 512\njetstream {{ store_dir: "{self.folder()}" }}', monitor=True)
        far = self.node([near], more="max_control_line: 512")
        one, other = self.joined(near, far)
        Asker(self, near).create("S", subjects=["x" * 9000])
        self.problem(near, "line_refused")
        self.reaches(other, one, "after")
        self.assertEqual(problems(near, "link_lost"), [])


if __name__ == "__main__":
    unittest.main()
