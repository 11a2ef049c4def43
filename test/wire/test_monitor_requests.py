"""What clients of the monitoring port send besides a plain GET: the target as proxies write it, the format they read,
a body, TLS where none is spoken. And what the pages say of a process that has a part of the machine."""

from __future__ import annotations

import http.client
import os
import re
import socket
import unittest

from harness import WireCase
from harness.server import free_port, is_troupe, wanted_reactors


class Requests(WireCase):
    monitor = True

    def answer(self, request: str | bytes) -> bytes:
        """Everything that comes until the connection ends."""
        with socket.create_connection(("127.0.0.1", self.server.monitor_port), timeout=10) as s:
            s.sendall(request if isinstance(request, bytes) else request.encode())
            return b"".join(iter(lambda: s.recv(65536), b""))

    def get(self, path: str, **headers: str) -> tuple[http.client.HTTPResponse, str]:
        c = http.client.HTTPConnection("127.0.0.1", self.server.monitor_port, timeout=10)
        self.addCleanup(c.close)
        c.request("GET", path, headers=headers)
        answer = c.getresponse()
        return answer, answer.read().decode()

    def test_the_target_as_a_proxy_sends_it(self) -> None:
        host = f"127.0.0.1:{self.server.monitor_port}"
        for target, expected in ((f"http://{host}/healthz", b'{"status":"ok"}'), (f"http://{host}", b"/varz"),
                                 (f"http://{host}/connz?limit=7", b'"limit": 7'),
                                 ("http://elsewhere/healthz?x", b'{"status":"ok"}')):
            with self.subTest(target=target):
                got = self.answer(f"GET {target} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n")
                self.assertTrue(got.startswith(b"HTTP/1.1 200 "), got)
                self.assertIn(expected, got)

    def test_bodies_are_no_requests(self) -> None:
        body = b"GET /nowhere HTTP/1.1\r\n\r\n"
        last = b"GET /healthz HTTP/1.0\r\n\r\n"
        plain = b"POST /healthz HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body)
        chunked = (b"POST /healthz HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%b\r\n0\r\n\r\n"
                   % (len(body), body))
        self.assertEqual(self.answer(plain + chunked + last).count(b" 200 OK\r\n"), 3)
        # Sent only if the server asks for it: the answer tells that it need not come.
        self.assertIn(b" 200 OK\r\n", self.answer(
            b"POST /healthz HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 5\r\n"
            b"Connection: close\r\n\r\n"))

    def test_tls_where_none_is_spoken(self) -> None:
        if not is_troupe(self.server.binary):
            self.skipTest("the Go server waits for the end of the line")
        self.assertIn(b" 400 Bad Request", self.answer(b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03"))

    def test_metrics_in_the_format_that_is_read(self) -> None:
        if not is_troupe(self.server.binary):
            self.skipTest("the Go server has no /metrics")
        answer, text = self.get("/metrics", Accept="text/plain;version=0.0.4")
        self.assertEqual(answer.headers["Content-Type"], "text/plain; version=0.0.4; charset=utf-8")
        types = dict(re.findall(r"^# TYPE (\S+) (\S+)$", text, re.MULTILINE))
        samples = {line.split("{")[0].split(" ")[0] for line in text.splitlines() if not line.startswith("#")}
        self.assertEqual(set(types.values()), {"gauge", "counter"})
        self.assertLessEqual(samples, set(types))
        self.assertNotIn("# EOF", text)
        answer, text = self.get("/metrics", Accept="application/openmetrics-text;version=1.0.0,text/plain;q=0.5")
        self.assertTrue(answer.headers["Content-Type"].startswith("application/openmetrics-text"))
        self.assertTrue(text.endswith("# EOF\n"))


class Part(WireCase):
    serve = False

    @unittest.skipIf(wanted_reactors(), "the server has to choose its reactors")
    def test_one_processor_of_many(self) -> None:
        mine = os.sched_getaffinity(0)
        os.sched_setaffinity(0, {min(mine)})
        try:
            server = self.start(monitor=True)
        finally:
            os.sched_setaffinity(0, mine)
        varz = server.json("/varz")
        self.assertEqual((varz["cores"], varz["gomaxprocs"]), (1, 1))


class Profiles(WireCase):
    serve = False

    def test_names_of_functions(self) -> None:
        port = free_port()
        self.start(config=f"prof_port: {port}\n")

        def ask(method: str, path: str, body: str | None = None) -> str:
            c = http.client.HTTPConnection("127.0.0.1", port, timeout=10)
            self.addCleanup(c.close)
            c.request(method, f"/debug/pprof/{path}", body)
            return c.getresponse().read().decode()

        self.assertRegex(ask("GET", "symbol"), "^num_symbols: [1-9]")
        addresses = re.findall(r"0x[0-9a-f]{6,}", ask("GET", "goroutine?debug=1"))[:30]
        for names in (ask("GET", "symbol?" + "+".join(addresses)), ask("POST", "symbol", "+".join(addresses * 1000))):
            self.assertRegex(names, r"(?m)^0x[0-9a-f]+\s+\w")


if __name__ == "__main__":
    unittest.main()
