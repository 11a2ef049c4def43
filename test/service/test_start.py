"""The log at start, and configurations that are refused because what they should protect is not built."""

import os
import re
import socket
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "wire"))

from harness import RawClient, Server, run_binary, server_binary, wait_until  # noqa: E402

STAMP = re.compile(r"^\[\d+\] \S+ \S+ ")


def answers(port):
    """Whether somebody listens there and sends INFO."""
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=1) as s:
            return s.recv(5) == b"INFO "
    except OSError:
        return False


def lines(server):
    server.wait_log("Server is ready")
    return [STAMP.sub("", x) for x in server.log().splitlines()]


class Banner(unittest.TestCase):
    def start(self, *args, **more):
        server = Server(*args, **more)
        self.addCleanup(server.kill)
        return server

    def test_order_and_words(self):
        server = self.start("-n", "n1", config="max_payload: 9MB\nfeature_flags { js_ack_fc_v2: true, js_raft_delete_range: false, x: true }\n"
                            "authorization { users: [{user: a, password: b}] }\ncluster { name: c, listen: '127.0.0.1:-1' }\n", monitor=True)
        got = lines(server)
        digest = r"\(sha256:[0-9a-f]{64}\)"
        want = [r"\[INF\] Starting nats-server( \(quick build.*)?", r"\[INF\]   Version:  \d+\.\d+\.\d+", r"\[INF\]   Git:      \[(not set|[0-9a-f]{7})\]",
                r"\[INF\]   Troupe:   \S+, \d+ reactors", r"\[INF\]   Cluster:  c", r"\[INF\]   Name:     n1",
                r"\[INF\]   ID:       N[A-Z2-7]{55}",
                r"\[INF\]   Feature flags:", r"\[INF\]     Configured:    js_ack_fc_v2 \(opt-in\), js_raft_delete_range \(opt-out\)",
                r"\[INF\]     Unsupported:   x", r"\[WRN\] Plaintext passwords detected, use nkeys or bcrypt",
                rf"\[INF\] Using configuration file: {server.config_path} {digest}",
                r"\[WRN\] Maximum payloads over 8\.00 MB are generally discouraged and could lead to poor performance",
                rf"\[INF\] Starting http monitor on 127\.0\.0\.1:{server.monitor_port}",
                rf"\[INF\] Dashboard at http://127\.0\.0\.1:{server.monitor_port}/ui",
                r"\[INF\] Cluster name is c", r"\[INF\] Listening for route connections on 127\.0\.0\.1:\d+",
                rf"\[INF\] Listening for client connections on 127\.0\.0\.1:{server.port}", r"\[INF\] Server is ready"]
        self.assertEqual(len(got), len(want), got)
        for line, pattern in zip(got, want):
            self.assertRegex(line, "^" + pattern + "$")

    def test_no_warning_for_hashed_passwords(self):
        hashed = "$2a$11$3kIDaCxw.Glsl1.u5nKa6eUnNDLV5HV9tIuUp7EHhMt6Nm9myW1aS"
        server = self.start(config=f"authorization {{ user: a, password: '{hashed}' }}\n")
        self.assertNotIn("[WRN]", "\n".join(lines(server)))

    def test_what_cannot_start_says_why(self):
        done = run_binary("-p", "-1", "-P", "/nonexistent/pid")
        self.assertEqual(done.returncode, 1)
        self.assertIn(b"[FTL] Could not write pidfile: open /nonexistent/pid: no such file or directory\n", done.stderr)
        self.assertNotIn(b"Trapped", done.stderr)  # nobody sent a signal
        server = self.start(monitor=True)
        done = run_binary("-a", "127.0.0.1", "-p", "-1", "-m", str(server.monitor_port))
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, rb"\[FTL\] Can't start monitoring: can't listen to the monitor port: listen tcp 127\.")


class Startup(unittest.TestCase):
    def test_takes_no_library_from_the_current_folder(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            with open(os.path.join(folder, "libz.so.1"), "wb") as f:
                f.write(b"no library")
            done = run_binary("-v", cwd=folder)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_listens_soon(self):
        """50 ms of CPU for a release build, the least of seven starts. bench/figures has the same bound on the clock."""
        costs = []
        for _ in range(7):
            with Server() as server:
                wait_until(lambda: answers(server.port), "the port to answer")
                costs.append(server.cpu_seconds())
        print(f"start to INFO: {min(costs) * 1000:.0f} to {max(costs) * 1000:.0f} ms of CPU", file=sys.stderr)
        self.assertLess(min(costs), 0.05 if os.environ.get("TROUPE_TEST_SLACK") == "1" else 1.0)


class Missing(unittest.TestCase):
    """What is not built is named at the start."""

    def test_missing_features_only_warn(self):
        with Server("-sd", "{dir}", config="jetstream { max_concurrent_io: 32 }\n") as server:
            self.assertIn(f'{server.config_path}:1:12: option "jetstream.max_concurrent_io" is not built yet and has no effect', "\n".join(lines(server)))
            with RawClient(server.port) as c:
                c.connect()


if __name__ == "__main__":
    unittest.main()
