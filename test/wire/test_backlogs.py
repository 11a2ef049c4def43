"""/backlogz and /leaderz: each JetStream server shows the consumers of all. No system account is configured."""

import select
import signal
import socket
import unittest
from typing import Any

from harness import Server, wait_until
from harness.jetstream_cluster import Node
from harness.reload_case import troupe_only
from harness.replica_case import ON, ReplicaCase


def await_backlogs(node: Node, *expected: tuple[str, int, str]) -> None:
    def is_shown() -> bool:
        page = node.server.json("/backlogz")
        rows = tuple((c["stream_name"], c["num_pending"], c["server"]) for c in page["consumers"])
        return bool(page["complete"]) and rows == expected and page["total"] == len(expected)

    wait_until(is_shown, f"{expected} on {node}")


def report(server: Server, query: str) -> Any:
    wait_until(lambda: server.http(f"/leaderz?{query}")[0] == 200, query)
    return wait_until(lambda: server.json(f"/leaderz?{query}").get("report"), f"a report of {query}")


@troupe_only
class Backlogs(ReplicaCase):
    def fill(self, stream: str, replicas: int, keys: str, **consumer: Any) -> Node:
        leader = self.stream(stream, replicas)
        self.at(leader).consumer("C", stream, **consumer)
        for key in keys:
            self.at(leader).store(f"{stream.lower()}.{key}")
        return leader

    def test_a_lone_server_without_a_system_account(self) -> None:
        (node,) = self.plan([ON + "no_system_account: true\n"])
        node.cluster = ""
        node.start()
        a = self.at(node)
        a.create("S", subjects=["s.>"])
        a.consumer()
        a.store("s.a")
        await_backlogs(node, ("S", 1, node.name))
        self.assertEqual([node.server.json(f"/backlogz?{query}")["total"] for query in ("search=c", "search=x", "acc=B", "stream=T")], [1, 0, 0, 0])
        self.assertEqual(report(node.server, "stream=S")["stream"]["state"]["messages"], 1)
        for path, status in (("leaderz", 400), ("leaderz?stream=T", 404), ("leaderz?stream=S&consumer=X", 404),
                             ("backlogz?limit=x", 400), ("backlogz?search=" + "x" * 2000, 400)):
            self.assertEqual(node.server.http("/" + path)[0], status, path[:40])

    def test_each_node_lists_all_and_names_what_a_dead_one_hides(self) -> None:
        nodes = self.form()
        owner = self.fill("ONE", 1, "abc")
        self.fill("S", 3, "ab")
        self.lead(owner)
        for node in nodes:
            await_backlogs(node, ("ONE", 3, owner.name), ("S", 2, owner.name))
        self.assertEqual(sum(node.server.http("/metrics")[2].count(b"\ntroupe_consumer_pending_messages{") for node in nodes), 2)

        viewer = self.others(owner)[0].server
        wait_until(lambda: [s.get("consumers") for s in viewer.json("/streamz")["streams"]] == [1, 1], "the directory")
        owner.server.signal(signal.SIGSTOP)
        wait_until(lambda: not viewer.json("/backlogz?search=unasked")["complete"], "a page without the frozen server")
        self.kill(owner)

        def is_settled() -> bool:
            page = viewer.json("/backlogz")
            return (page["missing"] == [{"account": "$G", "stream": "ONE", "server": owner.name, "consumers": 1}]
                    and [(c["stream_name"], c["num_pending"]) for c in page["consumers"]] == [("S", 2)]
                    and {"name": owner.name, "state": "down"} in page["servers"] and not page["complete"])

        wait_until(is_settled, "the figures of the new leader")
        self.assertEqual(viewer.json("/leaderz?stream=ONE"), {"server": {"name": owner.name, "state": "down"}})

    def test_a_node_without_jetstream_asks_one_that_has_it(self) -> None:
        *members, plain = self.plan([ON] * 3 + [""])
        for node in members:
            node.routes = members
        self.cluster.start(*members)
        owner = self.fill("S", 1, "ab")
        plain.start()
        await_backlogs(plain, ("S", 2, owner.name))
        self.assertEqual(report(plain.server, "stream=S&consumer=C")["consumer"]["num_pending"], 2)
        wait_until(lambda: plain.server.http("/leaderz?stream=T")[0] == 404, "no such stream")
        for node in self.others(owner, plain):  # a stream that is listed without consumers is not missed
            wait_until(lambda n=node: [s.get("consumers") for s in n.server.json("/streamz")["streams"]] == [1], "the directory")
        owner.kill()
        wait_until(lambda: [s["stream"] for s in plain.server.json("/backlogz")["missing"]] == ["S"], "the missing stream")
        for node in members:
            node.kill()
        wait_until(lambda: not plain.server.json("/backlogz")["servers"], "no relay")
        self.assertFalse(plain.server.json("/backlogz")["complete"])

    def test_health_is_answered_while_a_page_waits_for_frozen_relays(self) -> None:
        *members, plain = self.plan([ON] * 3 + [""])
        for node in members:
            node.routes = members
        self.cluster.start(*members)
        plain.start()
        viewer = plain.server
        wait_until(lambda: len(viewer.json("/statusz").get("jetstream_peers", [])) == 3, "three relays")
        wait_until(lambda: sum("dashboard" in p for p in viewer.json("/statusz?peers=1")["peers"]) == 3, "their answers in the system account")
        for node in members:
            node.server.signal(signal.SIGSTOP)
            self.addCleanup(node.kill)
        waiting = []
        for path in ("/backlogz", "/leaderz?stream=S"):
            page = socket.create_connection((viewer.host, viewer.monitor_port), timeout=30)
            self.addCleanup(page.close)
            page.sendall(f"GET {path} HTTP/1.0\r\n\r\n".encode())
            waiting.append(page)
        wait_until(lambda: {"/backlogz", "/leaderz"} <= set(viewer.json("/varz")["http_req_stats"]), "both requests")
        self.assertEqual(viewer.http("/healthz")[0], 200)
        self.assertEqual(select.select(waiting, [], [], 0)[0], [], "the probe has waited for a page")
        for page in waiting:
            self.assertIn(b" 200 OK", page.recv(4096))

    def test_the_pages_are_private_behind_a_login(self) -> None:
        (node,) = self.plan([ON + 'accounts { SYS { users: [{user: s, password: p}] } }\nsystem_account: SYS\n'
                             'identity { monitoring { login: true, open_to: ["127.0.0.0/8"] } }'])
        node.cluster = ""
        node.start()
        status, headers, _ = node.server.http("/backlogz")
        self.assertEqual((status, headers.get("Cache-Control"), headers.get("Access-Control-Allow-Origin")), (200, "no-store", None))

    def test_a_relay_keeps_its_login(self) -> None:
        users = "accounts { A { users: [{user: a, password: p}] }, SYS { users: [{user: s, password: p}] } }\nsystem_account: SYS\n"
        keeper, plain = self.plan([ON + users + "identity { monitoring { login: true } }", users])
        keeper.start()
        plain.start()
        wait_until(lambda: plain.server.json("/backlogz")["servers"] == [{"name": keeper.name, "state": "login required"}], "the refusal")

    def test_letters_keys_and_the_link_on_a_node_without_a_replica(self) -> None:
        self.form()
        owner = self.fill("S", 1, "aaab", metadata={"troupe.dead_letter": "dead.s", "troupe.order_by": "2"})
        self.at(owner).ask(self.reader(owner).drain()[1].reply, "+TERM")
        viewer = self.others(owner)[0].server
        (row,) = wait_until(lambda: [c for c in viewer.json("/backlogz")["consumers"] if c.get("trouble") == "dead_letters"], "the mark")
        self.assertEqual([row[f] for f in ("dead_letter", "waiting_letters", "held_keys", "held_messages")], ["dead.s", 1, 1, 2])
        page = report(viewer, "stream=S&consumer=C")
        self.assertEqual(page["keys"], [{"key": "*.a", "waiting": 2, "seq": 1, "deliveries": 1}])
        self.assertEqual(page["waiting_letters"], 1)
        self.assertIn("1 letter for dead.s", page["problems"][0]["reason"])
        self.assertEqual(report(viewer, "stream=S")["stream"]["config"]["subjects"], ["s.>"])
        self.assertEqual(viewer.http("/consumerz?stream=S&name=C")[0], 404)
        url = f"http://127.0.0.1:{owner.server.monitor_port}/ui"
        wait_until(lambda: url in [p.get("dashboard") for p in viewer.json("/statusz?peers=1")["peers"]], "the link")


if __name__ == "__main__":
    unittest.main()
