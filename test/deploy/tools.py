"""What the tests of the operator's tools share: running a tool, a folder and a cluster for each test."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest

TREE = os.path.abspath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
sys.path.insert(0, os.path.join(TREE, "test", "wire"))

from harness import Closed, RawClient, Server, server_binary, wait_until  # noqa: E402
from harness.peer import go_server  # noqa: E402
from harness.server import die_with_parent  # noqa: E402

SECONDS = 60


class ToolCase(unittest.TestCase):
    """A folder for each test; the cluster in it is ended."""

    seconds = SECONDS  # for one run of a tool

    def setUp(self) -> None:
        self.folder = tempfile.mkdtemp(prefix="deploy-")
        self.addCleanup(shutil.rmtree, self.folder)
        self.addCleanup(self.end_cluster)
        self.cluster_folder = self.path("cluster")

    def path(self, name: str) -> str:
        return os.path.join(self.folder, name)

    def write(self, name: str, text: str) -> str:
        with open(self.path(name), "w", encoding="utf-8") as f:
            f.write(text)
        return self.path(name)

    def script(self, name: str, text: str) -> str:
        path = self.write(name, "#!/bin/sh\n" + text)
        os.chmod(path, 0o755)
        return path

    def run_tool(self, tool: str, *args: str, code: int | None = 0, **environment: str) -> subprocess.CompletedProcess[str]:
        done = subprocess.run([sys.executable, os.path.join(TREE, "deploy", tool), *args], capture_output=True, text=True,
                              timeout=self.seconds, env={**os.environ, **environment}, preexec_fn=die_with_parent, check=False)
        if code is not None:
            self.assertEqual(done.returncode, code, f"{tool} {args}\n{done.stdout}\n{done.stderr}")
        self.assertNotIn("Traceback", done.stderr)
        return done

    def cluster(self, *args: str, code: int | None = 0) -> subprocess.CompletedProcess[str]:
        return self.run_tool("cluster", *args, "--dir", self.cluster_folder, code=code)

    def end_cluster(self) -> None:
        if os.path.exists(os.path.join(self.cluster_folder, "cluster.json")):
            self.cluster("stop")


__all__ = ["SECONDS", "TREE", "Closed", "RawClient", "Server", "ToolCase", "die_with_parent", "go_server",
           "server_binary", "wait_until"]
