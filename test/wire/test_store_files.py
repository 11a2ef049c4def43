"""Streams at rest: encryption, compression, `troupe store check` and `dump`, and the directories of earlier releases."""

import json
import os
import pathlib
import resource
import shutil
import subprocess
import tempfile
import unittest

from harness.client import pub
from harness.jetstream import Asker, StreamCase, header
from harness.server import Server, is_troupe, server_binary, wait_until
from harness.stored import add_consumer, dump, files_of, store_tool, streams_of

only_troupe = unittest.skipUnless(is_troupe(server_binary()), "the files of Troupe")
FIRST, SECOND = "key: first-store-key", "key: second-store-key"


class StoreCase(StreamCase):
    config = ""

    def setUp(self) -> None:
        self.store = self.folder()

    def serve_with(self, block: str = "") -> Server:
        return self.start(f"jetstream {{ {block} }}", self.store)

    def config_file(self, block: str) -> str:
        path = pathlib.Path(self.folder(), "keys.conf")
        path.write_text(f"jetstream {{ {block} }}")
        return str(path)

    def fill(self, block: str = "") -> object:
        with self.serve_with(block) as server:
            a = Asker(self, server)
            a.create("S", subjects=["private.*"])
            add_consumer(a, "S", "C", description="private")
            for i in range(1, 6):
                a.publish(f"private.{i}", f"private body {i}", header(Nats_Msg_Id=f"private{i}"))
            return streams_of(a)


@only_troupe
class Encryption(StoreCase):
    def readable(self) -> list[str]:
        return [path for path, content in files_of(self.store).items() if b"private" in content]

    def check_start(self, block: str, expected: object) -> None:
        with self.serve_with(block) as server:
            a = Asker(self, server)
            self.assertEqual(streams_of(a), expected)
            self.assertTrue(a.publish("private.1", "", header(Nats_Msg_Id="private1"))["duplicate"])
        self.assertEqual(self.readable(), [])

    def test_change_of_cipher_and_key(self) -> None:
        expected = self.fill(FIRST + ", cipher: aes")
        self.assertEqual(self.readable(), [])
        for block in (FIRST, f"{SECOND}, prev_{FIRST}", SECOND):
            self.check_start(block, expected)

    def test_a_plain_store_is_encrypted(self) -> None:
        expected = self.fill()
        self.assertGreaterEqual(len(self.readable()), 3)
        self.check_start(FIRST, expected)

    def test_a_wrong_key_changes_nothing(self) -> None:
        expected = self.fill(FIRST)
        before = files_of(self.store)
        for block, text in (("", "set `key`"), (SECOND, "another key"), (f"{SECOND}, prev_key: third-store-key", "another key")):
            with self.assertRaisesRegex(AssertionError, f"(?s)ended with 1.*{text}"):
                self.serve_with(block)
            self.assertIn(text, store_tool("check", self.store, "-c", self.config_file(block)).stderr)
        self.assertEqual(files_of(self.store), before)
        self.check_start(FIRST, expected)


@only_troupe
class Resources(StoreCase):
    def test_the_highest_sequences_outlive_a_restart(self) -> None:
        with self.serve_with() as server:
            a = Asker(self, server)
            for name, first in (("CROSSING", 2**63 - 2), ("LAST", 2**64 - 6), ("SPENT", 2**64 - 1)):
                a.create(name, first_seq=first)
                add_consumer(a, name, "C")
                for _ in range(5):
                    a.publish(name, "body")
            expected = streams_of(a)
        self.assertEqual([expected[name]["state"][0] for name in ("CROSSING", "LAST", "SPENT")], [5, 4, 0])
        self.assertEqual(streams_of(Asker(self, self.serve_with())), expected)

    def test_compression(self) -> None:
        with self.serve_with() as server:
            a = Asker(self, server)
            a.create("S", compression="s2", allow_direct=True)
            for i in range(1, 36):
                a.publish("S", f"{i:10}" * 100_000)
            first = next(pathlib.Path(self.store).rglob("1.seg"))
            wait_until(lambda: first.stat().st_size < 4_000_000 and first.with_name(f"{10**15 + 1}.idx").exists(), "compression", 60)
        a = Asker(self, self.serve_with())
        self.assertTrue(a.ask("$JS.API.DIRECT.GET.S", {"seq": 7})[1] == b"         7" * 100_000)

    def test_more_streams_than_descriptors(self) -> None:
        if os.access("/dev/shm", os.W_OK) and shutil.disk_usage("/dev/shm").free > 2**28:  # spares 3,000 syncs
            self.store = self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm"))
        server = self.serve_with()
        resource.prlimit(server.pid, resource.RLIMIT_NOFILE, (480, 480))
        a = Asker(self, server)
        names = [f"S{i}" for i in range(500)]
        for name in names:
            a.create(name)
        for seq in (1, 2):
            for name in names:
                a.c.send(pub(name, "x", "_INBOX.a.ack"))
            self.assertEqual({json.loads(a.parts(a.c.read_op())[1])["seq"] for _ in names}, {seq})
        journal = pathlib.Path(self.store, "troupe/journal/1.log")
        self.assertTrue(journal.exists())
        server.stop()
        self.assertFalse(journal.exists())


