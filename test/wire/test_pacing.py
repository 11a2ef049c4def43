"""Publishers without other receivers are paced: each of these readers takes less than it is sent, all the time, and gets
everything. The Go server closes most of them, for it holds a publisher back for a few milliseconds only."""

import threading
import time
import unittest

from harness import RawClient, WireCase, msg, pub, server_binary, wait_until
from harness.server import is_troupe

MEGA = 1000 * 1000


def follow(client: RawClient, want: int, pace: float, pause: float = 0.0) -> int:
    """Takes `want` bytes, `pace` of them in a second at most; how many came. `pause`: seconds without reading, at a third.
    PINGs of the server do not count."""
    client.sock.settimeout(client.deadline)
    started, got, seam = time.monotonic(), 0, b""
    while got < want:
        data = client.sock.recv(min(65536, want - got))
        if not data:
            break
        got += len(data) - 6 * (seam + data).count(b"PING\r\n")
        seam = data[-5:]
        if pause and got > want / 3:
            time.sleep(pause)
            started, pause = started + pause, 0.0
        time.sleep(max(0.0, got / pace - (time.monotonic() - started)))
    return got


class PacingCase(WireCase):
    monitor = True

    def flood(self, client: RawClient, data: bytes, times: int = 1) -> None:
        """Sends from a thread of its own."""
        def send() -> None:
            for _ in range(times):
                client.send_quietly(data)

        thread = threading.Thread(target=send)
        thread.start()
        self.addCleanup(thread.join)

    def reader(self, subject: str, **options: int) -> RawClient:
        c = self.client(deadline=30, **options)
        c.send(f"SUB {subject} 1\r\n").fence()
        return c

    def closed(self, client: RawClient) -> str:
        page = f"/connz?state=closed&cid={client.info['client_id']}"
        return wait_until(lambda: self.server.json(page)["connections"], "the close", 20)[0]["reason"]


@unittest.skipUnless(is_troupe(server_binary()), "the Go server closes these readers")
class SteadyReaders(PacingCase):
    config = "max_pending: 4MB\nmax_payload: 1MB\n"

    def test_of_its_own_messages_each_three_times(self) -> None:
        for size in (64, 5000, 200_000):
            c = self.client(deadline=30)
            c.send("SUB own 1\r\nSUB * 2\r\nSUB own group 3\r\n").fence()
            count = 6 * MEGA // size
            self.flood(c, pub("own", b"x" * size) * count)
            want = 3 * count * len(msg("own", 1, b"x" * size))
            self.assertEqual(follow(c, want, 40 * MEGA), want)
            c.fence().close()
            self.closed(c)

    def test_of_many_publishers_with_large_messages(self) -> None:
        c, payload = self.reader("large"), b"x" * 900_000
        for _ in range(20):
            self.flood(self.client(deadline=30), pub("large", payload) * 3)
        want = 60 * len(msg("large", 1, payload))
        self.assertEqual(follow(c, want, 60 * MEGA), want)
        c.fence()

    def test_that_pause_for_a_while(self) -> None:
        c, count = self.reader("pause"), 20_000
        self.flood(self.client(deadline=30), pub("pause", b"x" * 1000) * count)
        want = count * len(msg("pause", 1, b"x" * 1000))
        self.assertEqual(follow(c, want, 40 * MEGA, pause=0.7), want)
        c.fence()

    def test_of_answers_only(self) -> None:
        """Who asks and does not read is asked to wait as well."""
        c, count = self.client(deadline=30, rcvbuf=4096), 2_000_000
        self.flood(c, b"PING\r\n" * count)
        page = f"/connz?cid={c.info['client_id']}"
        wait_until(lambda: self.server.json(page)["connections"][0]["pending_bytes"] > MEGA, "a backlog")
        self.assertEqual(follow(c, count * 6, 1e12), count * 6)
        self.assertGreater(self.server.json(page)["connections"][0]["stalls"], 0)

    def test_others_hardly_notice(self) -> None:
        """The slow reader goes on only after ten messages between two others. bench/pace measures their delay."""
        slow, step = self.reader("slow"), 10 * len(msg("slow", 1, b"x" * 10_000))
        a, b = self.reader("quick"), self.client()
        self.flood(self.client(deadline=30), pub("slow", b"x" * 10_000) * 2000)
        for _ in range(200):
            for _ in range(10):
                b.send(pub("quick", "x"))
                a.expect(msg("quick", 1, "x"))
            self.assertEqual(follow(slow, step, 15 * MEGA), step)
        self.assertGreater(self.server.json(f"/connz?cid={slow.info['client_id']}")["connections"][0]["stalls"], 0)


