"""Servers with JetStream and several accounts, and a client that logs in to one."""

import json
from typing import Any

from .client import RawClient, connect_line
from .jetstream import Asker, StreamCase
from .nkeys import USER, Key, user_jwt
from .server import Server


def accounts(**blocks: str) -> str:
    """Each account has a user of its own name; SYS is the system account."""
    lines = [f"{name} {{ users: [{{user: {name}, password: p}}]\n{block}\n}}" for name, block in {"SYS": "", **blocks}.items()]
    return "system_account: SYS\naccounts {\n" + "\n".join(lines) + "\n}\n"


def code(answer: Any) -> int | None:
    return answer.get("error", {}).get("err_code")


def next_json(client: RawClient) -> tuple[str, Any]:
    """Subject and document of the next message."""
    op = client.read_op()
    return op.split()[1].decode(), json.loads(Asker.parts(op)[1])


class TokenAsker(Asker):
    def __init__(self, case: StreamCase, server: Server, account: Key) -> None:
        user, self.c, self.n = Key(USER), case.raw(server), 0
        signature = user.sign_text(self.c.read_info()["nonce"])
        self.c.send(connect_line(jwt=user_jwt(account, user), sig=signature, headers=True, no_responders=True))
        self.c.send("SUB _INBOX.a.> 1\r\n")


class AccountCase(StreamCase):
    def server_with(self, config: str, store: str | None = None, binary: str | None = None) -> Server:
        server = self.launch(config, store, binary, monitor=True)
        self.addCleanup(lambda: server.stop() if server.alive() else server.kill())
        return server

    def user(self, server: Server, account: str) -> Asker:
        return Asker(self, server, user=account, name="tester", **{"pass": "p"})

    def listener(self, server: Server, account: str, subject: str) -> RawClient:
        client = self.user(server, account).c
        client.send(f"UNSUB 1\r\nSUB {subject} 9\r\n").fence()
        return client
