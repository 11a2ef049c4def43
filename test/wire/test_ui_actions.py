"""One node's dashboard mends faults on other nodes, in Chromium. The screenshots stay in the folder of the binary, as ui-actions-*.png."""

import json
import tempfile
import unittest

from harness import pub
from harness.console_page import ADMIN, ConsolePageCase, shop
from harness.consumers import Reader
from harness.jetstream_cluster import JetStreamCluster

MARKUP = "<img/src=x/onerror=alert(1)>"
CONFIG = shop('open_to: ["127.0.0.1/32"]').replace("accounts { SHOP", "system_account: SYS\naccounts { SYS { users: [{user: sys, password: p}] }, SHOP")


class ActionCase(ConsolePageCase):
    def log_in_at(self, user: str, view: str, account: str = "SHOP") -> None:
        """With `open_to`, only the console asks for a login."""
        self.log_in(user, "console", account)
        self.go(view)

    def fill(self, verb: str, **values: object) -> None:
        """Sets the fields of the open dialog, and confirms it."""
        for name, value in values.items():
            self.page.wait(f"[...document.querySelectorAll('dialog [name={name}]')].some((e) => (e.value = {json.dumps(str(value))}, true))", name)
        self.page.follow(verb)

    def act(self, verb: str, told: str, **values: object) -> None:
        self.page.follow(verb)
        self.page.shows("dialog", verb)
        self.fill(verb, **values)
        self.page.shows("#toast", told)

    def fits(self, name: str) -> None:
        self.page.save("actions-" + name)
        self.assertTrue(self.page.value("document.documentElement.scrollWidth <= innerWidth"))


class OneNode(ActionCase):
    def setUp(self) -> None:
        super().setUp()
        self.boot(CONFIG)

    def test_a_refused_publish_keeps_its_text(self) -> None:
        page = self.page
        self.log_in("olga", "messages?stream=S")
        page.follow("Publish")
        payload = f'{{"note": "{MARKUP} \u20ac"}}'
        for values, why in [({"subject": "s.us.new", "payload": payload}, 'lacks publish "s.us.new"'), ({"subject": "s.*"}, "wildcards"),
                            ({"subject": "s.eu.new", "headers": "Note"}, "lacks a colon"), ({"headers": "A: 1\nA: 2"}, "only once"),
                            ({"headers": "A: " + "x" * 40_000}, "publishes up to 32"), ({"headers": f"Nats-{MARKUP}: x"}, MARKUP)]:
            self.fill("Publish", **values)
            page.shows("dialog .failure", why)
        self.assertEqual(page.value("[document.images.length, document.querySelectorAll('.failure').length]"), [0, 1])
        self.fits("publish-refused")
        self.fill("Publish", headers="Note: a: b\n\n")
        page.shows("#toast", "Stored as message 1 of S")
        self.lists(1)
        self.fits("messages")
        page.follow("s.eu.new")
        page.shows("#payload", f"{MARKUP} \u20ac")
        page.shows("tr", "Note", "a: b")
        self.log_in("admin", "console")
        self.act("Publish", "Published to void, where nobody listens", subject="void")

    def test_a_reader_on_a_phone_changes_nothing(self) -> None:
        page = self.page
        self.a.publish("s.eu.a")
        self.consumer()
        page.emulate(390, 844, "dark")
        for view, verb in (("stream-consumers", "Rewind"), ("messages", "Purge")):
            self.log_in("erik", view + "?stream=S")
            page.shows("#table", "C" if verb == "Rewind" else "s.eu.a")
            self.fits("phone-" + view)
            self.confirm(verb, "S?")
            page.shows("dialog .failure", "lacks manage")
            self.fits("phone-" + verb.lower())
        self.assertEqual(self.messages(), 1)

    def test_only_a_system_user_closes_a_client(self) -> None:
        page = self.page
        client = self.client(self.node, name=MARKUP, **ADMIN)
        view = f"connection?cid={client.info['client_id']}"
        self.page.open(f"{self.url}#{view}")
        page.shows("dl", MARKUP)
        self.assertNotIn("Close client", self.text())
        self.log_in_at("olga", view)
        self.confirm("Close client", MARKUP)
        page.shows("dialog .failure", "system account", "You are olga")
        self.fits("close-refused")
        client.fence()
        self.log_in_at("sys", view, "SYS")
        page.shows("dl", "open")
        self.fits("connection")
        self.act("Close client", "Closed connection")
        client.expect_closed()
        page.shows("dl", "Kicked")
        self.assertNotIn("Close client", self.text())