@unittest.skipUnless(is_troupe(server_binary()), "the Go server has no such policy")
class PacedReaders(PacingCase):
    config = "max_pending: 4MB\nmax_payload: 1MB\nslow_consumer_policy: pace\n"

    def test_of_one_publisher_at_different_paces(self) -> None:
        readers, payload, count = [self.reader("fan") for _ in range(4)], b"x" * 20_000, 1000
        want, got = count * len(msg("fan", 1, payload)), {}
        threads = [threading.Thread(target=lambda i=i, c=c: got.update({i: follow(c, want, (15 + 20 * i) * MEGA)}))
                   for i, c in enumerate(readers)]
        self.flood(self.client(deadline=30), pub("fan", payload) * count)
        for t in threads:
            t.start()
        for t in threads:
            t.join()
        self.assertEqual(got, dict.fromkeys(range(4), want))


@unittest.skipUnless(is_troupe(server_binary()), "the Go server closes this reader")
class SlowLine(PacingCase):
    config = 'max_pending: 64MB\nwrite_deadline: "1s"\n'

    def test_a_backlog_may_take_longer_than_the_deadline(self) -> None:
        c, count = self.reader("line", rcvbuf=65536), 12_000
        self.flood(self.client(deadline=30), pub("line", b"x" * 1000) * count)
        want = count * len(msg("line", 1, b"x" * 1000))
        self.assertEqual(follow(c, want, 5 * MEGA), want)
        c.fence()


@unittest.skipUnless(is_troupe(server_binary()), "the Go server closes this reader")
class FarBehind(PacingCase):
    config = 'max_pending: 2MB\nmax_payload: 64KB\nwrite_deadline: "4s"\nping_interval: "600ms"\nping_max: 2\n'

    def test_a_very_slow_reader_and_its_publisher_stay(self) -> None:
        """Neither can answer a PING: the reader's waits behind its backlog, and the publisher is not read."""
        c = self.reader("far", rcvbuf=16384)
        self.flood(self.client(deadline=30), pub("far", b"x" * 10_000) * 1500)
        follow(c, 1_200_000, 300_000)
        self.assertEqual([x["reason"] for x in self.server.json("/connz?state=closed")["connections"]], [])
        c.close()  # lets the publisher finish


class Circles(PacingCase):
    """Clients that write everything first and read then: they would wait for each other."""

    config = 'max_pending: 8MB\nmax_payload: 1MB\nwrite_deadline: "1s"\n'

    def test_what_the_server_has_room_for_arrives(self) -> None:
        a, b = self.reader("to.a"), self.reader("to.b")
        payload, count = b"x" * 10_000, 700
        writers = [threading.Thread(target=c.send, args=(pub(to, payload) * count,)) for c, to in ((a, "to.b"), (b, "to.a"))]
        for t in writers:
            t.start()
        for t in writers:
            t.join()
        want = count * len(msg("to.a", 1, payload))
        self.assertEqual((follow(a, want, 1e12), follow(b, want, 1e12)), (want, want))

    def test_more_than_that_ends(self) -> None:
        a, b = self.reader("to.a"), self.reader("to.b")
        self.flood(a, pub("to.b", b"x" * 10_000) * 100, 60)
        self.flood(b, pub("to.a", b"x" * 10_000) * 100, 60)
        self.assertIn("Slow Consumer", self.closed(a))


if __name__ == "__main__":
    unittest.main()
