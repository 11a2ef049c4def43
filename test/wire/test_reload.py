"""SIGHUP: what takes effect, what is refused and how, that a reload is all or nothing, and that traffic goes on."""

import json
import os
import signal
import socket
import threading
import time
import unittest

from harness import (DEADLINE, RawClient, Server, WireCase, connect_line, free_port, msg, not_yet, pub, run_binary,
                     server_binary, wait_until)

VIOLATION = "-ERR 'Authorization Violation'\r\n"
IS_TROUPE = not_yet.is_troupe(server_binary())
HASH_OF_P = "$2a$04$abcdefghijklmnopqrstuudMegMbPN37MbpdEfAtP66w1z0RBCtLG"
beyond_go = unittest.skipUnless(IS_TROUPE, "the Go server refuses to reload this")


def lines_after(server, mark):
    """The messages of the log behind the last `mark`."""
    return [x.split("] ", 2)[-1] for x in server.log().rsplit(mark, 1)[-1].splitlines()[1:]]


def login(user, password="p", **more):
    return connect_line(user=user, **{"pass": password}, **more)


class ReloadCase(WireCase):
    serve = False

    def refuse(self, server, config, why):
        """Reloads what cannot be, and sees that the reason is given and nothing was applied."""
        failed = server.log().count("Failed to reload")
        server.write("server.conf", config)
        server.signal(signal.SIGHUP)
        wait_until(lambda: server.log().count("Failed to reload") > failed, "the refusal")
        self.assertIn(f"[ERR] Failed to reload server configuration: {why}", server.log())

    def named(self, server, user, password="p", **more):
        c = self.raw(server)
        c.read_info()
        c.send(login(user, password, **more) + b"PING\r\n").expect("PONG\r\n")
        return c


class Lines(ReloadCase):
    CHANGES = {
        "debug: true": "Reloaded: debug = true",
        "trace: true": "Reloaded: trace = true",
        "logtime_utc: true": "Reloaded: logtime_utc = true",
        "max_connections: 100": "Reloaded: max_connections = 100",
        "max_control_line: 512": "Reloaded: max_control_line = 512",
        "max_payload: 1KB": "Reloaded: max_payload = 1024",
        'ping_interval: "30s"': "Reloaded: ping_interval = 30s",
        "ping_max: 5": "Reloaded: ping_max = 5",
        'write_deadline: "3s"': "Reloaded: write_deadline = 3s",
        "max_traced_msg_len: 10": "Reloaded: max_traced_msg_len = 10",
        'client_advertise: "h:1"': "Reload: client_advertise = h:1",
        "server_tags: [a]": "Reloaded: tags",
        "server_metadata: {a: b}": "Reloaded: metadata",
        "no_fast_producer_stall: true": "Reloaded: fast producers will not be stalled",
        "authorization { timeout: 1 }": "Reloaded: authorization timeout = 1",
        "authorization { token: t }": "Reloaded: authorization token",
        "accounts { A {} }": "Reloaded: accounts",
    }

    def test_each_has_its_line(self):
        server = self.start(config="server_name: x\n")
        for text, line in self.CHANGES.items():
            with self.subTest(option=text):
                server.reload("server_name: x\n")
                mark = f"mark {text}"
                server.reload(f"server_name: x\n# {mark}\n{text}\n")
                got = server.log().split('Trapped "hangup" signal')[-1]
                self.assertIn(f"[INF] {line}\n", got)
                self.assertRegex(got, r"\[INF\] Reloaded server configuration \(sha256:[0-9a-f]{64}\)\n")

    @unittest.skipUnless(IS_TROUPE, "the Go server names users and accounts each time")
    def test_one_without_changes(self):
        server = self.start(config="server_name: x\n")
        c = self.client(server)
        server.reload("server_name: x\n")
        self.assertNotIn("Reloaded: ", server.log())
        c.fence()


