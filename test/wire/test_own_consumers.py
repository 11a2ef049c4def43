"""The consumers that a role's `read` allows belong to their user, and lists show only what a role names."""

import json
import pathlib
import subprocess
import unittest
from typing import Any

from harness import hpub, pub, wait_until
from harness.backup import restore, snapshot
from harness.consumers import LONG, ConsumerCase, Reader
from harness.jetstream import Asker, header
from harness.own_consumers import ANN, BOB, OWNER, ephemeral, readers
from harness.replica_case import Caller, ReplicaCase

NEXT = "$JS.API.CONSUMER.MSG.NEXT.S.C"
FORBIDDEN = b"NATS/1.0 403"


def status(answer: Any) -> int:
    return int(answer.get("error", {}).get("code", 200))


def names(client: Asker, stream: str = "S") -> Any:
    return client.api(f"CONSUMER.NAMES.{stream}").get("consumers")


class OneNode(ConsumerCase):
    config = readers()

    def boot(self) -> None:
        super().boot()
        self.ann, self.bob = Caller(self, self.node, **ANN), Caller(self, self.node, **BOB)

    def setUp(self) -> None:
        super().setUp()
        self.stream("aca")
        self.owner = ephemeral(self.ann)["config"]["metadata"][OWNER]

    def test_only_the_owner_uses_it(self) -> None:
        first = self.reader(**ANN).pull().next()
        for headers in (None, header(Troupe_Scope=self.owner), header(Troupe_Scope="*")):
            for call in ("INFO", "DELETE", "PAUSE", "RESET"):
                self.assertEqual(status(self.bob.publish(f"$JS.API.CONSUMER.{call}.S.C", "", headers)), 403, call)
            self.assertIn(FORBIDDEN, self.bob.ask(NEXT, "1", headers)[0])
            for body in ("+ACK", "+NXT"):
                self.bob.c.send(hpub(first.reply, headers or header(), body, f"{self.bob.inbox}.{body}"))
            self.assertRegex(self.bob.c.read_op(), rb"\.\+NXT .*\n" + FORBIDDEN)  # the ack is not confirmed
        self.assertEqual(status(ephemeral(self.bob, metadata={OWNER: self.owner})), 403)
        self.assertEqual((self.info()["num_ack_pending"], self.info()["num_pending"]), (1, 1))
        self.assertEqual(self.ann.ask(first.reply), (b"", b""))
        self.assertEqual(self.ann.api("CONSUMER.INFO.S.C")["num_ack_pending"], 0)
        self.assertEqual(status(ephemeral(self.ann, filter_subject="s.b")), 200)
        self.assertEqual(status(self.ann.api("CONSUMER.DELETE.S.C")), 200)
        self.assertEqual(status(self.ann.api("CONSUMER.INFO.S.C")), 404)

    def test_metadata_makes_no_owner(self) -> None:
        self.assertNotIn(OWNER, ephemeral(self.a, "D", metadata={OWNER: self.owner})["config"]["metadata"])
        self.assertIn("403", self.reader(**ANN).pull("S.D").next().status)

    def test_it_is_ephemeral_and_takes_no_jobs(self) -> None:
        self.a.create("Q", subjects=["q.>"], retention="workqueue")
        self.assertIn("work queue", ephemeral(self.ann, stream="Q")["error"]["description"])
        for more in ({"durable_name": "D"}, {"direct": True}, {"sourcing": True}):
            self.assertEqual(status(ephemeral(self.ann, "D", **more)), 403, more)

    def test_it_sends_no_dead_letters(self) -> None:
        self.assertEqual(status(ephemeral(self.bob, "D", max_deliver=1, metadata={"troupe.dead_letter": "bob.dead"})), 403)

    def test_readers_leave_room_for_others(self) -> None:
        self.assertEqual(status(self.a.api("STREAM.UPDATE.S", {"name": "S", "subjects": ["s.>"], "max_consumers": 6})), 200)
        self.assertEqual([status(ephemeral(self.ann, name)) for name in "DEFE"], [200, 200, 400, 200])
        self.restart()
        self.assertEqual(ephemeral(self.ann, "F")["error"]["err_code"], 10026)
        self.ann.api("CONSUMER.DELETE.S.E")
        self.assertEqual(status(ephemeral(self.ann, "F")), 200)
        self.assertEqual([status(ephemeral(self.bob, name)) for name in "GH"], [200, 400])
        for name in ("NAMED1", "NAMED2"):
            self.ann.consumer(name, filter_subject="s.a")

    def test_readers_leave_a_tenth(self) -> None:
        self.a.create("Q", subjects=["q.>"], max_consumers=20)
        for n in range(18):
            self.consumer(f"D{n}", "Q")
        self.assertEqual(status(ephemeral(self.ann, stream="Q")), 400)

    def test_a_recorded_store_keeps_its_owner_and_its_confinement(self) -> None:
        """It has ann's C, and bob's P that pushes to bob.push. Bob's stream BOB has the sources S and BOBQ."""
        self.open_recorded("roles-1", readers())
        self.assertEqual((names(self.ann), names(self.bob)), (["C"], ["P"]))
        self.assertEqual(self.reader("bob.push", **BOB).next().headers, {"Nats-Expected-Stream": "."})
        config = self.a.api("STREAM.INFO.BOB")["config"]
        self.assertEqual(status(self.a.api("STREAM.UPDATE.BOB", config)), 200)  # BOBQ is a work queue too
        self.a.api("STREAM.DELETE.S")
        self.stream(retention="workqueue")
        self.assertIn("work queue S", self.a.api("STREAM.UPDATE.BOB", config)["error"]["description"])

    def test_a_durable_of_its_name_inherits_no_pull(self) -> None:
        waiting = self.reader(**ANN).pull(batch=10)
        waiting.take(2)
        self.assertEqual(self.consumer()["num_pending"], 3)
        self.assertEqual(waiting.next().status, "409 Consumer Deleted")
        self.assertIn(FORBIDDEN, self.ann.ask(NEXT)[0])

    def test_a_taken_name_gives_no_share_and_blocks_nothing(self) -> None:
        self.assertEqual(status(self.a.api("STREAM.UPDATE.S", {"name": "S", "subjects": ["s.>"], "max_consumers": 1})), 200)
        self.assertNotIn(OWNER, ephemeral(self.a)["config"]["metadata"])
        self.assertEqual(status(self.ann.api("CONSUMER.DELETE.S.C")), 403)

    def test_lists_are_filtered_before_they_are_paged(self) -> None:
        for name in ("HIDDEN", "Q1"):
            self.a.create(name)
        for name in ("A", "NAMED1"):
            self.consumer(name)
        ephemeral(self.bob, "B")
        self.assertEqual((names(self.ann), names(self.bob)), (["C", "NAMED1"], ["B"]))
        page = self.ann.api("CONSUMER.LIST.S", {"offset": 1})
        self.assertEqual((page["total"], [one["name"] for one in page["consumers"]]), (2, ["NAMED1"]))
        self.assertEqual(self.ann.api("STREAM.NAMES")["streams"], ["Q1", "S"])
        self.assertEqual(self.ann.api("STREAM.NAMES", {"subject": "HIDDEN"})["total"], 0)
        page = self.ann.api("STREAM.LIST", {"offset": 1})
        self.assertEqual((page["total"], [one["config"]["name"] for one in page["streams"]]), (2, ["S"]))

    def test_the_owner_outlasts_a_restart_and_a_backup(self) -> None:
        self.restart()
        config, archive = snapshot(self.a, "S")
        self.a.api("STREAM.DELETE.S")
        self.assertNotIn("error", restore(self.a, config, archive))
        self.assertEqual([status(user.api("CONSUMER.INFO.S.C")) for user in (self.ann, self.bob)], [200, 403])

    def test_a_scoped_restore_brings_no_consumer_that_publishes(self) -> None:
        self.consumer("PUSH", deliver_subject="elsewhere")
        config, archive = snapshot(self.a, "S")
        self.a.api("STREAM.DELETE.S")
        subject = self.a.publish("$JS.API.STREAM.RESTORE.S", {"config": config}, header(Troupe_Scope="-"))["deliver_subject"]
        self.a.ask(subject, archive)
        self.assertIn(b"under a role", self.a.ask(subject)[1])

    def test_a_loss_of_read_deletes_only_what_it_allowed(self) -> None:
        self.a.create("Q", subjects=["q.>"])
        ephemeral(self.ann, stream="Q")
        ephemeral(self.bob, "B", filter_subject="s.b")
        for name, subject in (("KEPT", "s.a"), ("LOST", "s.b")):
            self.assertEqual(status(ephemeral(self.ann, name, filter_subject=subject, deliver_subject=f"_INBOX.{name}")), 200)
        self.node.reload(readers('"s.>"'))
        self.assertEqual(status(ephemeral(self.ann, "LATER", filter_subject="s.c")), 200)
        self.node.reload(readers('"s.a"'))
        wait_until(lambda: names(self.a) == ["B", "C", "KEPT"], "the deletions")
        self.assertEqual(self.reader(**ANN).pull().next().seq, 1)
        self.assertEqual(names(self.a, "Q"), ["C"])

    def test_it_outlasts_the_removal_of_all_limits(self) -> None:
        ephemeral(self.bob, "B")
        self.node.reload(readers().replace(", roles: [ann]", "").replace('["s.a", "s.b"] }, "BOB*"', '"s.b" }, "BOB*"'))
        wait_until(lambda: "B" not in names(self.a), "the deletion of bob's")
        self.assertEqual(self.reader(**ANN).pull().next().seq, 1)

    def open_recorded(self, name: str, config: str) -> None:
        self.node.stop()
        self.store, self.config = self.folder(), config
        subprocess.run(["tar", "-xzf", pathlib.Path(__file__).parent / f"golden/stores/{name}.tar.gz", "-C", self.store], check=True)
        self.boot()

    def test_a_recorded_one_without_a_user_serves_its_owner(self) -> None:
        self.open_recorded("roles-1", readers())
        self.fill("a")
        self.assertEqual(self.ann.ask(self.reader(**ANN).pull().next().reply), (b"", b""))
        self.assertIn("403", self.reader(**BOB).pull().next().status)

    def test_more_filters_leave_room_for_an_ack(self) -> None:
        self.node.stop()
        self.config = "max_payload: 1024\n" + readers(json.dumps(["s.a", *(f"s.region{n}.orders" for n in range(60))]))
        self.boot()
        self.assertEqual(status(ephemeral(self.ann, "MANY")), 200)
        taken = self.reader(**ANN).pull("S.MANY").next()
        self.ann.c.send(pub(taken.reply, "+ACK"))
        wait_until(lambda: self.a.api("CONSUMER.INFO.S.MANY")["num_ack_pending"] == 0, "the ack")
        self.assertIn("403", self.reader(**BOB).pull("S.MANY").next().status)

    def test_a_request_without_room_for_the_shortest_scope_is_refused(self) -> None:
        self.node.stop()
        self.config = "max_payload: 1024\n" + readers('"s.a"')
        self.boot()
        scope = f"NATS/1.0\r\nTroupe-Scope: {'0' * 32} .users={'0' * 32}\r\nNats-Required-Api-Level: scope-checks\r\n\r\n"
        request = json.dumps({"stream_name": "S", "config": {"filter_subject": "s.a", "inactive_threshold": LONG}})
        fitting = request.ljust(1024 - len(scope))
        self.assertEqual(status(self.ann.api("CONSUMER.CREATE.S.FITS", fitting)), 200)
        error = self.ann.api("CONSUMER.CREATE.S.OVER", fitting + " ")["error"]
        self.assertEqual((error["code"], error["description"]), (403, "the request and the role's scope exceed max_payload"))
        self.assertEqual(names(self.a), ["C", "FITS"])

    def test_a_recorded_store_keeps_its_user_and_its_implied_filter(self) -> None:
        """It has ann's C on s.a, and her NAMED that she has created without a filter under `s.>`."""
        self.open_recorded("roles-2", readers('">"'))
        self.assertEqual(self.reader(**ANN).pull().next().seq, 1)
        request = {"stream_name": "S", "action": "create", "config": {"durable_name": "NAMED", "ack_policy": "explicit"}}
        self.assertEqual(self.ann.api("CONSUMER.CREATE.S.NAMED", request)["config"]["filter_subjects"], ["s.>"])


