"""/statusz and its metrics, `troupe reload`, `status` and `top`, and the fields of JSON log lines."""

import concurrent.futures
import json
import os
import pathlib
import resource
import shutil
import signal
import socket
import subprocess
import time
import unittest

from harness import Server, pub, run_binary, server_binary, wait_until
from harness.certificates import Authority
from harness.commands import start_as
from harness.jetstream import Asker
from harness.peer import recent_go_server
from harness.status_case import LOGIN, USERS, StatusCase, metric, problems

HOSTILE = 'x\x1b[2J\x9b\u202e\nforged "<b>\\'


def troupe(*args: object) -> tuple[int, str]:
    done = run_binary(*map(str, args))
    return done.returncode, (done.stdout + done.stderr).decode()


class Problems(StatusCase):
    def test_a_loop_of_logins_stays_first_in_a_flood_of_names(self) -> None:
        server = self.start(config=USERS, monitor=True)
        self.assertEqual(server.json("/statusz")["status"], "ok")
        for user in ["app"] * 3 + [f"{n}" + "u" * 3000 for n in range(50)]:
            self.fail_login(server, user)
        first = self.problem(server, "login_failed")
        self.assertEqual((first["user"], first["count"]), ("app", 3))
        self.assertEqual(first["reason"], 'wrong user, password or token; last from "billing" at 127.0.0.1')
        self.assertEqual(server.json("/statusz")["problem_counts"], {"login_failed": 32})
        self.assertLess(len(server.http("/statusz")[2]), 20000)
        self.assertEqual(metric(server, "troupe_clients_refused", reason="Authentication Failure"), 53)
        self.assertEqual(server.json("/connz?state=closed&search=APP")["total"], 3)
        self.assertEqual(server.http("/statusz?peers=x")[0], 400)

    def test_a_closed_slow_consumer(self) -> None:
        server = self.start(config='write_deadline: "100ms"', monitor=True)
        self.client(server, rcvbuf=4096, name="stuck").send("SUB a 1\r\n").fence()
        self.client(server).send(pub("a", "x" * 100000) * 100).fence()
        self.assertIn('"stuck"', self.problem(server, "slow_consumer")["title"])

    def test_a_renewed_certificate_counts_from_the_reload(self) -> None:
        ca = Authority()
        old, new = ca.issue("old", days=3), ca.issue("new", days=200000)
        server = self.start("-ms", "-1", config=f"tls {{ {old.config} }}")
        status = ("status", f"https://127.0.0.1:{server.monitor_port}", "--tlscacert", ca.file)
        self.assertEqual(troupe(*status[:2])[0], 1)
        shutil.copy(new.cert, old.cert)
        shutil.copy(new.key, old.key)
        self.assertIn(f"{old.cert} is valid until", troupe(*status)[1])
        self.assertEqual(troupe("reload", server.pid)[0], 0)
        self.assertIn(": ok (", troupe(*status)[1])

    def test_the_certificate_of_routes(self) -> None:
        server = self.node(cluster=f"tls {{ {Authority().issue('n', days=-1).config} }}", monitor=True)
        self.assertIn("route", self.problem(server, "certificate_expired")["title"])
        self.assertAlmostEqual(metric(server, "troupe_certificate_expiry_time_seconds", use="route"), time.time() - 86400, delta=600)
        self.assertEqual(troupe("status", server.monitor_port)[0], 3)

    def test_limits_of_the_process(self) -> None:
        server = self.start("-l", "/dev/full", config="max_connections: 100", monitor=True)
        self.assertGreater(self.problem(server, "log_lines_lost")["count"], 0)
        for _ in range(101):
            self.raw(server).read_info()
        self.problem(server, "connection_limit")
        used = len(os.listdir(f"/proc/{server.pid}/fd"))
        self.assertAlmostEqual(metric(server, "troupe_open_fds"), used, delta=3)
        resource.prlimit(server.pid, resource.RLIMIT_NOFILE, (used + 8, used + 8))
        self.assertIn(f"of {used + 8} are open", self.problem(server, "descriptors_low")["reason"])

    def test_streams_without_room_or_origin(self) -> None:
        server = self.start("-sd", "{dir}", config="jetstream { max_memory_store: 10000 }", monitor=True)
        a = Asker(self, server)
        a.create("Q", subjects=["q"], storage="memory", discard="new", max_msgs=1)
        a.publish("q", "x" * 9950)
        self.assertEqual(self.problem(server, "stream_full")["stream"], "Q")
        self.assertIn("memory", self.problem(server, "storage_full")["title"])
        a.api("STREAM.PURGE.Q")
        wait_until(lambda: problems(server, "stream_full", "resolved"), "the end of the problem")
        a.api("STREAM.CREATE.M", {"name": "M", "mirror": {"name": "GONE"}})
        self.assertIn("not found", self.problem(server, "source_failed")["reason"])