class BySignal(ReloadCase):
    def test_by_pid_and_by_pid_file(self):
        server = self.start("-P", "{dir}/own.pid", config="max_payload: 1000\n")
        for payload, who in ((1001, str(server.pid)), (1002, f"{server.dir}/own.pid")):
            with self.subTest(who=who):
                server.write("server.conf", f"max_payload: {payload}\n")
                done = server.log().count("Reloaded server configuration")
                ran = run_binary("--signal", f"reload={who}")
                self.assertEqual((ran.returncode, ran.stderr), (0, b""))
                wait_until(lambda done=done: server.log().count("Reloaded server configuration") > done, "the reload")
                self.assertEqual(self.raw(server).read_info()["max_payload"], payload)
        missing = run_binary("--signal", f"reload={server.dir}/no.pid")
        self.assertEqual((missing.returncode, missing.stderr), (1, f"nats-server: invalid pid: {server.dir}/no.pid\n".encode()))


class Refused(ReloadCase):
    def test_words(self):
        server = self.start(config="server_name: x\nmax_payload: 1000\n", monitor=True)
        c = self.client(server)
        for text, why in {
            "server_name: y": "config reload not supported for ServerName: old=x, new=y",
            "server_name: x\nmax_closed_clients: 5": "config reload not supported for MaxClosedClients: old=10000, new=5",
            "server_name: x\nno_header_support: true": "config reload not supported for NoHeaderSupport: old=false, new=true",
            "server_name: x\ndisable_sublist_cache: true": "config reload not supported for NoSublistCache: old=false, new=true",
        }.items():
            with self.subTest(option=text):
                self.refuse(server, text + "\nmax_payload: 50\ndebug: true\n", why)
        self.assertEqual(self.raw(server).read_info()["max_payload"], 1000)
        self.assertNotIn("[DBG]", server.log())
        c.fence()

    def test_a_broken_file_changes_nothing(self):
        server = self.start(config="max_payload: 1000\n")
        path = server.config_path
        for text, why in {
            "max_payload: 50\nnonsense: 1\nmore: 2\n": f"{path}:2:1: unknown field \"nonsense\"\n{path}:3:1: unknown field \"more\"",
            "max_payload: 50\nfoo = [1, 2}": "Parse error on line 2: ",
            "max_payload: 50\ninclude gone.conf\n": "error parsing include file 'gone.conf', ",
            "max_payload: 50\nno_auth_user: me\n": 'no_auth_user: "me" present, but users/nkeys are not defined',
            "max_payload: 10MB\nmax_pending: 1MB\n": "max_payload (10485760) cannot be higher than max_pending (1048576)",
        }.items():
            with self.subTest(text=text):
                if not IS_TROUPE and "\n" in why:
                    why = why.split("\n")[0].split(": ", 1)[0].rsplit(":", 2)[0]  # Go has no order among them
                self.refuse(server, text, why)
                self.assertEqual(self.raw(server).read_info()["max_payload"], 1000)
        os.unlink(path)
        server.signal(signal.SIGHUP)
        server.wait_log(f"Failed to reload server configuration: open {path}: no such file or directory")
        server.reload("max_payload: 50\n")
        self.assertEqual(self.raw(server).read_info()["max_payload"], 50)


class FlagsWin(ReloadCase):
    def test_over_the_new_file(self):
        server = self.start("--user", "u", "--pass", "p", "-D", config="max_payload: 1000\n")
        server.reload("max_payload: 50\ndebug: false\nauthorization { timeout: 1 }\nport: 1\n")
        c = self.named(server, "u")
        c.send("PUB a 51\r\n").expect_closed("-ERR 'Maximum Payload Violation'\r\n")
        wait_until(lambda: "[DBG]" in server.log().rsplit("Reloaded server configuration", 1)[-1], "debug lines")
        bad = self.raw(server)
        bad.read_info()
        bad.send(login("u", "q")).expect_closed(VIOLATION)

    def test_switched_off(self):
        server = self.start("-D=false", "-V=false", config="debug: true\ntrace: true\n")
        for ping_max in (3, 4):
            server.reload(f"debug: true\ntrace: true\nping_max: {ping_max}\n")
            self.client(server).fence()
        self.assertNotRegex(server.log(), r"\[(DBG|TRC)\]")