class Cluster(ActionCase):
    def test_the_overview_leads_to_three_faults_of_other_nodes_and_to_their_remedies(self) -> None:
        page = self.page
        cluster = JetStreamCluster(self.enterContext(tempfile.TemporaryDirectory()), [CONFIG + "write_deadline: 10m\n"] * 3)
        self.addCleanup(cluster.kill)
        cluster.start()
        self.use(cluster.nodes[0].server)
        leader = self.a.create("S", subjects=["s.>"], max_msgs=2, discard="new")["cluster"]["leader"]
        home, here, third = sorted(cluster.nodes, key=lambda node: node.name != leader)
        self.use(home.server)
        self.consumer()
        for _ in range(2):
            self.a.publish("s.a")
        self.client(third.server, name="deaf", **ADMIN).send("SUB flood 1\r\n").fence()
        self.client(third.server, **ADMIN).send(pub("flood", "x" * 500_000) * 24)
        self.use(here.server)

        self.log_in_at("olga", "overview")
        page.shows("#problems [data-kind=client_lagging]", '"deaf"', third.name)
        page.shows("#problems [data-kind=stream_full]", '"S"', home.name)
        page.shows("#problems [data-kind=consumer_stalled]", '"C"', home.name, "delete the consumer")
        page.shows("#health", "3 problems")
        self.fits("three-faults")
        page.follow("consumer C")
        self.act("Delete", "Deleted the consumer C")
        self.go("overview")
        page.follow("stream S")
        self.act("Purge", "Purged 2 messages")
        self.log_in_at("sys", "overview", "SYS")
        page.follow("connection ")
        self.act("Close client", "Closed connection")
        self.go("overview")
        page.shows("#problems", "No problems in the cluster")

    def test_a_node_without_a_replica_mends_the_others(self) -> None:
        page = self.page
        cluster = JetStreamCluster(self.enterContext(tempfile.TemporaryDirectory()), [CONFIG] * 3)
        self.addCleanup(cluster.kill)
        cluster.start()
        self.use(cluster.nodes[0].server)
        leader = self.a.create("S", subjects=["s.>"], max_msgs=10, discard="new")["cluster"]["leader"]
        home, here, third = sorted(cluster.nodes, key=lambda node: node.name != leader)
        self.use(home.server)
        self.consumer()
        self.a.c.send(pub("s.us.a", "job") * 6 + pub("s.eu.a", "job") * 3)
        self.a.publish("s.eu.a", "last")
        worker = Reader(self, home.server, **ADMIN)
        worker.pull(batch=10).take(10)
        self.use(here.server)

        self.log_in_at("olga", "consumer?acc=SHOP&stream=S&name=C")
        page.shows("dl", "Awaiting ack")
        self.fits("consumer")
        page.follow("Rewind")
        self.fill("Rewind", time="2200-01-01T00:00")
        page.shows("dialog .failure", "no message since")
        self.fill("Rewind", time="", seq=12)
        page.shows("dialog .failure", "ends at message 10")
        self.fits("rewind")
        self.dismiss()
        self.act("Rewind", "C now begins at message 10 of S", seq=10)
        self.assertEqual(worker.pull().next().body, b"last")
        self.act("Rewind", "C now begins at message 1 of S", time="2020-01-01T00:00")
        page.follow("Delete")
        page.shows("dialog", "consumer C of S", "cannot be undone")
        self.fits("delete")
        self.dismiss()
        self.assertEqual(self.a.api("CONSUMER.INFO.S.C")["num_pending"], 10)
        self.act("Delete", "Deleted the consumer C")
        page.shows("#view", "no such consumer")

        self.go("stream?acc=SHOP&name=S")
        page.shows("dl", "no replica")
        self.fits("stream")
        page.follow("Publish")
        self.fill("Publish", subject="s.eu.b")
        page.shows("dialog .failure", "maximum messages")
        self.dismiss()
        page.follow("Purge")
        page.shows("dialog", "10 messages", "cannot be undone")
        self.fits("purge")
        self.fill("Purge", filter="s.us.>", keep=1)
        page.shows("#toast", "Purged 5 messages")
        self.act("Publish", "Stored as message 11", subject="s.eu.b")
        self.act("Purge", "Purged 6 messages")

        client = self.client(third.server, name="stuck-app", **ADMIN)
        self.log_in_at("sys", "connections?q=stuck", "SYS")
        page.follow("stuck-app")
        page.shows("dl", "stuck-app", third.name)
        page.follow("Close client")
        page.shows("dialog", f"of {third.name}?")
        page.follow("Close client")
        client.expect_closed()


if __name__ == "__main__":
    unittest.main()
