"""The busiest actors and accounts, in /actorz, /metrics, `troupe top --actors` and the dashboard."""

import base64
import json
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from typing import Any

from harness import Server, browser, run_binary, wait_until
from harness.client import RawClient, pub
from harness.held_threads import hung_reactors
from harness.jetstream import Asker
from harness.mqtt import MqttClient, mqtt_config, mqtt_port, publish_packet
from harness.status_case import StatusCase, metric
from harness.websocket import WebSocketCase, WebSocketClient

ACCOUNTS = """reactors: 2
accounts { SHOP { jetstream: enabled, users: [{user: shop, password: p}] }, ADS { users: [{user: ads, password: p}] } }
"""
SHOP: dict[str, Any] = {"user": "shop", "pass": "p"}
ADS: dict[str, Any] = {"user": "ads", "pass": "p"}
NOISE = pub("noise", "x") * 20_000


def busy(server: Server) -> Any:
    return server.json("/statusz?busy=1")["busy"]


def skip_messages(client: RawClient, count: int) -> None:
    """Reads messages with the payload `~`, faster than a parser could."""
    while count > 0:
        data = client.sock.recv(1 << 20)
        assert data, "the server has closed the connection"
        count -= data.count(b"~")


class Busy(StatusCase):
    def boot(self) -> Server:
        server: Server = self.start("-js", "-sd", "{dir}", config=ACCOUNTS, monitor=True)
        return server

    def row(self, server: Server, load: Callable[[], object], kind: str, name: str) -> Any:
        """Repeats the load until that actor is listed with messages."""
        def find() -> list[Any]:
            load()
            return [a for a in busy(server)["actors"] if a["kind"] == kind and name in a["name"] and a["msgs_per_second"] > 0]
        return wait_until(find, f"the {kind} {name}")[0]

    def test_a_hot_consumer_and_a_noisy_publisher_lead_200_quiet_streams(self) -> None:
        server = self.boot()
        a = Asker(self, server, **SHOP)
        for n in range(200):
            a.create(f"Q{n}", storage="memory")
            a.publish(f"Q{n}")
        a.create("JOBS", storage="memory")
        a.c.send(pub("JOBS", "~") * 2000).fence()
        # Nobody acks, so it delivers the same messages for ever.
        config = {"durable_name": "hot", "ack_policy": "explicit", "ack_wait": 1_000_000, "max_ack_pending": 2000}
        self.assertNotIn("error", a.api("CONSUMER.CREATE.JOBS.hot", {"stream_name": "JOBS", "config": config}))
        worker, noisy = self.client(server, **SHOP), self.client(server, name="noisy", **ADS)
        worker.send("SUB jobs 1\r\n").fence()

        rounds, cpu, began = 0, server.cpu_seconds(), time.monotonic()
        while (took := time.monotonic() - began) < 5:
            worker.send(pub("$JS.API.CONSUMER.MSG.NEXT.JOBS.hot", "2000", "jobs"))
            noisy.send(NOISE).fence()
            skip_messages(worker, 2000)
            rounds += 1
        cpu = server.cpu_seconds() - cpu
        seen = server.json("/actorz")["busy"]

        publisher, consumer = sorted(seen["actors"][:2], key=lambda one: one["kind"])
        self.assertEqual([consumer[key] for key in ("kind", "name", "account", "queued_msgs")], ["consumer", "JOBS > hot", "SHOP", 2000], seen)
        self.assertEqual((publisher["kind"], publisher["account"]), ("connection", "ADS"), seen)
        self.assertIn("noisy", publisher["name"])
        for one, each_round in (consumer, 2000), (publisher, 20_000):
            self.assertAlmostEqual(one["msgs_per_second"] / (rounds * each_round / took), 1, delta=0.3)
        # The event loop gets all that no actor has taken, so it would make any sum right.
        for rows in [one for one in seen["actors"] if one["kind"] != "reactor"], seen["accounts"]:
            self.assertAlmostEqual(sum(one["share"] for one in rows) / seen["share"], 1, delta=0.2)
        self.assertAlmostEqual(seen["share"] / (cpu / took), 1, delta=0.3, msg="the kernel's count")

    def test_a_stream_is_charged_within_the_turn_of_its_publisher(self) -> None:
        server = self.start("-js", "-sd", "{dir}", config="reactors: 1", monitor=True)
        a = Asker(self, server)
        a.create("noise", storage="memory", max_msgs=100)
        for _ in range(20):
            a.c.send(NOISE).fence()
        first = busy(server)["actors"][0]
        self.assertEqual((first["kind"], first["name"], first["account"]), ("stream", "noise", "$G"))
        self.assertGreater(first["msgs_per_second"], 0)

    def test_websocket_and_mqtt_connections(self) -> None:
        server = self.start(config=mqtt_config(more="websocket { host: 127.0.0.1, port: -1, no_tls: true }"), monitor=True)
        web = self.enterContext(WebSocketClient(WebSocketCase.port_of(server))).connect(name="web")
        self.row(server, lambda: web.send(NOISE), "connection", "web")
        device = MqttClient(self.enterContext(RawClient(mqtt_port(server))), 4)
        device.login("sensor")
        self.row(server, lambda: device.send(publish_packet("t", b"x") * 5000), "connection", "sensor")

    def test_links_and_shards(self) -> None:
        here = self.node(monitor=True)
        there = self.node([here], monitor=True)
        sender, receiver = self.joined(here, there)
        receiver.send("SUB far 77\r\n")
        self.reaches(sender, receiver, self.fresh("behind"))

        def load() -> None:
            sender.send(pub("far", "~") * 20_000)
            skip_messages(receiver, 20_000)
        self.row(here, load, "link", "rid:")
        for server, kind in (here, "link shard"), (there, "link shard"), (there, "shard"):
            self.assertEqual(self.row(server, load, kind, "$G")["account"], "$G")

    def test_a_long_turn_names_its_actor(self) -> None:
        server = self.start(config="reactors: 1", monitor=True)
        c = self.client(server, name="fan", echo=False)
        c.send("".join(f"SUB noise {n}\r\n" for n in range(10_000))).fence()
        c.send(pub("noise", "") * 3000).fence()
        c.fence()  # that turn has ended
        (reactor,) = (a for a in server.json("/actorz")["root"]["children"] if a["kind"] == "reactor")
        for report in reactor, server.json("/statusz"):
            self.assertIn("fan", report["longest_turn_actor"]["name"])

    def test_a_long_turn_counts_whole_beside_quiet_sockets(self) -> None:
        """A driver with two reactors polls the busy sockets first, and the others later in the same turn."""
        server = self.start(config="reactors: 2", monitor=True)
        c = self.client(server, name="fan", echo=False)
        for n in range(400):
            c.send("".join(f"SUB noise {n}_{i}\r\n" for i in range(25))).fence()
        quiet = [self.client(server) for _ in range(300)]
        for _ in range(100):
            c.fence()
        before, cpu = sum(metric(server, "troupe_reactor_busy_seconds", reactor=n) for n in "01"), server.cpu_seconds()
        with hung_reactors(server):
            c.send(pub("noise", "") * 3000)
            for one in quiet[-8:]:
                one.send("PONG\r\n")
        c.fence().fence()
        cpu = server.cpu_seconds() - cpu
        self.assertGreater(sum(metric(server, "troupe_reactor_busy_seconds", reactor=n) for n in "01") - before, cpu / 3)

    def test_the_time_of_an_account_outlasts_its_actors(self) -> None:
        server = self.boot()
        c = self.client(server, name="noisy", **ADS)
        self.row(server, lambda: c.send(NOISE).fence(), "connection", "noisy")
        before = metric(server, "troupe_account_busy_seconds", account="ADS")
        self.assertGreater(before, 0)
        c.close()
        wait_until(lambda: all("noisy" not in a["name"] for a in busy(server)["actors"]), "the end of the window", 30)
        self.assertGreaterEqual(metric(server, "troupe_account_busy_seconds", account="ADS"), before)
        self.assertGreater(sum(metric(server, "troupe_reactor_busy_seconds", reactor=n) for n in "01"), 0.99 * before)

    def test_only_the_right_to_monitor_shows_them(self) -> None:
        server = self.start(monitor=True, config="""
            identity { roles { ops { monitor: true }, app { publish: ">" } }, monitoring { login: true } }
            accounts { A { users: [{user: ops, password: p, roles: [ops]}, {user: app, password: p, roles: [app]}] } }""")

        def get(path: str, login: bytes) -> Any:
            headers = {"Authorization": "Basic " + base64.b64encode(login).decode()}
            with urllib.request.urlopen(urllib.request.Request(f"http://127.0.0.1:{server.monitor_port}{path}", headers=headers), timeout=30) as answer:
                return json.load(answer)
        for path in "/actorz", "/statusz?busy=1":
            self.assertIn("busy", get(path, b"ops:p"))
            with self.assertRaisesRegex(urllib.error.HTTPError, "403"):
                get(path, b"app:p")

    def test_top(self) -> None:
        server = self.boot()
        self.client(server, name="noisy\x1b[2J", **ADS).send(NOISE * 50).fence()
        text = run_binary("top", str(server.monitor_port), "--actors", "--count", "1", "--limit", "1").stdout.decode()
        self.assertRegex(text, r"CORE +MSGS/S +QUEUE +REACTOR +ACCOUNT +KIND +NAME\n[\d.]+% +[1-9]\d+ .* [01] +ADS +connection .*noisy.*\n\nCORE.*\n.* ADS\n")
        self.assertNotIn("\x1b", text)

    def test_the_dashboard(self) -> None:
        browser.require()
        server = self.boot()
        c = self.client(server, name="<b>noisy</b>", **ADS)
        with browser.Browser() as page:
            page.open(f"http://127.0.0.1:{server.monitor_port}/ui#actors")

            def is_shown() -> bool:
                c.send(NOISE).fence()
                return "<b>noisy</b>" in page.value("document.querySelector('tbody tr')?.innerText ?? ''")
            wait_until(is_shown, "the publisher in the first row", 60)
            page.save("busy")
            self.assertEqual(page.events, [])