@only_troupe
class Tools(StoreCase):
    def test_check_names_damage_and_changes_nothing(self) -> None:
        self.fill()
        done = store_tool("check", self.store)
        self.assertEqual((done.returncode, done.stdout),
                         (0, "$G > S: 5 messages, 460 bytes, last sequence 5, 1 consumers\nNo damage found\n"))
        segment = next(pathlib.Path(self.store).rglob("1.seg"))
        segment.write_bytes(segment.read_bytes().replace(b"body 2", b"body ?") + b"torn")
        before = files_of(self.store)
        done = store_tool("check", self.store)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, r"(?s)1\.seg: damaged at \d+.*messages 2 to 2 are lost")
        self.assertIn("interrupted write", done.stdout)
        done = store_tool("dump", self.store)
        self.assertEqual((done.returncode, done.stdout.count('"type":"message"')), (1, 4))
        self.assertEqual(files_of(self.store), before)

    def test_refusals(self) -> None:
        for args in ((), ("check",), ("mend", self.store), ("check", self.store, "S"), ("dump", self.store, "-c")):
            done = store_tool(*args)
            self.assertEqual((done.returncode, done.stderr[:6]), (2, "Usage:"), args)
        for command in ("check", "dump", "import"):
            self.assertIn("name the store_dir", store_tool(command, self.store).stderr)
        self.assertEqual(files_of(self.store), {})
        with self.serve_with():
            self.assertIn("another process", store_tool("check", self.store).stderr)
        self.assertIn("there is no stream T", store_tool("dump", self.store, "T").stderr)


@only_troupe
class Released(StoreCase):
    """The archives in golden/stores are never written again: a failure here is a broken promise."""

    def check_release(self, archive: str, folder: str, block: str) -> None:
        subprocess.run(["tar", "-xzf", pathlib.Path(__file__).parent / "golden/stores" / archive, "-C", self.store], check=True)
        expected = json.loads(pathlib.Path(self.store, "expected.json").read_text())
        self.store += "/" + folder
        keys = self.config_file(block)
        self.assertIn("the journal has writes", store_tool("check", self.store, "-c", keys).stderr)
        with self.serve_with(block) as server:
            a = Asker(self, server)
            self.assertEqual(streams_of(a), expected["streams"])
            for name, stream in expected["streams"].items():
                self.assertEqual(a.publish(name + ".new")["seq"], stream["state"][3] + 1)
            self.assertNotRegex(server.log(), r"\[ERR\]|damaged")
        found = [line for line in dump(self.store, "-c", keys) if line["type"] == "consumer"]
        self.assertEqual([[c["name"], c["ack_floor"], c["pending"]] for c in found], expected["consumers"])

    def test_a_checkpoint_with_anchors_an_edit_and_a_consumer_to_delete(self) -> None:
        """ALL has copied and purged the three messages of S, across an edit. Its source FAR was removed while nobody answered."""
        subprocess.run(["tar", "-xzf", pathlib.Path(__file__).parent / "golden/stores/sources-1.tar.gz", "-C", self.store], check=True)
        server = self.serve_with()
        a, far = Asker(self, server), self.client(server)
        far.send("SUB far.API.> 1\r\n")
        a.publish("s.b", "4")
        copy = wait_until(lambda: a.api("STREAM.MSG.GET.ALL", {"seq": 4}).get("message"), "the next copy")
        self.assertEqual(copy["data"], "NA==")
        self.assertIn(b"far.API.CONSUMER.DELETE.FAR.JS_SRC_", far.read_op())

    def test_format_1_plain(self) -> None:
        self.check_release("format-1.tar.gz", "plain", "")

    def test_format_1_encrypted(self) -> None:
        self.check_release("format-1.tar.gz", "encrypted", FIRST)

    def test_format_1_gets_a_key(self) -> None:
        self.check_release("format-1.tar.gz", "plain", SECOND)
