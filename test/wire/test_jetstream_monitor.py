"""Streams and consumers on the monitoring pages and in the system account."""

import json
import unittest
from typing import Any

from harness import Server, openmetrics, pub
from harness.bulk import BulkClient
from harness.jetstream import Asker
from harness.jetstream_accounts import AccountCase, accounts
from harness.peer import recent_go_server
from harness.reload_case import troupe_only

CONFIG = ('server_name: one\njetstream { max_mem: 1M, max_file: 2M, domain: hub, sync_interval: "1m", limits { max_ack_pending: 99 } }\n'
          + accounts(A="jetstream: enabled", B="jetstream { max_mem: 5000, max_file: 6000 }", PLAIN=""))
# Times, identities, and what only concerns replicas.
UNEQUAL = {"now", "server_id", "store_dir", "created", "ts", "first_ts", "last_ts", "last_active", "compress_ok", "metadata", "inflight"}


def comparable(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: comparable(one) for key, one in value.items() if key not in UNEQUAL}
    return [comparable(one) for one in value] if isinstance(value, list) else value


class Pages(AccountCase):
    def filled(self, binary: str | None = None) -> Server:
        server = self.server_with(CONFIG, binary=binary)
        a = self.user(server, "A")
        a.create("S", max_bytes=1000)
        self.user(server, "B").create('M"', storage="memory")
        for _ in range(3):
            a.publish("S", "hello")
        a.api("CONSUMER.DURABLE.CREATE.S.c", {"stream_name": "S", "config": {"durable_name": "c", "ack_policy": "explicit"}})
        a.c.send(pub("$JS.API.CONSUMER.MSG.NEXT.S.c", "1", "_INBOX.a.pull")).read_op()
        a.api("STREAM.INFO.X")
        return server

    def test_jsz_has_each_of_many_consumers(self) -> None:
        server = Server("-js", "-sd", "{dir}/store", monitor=True)
        self.addCleanup(server.kill)
        Asker(self, server).create("S")
        names = [f"c{n:03}" for n in range(600)]
        many = BulkClient(server)
        self.addCleanup(many.c.close)
        many.add_consumers("S", {name: {} for name in names})
        (stream,) = server.json("/jsz?consumers=true")["account_details"][0]["stream_detail"]
        self.assertEqual([one["name"] for one in stream["consumer_detail"]], names)

    def test_jsz_varz_and_accountz(self) -> None:
        server = self.filled()
        page = server.json("/jsz")
        self.assertEqual([page[key] for key in ("accounts", "streams", "consumers", "messages", "storage", "reserved_storage")],
                         [2, 2, 1, 3, 108, 1000])
        for query, names in [("", ""), ("accounts=1", "AB"), ("streams=1&offset=1", "B"), ("accounts=1&limit=1&offset=-5", "A"),
                             ("acc=B", "B"), ("acc=PLAIN&streams=1", ""), ("accounts=1&offset=9", "")]:
            self.assertEqual([one["id"] for one in server.json("/jsz?" + query).get("account_details", [])], list(names), query)
        for with_config in (0, 1):
            (stream,) = server.json(f"/jsz?acc=A&consumers=1&config={with_config}")["account_details"][0]["stream_detail"]
            (consumer,) = stream["consumer_detail"]
            self.assertEqual(("config" in stream, "config" in consumer, consumer["num_pending"]), (with_config, with_config, 2))
        block = server.json("/varz")["jetstream"]
        self.assertEqual((block["config"], block["stats"]["api"]["errors"], block["limits"]["max_ack_pending"]), (page["config"], 1, 99))
        self.assertEqual([server.json("/accountz?acc=" + name)["account_detail"]["jetstream_enabled"] for name in ("A", "PLAIN")],
                         [True, False])
        for query, status in [("A&stream=S&consumer=c", 200), ("A&stream=S&consumer=x", 404), ("B&stream=S", 404), ("X", 404)]:
            self.assertEqual(server.http("/healthz?account=" + query)[0], status, query)

    def test_store_dir_is_the_folder_below_the_configured_one(self) -> None:
        store = self.folder()
        server = self.server_with(CONFIG, store)
        shown = server.json("/jsz")["config"]["store_dir"]
        self.assertRegex(shown, f"^{store}/(troupe|jetstream)$")
        server.wait_log(f'Store Directory: "{shown}"')

    def test_system_account(self) -> None:
        system = self.user(self.filled(), "SYS")
        stats = system.publish("$SYS.REQ.SERVER.PING", {"domain": "hub"})
        self.assertEqual((stats["server"]["jetstream"], stats["statsz"]["jetstream"]["stats"]["storage"]), (True, 108))
        self.assertEqual(system.publish("$SYS.REQ.SERVER.PING.JSZ", {"leader_only": True})["data"]["messages"], 3)
        detail = system.publish("$SYS.REQ.ACCOUNT.A.JSZ", {"streams": True, "account": "B"})["data"]
        self.assertEqual([stream["name"] for stream in detail["stream_detail"]], ["S"])
        for name, why in [("PLAIN", "not jetstream enabled"), ("X", "not found")]:
            self.assertEqual(system.publish(f"$SYS.REQ.ACCOUNT.{name}.JSZ")["error"]["description"], f'account "{name}" {why}')

    @unittest.skipUnless(recent_go_server(), "no recent nats-server")
    def test_as_nats_server(self) -> None:
        self.maxDiff = None
        servers = self.filled(), self.filled(recent_go_server())
        for path in ("/jsz", "/jsz?accounts=1&raft=1", "/jsz?consumers=1&direct-consumers=1&stream-leader-only=1",
                     "/jsz?acc=A&consumers=1&config=1", "/healthz?account=X", "/healthz?account=A&stream=X&details=1",
                     "/healthz?account=A&stream=S&consumer=x"):
            with self.subTest(path):
                self.assertEqual(*(comparable(json.loads(server.http(path)[2])) for server in servers))
        self.assertEqual(*(comparable(server.json("/varz")["jetstream"]) for server in servers))
        self.assertEqual(*(self.user(server, "A").api("INFO") for server in servers))

    @troupe_only
    def test_metrics_and_actors(self) -> None:
        server = self.filled()
        families = openmetrics.parse(server.http("/metrics")[2].decode())
        self.assertEqual(families["troupe_stream_messages"]["samples"],
                         {(("account", "A"), ("stream", "S")): 3, (("account", "B"), ("stream", 'M"')): 0})
        for name, value in [("pending_messages", 2), ("ack_pending_messages", 1), ("delivered_sequence", 1)]:
            self.assertEqual(list(families["troupe_consumer_" + name]["samples"].values()), [value])
        (manager,) = [one for one in server.json("/actorz")["root"]["children"] if one["kind"] == "jetstream"]
        self.assertEqual([(s["name"], s["state"], [c["name"] for c in s.get("children", [])]) for s in manager["children"]],
                         [("A > S", "running", ["c"]), ('B > M"', "running", [])])


if __name__ == "__main__":
    unittest.main()
