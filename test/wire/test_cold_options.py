"""Who may ask for cold storage, and what such a stream reserves."""

import unittest
from typing import Any

from harness.jetstream import Asker
from harness.jetstream_accounts import AccountCase, accounts, code
from harness.reload_case import troupe_only

ON = "jetstream: enabled"
COLD = {"troupe.cold_after": "7d"}
MB = 1 << 20


def configure(asker: Asker, verb: str, name: str, metadata: dict[str, str], **more: Any) -> Any:
    return asker.api(f"STREAM.{verb}.{name}", {"name": name, "storage": "file", "metadata": metadata, **more})


@troupe_only
class Options(AccountCase):
    def assert_refused(self, answer: Any, why: str) -> None:
        self.assertEqual(code(answer), 10052, answer)
        self.assertIn(why, answer["error"]["description"])

    def assert_refuses_the_keys(self, a: Asker, why: str) -> None:
        self.assert_refused(configure(a, "CREATE", "S", COLD), why)
        a.create("S")
        self.assert_refused(configure(a, "UPDATE", "S", {"troupe.local_bytes": "1GB"}), why)
        self.assert_refused(a.api("STREAM.RESTORE.R", {"config": {"name": "R", "storage": "file", "metadata": COLD}, "state": {}}), why)

    def test_the_keys_need_the_block(self) -> None:
        self.assert_refuses_the_keys(Asker(self, self.server_with(ON)), "add the block jetstream.cold_storage")

    def test_the_keys_need_a_share(self) -> None:
        server = self.server_with(f'jetstream {{ cold_storage {{ url: "file://{self.folder()}", accounts {{ A: 1GB }} }} }}\n' + accounts(A=ON, B=ON))
        self.user(server, "A").create("S", metadata=COLD)
        self.assert_refuses_the_keys(self.user(server, "B"), "add this account to cold_storage.accounts")

    def test_a_stream_reserves_its_local_bytes(self) -> None:
        a = Asker(self, self.server_with(f'jetstream {{ max_file: 100MB, cold_storage {{ url: "file://{self.folder()}" }} }}\n'))
        self.assertIn(code(configure(a, "CREATE", "S", COLD, max_bytes=500 * MB)), (10047, 10005))
        a.create("S", max_bytes=500 * MB, metadata={"troupe.local_bytes": "60MB"})
        self.assertEqual(a.api("INFO")["reserved_storage"], 60 * MB * a.c.replicas)
        self.assertIn(code(configure(a, "CREATE", "T", {"troupe.local_bytes": "60MB"})), (10047, 10005))
        self.assertEqual(code(configure(a, "UPDATE", "S", {}, max_bytes=500 * MB)), 10047)
        self.assertIsNone(code(configure(a, "UPDATE", "S", {"troupe.local_bytes": "30MB"}, max_bytes=500 * MB)))
        a.create("T", metadata={"troupe.local_bytes": "60MB"})

    def test_an_update_cannot_make_the_stream_unfit(self) -> None:
        a = Asker(self, self.server_with(f'jetstream {{ cold_storage {{ url: "file://{self.folder()}" }} }}\n'))
        a.create("S", metadata=COLD)
        self.assert_refused(configure(a, "UPDATE", "S", {}, max_msgs_per_subject=1), "max_msgs_per_subject")
        self.assertIsNone(code(configure(a, "UPDATE", "S", {})))
        self.assert_refused(configure(a, "UPDATE", "S", {}, max_msgs_per_subject=1), "max_msgs_per_subject")


if __name__ == "__main__":
    unittest.main()
