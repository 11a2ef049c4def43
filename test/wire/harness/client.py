"""The raw client of deploy/lib with expectations: exact bytes out, exact bytes in, every read with a deadline."""

import socket

import raw_client
from raw_client import Closed, pub, show

from . import secrets
from .server import Timeout, default_deadline

__all__ = ["Closed", "RawClient", "connect_line", "hmsg", "hpub", "msg", "pub"]


class RawClient(raw_client.RawClient):
    """What the tests ask of a connection. The deadline is the tests' patience unless told."""

    replicas = 1  # of the streams that an `Asker` creates through it

    def __init__(self, port, host="127.0.0.1", deadline=None, auto_pong=True, rcvbuf=None, sock=None):
        deadline = default_deadline() if deadline is None else deadline
        sock = _connected(port, host, deadline, rcvbuf) if rcvbuf is not None else sock
        super().__init__(port, host, deadline, auto_pong, sock)

    def send_quietly(self, data):
        """Sends although the server may already have closed."""
        try:
            self.send(data)
        except OSError:
            pass
        return self

    def expect(self, data):
        """The next ops must be exactly these bytes."""
        if isinstance(data, str):
            data = data.encode()
        end, got = self._end(), b""
        while len(got) < len(data):
            try:
                got += self.read_op(end)
            except (Closed, Timeout) as e:
                raise type(e)(f"expected {show(data)}, got {show(got)}, then: {e}") from None
        if got != data:
            raise AssertionError(f"expected {show(data)}\n     got {show(got)}")
        return self

    def expect_closed(self, before=b""):
        """Exactly these bytes, then the end of the stream."""
        if isinstance(before, str):
            before = before.encode()
        end = self._end()
        try:
            while True:
                if self.auto_pong:
                    got = self.read_op(end)
                    if before.startswith(got) and got:
                        before = before[len(got):]
                        continue
                    raise AssertionError(f"expected {show(before)} and the end, got {show(got)}")
                self._fill(end, "the end")
        except Closed:
            pass
        rest = bytes(self.buffer)
        if rest != (b"" if self.auto_pong else before) or (self.auto_pong and before):
            raise AssertionError(f"expected {show(before)} and the end, got {show(rest)} and the end")
        self.close()
        return self

    # -- usual sequences

    def connect(self, **options):
        """Reads INFO, sends a quiet CONNECT (protocol 0 unless told) and waits for its PONG."""
        self.read_info()
        self.send(connect_line(**options) + b"PING\r\n")
        if options.get("verbose"):
            self.expect("+OK\r\n")
        self.expect("PONG\r\n")
        if options.get("protocol", 0) >= 1:
            self.read_info()
        return self

    def fence(self):
        """PING and exactly PONG: everything sent before is processed and nothing else came."""
        self.send("PING\r\n").expect("PONG\r\n")
        self.after_fence()
        return self

    def after_fence(self):
        """Nothing is left to wait for on a single server."""

    def read_to_fence(self):
        """PING; all ops that come before its PONG."""
        self.send("PING\r\n")
        ops, end = [], self._end()
        while True:
            op = self.read_op(end)
            if op == b"PONG\r\n":
                self.after_fence()
                return ops
            ops.append(op)

    def wait_closed(self):
        """Reads and drops everything until the server closes; returns what came."""
        end, got = self._end(), b""
        try:
            while True:
                got += bytes(self.buffer)
                self.buffer.clear()
                self._fill(end, "the end")
        except Closed:
            self.close()
            return got

    def reset(self):
        """Closes with RST instead of FIN."""
        self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, b"\x01\x00\x00\x00\x00\x00\x00\x00")
        self.sock.close()


def _connected(port, host, deadline, rcvbuf):
    """A socket whose receive buffer has this size, which counts only when it is set before it connects."""
    sock = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET)
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, rcvbuf)
    sock.settimeout(deadline)
    try:
        sock.connect((host, port))
    except BaseException:
        sock.close()
        raise
    return sock


def connect_line(**options):
    secrets.learn_fields(options)
    return raw_client.connect_line(**options)


def msg(subject, sid, payload=b"", reply=None):
    """The bytes of a MSG as the server must send them."""
    if isinstance(payload, str):
        payload = payload.encode()
    middle = f" {reply}" if reply else ""
    return f"MSG {subject} {sid}{middle} {len(payload)}\r\n".encode() + payload + b"\r\n"


def hmsg(subject, sid, headers, payload=b"", reply=None):
    if isinstance(payload, str):
        payload = payload.encode()
    if isinstance(headers, str):
        headers = headers.encode()
    middle = f" {reply}" if reply else ""
    line = f"HMSG {subject} {sid}{middle} {len(headers)} {len(headers) + len(payload)}\r\n"
    return line.encode() + headers + payload + b"\r\n"


def hpub(subject, headers, payload=b"", reply=None):
    if isinstance(payload, str):
        payload = payload.encode()
    if isinstance(headers, str):
        headers = headers.encode()
    middle = f" {reply}" if reply else ""
    line = f"HPUB {subject}{middle} {len(headers)} {len(headers) + len(payload)}\r\n"
    return line.encode() + headers + payload + b"\r\n"
