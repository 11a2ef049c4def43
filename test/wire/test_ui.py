"""The dashboard at /ui: its headers, and in a headless Chromium what an operator sees. The screenshots stay in the folder
of the binary, as ui-*.png."""

import json
import unittest

from harness import Server, WireCase, browser, pub, server_binary, wait_until
from harness.cluster_case import cluster_url
from harness.jetstream import Asker
from harness.server import is_troupe

HOSTILE = "<img src=x onerror=alert(1)>\"'&</td><script>alert(2)</script>"
ACCOUNTS = "accounts { A { users: [{user: a, password: p}] }, B { users: [{user: b, password: p}] } }\n"


class UiCase(WireCase):
    monitor = True
    config = ACCOUNTS

    @classmethod
    def setUpClass(cls):
        if not is_troupe(server_binary()):
            raise unittest.SkipTest("the Go server has no dashboard")
        super().setUpClass()


class Files(UiCase):
    config = ACCOUNTS + "http_base_path: /x\n"

    def test_headers(self):
        for path, kind in [("/x/ui", "text/html"), ("/x/ui/app.js", "text/javascript"), ("/x/ui/style.css", "text/css")]:
            with self.subTest(path=path):
                status, headers, body = self.server.http(path)
                self.assertEqual((status, headers["Content-Type"]), (200, kind + "; charset=utf-8"))
                policy = headers["Content-Security-Policy"]
                self.assertTrue(policy.startswith("default-src 'none';"), policy)
                self.assertNotIn("unsafe", policy)
                self.assertEqual(headers["X-Content-Type-Options"], "nosniff")
                self.assertNotIn("Access-Control-Allow-Origin", headers)
                self.assertNotIn(b"http://", body.replace(b"http://www.w3.org/", b""))
                self.assertNotIn(b"innerHTML", body)
        self.assertEqual(self.server.http("/ui")[0], 404)


