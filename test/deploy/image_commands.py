"""The built image under the commands, mounts and health checks of Compose files. deploy/claims/image runs this."""

import json
import os
import subprocess
import unittest
from pathlib import Path

from image import IMAGE
from tools import SECONDS, ToolCase, die_with_parent, wait_until

LOGIN = "http_port: 8222\nauthorization { token: mounted }\n"
# The arguments are a folder for the writable layer, the image's root, pairs of a source and its place, "--" and the command.
BOOT = """
layer=$1 image=$2; shift 2
ip link set lo up
mount -t tmpfs tmpfs "$layer"; cd "$layer"; mkdir upper work root
mount -t overlay -o "lowerdir=$image,upperdir=upper,workdir=work" overlay root
mount -t proc proc root/proc
set -- /dev/null /dev/null /dev/urandom /dev/urandom "$@"
while [ "$1" != -- ]; do
  if [ -d "$1" ]; then mkdir -p "root$2"; else [ -e "root$2" ] || install -D /dev/null "root$2"; fi
  mount --bind "$1" "root$2"; shift 2
done
shift; exec chroot root "$@"
"""


class Container:
    def __init__(self, case: ToolCase, *command: str, mounts: dict[str, str] | None = None, entrypoint: list[str] | None = None) -> None:
        layer = Path(case.folder, f"layer{len(os.listdir(case.folder))}")
        layer.mkdir()
        self.log = layer.with_suffix(".log")
        self.as_user = ["setpriv", f"--reuid={IMAGE.user}", f"--regid={IMAGE.user}", "--clear-groups", "--pdeathsig=KILL",
                        "env", "-C", IMAGE.workdir]
        words = [*entrypoint, *command] if entrypoint else [*IMAGE.entrypoint, *(command or IMAGE.command)]
        pairs = [path for place, source in (mounts or {}).items() for path in (source, place)]
        with self.log.open("w") as log:
            self.process = subprocess.Popen(["unshare", "--net", "--mount", "sh", "-ec", BOOT, "boot", layer, IMAGE.root, *pairs, "--",
                                             *self.as_user, *words], env=IMAGE.environment, stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log, preexec_fn=die_with_parent)
        case.addCleanup(self.process.wait)
        case.addCleanup(self.process.kill)
        wait_until(lambda: self.process.poll() is not None or "Server is ready" in self.log.read_text(), "the start", SECONDS)

    def execute(self, *command: str) -> str:
        assert self.process.poll() is None, self.log.read_text()
        return subprocess.check_output(["nsenter", "-t", str(self.process.pid), "--net", "--mount", "--root", "--wd", *self.as_user,
                                        *command], env=IMAGE.environment, text=True, timeout=SECONDS)

    def page(self, path: str) -> dict:
        return json.loads(self.execute("wget", "-qO-", f"http://localhost:8222/{path}"))

    def end(self) -> tuple[int, str]:
        return self.process.wait(SECONDS), self.log.read_text()


class Commands(ToolCase):
    def setUp(self) -> None:
        super().setUp()
        os.umask(0o022)

    def volume(self, name: str, owner: int = 999) -> str:
        os.mkdir(self.path(name), 0o755)
        os.chown(self.path(name), owner, owner)
        return self.path(name)

    def test_the_default_opens_two_ports_and_passes_the_usual_health_checks(self) -> None:
        node = Container(self)
        sockets = [line.split() for line in node.execute("sh", "-c", "cat /proc/net/tcp*").splitlines()]
        self.assertEqual({int(row[1].split(":")[1], 16) for row in sockets if row[3] == "0A"}, {4222, 8222})
        self.assertEqual(node.execute("sh", "-c", "id -u; id -g"), "999\n999\n")
        node.execute(*IMAGE.health_check)
        for check in ("wget -q --spider http://localhost:8222/healthz", "wget --no-verbose --tries=1 --spider http://127.0.0.1:8222/varz",
                      "wget http://localhost:8222/healthz -q -S -O -", "nc -z localhost 4222", "/nats-server --version"):
            node.execute("sh", "-c", check + " 2>&1")
        node.process.terminate()
        self.assertEqual(node.end()[0], 0)

    def test_a_file_at_a_default_path_is_read(self) -> None:
        file = self.write("login.conf", LOGIN)
        for place in "/etc/nats/nats-server.conf", "/nats-server.conf":
            self.assertTrue(Container(self, mounts={place: file}).page("varz").get("auth_required"), place)
        self.assertTrue(Container(self, mounts={"/nats-server.conf": file, "/etc/nats": self.volume("certs")}).page("varz")["auth_required"])
        code, log = Container(self, mounts={"/etc/nats/nats-server.conf": file, "/nats-server.conf": self.write("b.conf", "")}).end()
        self.assertEqual((code, "choose one with -c" in log), (1, True), log)

    def test_a_file_out_of_reach_does_not_give_way_to_the_default(self) -> None:
        private = self.volume("private", 0)
        Path(private, "nats-server.conf").write_text(LOGIN)
        os.chmod(private, 0o700)
        code, log = Container(self, mounts={"/etc/nats": private}).end()
        self.assertEqual((code, "/etc/nats/nats-server.conf" in log), (1, True), log)
        self.assertIn("asks for no login", Container(self, "-c", "nats-server.conf").log.read_text())

    def test_the_commands_of_the_official_images(self) -> None:
        mounts = {"/config/a.conf": self.write("login.conf", LOGIN)}
        for command in (["-c", "/config/a.conf"], ["--config=config/a.conf"], ["nats-server", "--config", "./config/a.conf"],
                        ["/nats-server", "-c", "/config/a.conf"], ["sh", "-c", "exec nats-server -c /config/a.conf"]):
            self.assertTrue(Container(self, *command, mounts=mounts).page("varz").get("auth_required"), command)
        for program in "/nats-server", "troupe", "docker-entrypoint.sh":
            self.assertEqual(Container(self, "-m", "8222", entrypoint=[program]).page("healthz")["status"], "ok")

    def test_the_commands_of_troupe(self) -> None:
        for command in "status", "top", "store", "backup":
            code, log = Container(self, command, "--help").end()
            self.assertEqual((code, f"troupe {command}" in log), (0, True), log)

    def test_the_store_is_on_the_volume(self) -> None:
        for number, (place, flags, inside) in enumerate((("/data", [], "."), ("/data", ["-sd", "store"], "store"),
                                                         ("/streams", ["-sd", "streams"], "."), ("/tmp/nats", [], "jetstream"),
                                                         ("/srv/nats", ["--store_dir=./srv/nats/js"], "js"))):
            volume = self.volume(f"volume{number}")
            Container(self, "-js", *flags, mounts={place: volume})
            self.assertTrue(Path(volume, inside, "troupe/store.meta").is_file(), (place, flags))

    def test_a_relative_store_of_a_file_is_on_the_volume(self) -> None:
        file = self.write("a.conf", '// store_dir: /old\njetstream { Store: "storage" }')
        for number, command in enumerate(([], ["-c", "/etc/nats/nats-server.conf"])):
            volume = self.volume(f"volume{number}")
            Container(self, *command, mounts={"/storage": volume, "/etc/nats/nats-server.conf": file})
            self.assertTrue(Path(volume, "troupe/store.meta").is_file(), command)

    def test_a_volume_of_root_gets_its_remedy(self) -> None:
        code, log = Container(self, "-js", "-sd", "/data", mounts={"/data": self.volume("volume", 0)}).end()
        self.assertEqual((code, "chown -R 999" in log), (1, True), log)


if __name__ == "__main__":
    unittest.main()
