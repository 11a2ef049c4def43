"""What a container changes for a server: its memory, the owner of its volume, and the layers of its image."""

import os
import pathlib
import shlex
import subprocess
import tempfile
import unittest

from harness import Server, server_binary
from harness.jetstream import Asker, header
from harness.replica_case import ReplicaCase
from harness.status_case import StatusCase

MIB = 1 << 20


class Container(StatusCase):
    def setUp(self) -> None:
        super().setUp()
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-js-")))
        self.store = self.top / "store"

    def boot(self, binary: str | None = None, config: str | None = None, **env: str) -> Server:
        server = Server("-js", "-sd", str(self.store), monitor=True, binary=binary, config=config, env=env)
        self.addCleanup(server.kill)
        return server

    def with_mounts(self, setup: str) -> str:
        """A program that runs the server in a mount namespace, after these shell commands."""
        unshare = ["unshare", "-m" if os.geteuid() == 0 else "-rm", "sh", "-ec"]
        if subprocess.run([*unshare, setup], capture_output=True, check=False).returncode:
            self.skipTest("no such mounts in a namespace")
        script = self.top / "troupe"
        command = shlex.join([*unshare, f'{setup}; exec "$0" "$@"', server_binary()])
        script.write_text(f'#!/bin/sh\nexec {command} "$@"\n')
        script.chmod(0o755)
        return str(script)

    def test_the_default_of_max_mem_follows_the_least_limit(self) -> None:
        limited = self.with_mounts(f"""mount -t tmpfs tmpfs /sys/fs/cgroup; mkdir /sys/fs/cgroup/memory
            echo {512 * MIB} | tee /sys/fs/cgroup/memory.max > /sys/fs/cgroup/memory/memory.limit_in_bytes""")
        for of_go, config, expected in (("off", "", 384), ("1GiB", "", 384), ("256MiB", "", 192),
                                        ("256MiB", "jetstream { max_mem: 1GB }", 1024)):
            with self.subTest(of_go=of_go, config=config):
                server = self.boot(limited, config, GOMEMLIMIT=of_go)
                self.assertEqual(server.json("/jsz")["config"]["max_memory"], expected * MIB)
                server.stop()

    def test_open_batches_share_an_eighth_of_the_memory(self) -> None:
        def accepted(memory: str) -> int:
            server = self.boot(GOMEMLIMIT=memory)
            client = Asker(self, server)
            client.create("B", allow_atomic=True)
            for count in range(40):
                if client.ask("B", "x" * (MIB // 2), header(Nats_Batch_Id="b", Nats_Batch_Sequence=count + 1))[1]:
                    break
            server.stop()
            return count

        self.assertEqual(accepted("1GiB"), 39)
        self.assertIn(accepted("64MiB"), range(8, 17))

    def test_a_stream_of_the_image_can_be_deleted(self) -> None:
        server = self.boot()
        client = Asker(self, server)
        client.create("S")
        client.publish("S", "old")
        server.stop()
        layers = self.top / "layers"
        layers.mkdir()
        server = self.boot(self.with_mounts(f"""mount -t tmpfs tmpfs {layers}; mkdir {layers}/upper {layers}/work
            mount -t overlay -o lowerdir={self.store},upperdir={layers}/upper,workdir={layers}/work,redirect_dir=nofollow x {self.store}"""))
        client = Asker(self, server)
        self.assertEqual(client.api("STREAM.INFO.S")["state"]["messages"], 1)
        self.assertTrue(client.api("STREAM.DELETE.S").get("success"))
        self.assertEqual(os.listdir(f"/proc/{server.pid}/root{self.store}/troupe/streams"), [])
        client.create("S")
        self.assertEqual(client.publish("S", "new")["seq"], 1)

    def test_a_volume_or_a_file_of_root_gets_its_remedy(self) -> None:
        # The capability only lets that user reach the binary, wherever it was built.
        as_user = ["setpriv", "--reuid=999", "--regid=999", "--clear-groups", "--inh-caps=+dac_read_search", "--ambient-caps=+dac_read_search"]
        if subprocess.run([*as_user, "true"], capture_output=True, check=False).returncode:
            self.skipTest("needs root")

        def refusal_names(path: pathlib.Path) -> None:
            done = subprocess.run([*as_user, server_binary(), "-js", "-sd", self.store, "-a", "127.0.0.1", "-p", "-1"], text=True,
                                  capture_output=True, timeout=60, check=False, env={**os.environ, "ASAN_OPTIONS": "detect_leaks=0"})
            self.assertEqual(done.returncode, 1)
            self.assertIn(f'"{path}" belongs to uid 0, and this server runs as uid 999. Run `chown -R 999`', done.stderr)

        self.top.chmod(0o755)
        self.store.mkdir(0o755)
        refusal_names(self.store)
        self.boot().stop()
        subprocess.run(["chown", "-R", "999", self.store], check=True)
        os.chown(self.store / "troupe/lock", 0, 0)
        refusal_names(self.store / "troupe/lock")


class Rollout(ReplicaCase):
    def test_a_memory_stream_that_reserves_more_than_a_new_default_stays_whole(self) -> None:
        nodes = self.form()
        client = self.at(self.stream(storage="memory", max_bytes=600 * MIB))
        for _ in range(20):
            client.store("s.a", "x" * (MIB // 2))
        for node in nodes:
            self.await_current()
            node.stop()
            node.env = {"GOMEMLIMIT": "128MiB"}
            self.cluster.start(node)
            self.assertEqual(node.server.json("/jsz")["config"]["max_memory"], 96 * MIB)
        client = self.at(self.leader())
        self.assertEqual((client.store("s.a", "next"), len(client.bodies())), (21, 21))


if __name__ == "__main__":
    unittest.main()
