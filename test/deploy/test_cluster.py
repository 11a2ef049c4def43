"""deploy/cluster: nodes that outlive the command, found again and ended by their identity."""

import json
import os
import re
import signal
import socket
import subprocess
import unittest

from tools import ToolCase, server_binary, wait_until


class OneNode(ToolCase):
    """What needs no routes, with the server under test."""

    def start(self) -> int:
        """Returns the process id."""
        done = self.cluster("-n", "1", "--port", "0", "--server", server_binary())
        self.assertRegex(done.stdout, r"^n1  nats://127\.0\.0\.1:\d+\n$")
        wait_until(lambda: "Server is ready" in self.cluster("logs", "n1").stdout, "the log, which may lag behind the greeting")
        return self.state()["nodes"][0]["process"]["pid"]

    def state(self) -> dict:
        with open(os.path.join(self.cluster_folder, "cluster.json"), encoding="utf-8") as f:
            return json.load(f)

    def test_from_start_to_stop(self) -> None:
        pid = self.start()
        self.assertRegex(self.cluster("status").stdout, f"^n1  healthy  nats://.*  pid {pid}  0 clients  reaches no other node\n$")
        self.assertIn("runs already", self.cluster("--server", server_binary(), code=2).stderr)
        self.assertIn("1 node ended", self.cluster("stop").stderr)
        with self.assertRaises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.1", self.state()["nodes"][0]["port"]))
        self.assertEqual(self.cluster("status", code=1).stdout, "n1  stopped\n")
        self.start()  # the same folder serves again

    def test_a_node_that_died(self) -> None:
        pid = self.start()
        os.kill(pid, signal.SIGKILL)
        wait_until(lambda: "died" in self.cluster("status", code=None).stdout, "the death to be seen")
        self.assertRegex(self.cluster("status", code=1).stdout, r"(?s)died; the end of its log:\n  \| .*Server is ready")

    def test_another_process_with_the_id_is_left_alone(self) -> None:
        self.start()
        self.cluster("stop")
        with subprocess.Popen(["sleep", "60"]) as other:
            self.addCleanup(other.wait)
            self.addCleanup(other.kill)
            state = self.state()
            state["nodes"][0]["process"] = {"pid": other.pid, "started": 1, "boot": "x"}
            self.write("cluster/cluster.json", json.dumps(state))
            self.assertIn("0 nodes ended", self.cluster("stop").stderr)
            self.assertIsNone(other.poll())
            other.kill()

    def test_the_password_is_shown_to_nobody(self) -> None:
        self.start()
        password = self.state()["password"]
        shown = [self.cluster(command) for command in ("status", "logs", "stop")]
        self.assertNotIn(password, "".join(done.stdout + done.stderr for done in shown))
        for name in os.listdir(self.cluster_folder):
            with open(os.path.join(self.cluster_folder, name), encoding="utf-8") as f:
                if password in f.read():
                    self.assertEqual(os.stat(f.name).st_mode & 0o077, 0, name)


class Refusals(ToolCase):
    """Each says what failed and what to do."""

    def refused(self, *args: str) -> str:
        return self.cluster(*args, code=2).stderr

    def test_no_server(self) -> None:
        self.assertRegex(self.refused("--server", "/nowhere/troupe"), "/nowhere/troupe is missing.*--server BINARY")
        self.assertRegex(self.refused("--server", self.folder), "is not an executable file")

    def test_a_server_in_path(self) -> None:
        self.script("some-server", "echo found me; exit 1")
        start = ("cluster", "--dir", self.cluster_folder, "--port", "0", "--server", "some-server")
        self.assertIn("is neither here nor in PATH", self.run_tool(*start, code=2).stderr)
        self.assertIn("found me", self.run_tool(*start, code=2, PATH=self.folder).stderr)

    def test_a_port_that_is_taken(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as taken:
            port = taken.getsockname()[1]
            if port > 60000:
                self.skipTest("no room above the port")
            text = self.refused("--port", str(port), "--server", server_binary())
        self.assertRegex(text, f"port {port}, where n1 would listen for clients.*already in use.*--port 0")

    def test_a_server_that_ends_at_once(self) -> None:
        bad = self.script("bad", r"printf 'no \033[31m license at nats://me:geheim@host\n' >&2; exit 1")
        text = self.refused("--port", "0", "--server", server_binary(), "--server", bad)
        self.assertIn("n2 ended as soon as it was started", text)
        self.assertIn(r"  | no \x1b[31m license at nats://[redacted]@host", text)
        self.assertEqual(self.cluster("status", code=1).stdout, "n1  stopped\nn2  stopped\n")

    def test_numbers(self) -> None:
        self.assertIn("1 to 16 nodes", self.refused("-n", "17", "--server", server_binary()))
        self.assertIn("1 to 16 nodes", self.refused("-n", "0", "--server", server_binary()))
        self.assertIn("3 nodes and 2 servers", self.refused("-n", "3", *["--server", server_binary()] * 2))
        self.assertIn("--port is from", self.refused("--port", "80", "--server", server_binary()))

    def test_a_folder_of_somebody_else(self) -> None:
        os.mkdir(self.cluster_folder)
        self.write("cluster/letter.txt", "dear")
        self.assertIn("no cluster's", self.refused("--server", server_binary()))
        for command in ("status", "logs", "stop"):
            self.assertIn("no cluster was started", self.refused(command))
        self.write("cluster/cluster.json", "{}")
        self.assertIn("cannot be read", self.refused("stop"))
        os.remove(self.path("cluster/cluster.json"))


class ThreeNodes(ToolCase):
    def test_they_see_each_other(self) -> None:
        done = self.cluster("--port", "0", "--server", server_binary())
        self.assertEqual(re.findall("^n[0-9]", done.stdout, re.M), ["n1", "n2", "n3"])
        self.assertRegex(self.cluster("status").stdout, "n1  healthy .* reaches n2, n3\n")
        self.assertIn("3 nodes ended", self.cluster("stop").stderr)


if __name__ == "__main__":
    unittest.main()
