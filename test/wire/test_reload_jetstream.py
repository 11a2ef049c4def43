"""Reloads of JetStream's options, under traffic."""

import signal
import socket
import unittest
from typing import Any

from harness import Server, pub, wait_until
from harness.commands import command
from harness.jetstream import Asker
from harness.jetstream_accounts import AccountCase, accounts, code, next_json
from harness.reload_case import IS_TROUPE, ReloadOptionCase, option_rows, troupe_only
from harness.three_nodes import is_replicated

ON = "jetstream: enabled\n"
REFUSED = "config reload not supported for "
IN_A = "no_auth_user: A\n"
KEY_OPTIONS = ("access_key", "secret_key", "session_token")


class StreamReload(ReloadOptionCase, AccountCase):
    block: str | None = None
    start = ReloadOptionCase.start

    def switch(self, on: str, off: str) -> None:
        with self.running(off, "-sd", self.folder()) as t:
            a = Asker(self, t.server)
            t.reload(on)
            a.create("S")
            a.create("M", storage="memory")
            a.publish("S", "kept")
            t.reload(off)
            self.assertTrue(a.ask("S")[0].startswith(b"NATS/1.0 503"))
            t.reload(on)
            self.assertEqual(a.api("STREAM.NAMES")["streams"], ["S"])
            self.assertEqual(a.publish("S", "more")["seq"], 2)

    def needs_a_restart(self, line: str) -> None:
        with self.running(ON, "-sd", self.folder()) as t:
            t.refused(f"jetstream {{ {line} }}\n", REFUSED)

    def keeps_cold_storage(self, block: str, option: str, value: str) -> None:
        """A change of this option is refused. The store's port is bound, and takes no connection."""
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        endpoint = f"http://127.0.0.1:{closed.getsockname()[1]}"

        def config(changes: dict[str, str]) -> str:
            keys = {"access_key": "a", "secret_key": "s"} if option in KEY_OPTIONS else {"source": "web_identity", "role_arn": "r", "token_file": "t"}
            blocks = {"cold_storage": {"url": '"s3://cold"', "endpoint": f'"{endpoint}"'}, "cold_credentials": keys}
            blocks[block] |= changes
            if changes.get("source"):
                blocks[block] = {**changes, "endpoint": f'"{endpoint}"'}
            text = {name: ", ".join(f"{key}: {given}" for key, given in one.items()) for name, one in blocks.items()}
            credentials = "" if "credentials" in changes else f", credentials {{ {text['cold_credentials']} }}"
            return f"jetstream {{ cold_storage {{ {text['cold_storage']}{credentials} }} }}\n"

        with self.running(config({}), "-sd", self.folder()) as t:
            t.reload(config({}) + "max_payload: 2MB\n")
            t.refused(config({option: value.replace("ENDPOINT", endpoint)}), REFUSED + "jetstream cold_storage")

    def grows(self, option: str, storage: str) -> None:
        with self.running(f"jetstream {{ {option}: 1000 }}\n", "-sd", self.folder()) as t:
            a = Asker(self, t.server)
            self.assertIn(code(a.api("STREAM.CREATE.S", {"name": "S", "storage": storage, "max_bytes": 1500})), (10028, 10047))
            t.refused(f"jetstream {{ {option}: 999 }}\n", REFUSED + "decreasing")
            t.reload(f"jetstream {{ {option}: 2000 }}\n")
            a.create("S", storage=storage, max_bytes=1500)

    def limits(self, before: str, after: str, stream: dict[str, Any] | None, consumer: dict[str, Any] | None) -> None:
        """An asset that was allowed before the reload is refused after it."""
        with self.running(before, "-sd", self.folder()) as t:
            a = Asker(self, t.server)
            a.create("S")

            def create(name: str) -> int | None:
                if consumer is None:
                    return code(a.api(f"STREAM.CREATE.{name}", {"name": name, "storage": "file", **(stream or {})}))
                config = {"durable_name": name, "ack_policy": "explicit", **consumer}
                return code(a.api(f"CONSUMER.CREATE.S.{name}", {"stream_name": "S", "config": config}))

            self.assertIsNone(create("before"))
            t.reload(after)
            self.assertIsNotNone(create("after"))

    def account_limit(self, line: str, stream: Any = None, consumer: Any = None) -> None:
        self.limits(ON + IN_A + accounts(A=ON), ON + IN_A + accounts(A=f"jetstream {{ {line} }}"), stream, consumer)

    def server_limit(self, line: str, stream: Any = None, consumer: Any = None) -> None:
        self.limits(ON, f"jetstream {{ limits {{ {line} }} }}\n", stream, consumer)

    def moves_only_while_off(self, pattern: str) -> None:
        with self.running(pattern % self.folder()) as t:
            Asker(self, t.server).create("S")
            t.refused(pattern % self.folder(), REFUSED + "jetstream storage directory")
            t.reload("")
            t.refused(pattern % t.server.write("no-folder", ""), "JetStream: ")
            t.reload(pattern % self.folder())
            self.assertEqual(Asker(self, t.server).api("INFO")["streams"], 0)

    def migrates(self) -> None:
        with self.running(ON, "-sd", self.folder()) as t:
            t.reload("jetstream { migrate: true }\n")  # test_migrate.py switches it in a cluster
            Asker(self, t.server).create("S")

    def spreads(self) -> None:
        with self.running(ON, "-sd", self.folder()) as t:
            t.reload('jetstream { leader_spread_delay: "0s" }\n')  # test_replicas_leaders.py switches it in a cluster

    def catches_up(self) -> None:
        with self.running(ON, "-sd", self.folder()) as t:
            t.reload("jetstream { max_outstanding_catchup: 1M }\n")  # test_replicas_routes.py changes it in a cluster
            t.reload(ON)

    def default_domain(self) -> None:
        with self.running(IN_A + accounts(A="")) as t:
            c = self.listener(t.server, "A", "$JS.>")
            t.reload(IN_A + accounts(A="") + "default_js_domain { A: hub }\n")
            self.assertEqual(next_json(c.send(pub("$JS.API.INFO", "1"))), ("$JS.hub.API.INFO", 1))