class Dashboard(UiCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        browser.require()

    def test_connections_come_and_go(self):
        table = "(document.querySelector('#table tbody')?.innerText ?? '')"
        tile = "document.querySelector('#tile-connections b').textContent"
        with browser.Browser() as page:
            page.open(f"http://127.0.0.1:{self.server.monitor_port}/ui")
            page.wait("document.getElementById('health').textContent === 'healthy'", "health")
            page.value("document.getElementById('interval').value = '1000'")
            page.value("document.getElementById('interval').dispatchEvent(new Event('change'))")
            there = int(page.value(tile))
            a = self.client(name="first-of-two", lang="py", version="1", user="a", **{"pass": "p"})
            b = self.client(name=HOSTILE, lang="<b>", user="b", **{"pass": "p"})
            a.send("SUB orders.* q 1\r\nSUB orders.new 2\r\n").fence()
            page.wait(f"{tile} === '{there + 2}'", "both connections")
            b.send(pub("orders.new", "x" * 1000) * 200).fence()
            self.client(name="watcher", user="a", **{"pass": "p"}).send("SUB > 1\r\n").fence()
            a.send(pub("orders.new", "y" * 100) * 300).read_to_fence()

            def has_rate() -> bool:
                b.send(pub("orders.new", "x") * 10).fence()  # a burst shows for one refresh only
                return bool(page.value("document.querySelector('#tile-in_msgs b').textContent.match(/^[1-9]/) !== null"))

            wait_until(has_rate, "a rate", page.deadline)
            page.shows("#table", "first-of-two")
            page.save("overview")
            page.follow("Connections")
            page.shows("#table", "first-of-two", HOSTILE)
            self.assertEqual(page.value("document.querySelectorAll('td img, td script').length"), 0)
            page.save("connections")
            page.value("document.getElementById('tab-subjects').click()")
            page.wait(f"{table}.includes('orders.new') && {table}.includes('orders.*')", "subjects")
            page.save("subjects")
            page.value("document.getElementById('tab-accounts').click()")
            page.wait(f"/^A\\s+2\\s/m.test({table}) && /^B\\s+1\\s/m.test({table})", "accounts")
            page.value("document.getElementById('tab-actors').click()")
            page.wait(f"{table}.includes('running') && {table}.includes('listener')", "actors")
            page.save("actors")
            page.value("document.getElementById('tab-slow').click()")
            page.shows("#note", "closed for it")
            page.value("document.getElementById('tab-connections').click()")
            a.close()
            page.wait(f"!{table}.includes('first-of-two') && {table}.includes('watcher')", "its end")
            self.assertEqual(page.events, [])

    def test_streams_and_consumers(self) -> None:
        server = self.start("-js", "-sd", "{dir}", monitor=True)
        a, table = Asker(self, server), "(document.querySelector('#table tbody')?.innerText ?? '')"
        a.create("ORDERS", subjects=["orders.*"])
        a.create("<img&amp;", subjects=["<img/src=x/onerror=alert(1)>"], storage="memory")
        for _ in range(12):
            a.publish("orders.new", "x" * 1000)
        a.api("CONSUMER.CREATE.ORDERS.<b&lt;", {"stream_name": "ORDERS", "config": {"durable_name": "<b&lt;"}})
        with browser.Browser() as page:
            page.open(f"http://127.0.0.1:{server.monitor_port}/ui")
            for tab, texts in [("streams", ["<img&amp;", "onerror=alert(1)>", "limits\t12"]), ("consumers", ["<b&lt;\tORDERS", "\t12"])]:
                page.value(f"document.getElementById('tab-{tab}').click()")
                page.wait(f"{json.dumps(texts)}.every((text) => {table}.includes(text))", tab)
                self.assertEqual(page.value("document.querySelectorAll('td :not(a)').length"), 0)
                page.save(tab)
            page.follow("ORDERS")
            page.shows("#view", "Stream ORDERS", "12 messages", "<b&lt;")
            page.shows("figure", "Messages", "12")
            page.save("stream")
            page.follow("<b&lt;")
            page.shows("figure", "Unprocessed")
            self.assertLess(page.value("document.querySelector('svg text').getBoundingClientRect().height"), 18)
            self.assertNotRegex(page.value("document.body.innerText"), "Console|Log in|Pause")
            self.assertEqual(page.events, [])

    def test_search_details_and_copy_by_keyboard_on_a_phone(self) -> None:
        server = self.start(config=ACCOUNTS, monitor=True)
        with browser.Browser() as page:
            page.emulate(390, 844, "dark")
            page.open(f"http://127.0.0.1:{server.monitor_port}/ui")
            page.shows("#welcome", f"nats -s nats://127.0.0.1:{server.port} sub", "requires a login")
            page.save("phone-empty")
            for name in [*map(str, range(101)), "Needle" + HOSTILE]:
                last = self.client(server, name=name, user="a", **{"pass": "p"})
            last.send("SUB <i>?a&b=#c 1\r\n").fence()
            page.press("/")
            page.shows("#view", "1\u2013100 of 102")
            page.save("phone-list")
            page.press(*"needle")
            page.shows("#view", "1\u20131 of 1")
            page.follow("Needle")
            page.shows("dl", HOSTILE)
            page.follow("Copy")
            page.shows("#toast", "Copied")
            page.save("phone-details")
            self.assertLessEqual(page.value("document.documentElement.scrollWidth"), 390)
            page.follow("<i>")
            page.shows("#view", "Subject <i>?a&b=#c", "1 of 1")
            page.press("3")
            page.shows("#table tbody tr:first-child", "<i>", "\tA\t")
            page.shows("#table tbody tr:last-child", "$SYS")
            page.value("location.hash = 'account?acc=A'")
            page.shows("#view", "Account A", "102")
            self.assertEqual((page.value("document.querySelectorAll('main img, main i, main script').length"), page.events), (0, []))

    def test_history_outlives_the_page_for_an_hour(self) -> None:
        url = f"http://127.0.0.1:{self.server.monitor_port}/ui"
        with browser.Browser() as page:
            page.open(url + "/style.css")
            page.value("""localStorage['troupe-history:/ui'] = JSON.stringify(Array.from({length: 420}, (_, i) =>
                ({time: Date.now() - (420 - i) * 1e4, in_msgs: i < 50 ? 9e6 : 2500 + 900 * Math.sin(i / 20), out_msgs: 5e3 + i})))""")
            page.open(url + "#overview?minutes=60")
            page.wait("document.querySelector('svg')?.textContent.startsWith('03\u00a0k6\u00a0k')", "an axis for the last hour")
            self.assertLess(page.value("JSON.parse(localStorage['troupe-history:/ui']).length"), 370)
            page.save("history")

    def test_an_incident_that_is_over_is_in_the_charts(self) -> None:
        server = self.start(monitor=True)

        def samples() -> list[dict[str, float]]:
            server.json("/statusz")
            return list(server.json("/historyz")["samples"])

        self.client(server).send(pub("a", "") * 50_000).fence()
        wait_until(lambda: any(one["in_msgs"] > 2000 for one in samples()), "the burst", 30)
        with browser.Browser() as page:
            page.open(f"http://127.0.0.1:{server.monitor_port}/ui")
            page.wait("/^0[\\d.]+\u00a0k/.test(document.querySelector('svg')?.textContent)", "an axis for the burst")

    def test_consumers_mirrors_and_buckets_on_a_phone(self) -> None:
        server = self.start("-js", "-sd", "{dir}", monitor=True)
        a = Asker(self, server)
        a.create("ORDERS", subjects=["orders.*"], max_age=7 * 86400 * 10**9)
        a.create("COPY", mirror={"name": "ORDERS"})
        a.create("KV_users", subjects=["$KV.users.>"], max_msgs_per_subject=1)
        for subject in ["orders.new"] * 1234 + ["$KV.users.anna"]:
            a.publish(subject)
        a.api("CONSUMER.CREATE.ORDERS.billing", {"stream_name": "ORDERS", "config": {"durable_name": "billing", "metadata": {"troupe.x": ""}}})
        self.assertEqual([server.http(f"/consumerz?stream=ORDERS{more}")[0] for more in ("", "&name=x", "&name=billing")], [400, 404, 200])
        with browser.Browser() as page:
            page.emulate(390, 844)
            page.open(f"http://127.0.0.1:{server.monitor_port}/ui#consumers")
            page.shows("#table tbody", "billing\t1,234\tpull, option ignored")
            self.assertLess(page.value("document.querySelector('#table td.number').getBoundingClientRect().right"), 390)
            page.save("phone-consumers")
            page.follow("billing")
            page.shows("#view", "Consumer billing", "sequence 1, stored", " ago", "option without effect")
            page.shows("figure", "Unprocessed", "1.2")
            page.save("phone-consumer")
            self.assertLessEqual(page.value("document.documentElement.scrollWidth"), 390)
            page.follow("ORDERS")
            page.shows("dl", "7\u00a0d; discards")
            page.value("location.hash = 'stream?acc=$G&name=COPY'")
            page.shows("#view", "Mirror of", "ORDERS\t0")
            page.press("5")
            page.follow("users (bucket)")
            page.shows("#view", "Bucket users", "1, with deleted ones; history 1", "nats kv watch users")
            self.assertEqual(page.events, [])

    def test_a_cluster_has_rates_sums_a_drawing_and_a_tree(self) -> None:
        cluster = 'cluster {{ name: c, listen: "127.0.0.1:-1", routes: [{}] }}'
        first = self.start("-n", "n1", config=cluster.format(""), monitor=True)
        others = [Server("-n", name, config=cluster.format(f'"{cluster_url(first)}"')) for name in ("n2", "n3")]
        for server in others:
            self.addCleanup(server.kill)
        clients = [self.client(server) for server in (first, *others)]
        with browser.Browser() as page:
            page.open(f"http://127.0.0.1:{first.monitor_port}/ui")

            def has_rate() -> bool:
                clients[1].send(pub("a", "")).fence()
                return bool(page.value("/^Sum\\s+3\\t[\\d,]+\\t[1-9]/.test(document.querySelector('#nodes tbody tr:last-child')?.innerText)"))

            wait_until(has_rate, "the cluster's rate", 30)
            page.follow("Links")
            page.wait("document.querySelectorAll('#drawing line.ok').length === 3", "three routes")
            others[1].kill()
            page.wait("document.querySelectorAll('#drawing line.ok').length === 1", "one route")
            page.save("links")
            page.follow("Actors")
            page.shows("#table", "\u251c ", "listener")
            page.follow("\u25be")
            page.wait("document.querySelectorAll('#table tbody tr').length === 1", "the folded tree")
            self.assertEqual(page.events, [])

    def test_releases_and_a_pending_upgrade(self) -> None:
        """One binary cannot make a mixed cluster, so the page gets those fields on top of a real /statusz."""
        server = self.start("-n", "n1", "-js", "-sd", "{dir}", monitor=True)
        status = server.json("/statusz")
        members = [{"name": "n1", "release": status["version"], "level": 2, "up": True},
                   {"name": "n3", "release": "0.0.3", "level": 1, "up": False}, {"name": HOSTILE, "up": False}]
        peers = [{"server_name": "n2", "status": "ok", "release": "0.0.2"}, {"server_name": "n3", "status": "down"}]
        with browser.Browser() as page:
            def show(**fields: object) -> None:
                group = {"cluster": {"servers": 3, "servers_down": 2}, "releases": {"level": 1, "members": members, **fields}}
                page.value("window.overlay = " + json.dumps({"cluster": "c", "peers": peers, "jetstream": {**status["jetstream"], **group}}))

            page.open(f"http://127.0.0.1:{server.monitor_port}/ui")
            page.value("const real = fetch; window.fetch = async (url, options) => url.startsWith('statusz')"
                       " ? Response.json({...await (await real(url, options)).json(), ...window.overlay}) : real(url, options)")
            page.emulate(1280, 1200)
            show(upgrade={"level": 1, "enables": [], "obstacle": f"{HOSTILE} is down"})
            page.shows("#nodes", status["version"], "n2\tok\t0.0.2", "n3\tdown\t0.0.3", "Protocol level 1.")
            page.shows("#upgrade", "stays at 1", f"{HOSTILE} is down", "n3\tdown\t0.0.3\t1", f"{HOSTILE}\tdown\tunknown\tunknown")
            self.assertNotRegex(page.value("document.getElementById('upgrade').innerText"), "troupe cluster|Enables|go back")
            page.save("upgrade-blocked")
            page.emulate(390, 1500)
            show(upgrade={"level": 2, "enables": ["a feature", HOSTILE]})
            page.shows("#upgrade", "from 1 to 2", f"a feature; {HOSTILE}", "troupe cluster upgrade", "go back")
            self.assertLessEqual(page.value("document.documentElement.scrollWidth"), 390)
            page.save("upgrade-phone")
            show(level=2)
            page.shows("#nodes", "Protocol level 2.")
            self.assertTrue(page.value("!document.getElementById('upgrade')"))
            self.assertEqual(page.events, [])

    def test_the_badge_counts_cards(self) -> None:
        now = self.server.json("/statusz")["now"]
        problems = [{"kind": kind, "severity": "warning", "title": kind, "reason": "", "advice": "", "since": now, "stream": "S", "consumer": "C"}
                    for kind in ("consumer_stalled", "consumer_lagging", "dead_letters")]
        overlay = json.dumps({"problems": problems, "problem_counts": {one["kind"]: 1 for one in problems}})
        with browser.Browser() as page:
            page.open(f"http://127.0.0.1:{self.server.monitor_port}/ui")
            page.value("const real = fetch; window.fetch = async (url, options) => url.startsWith('statusz')"
                       f" ? Response.json({{...await (await real(url, options)).json(), ...{overlay}}}) : real(url, options)")
            page.shows("#health", "2 problems")
            self.assertEqual(page.value("document.querySelectorAll('.problem[data-kind]').length"), 2)

    def test_streams_name_the_peer_with_jetstream(self) -> None:
        cluster = 'cluster {{ name: c, listen: "127.0.0.1:-1", routes: [{}] }}'
        plain = self.start(config=cluster.format(""), monitor=True)
        with browser.Browser() as page:
            page.open(f"http://127.0.0.1:{plain.monitor_port}/ui#streams")
            page.shows("#view", "No connected server of this cluster has JetStream")
            self.start("-js", "-sd", "{dir}", "-n", "keeper", config=cluster.format(f'"{cluster_url(plain)}"'))
            page.shows("#view", "JetStream runs on keeper")
            self.assertNotIn("-js", page.value("document.getElementById('view').innerText"))

    def test_says_when_the_server_is_gone(self):
        server = Server(monitor=True)
        self.addCleanup(server.kill)
        with browser.Browser() as page:
            page.open(f"http://127.0.0.1:{server.monitor_port}/ui")
            page.wait("document.getElementById('health').textContent === 'healthy'", "health")
            self.assertTrue(page.value("document.getElementById('trouble').hidden"))
            server.stop()
            page.wait("!document.getElementById('trouble').hidden", "the trouble")
            self.assertIn("does not answer", page.value("document.getElementById('trouble').textContent"))


if __name__ == "__main__":
    unittest.main()
