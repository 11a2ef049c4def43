"""Three nodes with oidc-provider, which rotates its key and stops while clients log in and publish."""

import concurrent.futures
import threading

from harness import msg, pub, wait_until
from harness.issuer import signing_key
from harness.oidc_provider import OidcProvider
from harness.token_case import EXPIRED, TokenCase, token_config


class Oidc(TokenCase):
    def test_no_login_fails_in_a_rotation_or_an_outage(self):
        provider = self.enterContext(OidcProvider({"billing": {"groups": ["shop"]}, "guest": {}}))
        rule = '{claims: {"/groups": shop}, account: SHOP, roles: [orders]}'
        nodes = []
        for _ in range(3):
            nodes.append(self.node(nodes, more=token_config(provider.config + ', refresh: "1s"', rule), monitor=True))
            nodes[-1].wait_log("signing keys: 1")
        self.refuses(nodes[0], provider.token("guest"), "no rule matches")
        token = provider.token("billing")
        reader, *early = (self.client(node, auth_token=token) for node in nodes)
        reader.send("SUB orders.new 1\r\n").fence()
        for n, sender in enumerate(early):
            self.reaches(sender, reader, f"orders.probe{n}")
        done, self.logins = threading.Event(), 0

        def log_in_and_publish():
            while not done.wait(0.005):
                with self.client(nodes[self.logins % 3], auth_token=token) as c:
                    c.send(pub("orders.new", str(self.logins)))
                    reader.expect(msg("orders.new", "1", str(self.logins)))
                self.logins += 1

        def goes_on():
            goal = self.logins + 30
            wait_until(lambda: self.logins >= goal or load.done(), "further logins")

        load = self.enterContext(concurrent.futures.ThreadPoolExecutor()).submit(log_in_and_publish)
        self.addCleanup(done.set)
        provider.keys.insert(0, signing_key("key-1"))
        provider.start()
        token = provider.token("billing")
        goes_on()
        provider.stop()
        for node in nodes:
            self.problem(node, "issuer_failed")
        goes_on()
        done.set()
        load.result()

        late = self.client(nodes[0], auth_token=token)
        provider.keys.pop()
        provider.start()
        for c in reader, *early:
            c.expect_closed(EXPIRED)
        self.echoes(late)