@troupe_only
class LoadTime(AccountCase):
    def test_it_changes_only_when_the_new_limits_hold(self) -> None:
        limit = "jetstream { limits { default_max_consumers: %d } }\n"
        server = self.enterContext(Server("--allow_actor_failures", "-sd", self.folder(), config=limit % 1, monitor=True))
        a = Asker(self, server)
        a.create("S")

        def create(name: str) -> int | None:
            return code(a.api(f"CONSUMER.CREATE.S.{name}", {"stream_name": "S", "config": {"durable_name": name}}))

        self.assertEqual((create("first"), create("second")), (None, 10026))
        before = server.json("/varz")
        command(server, "fail", "lane", "--name", "manager", "--hang")
        try:
            server.write("server.conf", limit % 2)
            server.signal(signal.SIGHUP)
            during = wait_until(lambda: (page := server.json("/varz"))["config_digest"] != before["config_digest"] and page, "the reload")
            self.assertEqual(during["config_load_time"], before["config_load_time"])
        finally:
            command(server, "fail", "lane", "--name", "manager", "--release")
        wait_until(lambda: server.json("/varz")["config_load_time"] != before["config_load_time"], "the new load time")
        self.assertIsNone(create("second"))


R = StreamReload
MEMORY, SIZED = {"storage": "memory", "max_bytes": 2000}, {"max_bytes": 2000}
WINDOW = (R.server_limit, 'duplicate_window: "1s"', {"duplicate_window": 2 * 10**9})
FIXED = {"scrub_interval": '"1h"', "index_cache": "1M", "extension_hint": "no_extend", "request_size_factor": "2",
         "strict": "false", "sync_interval": '"1s"', "domain": "hub", "max_buffered_size": "1M", "max_buffered_msgs": "5",
         "request_queue_limit": "5", "info_queue_limit": "5", "key": "new-store-key", "prev_key": "old-store-key", "cipher": "aes",
         "cold_storage": '{ url: "file:///nowhere" }'}
COLD = {"cold_storage": {"url": '"s3://other"', "region": "eu-1", "endpoint": '"http://127.0.0.1:0"', "tls": "{ insecure: true }",
                         "credentials": "{ access_key: a, secret_key: s }", "key": "new-cold-key", "prev_key": "old-cold-key",
                         "accounts": '{ "*": 1GB }', "memory": "32MB", "delete_after": '"5h"', "read_only": "true"},
        "cold_credentials": {"source": "container", "role_arn": "x", "token_file": "x", "endpoint": '"ENDPOINT/sts"',
                             **dict.fromkeys(KEY_OPTIONS, "x")}}
