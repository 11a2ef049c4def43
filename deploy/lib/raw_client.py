"""A raw NATS client: exact bytes out, whole operations in, every read with a deadline."""

import contextlib
import json
import socket
import ssl
import time
from collections.abc import Iterator
from typing import Any, Self

from waiting import Timeout

# Longer lines and payloads are no NATS. Servers refuse a max_payload above 64 MiB.
LINE_MAX = 8 << 20
PAYLOAD_MAX = 80 << 20


class Closed(AssertionError):
    """The server closed the connection while more was expected, or sent something that is not NATS."""


@contextlib.contextmanager
def forgetting_tls_errors() -> Iterator[None]:
    """From Python 3.13 on, a system error stays in OpenSSL's queue, and the thread's next TLS read on any socket raises it."""
    try:
        yield
    except ConnectionError:
        with contextlib.suppress(ssl.SSLError):
            ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).set_ciphers("none")  # its failure empties that queue
        raise


class RawClient:
    """Reads the stream op by op. With auto_pong, PINGs of the server are answered and not shown."""

    def __init__(self, port: int, host: str = "127.0.0.1", deadline: float = 10, auto_pong: bool = True,
                 sock: socket.socket | None = None) -> None:
        """`sock` is one that is connected already."""
        self.deadline = deadline
        self.auto_pong = auto_pong
        self.buffer = bytearray()
        self.info: Any = None
        self.sock = sock or socket.create_connection((host, port), timeout=deadline)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def start_tls(self, context: ssl.SSLContext, name: str = "localhost", session: ssl.SSLSession | None = None) -> Self:
        """From here on everything is encrypted. Nothing in clear may be left unread."""
        if self.buffer:
            raise AssertionError(f"in clear behind INFO: {show(bytes(self.buffer))}")
        self.sock.settimeout(self.deadline)
        with forgetting_tls_errors():
            self.sock = context.wrap_socket(self.sock, server_hostname=name, session=session)
        return self

    def send(self, data: bytes | str) -> Self:
        if isinstance(data, str):
            data = data.encode()
        self.sock.settimeout(self.deadline)
        with forgetting_tls_errors():
            self.sock.sendall(data)
        return self

    def _fill(self, end: float, what: str) -> None:
        left = end - time.monotonic()
        if left <= 0:
            raise Timeout(f"deadline while reading {what}; buffered {bytes(self.buffer[:200])!r}")
        self.sock.settimeout(left)
        try:
            with forgetting_tls_errors():
                got = self.sock.recv(262144)
        except TimeoutError:
            raise Timeout(f"deadline while reading {what}; buffered {bytes(self.buffer[:200])!r}") from None
        except ConnectionResetError:
            got = b""
        if not got:
            raise Closed(f"connection closed while reading {what}; buffered {bytes(self.buffer[:200])!r}")
        self.buffer += got

    def _end(self) -> float:
        return time.monotonic() + self.deadline

    def read_exact(self, n: int, end: float | None = None) -> bytes:
        end = end or self._end()
        while len(self.buffer) < n:
            self._fill(end, f"{n} bytes")
        out = bytes(self.buffer[:n])
        del self.buffer[:n]
        return out

    def read_line(self, end: float | None = None) -> bytes:
        end = end or self._end()
        scanned = 0
        while True:
            at = self.buffer.find(b"\r\n", max(0, scanned - 1))
            if at >= 0:
                return self.read_exact(at + 2)
            scanned = len(self.buffer)
            if scanned > LINE_MAX:
                raise Closed(f"a line of more than {LINE_MAX} bytes: {bytes(self.buffer[:200])!r}")
            self._fill(end, "a line")

    def read_op(self, end: float | None = None) -> bytes:
        """The raw bytes of the next protocol op, the payload of MSG and HMSG included. An op that is not there as a
        whole when the time is over stays in the buffer."""
        end = end or self._end()
        while True:
            line = self.read_line(end)
            if line == b"PING\r\n" and self.auto_pong:
                self.send(b"PONG\r\n")
                continue
            if not line.startswith((b"MSG ", b"HMSG ")):
                return line
            size = line.split()[-1]
            if not size.isdigit() or int(size) > PAYLOAD_MAX:
                raise Closed(f"no size of a message: {show(line)}")
            try:
                return line + self.read_exact(int(size) + 2, end)
            except Timeout:
                self.buffer[:0] = line
                raise

    def read_info(self) -> Any:
        line = self.read_op()
        if not line.startswith(b"INFO "):
            raise AssertionError(f"expected INFO, got {show(line)}")
        self.info = json.loads(line[5:])
        return self.info

    def close(self) -> None:
        self.sock.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def connect_line(**options: Any) -> bytes:
    fields = {"verbose": False, "pedantic": False, **options}
    return b"CONNECT " + json.dumps(fields, separators=(",", ":")).encode() + b"\r\n"


def pub(subject: str, payload: bytes | str = b"", reply: str | None = None) -> bytes:
    if isinstance(payload, str):
        payload = payload.encode()
    middle = f" {reply}" if reply else ""
    return f"PUB {subject}{middle} {len(payload)}\r\n".encode() + payload + b"\r\n"


def show(data: bytes) -> str:
    """For error messages."""
    return repr(data if len(data) <= 600 else data[:500] + b" ... " + data[-80:])
