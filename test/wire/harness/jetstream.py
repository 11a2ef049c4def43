"""Servers with JetStream, and a client for its API."""

import json
import re
import shutil
import tempfile
from typing import Any, cast

from .case import WireCase
from .client import RawClient, hpub, pub
from .server import Server
from .three_nodes import ThreeNodes, is_replicated


class StreamCase(WireCase):
    serve = False
    config = "jetstream: enabled\n"

    def start(self, config: str = "", store: str | None = None) -> Server:
        server = self.launch(self.config + config, store)
        self.addCleanup(server.kill)
        return server

    def launch(self, config: str, store: str | None, binary: str | None = None, monitor: bool = False) -> Server:
        store = store or self.folder()
        if is_replicated() and not binary:
            return cast(Server, ThreeNodes(config, store))
        return Server("-sd", store, config=config, monitor=monitor, binary=binary)

    def raw(self, server: Any = None, **options: Any) -> RawClient:
        if isinstance(server, ThreeNodes):
            return self.enterContext(server.connection(**options))
        return super().raw(server, **options)

    def folder(self) -> str:
        store = tempfile.mkdtemp(prefix="troupe-js-")
        self.addCleanup(shutil.rmtree, store, ignore_errors=True)
        return store


class Asker:
    """A client that sends requests and waits for each answer."""

    inbox = "_INBOX.a"

    def __init__(self, case: WireCase, server: Server, **connect: Any) -> None:
        self.c = case.client(server, headers=True, no_responders=True, **connect)
        self.c.send(f"SUB {self.inbox}.> 1\r\n")
        self.n = 0

    def ask(self, subject: str, body: Any = "", headers: str | None = None) -> tuple[bytes, bytes]:
        """The answer's header block and body."""
        self.n += 1
        inbox = f"{self.inbox}.{self.n}"
        if self.c.replicas > 1 and isinstance(body, dict) and re.search(r"API\.STREAM\.(CREATE|UPDATE)\.", subject):
            body = {"num_replicas": self.c.replicas, **body}
        text = body if isinstance(body, (str, bytes)) else json.dumps(body)
        self.c.send(hpub(subject, headers, text, inbox) if headers else pub(subject, text, inbox))
        while True:
            op = self.c.read_op()
            if op.split()[1] == inbox.encode():
                return self.parts(op)

    def effects(self, publishes: bytes, subject: str) -> list[tuple[bytes, bytes]]:
        """All that arrives for these publishes. A refused publish on `subject` marks the end."""
        self.c.send(publishes + hpub(subject, header(Nats_Expected_Stream="-"), "", f"{self.inbox}.end"))
        found = []
        while (op := self.c.read_op()).split()[1] != f"{self.inbox}.end".encode():
            found.append(self.parts(op))
        return found

    @staticmethod
    def parts(op: bytes) -> tuple[bytes, bytes]:
        line, rest = op.split(b"\r\n", 1)
        words = line.split()
        if words[0] != b"HMSG":
            return b"", rest[:int(words[-1])]
        head = int(words[-2])
        return rest[:head], rest[head:int(words[-1])]

    def api(self, what: str, body: Any = "") -> Any:
        return json.loads(self.ask("$JS.API." + what, body)[1])

    def publish(self, subject: str, body: Any = "", headers: str | None = None) -> Any:
        return json.loads(self.ask(subject, body, headers)[1])

    def create(self, name: str, **more: Any) -> Any:
        answer = self.api(f"STREAM.CREATE.{name}", {"name": name, "storage": "file", **more})
        assert "error" not in answer, answer
        assert self.c.replicas == 1 or len(answer["cluster"]["replicas"]) == self.c.replicas - 1, answer
        return answer


def header(**fields: Any) -> str:
    return "NATS/1.0\r\n" + "".join(f"{k.replace('_', '-')}: {v}\r\n" for k, v in fields.items()) + "\r\n"
