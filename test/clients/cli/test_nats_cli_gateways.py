"""The `nats` tool sees a whole super-cluster, from its leaf node."""

import os
import shutil
import subprocess
import unittest

from harness.gateway_case import ACCOUNTS, GatewayCase

CLI = os.environ.get("NATS_CLI") or shutil.which("nats")


@unittest.skipUnless(CLI, "no nats command line tool: set NATS_CLI or put `nats` in PATH")
class SuperCluster(GatewayCase):
    def test_server_list_and_reports(self) -> None:
        west = self.member("west", more=ACCOUNTS + '\nleafnodes { listen: "127.0.0.1:-1" }', name="w1")
        east = self.member("east", [west], more=ACCOUNTS, name="e1")
        remote = f'{{url: "nats://sys:p@127.0.0.1:{west.json("/varz")["leaf"]["port"]}", account: SYS}}'
        edge = self.start(config=f"server_name: edge\n{ACCOUNTS}\nleafnodes {{ remotes: [{remote}] }}")
        self.reaches(self.login(edge, "sys"), self.login(east, "sys"), "out")
        self.reaches(self.login(east, "sys"), self.login(edge, "sys"), "back")

        def nats(*args: str) -> str:
            return subprocess.run([CLI, "--no-context", "-s", f"nats://sys:p@127.0.0.1:{edge.port}", "server", *args],
                                  env={"HOME": edge.dir, "NO_COLOR": "1"}, text=True, capture_output=True, timeout=30, check=True).stdout

        listed = nats("list", "3")
        for row in (r"w1\W+west", r"e1\W+east", "edge"):
            self.assertRegex(listed, row)
        self.assertRegex(nats("report", "gateways", "3"), r"(?s)Outbound.*Inbound|Inbound.*Outbound")
        self.assertRegex(nats("report", "leafnodes", "3"), r"w1\W+edge\W+SYS")
