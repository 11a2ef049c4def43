"""Servers in operator mode, with JWTs whose times of issue a test chooses."""

import json
import os
import time

from . import RawClient, Server, connect_line, pub
from .nkeys import ACCOUNT, USER, Key, Operator, user_jwt
from .status_case import StatusCase

FULL = "{type: full, dir: jwt, allow_delete: true, interval: '100ms'}"
VIOLATION = "-ERR 'Authorization Violation'\r\n"


class OperatorCase(StatusCase):
    """`op` is the operator, `a` an account, `now` the second at which the test began."""

    serve = False

    def setUp(self) -> None:
        self.op, self.a, self.user, self.now = Operator(), Key(ACCOUNT), Key(USER), int(time.time())

    def reissue(self, times: dict[str, int] | None = None, **nats: object) -> None:
        """Gives the operator another JWT."""
        claims = {"type": "operator", "system_account": self.op.system.public, **nats}
        self.op.jwt = self.op.key.jwt(self.op.key.public, claims, name="OP", **(times or {}))

    def account(self, age: int = 0, **claims: object) -> str:
        return self.op.account(self.a, issued=self.now - age, **claims)

    def deletion(self, age: int = 0, **times: int) -> str:
        return self.op.key.jwt(self.op.key.public, {"accounts": [self.a.public]}, iat=self.now - age, **times)

    def alone(self, config: str) -> Server:
        """Its logins may take long, since tests act while one is under way."""
        return self.start(config=config + "authorization {timeout: 30}\n", monitor=True)

    def login(self, server: Server, account: Key | None = None, signer: Key | None = None) -> RawClient:
        client = self.raw(server)
        nonce = client.read_info()["nonce"]
        jwt = user_jwt(account or self.a, self.user, signer=signer)
        return client.send(connect_line(jwt=jwt, sig=self.user.sign_text(nonce)) + b"PING\r\n")

    def admitted(self, server: Server, account: Key | None = None, signer: Key | None = None) -> RawClient:
        return self.login(server, account, signer).expect("PONG\r\n")

    def rejected(self, server: Server, account: Key | None = None, signer: Key | None = None) -> None:
        self.login(server, account, signer).expect_closed(VIOLATION)

    def ask(self, server: Server, subject: str, body: str) -> str:
        """The message of the resolver's answer, or the description of its error."""
        console = self.admitted(server, self.op.system).send(b"SUB answer 1\r\n" + pub(subject, body, "answer"))
        answer = json.loads(console.read_op().split(b"\r\n", 1)[1])
        return answer["error"]["description"] if "error" in answer else answer["data"]["message"]

    def push(self, server: Server, jwt: str) -> str:
        return self.ask(server, f"$SYS.REQ.ACCOUNT.{self.a.public}.CLAIMS.UPDATE", jwt)

    def delete(self, server: Server, request: str) -> str:
        return self.ask(server, "$SYS.REQ.CLAIMS.DELETE", request)

    def stored(self, server: Server, suffix: str = ".jwt") -> str | None:
        try:
            with open(os.path.join(server.dir, "jwt", self.a.public + suffix), encoding="ascii") as f:
                return f.read()
        except FileNotFoundError:
            return None
