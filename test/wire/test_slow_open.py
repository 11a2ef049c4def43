"""A stream that waits in open(2), as on a network file system, delays no other client."""

import fcntl
import os
import pathlib
import signal
import unittest

from harness import wait_until
from harness.client import pub
from harness.consumers import ConsumerCase
from harness.reload_case import troupe_only


@troupe_only
class SlowOpen(ConsumerCase):
    def test_clients_are_served_while_a_get_waits_for_its_file(self) -> None:
        self.stream("abc")
        self.restart()
        self.state()
        fd = os.open(next(pathlib.Path(self.store).rglob("1.seg")), os.O_RDONLY)
        self.addCleanup(os.close, fd)
        fcntl.fcntl(fd, fcntl.F_SETSIG, signal.SIGURG)  # which is ignored

        def takes_lease() -> bool:
            """A lease needs the file to be closed, and makes the next open wait."""
            try:
                fcntl.fcntl(fd, fcntl.F_SETLEASE, fcntl.F_WRLCK)
            except BlockingIOError:
                return False
            except OSError:
                self.skipTest("the file system has no leases")
            return True

        wait_until(takes_lease, "the stream to close its file")
        getter = self.client(self.node).send("SUB got 1\r\n").fence()
        others = [self.client(self.node) for _ in range(32)]  # on all reactors
        getter.send(pub("$JS.API.STREAM.MSG.GET.S", '{"seq":2}', "got"))
        wait_until(lambda: fcntl.fcntl(fd, fcntl.F_GETLEASE) != fcntl.F_WRLCK, "the server to open the file")
        for other in others:
            other.fence()
        fcntl.fcntl(fd, fcntl.F_SETLEASE, fcntl.F_UNLCK)
        self.assertIn(b'"seq":2', getter.read_op())


if __name__ == "__main__":
    unittest.main()
