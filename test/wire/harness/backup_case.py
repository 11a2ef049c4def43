"""What the tests of `troupe backup` and `troupe restore` share."""

import os
import pathlib
import subprocess
from typing import Any

from . import Server, pub
from .commands import command, texts
from .replica_case import Caller, ReplicaCase

ACCOUNTS = """accounts { A { jetstream: enabled, users: [{user: a, password: p}] }, "../B" { jetstream: enabled, users: [{user: b, password: p}] }
  SYS { users: [{user: sys, password: p}] } }
system_account: SYS
no_auth_user: a
"""
B = {"user": "b", "pass": "p"}


class BackupCase(ReplicaCase):
    def setUp(self) -> None:
        self.to = pathlib.Path(self.folder()) / "backups"

    def single(self) -> tuple[Server, Caller]:
        server = self.start(ACCOUNTS)
        return server, Caller(self, server)

    def backup(self, server: Server, *args: str, code: int = 0) -> dict[str, str]:
        return texts(command(server, "backup", str(self.to), *args, code=code), "failed" if code else "saved")

    def restore(self, server: Server | None, *args: str, code: int = 0) -> list[Any]:
        return command(server, "restore", str(self.to), *args, code=code)

    def fill(self, a: Caller, count: int, size: int = 10) -> None:
        a.c.send(b"".join(pub(f"s.{n % 7}", os.urandom(size)) for n in range(count - 1)))
        a.store("s.last")

    def unpack(self, name: str) -> None:
        """A stored directory, which is never written again."""
        self.to.mkdir()
        subprocess.run(["tar", "-xzf", pathlib.Path(__file__).parents[1] / f"golden/stores/{name}.tar.gz", "-C", self.to], check=True)