BATCH = {"max_inflight_per_stream": "5", "max_inflight_total": "5", "max_msgs": "5", "timeout": '"1s"'}
# By block and option: the check and its arguments.
CASES: dict[str, dict[str, tuple[Any, ...]]] = {
    "": {"jetstream": (R.switch, ON, ""), "store_dir": (R.moves_only_while_off, ON + 'store_dir: "%s"\n'),
         "default_js_domain": (R.default_domain,)},
    "account": {"jetstream": (R.switch, ON + IN_A + accounts(A=ON), ON + IN_A + accounts(A=""))},
    "jetstream": {"enabled": (R.switch, "jetstream { enabled: true }\n", "jetstream { enabled: false }\n"),
                  "store_dir": (R.moves_only_while_off, 'jetstream { store_dir: "%s" }\n'), "limits": WINDOW, "migrate": (R.migrates,),
                  "leader_spread_delay": (R.spreads,), "max_outstanding_catchup": (R.catches_up,),
                  "max_memory_store": (R.grows, "max_mem", "memory"), "max_file_store": (R.grows, "max_file", "file"),
                  **{option: (R.needs_a_restart, f"{option}: {value}") for option, value in FIXED.items()}},
    "jetstream_limits": {"duplicate_window": WINDOW, "batch": (R.needs_a_restart, "limits { batch { max_msgs: 9 } }"),
                         "max_ack_pending": (R.server_limit, "max_ack_pending: 5", None, {"max_ack_pending": 6}),
                         "max_request_batch": (R.server_limit, "max_request_batch: 5", None, {"max_batch": 6}),
                         "default_max_consumers": (R.server_limit, "default_max_consumers: 1", None, {})},
    **{block: {option: (R.keeps_cold_storage, block, option, value) for option, value in one.items()} for block, one in COLD.items()},
    "jetstream_batch": {option: (R.needs_a_restart, f"limits {{ batch {{ {option}: {value} }} }}") for option, value in BATCH.items()},
    "account_jetstream": {"max_memory": (R.account_limit, "max_mem: 3000", MEMORY),
                          "max_store": (R.account_limit, "max_file: 3000", SIZED),
                          "max_streams": (R.account_limit, "max_streams: 2"),
                          "max_bytes_required": (R.account_limit, "max_bytes_required: true"),
                          "mem_max_stream_bytes": (R.account_limit, "mem_max_stream_bytes: 1000", MEMORY),
                          "disk_max_stream_bytes": (R.account_limit, "disk_max_stream_bytes: 1000", SIZED),
                          "max_consumers": (R.account_limit, "max_consumers: 1", None, {}),
                          "max_ack_pending": (R.account_limit, "max_ack_pending: 5", None, {"max_ack_pending": 6})},
}
ROWS = option_rows() if IS_TROUPE else {}


def cases_for(name: str, block: str) -> type:
    tests = {f"test_{option}": lambda self, case=case: case[0](self, *case[1:])
             for option, case in CASES[block].items() if ROWS and ROWS[block, option][1] == "works"}
    return troupe_only(type(name, (StreamReload,), {"block": block, "__module__": __name__, **tests}))


Top = cases_for("Top", "")
Account = cases_for("Account", "account")
Block = cases_for("Block", "jetstream")
Limits = cases_for("Limits", "jetstream_limits")
Batch = cases_for("Batch", "jetstream_batch")
Cold = cases_for("Cold", "cold_storage")
ColdCredentials = cases_for("ColdCredentials", "cold_credentials")
AccountLimits = cases_for("AccountLimits", "account_jetstream")


class RemovedAccount(AccountCase):
    @troupe_only
    def test_its_streams_return_with_it(self) -> None:
        server = self.server_with(ON + accounts(A=ON, B=ON))
        self.user(server, "A").create("S")
        server.reload(ON + accounts(B=ON))
        server.wait_log("1 stored streams of account A stay closed")
        self.assertEqual(server.json("/jsz")["streams"], 0)

        def closed() -> list[str]:
            return [one["account"] for one in server.json("/statusz")["problems"] if one["kind"] == "streams_closed"]

        wait_until(lambda: closed() == ["A"], "the problem")
        server.reload(ON + accounts(A=ON, B=ON))
        wait_until(lambda: not closed(), "the end of the problem")
        a = self.user(server, "A")
        if is_replicated():
            wait_until(lambda: a.api("STREAM.INFO.S").get("cluster", {}).get("leader"), "the election")
        self.assertEqual(a.publish("S", "x")["seq"], 1)


if __name__ == "__main__":
    unittest.main()
