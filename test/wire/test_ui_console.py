"""The console in Chromium. The screenshots stay in the folder of the binary, as ui-console-*.png."""

import tempfile
import unittest

from harness import pub, wait_until
from harness.console_page import ADMIN, ConsolePageCase, shop
from harness.consumers import Reader
from harness.jetstream import header
from harness.jetstream_cluster import JetStreamCluster

MARKUP = "<img/src=x/onerror=alert(1)>"
CALLS = "performance.getEntriesByType('resource').filter((e) => e.name.endsWith('ui/request')).length"


class OneNode(ConsolePageCase):
    def setUp(self) -> None:
        super().setUp()
        self.boot()

    def test_a_reader_of_some_subjects_pages_across_gaps(self) -> None:
        page, own = self.page, [*range(1, 16), *range(500, 3000, 250)]
        self.a.create("HIDDEN")
        self.a.c.send(b"".join(pub("s.eu.new" if n in own else "s.us.new", f"order {n}") for n in range(1, 3000)))
        self.a.publish("s.uk.new")
        self.log_in("erik")
        self.lists("S")
        self.assertEqual(page.value("document.getElementById('tabs').innerText"), "Console")
        page.save("console-streams")
        page.value("document.querySelector('#table td a').click()")
        self.lists(*own[:4:-1])
        self.assertLess(page.value(CALLS), 75)
        page.save("console-messages")
        page.follow("Next")
        self.lists(5, 4, 3, 2, 1)
        page.follow("Oldest first")
        self.lists(*own[:20])
        page.submit(**{"from": "2400"})
        self.lists(2500, 2750)
        self.go("messages?stream=S&order=oldest&time=2020-01-01T00:00")
        self.lists(*own[:20])
        page.submit(filter="s.us.>")
        page.shows(".failure", "refused", 'lacks read "s.us.>"', "europe")
        page.save("console-refused")
        page.follow("s.uk.>")
        page.follow("3000")
        self.confirm("Delete", "message 3000")
        page.shows("dialog .failure", "lacks manage")
        self.assertEqual(self.messages(), 3000)
        for view, text in [("streams", "the right monitor"), ("messages?acc=OTHER&stream=S", "for the account OTHER"),
                           ("message?stream=S&seq=16", "no message 16"), ("message?stream=S&seq=x", "not a sequence"),
                           ("messages?stream=S.C", "not a valid name")]:
            self.go(view)
            page.shows("#view", text)

    def test_payloads_stay_text_and_a_deletion_asks(self) -> None:
        page = self.page
        self.a.publish(f"s.{MARKUP}", f'{{"id":12345678901234567890,"note":"{MARKUP}, \u202e"}}'.encode(), header(Note=MARKUP))
        self.a.publish("s.binary", b"\x00\xffAB")
        self.a.publish("s.large", ("\u20ac" * 50_000).encode())
        self.log_in("olga", "stream?acc=SHOP&name=S")
        page.follow("Browse its messages")
        page.shows("#table", MARKUP, "hex 00 ff 41 42")
        page.follow("s.<img")
        page.shows("#payload pre", '\n  "id": 12345678901234567890,\n', f"{MARKUP}, \\u202e")
        page.shows("tr", "Note", MARKUP)
        page.save("console-message")
        calls = page.value(CALLS)
        page.follow("Hex")
        page.shows("#payload pre", "000000  7b 22 69 64")
        page.value("document.getElementById('about').replaceChildren(); document.getElementById('interval').dispatchEvent(new Event('change'))")
        page.shows("#about", "version")
        self.assertEqual(page.value(CALLS), calls)
        page.follow("Delete")
        page.shows("dialog", MARKUP, "cannot be undone")
        page.save("console-delete")
        self.assertEqual(page.value("document.images.length"), 0)
        self.dismiss()
        self.assertEqual(self.messages(), 3)
        self.confirm("Delete", "message 1")
        page.shows("#view", "no message 1")
        self.assertEqual(self.messages(), 2)
        self.go("message?stream=S&seq=3")
        page.shows("#payload", "\u20ac\u20ac", "The first 128")

    def test_keys_on_a_phone(self) -> None:
        page = self.page
        self.a.create("KV_prices", subjects=["$KV.prices.>"], max_msgs_per_subject=5, deny_delete=True)
        for key, value in [("eu.tea", "3.10"), ("eu.tea", "3.40"), ("us.tea", "4.00")]:
            self.a.publish(f"$KV.prices.{key}", value)
        self.a.publish("$KV.prices.eu.milk", "", header(KV_Operation="DEL"))
        page.emulate(390, 844, "dark")
        self.log_in("erik")
        page.follow("prices")
        self.lists("eu.milk", "eu.tea")
        page.shows("#table", "(deleted: DEL)", "3.40")
        page.save("console-phone-keys")
        self.assertLessEqual(page.value("document.documentElement.scrollWidth"), 390)
        page.submit(key="us.tea")
        page.shows(".failure", "lacks read", "us.tea")
        page.submit(key="eu.tea")
        page.follow("2")
        self.lists(2, 1)
        self.log_in("olga", "keys?stream=KV_prices")
        page.follow("eu.tea")
        page.shows("#payload", "3.40")
        page.save("console-phone-key")
        self.assertLessEqual(page.value("document.documentElement.scrollWidth"), 390)
        self.a.publish("$KV.prices.eu.tea", "3.90")
        self.confirm("Purge", "up to revision 2")
        page.shows("#payload", "3.90")
        self.assertEqual(self.messages("KV_prices"), 3)
        self.confirm("Delete", "this key", "3.90")
        page.shows("#payload", "(deleted: DEL)")

    def test_dead_letters_go_back_within_the_right_to_publish(self) -> None:
        page = self.page
        self.a.create("DEAD", subjects=["dead.>"])
        self.consumer(metadata={"troupe.dead_letter": "dead.s"})
        worker = Reader(self, self.node, **ADMIN)
        for n, subject in enumerate(["s.eu.a", "s.eu.b", "s.us.c"], 1):
            self.a.publish(subject, f"job {n}")
            self.a.ask(worker.pull().next().reply, f"+TERM no address {MARKUP}")
            wait_until(lambda n=n: self.messages("DEAD") == n, "the letter")
        self.log_in("erik", "messages?stream=DEAD")
        page.follow("Redrive all")
        page.shows("dialog .failure", "manage", "DEAD")
        self.log_in("olga", "consumer?acc=SHOP&stream=S&name=C")
        page.follow("dead.s")
        page.follow("DEAD")
        page.shows("#table", "terminated", f"no address {MARKUP}", "S > C", "s.eu.b")
        page.save("console-letters")
        self.go("message?stream=DEAD&seq=2")
        page.shows("dl", "s.eu.b")
        self.confirm("Redrive", "1 letter would go back to S")
        page.shows("#view", "no message 2")
        self.assertEqual(worker.pull().next().body, b"job 2")
        page.follow("Messages")
        self.lists(3, 1)
        self.confirm("Redrive", "all letters of DEAD", "would go back")
        page.shows("dialog", "1 letter sent back", "Message 3", "publish", "s.us.c")
        page.save("console-redrive")
        self.dismiss()
        self.lists(3)
        self.assertEqual(worker.pull().next().body, b"job 1")

    def test_a_pause_needs_manage(self) -> None:
        self.consumer()
        self.log_in("erik", "stream-consumers?stream=S")
        self.confirm("Pause", "C of S")
        self.page.shows("dialog .failure", "lacks manage")
        self.page.save("console-pause-refused")
        self.log_in("admin", "stream-consumers?stream=S")
        for verb in ("Pause", "Resume"):
            self.confirm(verb, "C of S")
            self.page.shows("#toast", f"{verb}d C")
            self.assertEqual(self.a.api("CONSUMER.INFO.S.C").get("paused", False), verb == "Pause")


