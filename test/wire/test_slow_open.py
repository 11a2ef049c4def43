"""A stream that waits in open(2), as on a network file system, delays no other client."""

import pathlib
import unittest

from harness.client import pub
from harness.consumers import ConsumerCase
from harness.leases import slow_open
from harness.reload_case import troupe_only


@troupe_only
class SlowOpen(ConsumerCase):
    def test_clients_are_served_while_a_get_waits_for_its_file(self) -> None:
        self.stream("abc")
        self.restart()
        self.state()
        getter = self.client(self.node).send("SUB got 1\r\n").fence()
        others = [self.client(self.node) for _ in range(32)]  # on all reactors
        with slow_open(next(pathlib.Path(self.store).rglob("1.seg")), lambda: getter.send(pub("$JS.API.STREAM.MSG.GET.S", '{"seq":2}', "got"))):
            for other in others:
                other.fence()
        self.assertIn(b'"seq":2', getter.read_op())


if __name__ == "__main__":
    unittest.main()
