"""The disk, memory and descriptors that streams take, beside their limits."""

import contextlib
import os
import pathlib
import resource
import socket
import unittest

from harness.client import pub
from harness.consumers import LONG, ConsumerCase
from harness.jetstream import Asker
from harness.server import Server, is_troupe, server_binary, wait_until


def blocks_of(folder: str) -> int:
    total = 0
    for path in pathlib.Path(folder).rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            total += 0 if path.is_dir() else path.stat().st_blocks * 512
    return total


@unittest.skipUnless(is_troupe(server_binary()), "the files of Troupe")
class Space(ConsumerCase):
    def boot(self) -> None:
        self.node = Server("-sd", self.store, config="jetstream { max_file_store: 8MB }", monitor=True)
        self.addCleanup(self.node.kill)
        self.a = Asker(self, self.node)

    def await_at_most(self, kib: int) -> None:
        wait_until(lambda: blocks_of(f"{self.store}/troupe/streams") <= kib << 10, f"streams of {kib} KiB", 30)

    def test_an_emptied_work_queue_keeps_three_blocks(self) -> None:
        self.stream(retention="workqueue")
        self.consumer(ack_wait=LONG)
        for _ in range(50):
            self.assertNotIn("error", self.a.publish("s.a", "x" * 20_000))
        self.ack(*self.reader().pull(batch=50).take(50))
        self.await_at_most(3 * os.statvfs(self.store).f_frsize >> 10)
        self.restart(kill=True)
        self.assertEqual((self.state()["last_seq"], self.info()["ack_floor"]["stream_seq"]), (50, 50))

    def test_overwritten_keys_behind_one_that_stays_are_freed(self) -> None:
        self.stream("a", max_msgs_per_subject=1)
        for _ in range(40):
            self.a.c.send(pub("s.b", "x" * 50_000) * 19)
            self.assertNotIn("error", self.a.publish("s.b", "x" * 50_000))
        self.await_at_most(2 * 50 + 256)
        self.restart(kill=True)
        self.assertEqual((self.state()["messages"], self.state()["first_seq"]), (2, 1))

    def test_clients_wait_rather_than_take_the_descriptors_of_streams(self) -> None:
        resource.prlimit(self.node.pid, resource.RLIMIT_NOFILE, (200, 200))
        crowd = [self.enterContext(socket.create_connection(("127.0.0.1", self.node.port))) for _ in range(200)]
        self.node.wait_log("Accept Error")
        self.stream("ab")
        self.consumer()
        self.assertEqual(self.node.http("/healthz")[0], 200)
        for one in crowd[:-1]:
            one.close()
        crowd[-1].settimeout(30)
        self.assertEqual(crowd[-1].recv(4), b"INFO")
