"""nats.go, nats.js and nats.py return with a new token after an expiry, also if the issuer is down at first.

A driver connects with the name of its library. For each login it prints `asked` and reads TOKEN_FILE.
"""

import tempfile
from pathlib import Path

from driven import DRIVERS, PATIENCE, Driven
from harness import wait_until
from harness.issuer import Issuer, signing_key
from harness.token_case import TokenCase, token_config


class Renewal(TokenCase):
    def test_each_library_outlasts_an_expiry_in_an_outage(self) -> None:
        issuer, next_key = self.enterContext(Issuer()), signing_key("key-1")
        options = issuer.config + ', refresh: "100ms"'
        server = self.serving(options)
        file = Path(self.enterContext(tempfile.TemporaryDirectory()), "token")

        def offer(token: str) -> None:
            draft = file.with_name("draft")
            draft.write_text(token, encoding="ascii")
            draft.replace(file)

        def await_sessions(state: str, field: str, value: str) -> None:
            wait_until(lambda: set(DRIVERS) <= {c.get("name") for c in server.json(f"/connz?auth=1&state={state}")["connections"]
                                                if c.get(field) == value}, f"a session of each library with {value}", PATIENCE)

        offer(issuer.token())
        clients = [Driven(self, name, f"nats://127.0.0.1:{server.port}", TOKEN_FILE=str(file)) for name in DRIVERS]
        offer(issuer.token("brief", lifetime=-24))
        server.reload(token_config(options).replace("corp", "renamed"))  # closes the sessions
        await_sessions("all", "authorized_user", "brief")

        issuer.stop()
        offer(issuer.token("last", key=next_key))
        for client, asked in [(client, len(client.said("asked"))) for client in clients]:
            client.wait_for("asked", asked + 4)  # two authorization violations would end it
        await_sessions("closed", "reason", "Authentication Expired")
        issuer.keys.append(next_key)
        issuer.start()
        await_sessions("open", "authorized_user", "last")
