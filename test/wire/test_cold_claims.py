"""Claims in the cold store, the prefixes of deleted streams, and `troupe cold`."""

import pathlib
import shutil
import subprocess
from typing import Any

from harness.audit_case import await_lines
from harness.backup import crc32c
from harness.bulk import BulkClient
from harness.cold_case import ColdCase, body_of
from harness.jetstream_cluster import Node
from harness.replica_case import ReplicaCase
from harness.server import DEADLINE, Server, server_binary, wait_until
from harness.stored import store_tool

SOLE, WRITES_NOTHING, DELETES_NOTHING = "has this cluster's claim, and no other", "server writes nothing", "server deletes nothing"
KEY, OTHER_KEY = "key: the-first-cold-key-of-this-test", "key: the-second-cold-key-of-this-test"


class Claims(ColdCase):
    def cold_command(self, server: Server, *words: str, code: int = 0) -> str:
        server.wait_log("Server is ready")
        done = subprocess.run([server_binary(), "cold", *words, str(server.pid)], capture_output=True, text=True, timeout=6 * DEADLINE, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr + server.log()[-2000:])
        return done.stdout + done.stderr

    def claims(self) -> set[str]:
        return {path.name for path in self.cold.glob("claims/[0-9a-f]*")}

    def reboot(self, cold: str = "", awaited: str = SOLE) -> None:
        self.node.stop()
        self.boot(cold).wait_log(awaited)

    def tiered(self, cold: str = "") -> str:
        """Starts the server with three cold objects of stream S, and returns their prefix."""
        self.boot(cold)
        self.create()
        self.fill()
        self.await_cold(3)
        return self.objects()[0].parent.name

    def replay(self, consumer: str = "C") -> list[int]:
        made = self.c.call(f"CONSUMER.CREATE.S.{consumer}", stream_name="S", config={"durable_name": consumer, "ack_policy": "none"})
        seqs = []
        for left in range(made["num_pending"], 0, -500):
            for one in self.c.fetch("S", consumer, min(left, 500)):
                self.assertEqual(one.body, body_of(one.seq))
                seqs.append(one.seq)
        return seqs


