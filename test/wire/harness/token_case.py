"""Base of the tests of logins by an issuer's tokens."""

from .client import connect_line, msg, pub
from .server import wait_until
from .status_case import StatusCase

ACCEPTED = b"PONG\r\n"
VIOLATION = b"-ERR 'Authorization Violation'\r\n"
UNAVAILABLE = b"-ERR 'Identity Provider Unavailable'\r\n"
EXPIRED = b"-ERR 'User Authentication Expired'\r\n"
ANYONE = "{account: SHOP, roles: [orders]}"


def token_config(issuer, rules=ANYONE, identity=""):
    """`issuer` has its options but the rules."""
    return """
        accounts { SHOP { users: [{user: app, password: p}] }, LAB {} }
        identity {
          roles {
            orders { publish: "orders.>", subscribe: "orders.>" }
            team { publish: "team.{{claim(/team)}}", subscribe: "team.>" }
            tenant { publish: "t.{{namespace()}}", subscribe: "t.>" }
          }
          issuers { corp { %s, rules: [%s] } }
          %s
        }
        """ % (issuer, rules, identity)


class TokenCase(StatusCase):
    def serving(self, issuer, rules=ANYONE, more="", identity=""):
        """A server that has the issuer's keys."""
        server = self.start(config=token_config(issuer, rules, identity) + more, monitor=True)
        server.wait_log("signing keys: ")
        return server

    def answer(self, server, token):
        with self.raw(server) as c:
            c.read_info()
            return c.send(connect_line(auth_token=token) + b"PING\r\n").read_op()

    def refuses(self, server, token, reason):
        before = len(server.log())
        self.assertEqual(self.answer(server, token), VIOLATION)
        wait_until(lambda: reason in server.log()[before:], f"{reason!r} in the log")

    def echoes(self, c, subject="orders.new"):
        c.send(f"SUB {subject} echo\r\nUNSUB echo 1\r\n".encode() + pub(subject, "x"))
        c.expect(msg(subject, "echo", "x"))

    def denied(self, c, subject):
        self.assertIn(b"Permissions Violation for Publish", c.send(pub(subject)).read_op())
