"""Addresses of nodes, and connections to them: login and TLS as the URL and the server's INFO say."""

import os
import re
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import quote, unquote, urlsplit

from raw_client import RawClient, connect_line

from . import tls
from .text import Problem, plain


class Refused(Exception):
    """The server does not accept the login."""


# Whatever keeps a client from a server: no address, no answer, no NATS, no login.
FAILURES = (OSError, AssertionError, ValueError, Refused)


@dataclass(frozen=True)
class Address:
    host: str
    port: int
    tls: bool = False
    login: dict[str, str] = field(default_factory=dict, repr=False, hash=False)

    def __str__(self) -> str:
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{'tls' if self.tls else 'nats'}://{host}:{self.port}"


_VARIABLE = re.compile(r"\$(\w+)|\$\{(\w+)\}")


def _variable(match: re.Match[str], whole: bool) -> str:
    name = match[1] or match[2]
    if name not in os.environ:
        raise Problem(f"the environment has no {name}, which a URL names; export it, or write %24 for a $")
    return os.environ[name] if whole else quote(os.environ[name], safe="")


def parse(url: str) -> Address:
    """nats://, tls:// or nothing before the host; user:password@ or token@. $NAME is taken from the environment."""
    url = _VARIABLE.sub(lambda m: _variable(m, whole=m[0] == url), url)
    try:
        parts = urlsplit(url if "://" in url else f"nats://{url}")
        host, port = parts.hostname, parts.port or 4222
    except ValueError:
        host = None
    if not host or parts.scheme not in ("nats", "tls"):
        raise Problem(f"{plain(url)!r} is no URL of a node: write nats://HOST:PORT or tls://HOST:PORT")
    login: dict[str, str] = {}
    if parts.password is not None:
        login = {"user": unquote(parts.username or ""), "pass": unquote(parts.password)}
    elif parts.username:
        login = {"auth_token": unquote(parts.username)}
    return Address(host, port, parts.scheme == "tls", login)


def _greet(client: RawClient, address: Address) -> None:
    """Reads INFO and starts TLS, in the order that the server expects."""
    if address.tls and tls.comes_first():
        client.start_tls(tls.context(), address.host).read_info()
        return
    info = client.read_info()
    if address.tls or info.get("tls_required"):
        if info.get("tls_verify") and not tls.has_certificate():
            raise Refused(tls.NEEDS_CERTIFICATE)
        client.start_tls(tls.context(), address.host)


def connect(address: Address, name: str, deadline: float = 2, **options: Any) -> RawClient:
    """A client that is logged in. Raises one of FAILURES, or a Problem if the TLS files are unusable."""
    client = RawClient(address.port, address.host, deadline)
    try:
        _greet(client, address)
        client.send(connect_line(name=name, lang="python3", version="1", protocol=1, headers=True, no_responders=True,
                                 **address.login, **options) + b"PING\r\n")
        while (op := client.read_op()) != b"PONG\r\n":
            if op.startswith(b"-ERR"):
                raise Refused(plain(op[4:].decode(errors="replace").strip(" '\r\n")))
    except BaseException:
        client.close()
        raise
    return client
