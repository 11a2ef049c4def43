"""The files of docs/guides/clusters.md, on free ports, do what the page says."""

import collections
import itertools
import pathlib
import re
import tempfile

from harness import Server, free_port
from harness.cluster_case import ClusterCase
from harness.jetstream import Asker

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/guides/clusters.md"
LOGIN = {"user": "app", "pass": "change-me"}


class Page(ClusterCase):
    def servers_of(self, heading: str) -> list[Server]:
        """One for each file under the heading that has a listener."""
        ports: dict[str, int] = collections.defaultdict(free_port)
        text = re.sub(r"(?<=127\.0\.0\.1:)\d+", lambda port: str(ports[port[0]]), PAGE.read_text(encoding="utf-8"))
        files = dict(re.findall(r"```conf\n# (\S+)\n(.*?)```", text, re.DOTALL))
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, content in files.items():
            (folder / name).write_text(content, encoding="utf-8")
        section = text.split(f"\n## {heading}\n")[1].split("\n## ")[0]
        names = [name for name, content in files.items() if f"# {name}\n" in section and "listen:" in content]
        return [self.start("-c", str(folder / name)) for name in names]

    def connect_all(self, servers: list[Server]) -> None:
        clients = [self.client(server, **LOGIN) for server in servers]
        for i, (sender, receiver) in enumerate(itertools.permutations(clients, 2)):
            self.reaches(sender, receiver, f"pair.{i}")

    def test_each_server_reaches_each_other(self) -> None:
        servers = self.servers_of("Routes, gateways and leaf nodes")
        self.assertEqual(len(servers), 5)
        self.connect_all(servers)

    def test_all_servers_of_the_cluster_use_the_streams_of_one(self) -> None:
        servers = self.servers_of("JetStream")
        self.connect_all(servers)
        self.assertEqual(["Starting JetStream" in server.log() for server in servers], [True, False, False])
        second = Asker(self, servers[1], **LOGIN)
        second.create("ORDERS", subjects=["orders.>"])
        self.assertEqual(second.publish("orders.new", "one pizza"), {"stream": "ORDERS", "seq": 1})
        third = Asker(self, servers[2], **LOGIN)  # only now: all askers share their inboxes
        self.assertEqual(third.api("STREAM.MSG.GET.ORDERS", {"seq": 1})["message"]["subject"], "orders.new")
