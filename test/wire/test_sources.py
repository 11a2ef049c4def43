"""Copies on their second day: the origin is rewound, a source is edited or renamed, the copy is full."""

import os

from harness import pub, wait_until
from harness.edges import Edge, EdgeCase, numbered
from harness.peer import recent_go_server
from harness.reload_case import troupe_only
from harness.status_case import problems


@troupe_only
class OfTroupe(EdgeCase):
    def rewind(self, retention: str, new: int, **copy: object) -> None:
        """The edge loses 5 of 8 messages, and stores new ones before it returns to a hub that has restarted."""
        self.at(self.edge).create("Q", subjects=["q.*"], retention=retention)
        self.declare("CREATE", **copy)
        self.send(numbered("old", 3))
        self.await_copies(numbered("old", 3))
        if retention != "limits":
            self.await_empty_origin()
        self.edge.stop()  # nats-server has written all by then
        self.edge.start()
        self.edge.take_image()
        self.send(numbered("lost", 5))
        wait_until(self.has_eight, "the copies")
        self.hub.stop()
        self.edge.restart(self.edge.offline, rewinds=True)
        self.send(numbered("new", new))
        self.hub.start()
        self.edge.stop()
        self.edge.restart(self.edge.online)

    def has_eight(self) -> bool:
        return bool(self.state(self.at(self.hub), "ALL")["messages"] == 8)

    def check_source(self, retention: str, new: int) -> None:
        self.rewind(retention, new, sources=[self.origin()])
        self.await_copies(numbered("old", 3) + numbered("lost", 5) + numbered("new", new))
        problem = wait_until(lambda: problems(self.hub.server, "origin_rewound"), "the problem")[0]
        self.assertEqual((problem["stream"], problem["count"]), ("ALL", 1))
        self.assertIn("had come to sequence 8, and goes on behind 3", self.hub.server.log())

    def test_a_source_copies_what_a_rewound_origin_has_stored_past_its_position(self) -> None:
        self.check_source("limits", 7)

    def test_a_rewound_work_queue_loses_no_job(self) -> None:
        self.check_source("workqueue", 2)
        self.await_empty_origin()

    def test_a_mirror_stops_until_its_rewound_origin_is_purged(self) -> None:
        self.rewind("limits", 7, mirror=self.origin())
        wait_until(lambda: "rewound" in str(self.at(self.hub).api("STREAM.INFO.ALL")["mirror"].get("error")), "the mirror's error")
        self.assertTrue(self.has_eight())
        self.at(self.edge).api("STREAM.PURGE.Q", {"seq": 9})
        self.await_copies(numbered("old", 3) + numbered("lost", 5) + numbered("new", 7)[5:])

    def test_a_mirror_that_fills_again_is_no_rewound_origin(self) -> None:
        if self.edge_binary:
            self.skipTest("nats-server does not tell that its stream is such a mirror")
        far = Edge("far", self.folder(), [self.leaf_port])
        self.addCleanup(far.kill)
        far.start()
        self.at(far).create("F", subjects=["f"])
        self.at(self.edge).create("Q", mirror={"name": "F", "external": {"api": "$JS.far.API"}})
        self.declare("CREATE", sources=[self.origin()])
        self.edge.take_image()
        for body in numbered("old", 3):
            self.at(far).publish("f", body)
        self.await_copies(numbered("old", 3))
        far.stop()
        self.hub.stop()
        self.edge.restart(self.edge.online, rewinds=True)
        self.hub.start()
        wait_until(lambda: "mirror that is behind" in str(self.at(self.hub).api("STREAM.INFO.ALL")["sources"]), "the source's error")
        far.start()
        self.at(far).publish("f", b"new")
        self.await_copies(numbered("old", 3) + [b"new"])
        self.assertEqual(problems(self.hub.server, "origin_rewound"), [])

    def test_an_edit_repeats_no_job_and_loses_none(self) -> None:
        self.at(self.edge).create("Q", subjects=["q.*"], retention="workqueue")
        self.declare("CREATE", sources=[self.origin(filter_subject="q.a")])
        self.send([b"done"])
        self.await_copies([b"done"])
        self.at(self.hub).api("STREAM.PURGE.ALL")
        self.declare("UPDATE", sources=[self.origin(filter_subject="q.*")])
        self.restart_hub()
        self.send([b"b"], "q.b")
        self.send([b"a"])
        self.await_copies([b"b", b"a"])
        self.await_empty_origin()

    def test_an_edit_that_renames_the_consumer_leaves_no_copied_job_in_the_queue(self) -> None:
        if self.edge_binary:
            self.skipTest("nats-server starts the new consumer at the last copy")
        other = {"name": "Q", "external": {"api": "$JS.other.API"}}
        self.at(self.edge).create("Q", subjects=["q.*"], retention="workqueue")
        self.declare("CREATE", sources=[self.origin(filter_subject="q.a"), other], max_msgs=3, discard="new")
        self.send(numbered("job", 4))  # the last one holds the confirmation back
        self.await_copies(numbered("job", 3))
        self.declare("UPDATE", sources=[self.origin(filter_subject="q.*"), other])
        self.await_copies(numbered("job", 4))
        self.await_empty_origin()

    def test_a_full_copy_fetches_each_message_once(self) -> None:
        self.at(self.edge).create("Q", subjects=["q.*"])
        self.at(self.edge).c.send(b"".join(pub("q.a", os.urandom(20_000)) for _ in range(399)))
        self.send([b"last"])
        self.declare("CREATE", sources=[self.origin()], max_msgs=10, discard="new")
        problem = wait_until(lambda: problems(self.hub.server, "source_blocked"), "the problem")[0]
        self.assertIn("maximum messages", problem["reason"])
        for last in range(10, 401, 10):
            wait_until(lambda last=last: self.state(self.at(self.hub), "ALL")["last_seq"] == last, f"{last} copies")
            if last <= 50:  # the first window has 2 MiB
                self.assertLess(self.hub.server.json("/leafz")["leafs"][0]["in_bytes"], 3e6)
            self.at(self.hub).api("STREAM.PURGE.ALL", {"seq": last + 1})
        self.assertLess(self.hub.server.json("/leafz")["leafs"][0]["in_bytes"], 8.4e6)

    def test_a_renamed_consumer_goes_although_the_hub_restarts_while_the_edge_is_away(self) -> None:
        self.at(self.edge).create("Q", subjects=["q.*"], retention="interest")
        self.declare("CREATE", sources=[self.origin()])
        before = wait_until(lambda: self.at(self.edge).api("CONSUMER.NAMES.Q")["consumers"], "the consumer")
        self.edge.stop()
        self.edge.restart(self.edge.offline)
        self.send([b"kept"])
        self.declare("UPDATE", sources=[self.origin(), {"name": "Q", "external": {"api": "$JS.other.API"}}])
        self.restart_hub()
        self.edge.stop()
        self.edge.restart(self.edge.online)
        self.await_copies([b"kept"])
        self.await_empty_origin()
        after = self.at(self.edge).api("CONSUMER.NAMES.Q")["consumers"]
        self.assertEqual((len(after), set(after) & set(before)), (1, set()))

    def test_jsz_lists_the_consumer_of_a_mirror_if_asked(self) -> None:
        self.at(self.edge).create("Q", subjects=["q.*"])
        self.declare("CREATE", mirror=self.origin())
        self.send([b"x"])
        self.await_copies([b"x"])
        asked, plain = (self.edge.server.json(f"/jsz?consumers=1{more}")["account_details"][0]["stream_detail"][0]
                        for more in ("&direct-consumers=1", ""))
        self.assertRegex(asked["direct_consumer_detail"][0]["name"], "^JS_MIRROR_")
        self.assertFalse({"consumer_detail", "direct_consumer_detail"} & set(plain))


class OfNatsServer(OfTroupe):
    def setUp(self) -> None:
        self.edge_binary = recent_go_server() or self.skipTest("no recent Go server")
        super().setUp()
