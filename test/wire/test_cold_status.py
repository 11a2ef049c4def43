"""What the pages, the metrics, `troupe status` and the dashboard say of cold storage."""

import unittest
from typing import Any

from harness import browser, run_binary, wait_until
from harness.cold_case import ColdCase
from harness.status_case import metric, problems

NAME = "<b\"'&amp;"


class Status(ColdCase):
    def figures(self) -> Any:
        return self.node.json("/statusz")["jetstream"]["cold_storage"]

    def problem(self, kind: str) -> Any:
        found = wait_until(lambda: problems(self.node, kind), f"the problem {kind}", 30)[0]
        self.assertEqual(metric(self.node, "troupe_problems", kind=kind), 1)
        return found

    def with_three_objects(self, name: str = "S") -> Any:
        self.boot()
        self.create(name)
        self.fill(name)
        wait_until(lambda: (now := self.figures())["objects"] == 3 and now["backlog_bytes"] == now["local_bytes"], "the uploads")
        return self.figures()

    def test_all_pages_agree_with_the_stream_and_the_folder(self) -> None:
        shown = self.with_three_objects(NAME)
        self.assertEqual(shown["local_bytes"] + shown["cold_bytes"], self.c.state(NAME)["bytes"])
        self.assertEqual(shown["object_bytes"], sum(one.stat().st_size for one in self.objects()))
        self.assertTrue(0 < shown["local_bytes"] < shown["cold_bytes"] and 0 < shown["cold_messages"] < 7000, shown)
        (stream,) = self.node.json("/jsz?streams=1")["cold_storage"]["streams"]
        for key, family in {"local_bytes": "local_bytes", "cold_bytes": "cold_bytes", "cold_messages": "cold_messages",
                            "object_bytes": "cold_object_bytes", "backlog_bytes": "cold_backlog_bytes"}.items():
            self.assertEqual((stream[key], metric(self.node, "troupe_stream_" + family, stream=NAME)), (shown[key], shown[key]))
        self.assertEqual(self.node.json("/jsz?streams=1&acc=other")["cold_storage"]["streams"], [])
        self.assertGreater(metric(self.node, "troupe_cold_transferred_bytes", kind="put"), shown["object_bytes"])
        self.assertIn(f"MiB in file://{self.cold};", run_binary("status", f"127.0.0.1:{self.node.monitor_port}").stdout.decode())
        self.assertEqual(self.node.json("/statusz")["problems"], [])

    def test_a_missing_object_is_a_problem_until_it_is_read(self) -> None:
        self.with_three_objects()
        first, second, _ = self.objects()
        away = first.rename(self.cold.parent / "away")
        self.assertEqual(self.c.api("STREAM.MSG.GET.S", {"seq": 1})["error"]["err_code"], 10051)
        found = self.problem("cold_object_bad")
        self.assertEqual((found["severity"], found["stream"]), ("critical", "S"))
        self.assertIn(f"sequences 1 to {int(second.name.split('-')[0]) - 1} are in {first.parent.name}/{first.name}", found["reason"])
        away.rename(first)
        wait_until(lambda: "message" in self.c.api("STREAM.MSG.GET.S", {"seq": 1}), "the message")
        wait_until(lambda: not problems(self.node, "cold_object_bad"), "the end of the problem")

    def test_a_failing_store_is_a_problem_with_the_backlog(self) -> None:
        self.with_three_objects()
        prefix = self.objects()[0].parent
        prefix.rename(prefix.with_name("away"))
        prefix.touch()
        self.fill(first=7001, last=10_000)
        wait_until(lambda: any("MiB wait for their upload" in p["reason"] for p in problems(self.node, "cold_store_failed")), "the problem")
        self.assertGreater(metric(self.node, "troupe_cold_failures"), 0)

    def test_a_used_up_share_is_a_problem(self) -> None:
        self.boot('accounts { "$G": 1MB }')
        self.create()
        self.fill()
        self.assertIn("cold_storage.accounts", self.problem("cold_upload_blocked")["reason"])

    def test_an_unmounted_share_is_a_problem(self) -> None:
        self.with_three_objects()
        self.node.kill()
        self.cold.rename(self.cold.with_name("away"))
        self.boot()
        self.assertIn("is mounted", self.problem("cold_claim")["reason"])

    def test_the_dashboard(self) -> None:
        browser.require()
        self.cold = self.cold.with_name("<b>cold")
        shown = self.with_three_objects(NAME)
        with browser.Browser() as page:
            page.open(f"http://127.0.0.1:{self.node.monitor_port}/ui")
            page.shows("#cold", f"file://{self.cold}", f"{shown['cold_messages']:,} messages", "Waits for its upload")
            page.follow("Streams")
            page.follow(NAME)
            page.shows("main", "Stream " + NAME)
            page.shows("#cold", f"{shown['cold_messages']:,} messages", "3 with")
            self.assertEqual(page.value("document.querySelectorAll('main img, #cold b').length"), 0)
            page.save("cold")


if __name__ == "__main__":
    unittest.main()