class Cluster(ConsolePageCase):
    def test_a_node_without_a_replica_shows_and_pauses_a_backlog(self) -> None:
        page = self.page
        cluster = JetStreamCluster(self.enterContext(tempfile.TemporaryDirectory()), [shop('open_to: ["127.0.0.1/32"]')] * 3)
        self.addCleanup(cluster.kill)
        cluster.start()
        self.use(cluster.nodes[0].server)
        leader = self.a.create("S", subjects=["s.>"], storage="memory")["cluster"]["leader"]
        home, here, _ = sorted(cluster.nodes, key=lambda node: node.name != leader)
        self.use(home.server)
        self.consumer(metadata={"troupe.order_by": "subject", "troupe.unknown": "x"})
        self.a.c.send(pub("s.hot", "job") * 1199)
        self.a.publish("s.cold")
        self.use(here.server)
        page.open(self.url + "#consumers")
        page.shows("#table", f"1,200\tpull, on {leader}, option ignored")
        page.save("console-cluster-consumers")
        Reader(self, home.server, **ADMIN).pull(batch=2).take(2)
        page.follow("Overview")
        page.shows(f'#problems a[href$=":{home.server.monitor_port}/ui"]', "Its own dashboard")
        page.follow("Log in")
        page.submit(user="olga", password="p")
        self.lists("S")
        self.go("consumer?acc=SHOP&stream=S&name=C")
        page.shows("#view", "option without effect", "busiest keys", "s.hot", "Lag")
        self.confirm("Pause", "C of S")
        page.shows("dl", "Paused until")
        page.save("console-cluster-consumer")
        page.follow("Message 1")
        page.shows("#payload", "job")
        home.kill()
        page.follow("Consumers")
        page.shows("#incomplete", "warning", leader)
        page.save("console-cluster-down")


if __name__ == "__main__":
    unittest.main()