class Users(ReloadCase):
    """Two users of a list, one in an account."""

    @staticmethod
    def config(users, accounts=""):
        return f"authorization {{ users: [{users}] }}\n{accounts}\n"

    def test_gone_changed_and_kept(self):
        server = self.start(config=self.config("{user: kept, password: p}, {user: gone, password: p}, {user: new, password: p}"))
        kept, gone, changed = (self.named(server, n) for n in ("kept", "gone", "new"))
        kept.send("SUB foo 1\r\n").fence()
        server.reload(self.config("{user: kept, password: p}, {user: new, password: other}"))
        gone.expect_closed()
        changed.expect_closed(VIOLATION)
        self.named(server, "new", "other").send(pub("foo", "x")).fence()
        kept.expect(msg("foo", 1, "x")).fence()

    def test_authorization_comes(self):
        """Logins that are right already stay; bcrypt hashes are compared elsewhere than plain passwords."""
        for password in "p", HASH_OF_P:
            with self.subTest(password):
                server = self.start(config="")
                known, wrong, stranger = self.named(server, "u"), self.named(server, "u", "no"), self.client(server)
                known.send("SUB a 1\r\nSUB b 2\r\n").fence()
                server.reload(self.config(f"{{user: u, password: '{password}', permissions: {{subscribe: a}}}}"))
                for c in wrong, stranger:
                    c.expect_closed(VIOLATION)
                known.expect("-ERR 'Permissions Violation for Subscription to \"b\" (sid \"2\")'\r\n")
                known.send("PUB a 0\r\n\r\n").expect(msg("a", 1)).fence()

    def test_a_password_is_kept_in_another_way(self):
        server = self.start(config=self.config("{user: u, password: p}"))
        c = self.named(server, "u")
        server.reload(self.config(f"{{user: u, password: '{HASH_OF_P}'}}"))
        c.fence()
        server.reload(f"authorization {{ user: u, password: '{HASH_OF_P}' }}\n")
        c.fence()

    def test_permissions_of_live_sessions(self):
        server = self.start(config=self.config("{user: u, password: p, permissions: {publish: [a, b], subscribe: [a, b]}}"))
        c = self.named(server, "u")
        c.send("SUB a 1\r\nSUB b q 2\r\n").fence()
        server.reload(self.config("{user: u, password: p, permissions: {publish: [b, c], subscribe: [b, c]}}"))
        c.expect("-ERR 'Permissions Violation for Subscription to \"a\" (sid \"1\")'\r\n")
        c.send(pub("a")).expect("-ERR 'Permissions Violation for Publish to \"a\"'\r\n")
        c.send("SUB c 3\r\n" + "PUB b 0\r\n\r\n" + "PUB c 0\r\n\r\n").expect(msg("b", 2)).expect(msg("c", 3)).fence()

    def test_accounts_come_and_go(self):
        a, b = ("A { users: [{user: a, password: p}] }", "B { users: [{user: b, password: p}] }")
        server = self.start(config=f"accounts {{ {a} }}\n")
        of_a = self.named(server, "a")
        of_a.send("SUB x 1\r\n").fence()
        server.reload(f"accounts {{ {a}, {b} }}\n")
        of_b = self.named(server, "b")
        of_b.send("SUB x 1\r\n").send(pub("x", "b")).expect(msg("x", 1, "b")).fence()
        of_a.fence()  # heard nothing of it
        server.reload(f"accounts {{ {b} }}\n")
        of_a.expect_closed()
        of_b.fence()
        late = self.raw(server)
        late.read_info()
        late.send(login("a")).expect_closed(VIOLATION)

    def test_user_moves_to_another_account(self):
        server = self.start(config="accounts { A { users: [{user: u, password: p}] }, B {} }\n")
        c = self.named(server, "u")
        server.reload("accounts { A {}, B { users: [{user: u, password: p}] } }\n")
        c.expect_closed()
        self.named(server, "u").fence()

    def test_account_limits(self):
        server = self.start(config="accounts { A { users: [{user: u, password: p}] } }\n")
        c = self.named(server, "u")
        c.send("SUB a 1\r\n").fence()
        server.reload("accounts { A { users: [{user: u, password: p}], limits { max_subscriptions: 2, max_payload: 5 } } }\n")
        c.send("SUB b 2\r\nSUB c 3\r\n").expect("-ERR 'maximum subscriptions exceeded'\r\n")
        c.send("PUB a 6\r\n").expect_closed("-ERR 'Maximum Payload Violation'\r\n")

    def test_an_account_may_have_fewer_connections(self):
        config = "accounts {{ A {{ users: [{{user: u, password: p}}], limits {{ max_connections: {} }} }} }}\n".format
        server = self.start(config=config(10), monitor=True)
        there = [self.named(server, "u") for _ in range(6)]
        server.reload(config(3))
        # Which of them go is by chance in the NATS server; here the newest.
        wait_until(lambda: len(server.json("/connz")["connections"]) == 3, "the surplus to go")
        if IS_TROUPE:
            for gone in there[3:]:
                gone.expect_closed("-ERR 'maximum account active connections exceeded'\r\n")
            for left in there[:3]:
                left.fence()

    def test_token_comes_and_goes(self):
        server = self.start(config="authorization { token: one }\n")
        c = self.raw(server)
        c.read_info()
        c.send(connect_line(auth_token="one") + b"PING\r\n").expect("PONG\r\n")
        server.reload("authorization { token: two }\n")
        c.expect_closed(VIOLATION)
        server.reload("\n")
        self.assertFalse(self.raw(server).read_info().get("auth_required", False))
        self.client(server).fence()

    def test_all_users_go_but_the_system_accounts(self):
        config = "accounts {{ S {{ users: [{{user: s, password: p}}] }} {} }}\nsystem_account: S\n".format
        server = self.start(config=config(", A { users: [{user: a, password: p}] }") + "no_auth_user: a\n")
        c, system = self.client(server), self.named(server, "s")
        server.reload(config(""))
        c.expect_closed()
        system.fence()
        late = self.raw(server)
        late.read_info()
        late.send(login("a")).expect_closed(VIOLATION)

    def test_no_auth_user_stays_with_its_user(self):
        users = "{user: a, password: p}, {user: b, password: p}"
        server = self.start(config=self.config(users) + "no_auth_user: a\n")
        c = self.client(server)
        self.refuse(server, self.config(users), "config reload not supported for NoAuthUser: old=a, new=")
        c.fence()
        server.reload(self.config("{user: b, password: p}"))
        c.expect_closed()