class ThreeReplicas(ReplicaCase):
    def test_the_scope_holds_through_handovers_and_a_failover(self) -> None:
        here, first, second = self.form(readers())
        self.stream()
        self.stream("HIDDEN")
        self.lead(first)
        admin, ann, bob = self.at(here), Caller(self, here.server, **ANN), Reader(self, here.server, **BOB)
        self.assertEqual(status(ephemeral(ann)), 200)
        self.assertEqual(ann.api("STREAM.NAMES")["streams"], ["S"])
        for _ in range(2):
            admin.store("s.a")
        taken = Reader(self, here.server, **ANN).pull().next()
        attempts = pub(NEXT, "1", bob.inbox) + pub(taken.reply, "+NXT", bob.inbox) + pub("$JS.API.CONSUMER.DELETE.S.C", "")

        def attempt_until_led_by(*leaders: str) -> None:
            def has_moved() -> bool:
                bob.c.send(attempts * 20)
                return self.group(via=here).get("leader") in leaders

            wait_until(has_moved, "the next leader")
            info = ann.insist("$JS.API.CONSUMER.INFO.S.C")
            self.assertEqual((info["delivered"]["consumer_seq"], info["num_ack_pending"], info["num_waiting"]), (1, 1, 0))

        self.await_current()
        admin.c.send(pub("$JS.API.STREAM.LEADER.STEPDOWN.S", json.dumps({"placement": {"preferred": second.name}}), "unheard"))
        attempt_until_led_by(second.name)
        self.await_current()
        self.kill(second)
        attempt_until_led_by(here.name, first.name)
        self.assertIn(FORBIDDEN, Caller(self, first.server, **BOB).ask(NEXT)[0])
        self.assertEqual(ann.ask(taken.reply), (b"", b""))
        self.assertEqual(Reader(self, first.server, **ANN).pull().next().seq, 2)
        here.reload(readers('"s.b"'))
        wait_until(lambda: status(admin.api("CONSUMER.INFO.S.C")) == 404, "the deletion")
        first.reload(readers(jetstream="jetstream { migrate: true }"))
        self.assertEqual(status(ephemeral(Caller(self, first.server, **BOB))), 403)

    def test_confinement_holds_after_a_failover(self) -> None:
        here, doomed, _ = self.form(readers())
        admin, bob = self.at(here), Caller(self, here.server, **BOB)
        bob.create("BOB", num_replicas=3, subjects=["bob.in"], allow_rollup_hdrs=True, republish={"src": "bob.in", "dest": "bob.out"},
                   sources=[{"name": "S", "filter_subject": "s.a"}])
        bob.consumer("P", "BOB", deliver_subject="bob.push")
        self.stream(retention="workqueue")
        admin.store("s.a")
        republished, pushed = self.reader(here, "bob.out"), self.reader(here, "bob.push")
        self.lead(here)
        self.lead(doomed, "BOB")
        self.await_current("BOB")
        self.kill(doomed)
        self.cluster.await_health()
        self.assertNotIn("error", bob.insist("bob.in", "", header(Nats_Expected_Stream="BOB", Nats_Rollup="all")))
        self.assertNotIn("Nats-Rollup", republished.next().headers)
        self.assertEqual(pushed.next().headers["Nats-Expected-Stream"], ".")
        wait_until(lambda: status(admin.insist("$JS.API.STREAM.INFO.BOB")["sources"][0]) == 403, "the refusal")
        self.assertEqual(len(admin.bodies()), 1)


if __name__ == "__main__":
    unittest.main()
