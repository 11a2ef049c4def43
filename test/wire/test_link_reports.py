"""Routes, leaf connections and gateways in the log, in /connz and in /accstatz."""

import re

from harness import RawClient, Server, hpub, pub, wait_until
from harness.cluster_case import cluster_url
from harness.gateway_case import GatewayCase
from harness.leaf_case import ACCOUNTS, LeafCase, change, leaf_port, remote, troupe_only
from harness.tls_case import CA, SERVER

HEADERS = "NATS/1.0\r\nK: v\r\n\r\n"
JWT = "eyJ0eXAiOiJKV1QifQ.eyJzdWIiOiJVIn0.c2lnbmF0dXJl"


class Links:
    """The same for each kind. `pair` returns the server that was dialed and the one that dialed."""

    kind = label = closed = interest = ""

    def talk(self, more: str = "") -> tuple[Server, Server, RawClient]:
        one, other = self.pair(ACCOUNTS + more)
        sender, receiver = self.user(other, "a"), self.user(one, "a")
        self.listen(sender, receiver, "orders.new")
        return one, other, sender

    def test_traffic_by_kind(self) -> None:
        def counts(server: Server, way: str) -> list[int]:
            row, = (row[way] for row in server.json("/accstatz")["account_statz"] if row["acc"] == "A")
            return [row["msgs"], row["bytes"], row[self.kind]["msgs"], row[self.kind]["bytes"]]

        one, other, sender = self.talk()
        for server, way in ((one, "received"), (other, "sent")):
            expected = [before + more for before, more in zip(counts(server, way), (10, 50, 10, 50), strict=True)]
            sender.send(pub("orders.new", "hello") * 10).fence()
            wait_until(lambda server=server, way=way, expected=expected: counts(server, way) == expected, f"{expected} {way}")

    def test_the_line_of_a_closed_link_names_the_peer(self) -> None:
        one, other, _ = self.talk()
        name = one.json("/varz")["server_name"]
        one.stop()
        line = rf"127.0.0.1:\d+ - {self.label}:\d+ - {self.closed} connection closed: [\w ]+ - Remote: {name}, Host: localhost:\d+\n"
        wait_until(lambda: re.search(line, other.log()), line)

    @troupe_only
    def test_trace(self) -> None:
        one, other, sender = self.talk("trace: true\n")
        sender.send(hpub("orders.new", HEADERS, "two\r\nlines " + JWT))
        payload = r'MSG_PAYLOAD: ["NATS/1.0\r\nK: v\r\n\r\ntwo\r\nlines [REDACTED]"]'
        for server, received, sent in ((one, "<<-", "->>"), (other, "->>", "<<-")):
            server.wait_log(f"{received} {payload}")
            lines = "\n".join(re.findall(rf" - {self.label}:\d+ - (.*)", server.log()))
            self.assertIn(f"{sent} [{self.interest} orders.new]", lines)
            self.assertRegex(lines, re.escape(received) + r' \[CONNECT {.*"pass":"\[REDACTED\]"')
            self.assertRegex(lines, re.escape(received) + r" \[HMSG (A )?orders.new 18 \d+\]")
            self.assertNotIn("s3cr3t", lines)


LOGIN = "authorization { user: link, password: s3cr3t-link }"


class Routes(Links, LeafCase):
    kind, label, closed, interest = "routes", "rid", "Router", "RS+ A"

    def pair(self, more: str) -> tuple[Server, Server]:
        seed = self.node(cluster=LOGIN, more=more, monitor=True)
        url = cluster_url(seed, "link:s3cr3t-link").replace("127.0.0.1", "localhost")
        return seed, self.node([url], cluster=LOGIN, more=more, monitor=True)


class Gateways(Links, GatewayCase, LeafCase):
    kind, label, closed, interest = "gateways", "gid", "Gateway", "RS+ A"

    def pair(self, more: str) -> tuple[Server, Server]:
        east = self.member("east", gateway=LOGIN, more=more)
        url = east.url("link:s3cr3t-link").replace("127.0.0.1", "localhost")
        return east, self.member("west", {"east": url}, gateway=LOGIN, more=more)


class Leafs(Links, LeafCase):
    kind, label, closed, interest = "leafs", "lid", "Leafnode", "LS+"

    def pair(self, more: str) -> tuple[Server, Server]:
        hub = self.hub("authorization { user: link, password: s3cr3t-link, account: A }", more)
        return hub, self.spoke(remote(hub, "account: A", "link:s3cr3t-link", host="localhost"), more=more)

    @troupe_only
    def test_a_trace_hides_the_token_of_a_url_and_obeys_a_reload(self) -> None:
        more = "trace: false\ntrace_headers: false\nauthorization { token: s3cr3t-token }"
        hub = self.hub(more=more)
        change(hub, "trace: false", "trace: true")
        spoke = self.spoke(remote(hub, login="s3cr3t-token"), more="trace: true")
        for server in (hub, spoke):
            server.wait_log('"user":"[REDACTED]"')
        self.linked(hub)
        change(hub, "trace_headers: false", "trace_headers: true")
        sender = self.client(spoke, headers=True)
        self.listen(sender, self.client(hub, auth_token="s3cr3t-token"), "x")
        sender.send(hpub("x", HEADERS, "private"))
        hub.wait_log(r'<<- MSG_PAYLOAD: ["NATS/1.0\r\nK: v"]')
        self.assertNotIn("private", hub.log())

    def test_connz(self) -> None:
        def rows(query: str) -> list[dict]:
            return [row for row in hub.json("/connz?" + query)["connections"] if row["kind"] == "Leafnode"]

        hub, spoke, _ = self.talk()
        self.listen(self.user(hub, "a"), self.user(spoke, "a"), "work crew")
        link, = self.linked(hub)
        row, = rows("auth=1&subs=detail")
        self.assertEqual([row[key] for key in ("cid", "name", "account", "authorized_user", "in_msgs")],
                         [link["id"], link["name"], "A", "link", link["in_msgs"]])
        self.assertIn(("work", "crew", "work crew"),
                      [(sub["subject"], sub.get("qgroup"), sub["sid"]) for sub in row["subscriptions_list_detail"]])
        self.assertEqual([len(rows(query)) for query in ("acc=A", "acc=B", f"cid={row['cid']}", "state=closed")], [1, 0, 1, 0])
        spoke.stop()
        closed, = wait_until(lambda: rows("state=closed"), "the closed connection")
        self.assertEqual((closed["cid"], closed["in_msgs"], "reason" in closed, rows("")), (row["cid"], row["in_msgs"], True, []))

    def test_a_user_beside_a_mapped_certificate_causes_a_warning(self) -> None:
        site = CA.issue("site")
        hub = self.hub(f'authorization {{ users: [{{user: "CN=site"}}] }}\ntls {{ {SERVER.config}, ca_file: "{CA.file}", verify_and_map: true }}')
        self.spoke(remote(leaf_port(hub), f'tls {{ {site.config}, ca_file: "{CA.file}" }}', "u"))
        hub.wait_log('User "u" found in connect proto, but user required from cert')
        self.linked(hub)
