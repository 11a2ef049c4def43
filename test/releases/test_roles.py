"""Release 0.1.0 knows no scopes, so it has to serve no scoped request."""

import unittest

from release_case import NEW, OLD

# isort: split
from harness import run_binary, wait_until
from harness.backup import restore
from harness.own_consumers import ANN, BOB, ephemeral, readers
from harness.replica_case import ON, Caller, ReplicaCase

WITHOUT_ROLES = ON + f'no_auth_user: admin\naccounts {{ A {{ jetstream: enabled, users: [{{user: admin, password: "{ANN["pass"]}"}}] }} }}\n'


class Roles(ReplicaCase):
    def test_an_old_leader_refuses_and_own_and_confined_assets_wait_for_the_level(self) -> None:
        old, new, third = self.plan([WITHOUT_ROLES, readers(), readers()])
        old.binary, new.binary, third.binary = OLD, NEW, NEW
        self.cluster.start()
        self.stream()
        admin, ann = self.lead(old), Caller(self, new.server, **ANN)
        admin.consumer()
        for _ in range(2):
            admin.store("s.secret")
        taken = self.reader(old).pull().next()
        for call in ("INFO.S.C", "DELETE.S.C", "NAMES.S"):
            self.assertEqual(ann.insist(f"$JS.API.CONSUMER.{call}")["error"]["code"], 412)
        self.assertIn("error", ephemeral(ann, "OWN"))
        self.assertIn(b"412", ann.ask("$JS.API.CONSUMER.MSG.NEXT.S.C")[0])
        for body in ("", "+TERM", "+NXT"):
            ann.ask(taken.reply, body)
        info = admin.api("CONSUMER.INFO.S.C")
        self.assertEqual((info["num_ack_pending"], info["num_pending"]), (1, 1))
        bob = Caller(self, new.server, **BOB)
        bob.create("BOB", subjects=["bob.in"], num_replicas=3)
        self.assertEqual([one["config"]["name"] for one in ann.api("STREAM.LIST")["streams"]], ["S"])
        push = {"stream_name": "BOB", "config": {"durable_name": "P", "deliver_subject": "bob.push"}}
        copy = {"name": "BOB2", "sources": [{"name": "S", "filter_subject": "s.a"}]}
        update = {"name": "BOB", "subjects": ["bob.in"], "num_replicas": 3, "republish": {"src": "bob.in", "dest": "bob.out"}}
        confined = {"CONSUMER.CREATE.BOB.P": push, "STREAM.CREATE.BOB2": copy, "STREAM.UPDATE.BOB": update}
        self.lead(old, "BOB")
        self.assertEqual(bob.api("CONSUMER.CREATE.BOB.P", push)["error"]["code"], 412)
        self.lead(new, "BOB")
        for answer in (restore(bob, copy, b""), *(bob.api(*call) for call in confined.items())):
            self.assertIn("needs protocol level 2", answer["error"]["description"])
        self.lead(new)
        self.assertIn("needs protocol level 2", ephemeral(ann, "OWN")["error"]["description"])
        old.stop()
        old.binary = NEW
        self.cluster.start(old)
        wait_until(lambda: run_binary("cluster", "upgrade", str(new.server.pid)).returncode == 0, "the upgrade")
        self.assertNotIn("error", ephemeral(ann, "OWN"))
        for call in confined.items():
            self.assertNotIn("error", answer := bob.api(*call))
            self.assertEqual(answer["config"]["metadata"]["_nats.troupe.confined"], "true")


if __name__ == "__main__":
    unittest.main()