class Pages(ReloadCase):
    def test_varz_shows_digest_and_time(self):
        server = self.start(config="max_payload: 1000\n", monitor=True)
        before = server.json("/varz")
        server.reload("max_payload: 50\nserver_tags: [a]\n")
        after = server.json("/varz")
        self.assertNotEqual(before["config_digest"], after["config_digest"])
        self.assertIn(after["config_digest"], server.log())
        self.assertGreater(after["config_load_time"], before["config_load_time"])
        self.assertEqual(after["start"], before["start"])
        self.assertEqual((after["max_payload"], after["tags"]), (50, ["a"]))

    def test_log_file_moves(self):
        server = self.start(config="debug: false\n")
        server.write("server.conf", f'log_file: "{server.dir}/new.log"\n')
        server.signal(signal.SIGHUP)

        def moved():
            path = os.path.join(server.dir, "new.log")
            return os.path.exists(path) and "Reloaded server configuration" in open(path, encoding="utf-8").read()

        wait_until(moved, "the new log")

    def test_log_file_that_cannot_be_written_refuses(self):
        if not IS_TROUPE:
            self.skipTest("the Go server ends here")
        server = self.start(config="max_payload: 1000\n")
        self.refuse(server, 'max_payload: 50\nlog_file: "/nonexistent/x.log"\n', "")
        self.assertEqual(self.raw(server).read_info()["max_payload"], 1000)

    def test_pid_and_ports_files(self):
        server = self.start(config="debug: false\n", ports_file=False, port=free_port())
        server.reload(f'pid_file: "{server.dir}/pid"\nports_file_dir: "{server.dir}"\n')
        with open(os.path.join(server.dir, "pid"), encoding="ascii") as f:
            self.assertEqual(f.read().strip(), str(server.pid))
        with open(wait_until(server.ports_path, "the ports file"), encoding="ascii") as f:
            self.assertEqual(json.load(f)["nats"], [f"nats://127.0.0.1:{server.port}"])