class OneNode(Claims):
    def test_a_wrong_url_or_key_writes_nothing(self) -> None:
        self.boot(KEY).wait_log(SOLE)
        self.assertIn("cold", str(self.node.json("/actorz")))
        first, home = self.claims(), self.cold
        self.reboot(OTHER_KEY, "neither cold_storage.key nor prev_key")
        self.assertIn("prev_key", self.cold_command(self.node, "check"))
        self.reboot("", WRITES_NOTHING)
        self.assertEqual(self.claims(), first)
        self.cold = home.with_name("unmounted")
        self.reboot(KEY, "the cold store has no claim")
        self.assertFalse(self.cold.exists())
        home.rename(self.cold)
        self.node.wait_log(SOLE)
        wait_until(lambda: len(self.claims()) == 1 and self.claims() != first, "the next claim")

    def test_a_copy_of_the_store_stops_deletions_until_the_operator_claims(self) -> None:
        self.boot().wait_log(SOLE)
        self.node.stop()
        original, copy = self.store, self.folder()
        shutil.copytree(original, copy, dirs_exist_ok=True)
        first = self.claims()
        self.boot().wait_log(SOLE)
        wait_until(lambda: self.claims().isdisjoint(first), "the next claim")
        self.store = copy
        self.reboot("read_only: true", DELETES_NOTHING)
        self.assertEqual(len(self.claims()), 1)
        self.reboot("", DELETES_NOTHING)
        self.assertEqual(len(self.claims()), 2)
        self.store = original
        self.reboot("", DELETES_NOTHING)
        self.assertEqual(len(self.claims()), 3)
        self.cold_command(self.node, "claim")
        self.assertEqual(len(self.claims()), 1)
        self.assertIn(SOLE, self.cold_command(self.node, "check"))

    def test_after_a_change_of_the_key_and_the_loss_of_the_disk_all_cold_messages_return(self) -> None:
        self.tiered(KEY)
        first = self.claims()
        self.reboot(f"{OTHER_KEY}\n prev_{KEY}")
        wait_until(lambda: self.claims().isdisjoint(first), "the next claim")
        self.store = self.folder()
        self.reboot(KEY, "only the claims of another cluster")
        self.assertIn("prev_key", self.cold_command(self.node, "claim", code=1))
        self.reboot(OTHER_KEY, "only the claims of another cluster")
        self.assertIn("troupe cold claim", self.cold_command(self.node, "recover", "--all", code=1))
        self.cold_command(self.node, "claim")
        self.assertIn('brings back "$G > S"', self.cold_command(self.node, "check"))
        self.assertIn("is recovered from 3 objects", self.cold_command(self.node, "recover", "--all"))
        last = self.c.state("S")["last_seq"]
        self.assertGreater(last, 5500)
        self.fill(first=last + 1, last=last + 3000)
        self.await_cold(4)
        self.reboot(OTHER_KEY)
        self.assertEqual(self.replay(), list(range(1, last + 3001)))

    def count_claims(self, hours: int) -> None:
        """Sets the count of hourly claims in the stopped server's file, behind its id and an empty secret."""
        path = pathlib.Path(self.store, "troupe", "claims")
        data = bytearray(path.read_bytes())
        data[next(at for at in range(17, 28) if data[at] < 128) + 2] = hours
        path.write_bytes(data[:12] + crc32c(bytes(data[16:])).to_bytes(4, "little") + data[16:])

    def test_the_objects_of_a_deleted_stream_can_be_recovered_until_they_go(self) -> None:
        prefix = self.tiered()
        self.assertIn("a stream has this prefix", self.cold_command(self.node, "recover", prefix, code=1))
        self.c.call("STREAM.DELETE.S")
        self.assertIn('of the deleted stream "$G > S"; they go in 24 hours', self.cold_command(self.node, "check"))
        self.assertIn("No prefix", self.cold_command(self.node, "recover", "--all"))
        self.cold_command(self.node, "recover", prefix)
        self.node.stop()
        self.count_claims(30)
        self.boot().wait_log(SOLE)
        self.assertEqual(self.replay()[:5000], list(range(1, 5001)))
        self.c.call("STREAM.UPDATE.S", **self.config_of(metadata={}))
        self.c.call("STREAM.DELETE.S")
        for hours, objects in ((54, 3), (55, 0)):
            self.node.stop()
            self.count_claims(hours)
            self.boot().wait_log(SOLE if objects else "the objects of the deleted stream")
            self.assertEqual(self.cold_command(self.node, "check").count(prefix), objects > 0)
            self.assertEqual(len(self.objects()), objects)

    def test_a_missing_object_is_named_and_can_be_given_up(self) -> None:
        prefix = self.tiered()
        first, gone, third = self.objects()
        name, begin, end = f"{prefix}/{gone.name}", int(gone.name[:20]), int(third.name[:20])
        self.assertIn("the object is there", self.cold_command(self.node, "drop", name, code=1))
        gone.rename(first.with_name("stray.seg"))
        report = self.cold_command(self.node, "check", code=1)
        self.assertIn(f'"{name}" is missing', report)
        self.assertIn('stray.seg" is unknown to the stream', report)
        consumers: dict[str, Any] = {"all": {}, "some": {"filter_subject": "S.2"}}
        self.c.add_consumers("S", {key: {"ack_policy": "none", **more} for key, more in consumers.items()})
        self.c.fetch("S", "all", begin - 1)
        self.c.pull("S", "all", 1)
        waiting, self.c = self.c, BulkClient(self.node)
        self.addCleanup(self.c.close)
        self.cold_command(self.node, "drop", name)
        self.assertEqual(waiting.deliveries(1)[0].seq, end)
        left = [*range(1, begin), *range(end, 7001)]
        self.assertEqual(self.c.call("CONSUMER.INFO.S.all")["num_pending"], 7000 - end)
        self.assertEqual(self.c.call("CONSUMER.INFO.S.some")["num_pending"], sum(seq % 5 == 2 for seq in left))
        wait_until(lambda: "lost" in str(self.node.json("/statusz")["problems"]), "the report of the loss")
        self.reboot()
        self.assertEqual(self.replay(), left)

    def test_the_store_tools_name_the_cold_messages_that_they_leave_out(self) -> None:
        self.tiered()
        self.node.stop()
        check, dump = store_tool("check", self.store), store_tool("dump", self.store)
        self.assertEqual((check.returncode, dump.returncode), (0, 0), check.stderr + dump.stderr)
        self.assertRegex(check.stdout, r"sequences 1 to \d+ are in 3 cold objects")
        self.assertEqual(dump.stdout.count('"type":"cold"'), 3)
        self.assertIn('"seq":7000', dump.stdout)

    def test_the_actor_survives_a_failure_and_commands_are_audited(self) -> None:
        config = f"jetstream {{ cold_storage {{ {self.place()} }} }}\nidentity {{ audit {{ file: audit.log }} }}"
        server = self.enterContext(Server("-sd", self.store, "--allow_actor_failures", config=config))
        server.wait_log(SOLE)
        self.cold_command(server, "claim")
        await_lines(server, action="command", object="work on the cold store claim ")
        first = self.claims()
        subprocess.run([server_binary(), "fail", "cold", str(server.pid)], capture_output=True, timeout=DEADLINE, check=True)
        wait_until(lambda: self.claims().isdisjoint(first), "the claim of the restarted actor")


