"""The files of docs/topologies.md, on free ports, connect all their servers."""

import collections
import itertools
import pathlib
import re
import tempfile

from harness import free_port
from harness.cluster_case import ClusterCase

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs" / "topologies.md"


class Page(ClusterCase):
    def test_each_server_reaches_each_other(self) -> None:
        ports: dict[str, int] = collections.defaultdict(free_port)
        text = re.sub(r"(?<=127\.0\.0\.1:)\d+", lambda port: str(ports[port[0]]), PAGE.read_text(encoding="utf-8"))
        files = dict(re.findall(r"```conf\n# (\S+)\n(.*?)```", text, re.DOTALL))
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, content in files.items():
            (folder / name).write_text(content, encoding="utf-8")
        clients = [self.client(self.start("-c", str(folder / name)), user="app", **{"pass": "change-me"})
                   for name in files if name != "accounts.conf"]
        self.assertEqual(len(clients), 5)
        for i, (sender, receiver) in enumerate(itertools.permutations(clients, 2)):
            self.reaches(sender, receiver, f"pair.{i}")