@beyond_go
class BeyondGo(ReloadCase):
    def own_port(self, config):
        port = free_port()
        server = self.start(config=f'listen: "127.0.0.1:{port}"\n' + config, host=None, port=None)
        return server, port

    def test_client_port_moves_and_clients_stay(self):
        server, _ = self.own_port("")
        old = self.client(server)
        old.send("SUB foo 1\r\n").fence()
        port = free_port()
        server.reload(f'listen: "127.0.0.1:{port}"\n')
        with RawClient(port) as c:
            self.assertEqual(c.read_info()["port"], port)
            c.send(connect_line() + b"PUB foo 1\r\nx\r\nPING\r\n").expect("PONG\r\n")
        old.expect(msg("foo", 1, "x")).fence()
        with self.assertRaises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.1", server.port), timeout=5)
        with open(server.ports_path(), encoding="ascii") as f:
            self.assertEqual(json.load(f)["nats"], [f"nats://127.0.0.1:{port}"])
        server.port = port

    def test_a_port_in_use_refuses_the_whole(self):
        server, port = self.own_port("max_payload: 1000\n")
        with socket.socket() as taken:
            taken.bind(("127.0.0.1", 0))
            taken.listen()
            other = taken.getsockname()[1]
            self.refuse(server, f'listen: "127.0.0.1:{other}"\nmax_payload: 50\n', 
                        f"Error listening on port: 127.0.0.1:{other}, ")
            self.refuse(server, f'listen: "127.0.0.1:{port}"\nmax_payload: 50\nhttp: "127.0.0.1:{other}"\n', "Can't start monitoring: ")
        self.assertEqual(self.raw(server).read_info()["max_payload"], 1000)

    def test_monitoring_comes_moves_and_goes(self):
        server, port = self.own_port("")
        ports = [free_port(), free_port()]
        for monitor, path in ((ports[0], ""), (ports[1], ""), (ports[1], "/base")):
            server.reload(f'listen: "127.0.0.1:{port}"\nhttp: "127.0.0.1:{monitor}"\nhttp_base_path: "{path}"\n')
            server.monitor_port = monitor
            self.assertEqual(server.json(path + "/varz")["http_port"], monitor)
        with self.assertRaises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.1", ports[0]), timeout=5)
        server.reload(f'listen: "127.0.0.1:{port}"\n')
        with self.assertRaises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.1", ports[1]), timeout=5)

    def test_limits_that_go_fixes_at_start(self):
        server, port = self.own_port("")
        c = self.client(server)
        c.send("SUB a.b.c 1\r\n").fence()
        server.reload(f'listen: "127.0.0.1:{port}"\nmax_subscriptions: 1\nmax_sub_tokens: 2\n')
        c.send("SUB a 2\r\n").expect("-ERR 'maximum subscriptions exceeded'\r\n")
        self.client(server).send("SUB a.b.c 1\r\n").expect("-ERR 'Permissions Violation for Subscription to \"a.b.c\", too many tokens'\r\n")