class ThreeNodes(Claims, ReplicaCase):
    def node_config(self, more: str = "") -> str:
        return f"jetstream {{ cold_storage {{ {self.place()}\n memory: 16MB\n {KEY}\n {more} }} }}"

    def connect_to(self, node: Node) -> None:
        self.c = BulkClient(node.server)
        self.addCleanup(self.c.close)

    def stream_folders(self) -> set[pathlib.Path]:
        return {path for node in self.cluster.nodes for path in pathlib.Path(node.store).glob("troupe/streams/" + "?" * 16)}

    def await_objects(self, count: int) -> None:
        folders = [pathlib.Path(node.store) for node in self.cluster.running()]
        wait_until(lambda: sum(len(list(one.rglob("*.list"))) >= count for one in folders) == len(folders), f"{count} rows on each node")

    def test_after_the_loss_of_all_disks_all_cold_messages_return(self) -> None:
        nodes = self.form(self.node_config())
        self.connect_to(nodes[0])
        self.create(num_replicas=3)
        self.fill()
        self.await_objects(3)
        for node in nodes:
            node.kill()
            shutil.rmtree(node.store)
        self.cluster.start()
        follower = self.others(self.named(nodes[0].meta()["leader"]))[0]
        follower.server.wait_log("only the claims of another cluster")
        self.cold_command(follower.server, "claim")
        self.assertIn("is recovered from 3 objects", self.cold_command(follower.server, "recover", "--all"))
        self.await_objects(3)
        self.await_current()
        self.kill(follower)
        self.connect_to(self.leader())
        last = self.c.state("S")["last_seq"]
        self.assertGreater(last, 5500)
        self.assertEqual(self.replay(), list(range(1, last + 1)))
        self.c.call("STREAM.DELETE.S")
        wait_until(lambda: "of the deleted stream" in self.cold_command(self.others()[0].server, "check"), "the catalog at that node")

    def test_a_node_with_a_folder_of_its_own_gives_up_the_lead(self) -> None:
        nodes = self.form(self.node_config())
        for node in nodes:
            node.server.wait_log(SOLE)
        stray, home = nodes[2], self.cold
        self.cold = home.with_name("local")
        stray.stop()
        stray.config = self.node_config()
        self.cluster.start(stray)
        stray.server.wait_log("the cold store has no claim")
        self.connect_to(nodes[0])
        for name in "ABC":
            self.create(name, num_replicas=3)
        stray.server.wait_log("its server may not write to the cold store")
        wait_until(lambda: all(self.leader(name) is not stray for name in "ABC"), "other leaders")
        self.assertFalse(self.cold.exists())

    def test_a_single_node_brings_its_claim_and_its_prefixes_into_a_cluster(self) -> None:
        nodes = self.plan([self.node_config()] * 3)
        nodes[0].cluster = ""
        nodes[0].start()
        self.connect_to(nodes[0])
        for name in "ST":
            self.create(name)
            self.fill(name)
        self.await_objects(6)
        self.c.call("STREAM.DELETE.T")
        nodes[0].stop()
        nodes[0].cluster = "west"
        self.cluster.start()
        nodes[1].server.wait_log(SOLE)
        report = self.cold_command(nodes[1].server, "check")
        self.assertIn('of the deleted stream "$G > T"', report)
        self.assertIn('of stream "$G > S"', report)

    def test_a_failed_restore_leaves_its_prefix_and_a_dropped_replica_does_not(self) -> None:
        nodes = self.form(self.node_config())
        self.connect_to(nodes[0])
        self.create(num_replicas=3)
        self.fill()
        self.await_objects(3)
        self.c.call("STREAM.UPDATE.S", **self.config_of(num_replicas=1, metadata={}))
        wait_until(lambda: len(self.stream_folders()) == 1, "one replica")
        before = self.stream_folders()
        self.c.call("STREAM.RESTORE.R", config=self.config_of("R"), state={})
        (folder,) = self.stream_folders() - before
        (self.cold / folder.name).mkdir()
        (self.cold / folder.name / "first.seg").write_bytes(b"as if it were uploaded")
        restoring = self.named(folder.parents[2].name)
        restoring.kill()
        self.cluster.start(restoring)
        other = self.others(restoring)[0].server
        wait_until(lambda: f"{folder.name}: 1 object, 22 B, of the deleted stream" in self.cold_command(other, "check"), "the prefix in the catalog")
        self.assertEqual(self.cold_command(other, "check").count("of the deleted stream"), 1)
        self.connect_to(nodes[0])
        self.c.call("STREAM.UPDATE.S", **self.config_of(num_replicas=3, metadata={}))
        self.await_objects(3)
        self.assertEqual([(one / "meta").read_bytes()[8] for one in self.stream_folders()], [3, 3, 3])

    def test_all_replicas_give_up_a_dropped_object(self) -> None:
        nodes = self.form(self.node_config())
        self.connect_to(nodes[0])
        self.create(num_replicas=3)
        rare = {10: "S.both", 3000: "S.both", 3001: "S.once"}
        self.c.store((rare.get(n, "S.usual"), body_of(n)) for n in range(1, 7001))
        self.await_objects(3)
        _, gone, third = self.objects()
        gone.unlink()
        name, leader = f"{gone.parent.name}/{gone.name}", self.leader()
        self.assertIn("on the leader", self.cold_command(self.others(leader)[0].server, "drop", name, code=1))
        self.cold_command(leader.server, "drop", name)
        usual = 7000 - (int(third.name[:20]) - int(gone.name[:20])) - 1
        for node in nodes:
            at = self.lead(node)
            self.assertEqual(at.api("STREAM.INFO.S", {"subjects_filter": ">"})["state"]["subjects"], {"S.both": 1, "S.usual": usual})
            self.assertEqual(at.api("STREAM.MSG.GET.S", {"last_by_subj": "S.both"})["message"]["seq"], 10)

    def test_an_accounts_share_holds_for_the_cluster(self) -> None:
        nodes = self.form(self.node_config('accounts { "$G": 3MB }'))
        self.connect_to(nodes[0])
        self.create("S")
        self.create("T")
        self.assertIsNot(self.leader("S"), self.leader("T"))
        self.fill("S")
        self.leader("T").server.wait_log(SOLE)
        wait_until(lambda: "cold_upload_blocked" in self.leader("S").problems(), "the end of the share")
        self.fill("T")
        wait_until(lambda: "cold_upload_blocked" in self.leader("T").problems(), "the same on the other node")
        self.assertEqual(len({path.parent for path in self.objects()}), 1)
