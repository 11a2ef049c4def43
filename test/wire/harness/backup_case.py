"""What the tests of `troupe backup` and `troupe restore` share."""

import contextlib
import fcntl
import os
import pathlib
import subprocess
from collections.abc import Callable, Iterator
from typing import Any

from . import Server, pub, server_binary, wait_until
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

    def backup_of_small_files(self, server: Server, *args: str) -> str:
        """The output of a run that cannot write more than 10 KiB into a file."""
        limited = ["sh", "-c", 'trap "" XFSZ; ulimit -f 20; exec "$@"', "sh", server_binary()]
        return subprocess.run([*limited, "backup", self.to, str(server.pid), *args], capture_output=True, text=True, check=False).stdout

    @contextlib.contextmanager
    def stalled_backup(self, server: Server, run: int) -> Iterator[Callable[[], int]]:
        """A run that waits at a full pipe after its first stream. It is killed at the end, unless the
        yielded function has let it finish, which returns its exit code."""
        source, sink = os.pipe()
        self.addCleanup(os.close, source)
        os.write(sink, bytes(fcntl.fcntl(sink, fcntl.F_SETPIPE_SZ, 4096)))
        with subprocess.Popen([server_binary(), "backup", self.to, str(server.pid)], stdout=sink) as process:
            os.close(sink)

            def finish() -> int:
                while os.read(source, 4096):
                    pass
                return process.wait()

            try:
                wait_until((self.to / f"{run}.run/1.s2").exists, "the run's first file")
                yield finish
            finally:
                process.kill()

    def restore(self, server: Server | None, *args: str, code: int = 0) -> list[Any]:
        return command(server, "restore", str(self.to), *args, code=code)

    def fill(self, a: Caller, count: int, size: int = 10) -> None:
        a.c.send(b"".join(pub(f"s.{n % 7}", os.urandom(size)) for n in range(count - 1)))
        a.store("s.last")

    def unpack(self, name: str) -> None:
        """A stored directory, which is never written again."""
        self.to.mkdir()
        subprocess.run(["tar", "-xzf", pathlib.Path(__file__).parents[1] / f"golden/stores/{name}.tar.gz", "-C", self.to], check=True)
