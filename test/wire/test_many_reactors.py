"""With many reactors an account is only where it is used, and works as with few."""

import json
import re

from harness import WireCase, msg, pub, wait_until
from harness.jetstream import Asker
from harness.server import Server, is_troupe, server_binary

REACTORS = 16
CONFIG = f"""reactors: {REACTORS}
accounts {{ A {{ jetstream: enabled, users: [{{user: a, password: a}}] }} }}
no_auth_user: a
"""


def shards(server: Server) -> set[str]:
    return set(re.findall(r"A on reactor (\d+)", json.dumps(server.json("/actorz"))))


class ManyReactors(WireCase):
    serve = False

    def setUp(self) -> None:
        if not is_troupe(server_binary()):
            self.skipTest("only Troupe has reactors")
        self.server = self.start("-js", "-sd", "{dir}", config=CONFIG, monitor=True)

    def test_an_account_has_shards_where_it_has_clients(self) -> None:
        self.assertEqual(len(shards(self.server)), 1)
        self.assertEqual(Asker(self, self.server).api("INFO")["streams"], 0)
        self.assertLessEqual(len(shards(self.server)), 2)
        for _ in range(REACTORS):
            self.assertEqual(Asker(self, self.server).api("INFO")["streams"], 0)
        self.assertEqual(len(shards(self.server)), REACTORS)

    def test_a_request_is_answered_once_on_a_reactor_without_clients(self) -> None:
        a = Asker(self, self.server)
        for n in range(2 * REACTORS):
            a.c.send(pub(f"$JS.API.STREAM.INFO.S{n}", "", f"{a.inbox}.first"))
            self.assertEqual(json.loads(a.parts(a.c.read_op())[1])["error"]["err_code"], 10059)
            self.assertEqual(a.api(f"STREAM.INFO.S{n}")["error"]["err_code"], 10059)

    def test_a_request_stays_behind_earlier_publishes(self) -> None:
        a = Asker(self, self.server)
        for n in range(8):
            a.create(f"S{n}", storage="memory")
            a.c.send(pub(f"S{n}", "x") * 500)
            self.assertEqual(a.api(f"STREAM.PURGE.S{n}")["purged"], 500)

    def test_a_confirmed_subscription_holds_on_each_reactor(self) -> None:
        clients = [self.client(self.server) for _ in range(REACTORS)]
        for n, reader in enumerate(clients):
            for writer in clients:
                writer.send(pub("a", "early")).fence()  # its cache says that nobody wants it
            reader.send("SUB a 1\r\n").fence()
            for writer in clients:
                writer.send(pub("a", str(n)))
                reader.expect(msg("a", 1, str(n)))
            reader.send("UNSUB 1\r\n").fence()

    def test_an_idle_cache_is_freed(self) -> None:
        def cached() -> int:
            return self.server.json("/subsz?acc=A")["num_cache"]

        c = self.client(self.server).send(b"".join(pub(f"s.{n}", "") for n in range(2000)) * 4).fence()
        self.assertGreater(cached(), 100)
        wait_until(lambda: cached() == 0, "an empty cache", 40)
        c.send("SUB s.1 1\r\n").send(pub("s.1", "x")).expect(msg("s.1", 1, "x"))