class Peers(StatusCase):
    def peer(self, server: Server, status: str) -> dict:
        try:
            return wait_until(lambda: [p for p in server.json("/statusz?peers=1")["peers"] if p["status"] == status], f"a peer: {status}")[0]
        except AssertionError as e:
            raise AssertionError(f"{e}: {server.json('/statusz?peers=1')['peers']}\n{server.log()[-1500:]}") from None

    def test_only_numbers_of_a_peer_pass(self) -> None:
        far = self.node(more=USERS, name="far")
        self.client(far, **LOGIN)
        self.fail_login(far, "private-name")
        near = self.node([far], more=USERS, monitor=True)
        peer = self.peer(near, "warning")
        self.assertEqual((peer["server_name"], peer["connections"], peer["problem_counts"]), ("far", 1, {"login_failed": 1}))
        self.assertNotIn(b"private-name", near.http("/statusz?peers=1&links=1")[2])
        self.assertRegex(troupe("status", near.monitor_port)[1], r"(?s)far +warning +1 .*login_failed: 1.*route +far +up")
        self.assertEqual(metric(near, "troupe_link_up", kind="route", peer="far"), 1)
        far.kill()
        self.peer(near, "down")
        self.assertEqual(self.problem(near, "link_down")["link"], "far")
        self.assertEqual(metric(near, "troupe_link_up", kind="route", peer="far"), 0)

    @unittest.skipIf(recent_go_server() is None, "no recent Go server: set NATS_SERVER or install Go")
    def test_a_go_server_that_freezes_and_leaves(self) -> None:
        near = self.node(monitor=True)
        far = self.node([near], binary=recent_go_server(), name="go")
        self.assertGreater(self.peer(near, "up")["mem"], 1e6)
        far.signal(signal.SIGSTOP)
        self.peer(near, "no answer")
        far.kill()
        self.assertEqual(self.problem(near, "link_closed")["link"], "go")


