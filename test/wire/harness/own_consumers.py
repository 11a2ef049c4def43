"""Two users who may read a part of stream S, beside one without roles who needs no login."""

from typing import Any

from .consumers import LONG
from .jetstream import Asker

OWNER = "_nats.troupe.owner"
ANN, BOB = ({"user": name, "pass": "own-consumers-password"} for name in ("ann", "bob"))


def readers(read: str = '["s.a", "s.b"]', jetstream: str = "jetstream: enabled") -> str:
    """`read` is ann's."""
    return f"""{jetstream}
identity {{ roles {{
  ann {{ streams {{ S {{ read: {read}, consumers: ["NAMED*"] }}, "Q*" {{ read: ">" }} }} }}
  bob {{ publish: "bob.>", subscribe: "bob.>", streams {{ S {{ read: ["s.a", "s.b"] }}, "BOB*" {{ manage: true }} }} }}
}} }}
no_auth_user: admin
accounts {{ A {{ jetstream: enabled, users: [
  {{user: admin, password: "{ANN['pass']}"}}
  {{user: ann, password: "{ANN['pass']}", roles: [ann]}}
  {{user: bob, password: "{BOB['pass']}", roles: [bob]}}
] }} }}
"""


def ephemeral(client: Asker, name: str = "C", stream: str = "S", **more: Any) -> Any:
    config = {"filter_subject": f"{stream.lower()}.a", "ack_policy": "explicit", "ack_wait": LONG, "inactive_threshold": LONG, **more}
    return client.api(f"CONSUMER.CREATE.{stream}.{name}", {"stream_name": stream, "config": config})