class UnderTraffic(ReloadCase):
    """Reloads while messages flow: none is lost, none comes twice, none late."""

    USERS = 1000 if os.environ.get("WIRE_SANITIZED") else 10_000
    # The best round counts, for this machine does other things too: at least LEAST of them, and more while the best
    # misses a goal. What takes long in every round is the server's doing.
    LEAST, MOST = 5, 25
    # CPU seconds that a reload may cost the server. A sanitized server is given as many times more as it has patience.
    COST = (1 if IS_TROUPE else 10) * max(1, DEADLINE / 10)
    # The share of a reload's CPU time that may pass while one message waits. bench/figures has the bound in milliseconds.
    WAIT = 0.2 if IS_TROUPE else 2

    def config(self, turn):
        many = "".join(f"  {{user: u{i}, password: p{i}, permissions: {{publish: [\"a.{i}.>\", \"b.{turn}\"], subscribe: \"a.{i}.>\"}}}}\n"
                       for i in range(self.USERS))
        return f"authorization {{ users: [\n  {{user: pub, password: p}}\n  {{user: sub, password: p}}\n{many}] }}\n"

    def test_nothing_is_lost_and_nobody_waits(self):
        server = self.start(config=self.config(0))
        reader, writer = self.named(server, "sub"), self.named(server, "pub")
        reader.send("SUB t 1\r\n").fence()
        stop = threading.Event()
        seen, gaps = [], []

        def write():
            n = 0
            while not stop.is_set():
                writer.send(pub("t", f"{n} {server.cpu_seconds()}"))
                n += 1
                time.sleep(0.0005)
            writer.send(pub("t", "end 0"))

        def read():
            while True:
                payload = reader.read_op().split(b"\r\n")[1]
                number, sent = payload.split()
                if number == b"end":
                    return
                seen.append(int(number))
                gaps.append((float(sent), server.cpu_seconds()))

        threads = [threading.Thread(target=f) for f in (read, write)]
        for t in threads:
            t.start()
        costs, waits = [], []
        try:
            for turn in range(1, self.MOST + 1):
                server.write("server.conf", self.config(turn))
                done = server.log().count("Reloaded server configuration")
                began = server.cpu_seconds()
                server.signal(signal.SIGHUP)
                wait_until(lambda done=done: server.log().count("Reloaded server configuration") > done, "the reload")
                ended = server.cpu_seconds()
                wait_until(lambda ended=ended: gaps and gaps[-1][0] >= ended, "the messages sent during the reload")
                costs.append(ended - began)
                waits.append(max(came - sent for sent, came in list(gaps) if came >= began) / costs[-1])
                if turn >= self.LEAST and min(costs) < self.COST and min(waits) < self.WAIT:
                    break
        finally:
            stop.set()
            for t in threads:
                t.join()
        self.assertEqual(seen, list(range(len(seen))))
        self.assertGreater(len(seen), 100)
        print(f"reload of {self.USERS} users: {min(costs):.2f} s of CPU, longest wait of a message {min(waits):.0%} to "
              f"{max(waits):.0%} of that, {len(costs)} rounds, {len(seen)} messages, none lost", flush=True)
        self.assertLess(min(costs), self.COST)
        self.assertLess(min(waits), self.WAIT)

    @beyond_go
    def test_many_signals_and_an_end_among_them(self):
        """Those that come while one is served are one more, and none of them holds up the end (the Go server may miss
        the signal to end then)."""
        many = 100
        server = Server(config=self.config(0))
        self.addCleanup(server.kill)
        server.wait_log("Server is ready")
        for n in range(many):
            server.signal(signal.SIGHUP)
            wait_until(lambda n=n: server.log().count('Trapped "hangup"') > n, "the signal to be heard")
        server.signal(signal.SIGINT)
        self.assertEqual(server.wait_exit(), 0)
        self.assertLess(server.log().count("Reloaded server configuration"), many / 2)

    def test_clients_that_arrive_during_reloads(self):
        server = self.start(config="max_payload: 1000\n")
        stop = threading.Event()

        def storm():
            turn = 0
            while not stop.is_set():
                turn += 1
                server.write("server.conf", f"max_payload: {1000 + turn}\n")
                server.signal(signal.SIGHUP)
                time.sleep(0.005)

        thread = threading.Thread(target=storm)
        thread.start()
        try:
            for _ in range(200):
                with RawClient(server.port) as c:
                    self.assertGreaterEqual(c.read_info()["max_payload"], 1000)
                    c.send(connect_line() + b"SUB a 1\r\nPUB a 1\r\nx\r\nPING\r\n").expect(msg("a", 1, "x")).expect("PONG\r\n")
        finally:
            stop.set()
            thread.join()
        self.client(server).fence()


if __name__ == "__main__":
    unittest.main()