class Commands(StatusCase):
    def test_reload_reports_the_result(self) -> None:
        server = self.start("-P", "{dir}/pid", config="", monitor=True)
        server.write("server.conf", "max_paylod: 5")
        code, text = troupe("reload", server.pid)
        self.assertEqual((code, 'unknown field "max_paylod"' in text), (1, True))
        self.assertIn("max_paylod", json.loads(troupe("reload", server.pid, "--json")[1])["error"])
        self.assertIn("max_paylod", self.problem(server, "reload_failed")["reason"])
        server.write("server.conf", "max_payload: 500")
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            results = list(pool.map(lambda _: troupe("reload", "--json", server.dir + "/pid"), range(3)))
        varz = server.json("/varz")
        for code, text in results:
            self.assertEqual((code, json.loads(text)), (0, {"reloaded": True, "pid": server.pid, "config_digest": varz["config_digest"]}))
        self.assertEqual((varz["max_payload"], problems(server, "reload_failed")), (500, []))

    def test_reload_of_a_frozen_server_times_out(self) -> None:
        server = self.start(config="")
        server.signal(signal.SIGSTOP)
        self.addCleanup(server.signal, signal.SIGCONT)
        self.assertIn("did not answer in time", troupe("reload", server.pid, "--timeout=0.1")[1])

    @unittest.skipIf(os.geteuid() != 0 or os.environ.get("WIRE_SANITIZED"), "needs root, and a binary that any user can run")
    def test_reload_is_refused_to_other_users(self) -> None:
        server = self.start(config="")
        with start_as(65534, "reload", server.pid) as run:
            said = run.communicate(timeout=10)[0]
        self.assertEqual((run.returncode, "permission denied" in said), (1, True), said)
        self.assertNotIn("Reloaded", server.log())

    def test_the_flag_for_the_base_path_overrides_the_file(self) -> None:
        server = self.start("--http_base_path", "/flag", config="http_base_path: /file", monitor=True)
        self.assertEqual([server.http(f"{base}/varz")[0] for base in ("/flag", "/file", "")], [200, 404, 404])
        server.reload("http_base_path: /other")
        self.assertEqual(server.json("/flag/varz")["http_base_path"], "/flag")

    def test_without_a_pid_there_must_be_one_server(self) -> None:
        isolated = ["unshare", "--map-root-user", "--pid", "--fork", "--mount-proc"]  # hides the servers of other tests
        if not shutil.which("unshare") or subprocess.run([*isolated, "true"], capture_output=True).returncode != 0:
            self.skipTest("needs a pid namespace")
        two = 'printf troupe > /proc/self/comm; ("$@"; exit $?); exit $?'  # the shell and its subshell pass for servers
        for script, args, text in [
            (two, ["migrate", "--dry-run"], "several servers are running (pids 1, 2). Add the pid or pid file"),
            (two, ["--signal", "reload"], "nats-server: multiple nats-server processes running:\n1\n2\n"),
            ('"$@"; exit $?', ["reload"], "no server is running here"),
        ]:
            with self.subTest(args=args):
                done = subprocess.run([*isolated, "sh", "-c", script, "sh", server_binary(), *args], capture_output=True, text=True, timeout=60)
                self.assertEqual((done.returncode, text in done.stderr), (1, True), done.stderr)

    def test_wrong_use(self) -> None:
        server = self.start(config="http_base_path: /x", monitor=True)
        port = server.monitor_port
        unused = self.enterContext(socket.socket())
        unused.bind(("127.0.0.1", 0))
        pid_file = server.write("t1.pid", str(server.pid))
        for args, code, text in [
            (["reload", os.getpid()], 1, "is not a Troupe server"), (["reload", server.write("empty", "")], 1, "does not name one process"),
            (["reload", server.pid, "--sort=cid"], 2, "unknown flag"), (["status", port, "more"], 2, "unexpected argument"),
            (["top", port, "--sort", "x"], 2, "one of pending"), (["top", port, "--interval=nan"], 2, "takes seconds"),
            (["status", pid_file], 1, "is a file. Give the server's monitoring port"), (["top", pid_file], 1, "`troupe top 127.0.0.1:8222`"),
            (["status", pid_file + ".missing.pid"], 1, "is a file. Give"),
            (["top", port, "--count"], 2, "whole number"), (["top", "-h"], 0, "--interval <seconds>"),
            (["status", unused.getsockname()[1]], 1, "refused"), (["status", port], 1, "HTTP status 404"),
            (["status", f"127.0.0.1:{port}/x/varz?"], 1, "not a monitoring page"), (["status", f"127.0.0.1:{port}/x/"], 0, ": ok"),
        ]:
            with self.subTest(args=args):
                got = troupe(*args)
                self.assertEqual((got[0], text in got[1]), (code, True), got)

    def test_names_cannot_steer_the_terminal(self) -> None:
        server = self.start(config=USERS, monitor=True)
        self.client(server, name=HOSTILE, **LOGIN)
        self.fail_login(server, HOSTILE, HOSTILE)
        wait_until(lambda: "forged" in server.log(), "the log line")
        for text in troupe("status", server.monitor_port)[1], troupe("top", server.monitor_port, "--count=1")[1], server.log():
            self.assertIn("forged", text)
            self.assertNotRegex(text, "[\x1b\x9b\u202e]|\nforged")
        self.assertEqual(json.loads(troupe("status", server.monitor_port, "--json")[1])["problems"][0]["user"], HOSTILE)

    def test_top_shows_rates(self) -> None:
        server = self.start(monitor=True)
        c = self.client(server, name="busy")
        top = self.enterContext(subprocess.Popen([server_binary(), "top", str(server.monitor_port), "--json", "--interval=0.05"],
                                                 stdout=subprocess.PIPE))
        self.addCleanup(top.kill)
        first = json.loads(top.stdout.readline())
        self.assertEqual((first["rates"]["in_msgs"], first["connz"]["connections"][0]["name"]), (0, "busy"))
        c.send(pub("a", "x")).fence()
        wait_until(lambda: 0 < json.loads(top.stdout.readline())["rates"]["in_msgs"] <= 20, "the rate of one message")

    def test_completion(self) -> None:
        script = pathlib.Path(server_binary()).parent / "config/manual/troupe.bash"
        if not script.exists():
            self.skipTest("the binary is not in its build folder")
        for words, wanted in [("st", "status store"), ("store d", "dump"), ("top --sort ms", "msgs_to msgs_from"), ("reload --j", "--json"),
                              ("help red", "redrive"), ("he", "help")]:
            line = f'. "$0"; COMP_WORDS=(troupe {words}); COMP_CWORD={len(words.split())}; _troupe; echo -n "${{COMPREPLY[*]}}"'
            self.assertEqual(subprocess.check_output(["bash", "-c", line, script], text=True), wanted)


class Log(StatusCase):
    def test_fields(self) -> None:
        server = self.start("--log_format", "json", config=USERS.replace("p}", "p, permissions: {publish: ok}}"))
        self.fail_login(server, HOSTILE)
        c = self.client(server, name=HOSTILE, **LOGIN)
        c.send(pub('a"b', ""))
        server.wait_log('"reason":"Publish Violation"}\n')
        lines = [json.loads(line) for line in server.log().split("\n")[:-1]]
        login, publish = (line for line in lines if "connection" in line)
        self.assertEqual((login["user"], login["reason"], login.get("account")), (HOSTILE, "wrong user, password or token", None))
        self.assertEqual([publish[k] for k in ("connection", "ip", "name", "account", "user", "subject")],
                         [c.info["client_id"], "127.0.0.1", HOSTILE, "SHOP", "app", 'a"b'])

    def test_the_trace_filter_holds_for_the_system_account(self) -> None:
        server = self.start("-VV", "--trace_connections", "name:one", config=USERS.replace("jetstream: enabled,", "") + "system_account: SHOP")
        Asker(self, server, **LOGIN).ask("$SYS.REQ.SERVER.PING.STATUSZ")
        self.client(server, name="one", **LOGIN).send(pub("traced", ""))
        server.wait_log("PUB traced")
        self.assertNotIn("STATUSZ", server.log())


if __name__ == "__main__":
    unittest.main()
