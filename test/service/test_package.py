"""The Debian package, from its installation to the end, on a machine with systemd of its own.

ROOT=FOLDER is another Debian than this one, as mmdebstrap unpacks it, with systemd and python3 in it.
"""

import glob
import os
import platform
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest

TREE = os.path.abspath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
sys.path.insert(0, os.path.join(TREE, "test", "wire"))

from harness import RawClient, Server, free_port, msg, pub, server_binary, wait_until  # noqa: E402
from harness.peer import nats_tool  # noqa: E402
from harness.toolbox import cache, installed  # noqa: E402
from machine import Machine, why_not  # noqa: E402
from test_docs import FENCE, commands, fits  # noqa: E402

NATS = nats_tool()

# Publishes and reads, with nothing but a shell.
TALK = r"""
exec 3<>/dev/tcp/127.0.0.1/4222
printf 'CONNECT {}\r\nSUB hi 1\r\nPUB hi 5\r\nhello\r\nPING\r\n' >&3
while read -r -t 10 line <&3; do printf '%s\n' "$line"; [[ $line != PONG* ]] || break; done
"""

# What the node knows of the clients on it.
CONNECTIONS = r"""exec 3<>/dev/tcp/127.0.0.1/8222; printf 'GET /connz?subs=1 HTTP/1.0\r\n\r\n' >&3; cat <&3"""

# Removes the libstdc++ and libgcc_s of a newer GCC from where the loader looks.
ONLY_DEBIANS_RUNTIME = r"""
ldconfig -p | sed -n 's/.*lib\(stdc++\|gcc_s\)[.]so.* => //p' | grep -v '^\(/usr\)\?/lib' | sed 's/[.]so[.0-9]*$/.so*/' |
  while read -r pattern; do rm -f $pattern; done
ldconfig
"""

# Runs a program of the root folder $1, with $2 as its /mnt.
ELSEWHERE = r"""set -e
mount --bind "$2" "$1/mnt"
for folder in proc dev; do mount --rbind "/$folder" "$1/$folder"; done
exec chroot "$1" "${@:3}"
"""

# By processor: the package with the C library of another Linux, and the path of its loader.
SYSROOTS = {"x86_64": ("sysroot_linux-64", "/lib64/ld-linux-x86-64.so.2"),
            "aarch64": ("sysroot_linux-aarch64", "/lib/ld-linux-aarch64.so.1")}
SYSROOT, LOADER = SYSROOTS.get(platform.machine(), ("", ""))


def other_linux() -> str:
    """The root folder of a Linux that is no Debian: the C library of Rocky Linux 10, its tools, and nothing else."""
    root = f"{platform.machine()}-conda-linux-gnu/sysroot"

    def unpack(folder: str) -> None:
        subprocess.run(["micromamba", "create", "--yes", "--quiet", "--prefix", folder, "--override-channels", "--channel", "conda-forge",
                        f"{SYSROOT}=2.39"], check=True, stdout=subprocess.DEVNULL)
        for name in ("mnt", "proc", "dev", "tmp"):
            os.mkdir(os.path.join(folder, root, name))

    return os.path.join(installed(cache("rocky-linux-10"), unpack), root)


def empty_root(package: str) -> str:
    """The root folder of a minimal Debian of this machine's release, with systemd, the package's dependencies, and Python for its tools."""
    depends = subprocess.check_output(["dpkg-deb", "--field", package, "Depends"], text=True)
    names = ["systemd", "dbus", "python3", *(entry.split()[0] for entry in depends.split(","))]

    def bootstrap(folder: str) -> None:
        subprocess.run(["bash", "-euo", "pipefail", "-c", 'source "$0"; work=$1; bootstrap "${@:2}"', f"{TREE}/deploy/claims/lib.sh", folder,
                        platform.freedesktop_os_release()["VERSION_CODENAME"], f"{folder}/root", "--variant=minbase",
                        "--include=" + ",".join(names)], check=True, stdin=subprocess.DEVNULL)

    with tempfile.NamedTemporaryFile(buffering=0) as key:
        key.write(f"{depends} {names}".encode())
        return os.path.join(installed(cache("empty-root", key.name, "/etc/debian_version"), bootstrap), "root")


def changes(machine: Machine) -> set[str]:
    """Files that differ from the root folder's, but for what the system notes of packages and users."""
    listed = machine.run("find", "/run/changes", "!", "-type", "d", "-printf", "/%P\n").stdout.splitlines()
    noted = ("/var/lib/dpkg/", "/var/cache/", "/var/log/", "/etc/passwd", "/etc/shadow", "/etc/group", "/etc/gshadow",
             "/etc/.pwd.lock")
    return {path for path in listed if not path.startswith(noted)}


@unittest.skipIf(why_not(), f"a machine in namespaces: {why_not()}")
@unittest.skipUnless(shutil.which("dpkg-shlibdeps"), "no dpkg-shlibdeps")
class Package(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = tempfile.mkdtemp(prefix="package-")
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        made = subprocess.run([os.path.join(TREE, "deploy", "package"), "--build", os.path.dirname(server_binary()),
                               "--out", cls.folder, "--version", "1.0"], capture_output=True, text=True, check=False)
        if made.returncode != 0:
            raise AssertionError(made.stdout + made.stderr)
        # The next version differs in its number and in what its configuration file says.
        package, tree = glob.glob(cls.folder + "/*.deb")[0], cls.folder + "/tree"
        subprocess.run(["dpkg-deb", "--raw-extract", package, tree], check=True)
        subprocess.run(["sed", "-i", "s/^Version: .*/Version: 1.1/", tree + "/DEBIAN/control"], check=True)
        subprocess.run(["dpkg-deb", "--root-owner-group", "-Znone", "--build", tree, cls.folder + "/next.deb"], check=True,
                       stdout=subprocess.DEVNULL)
        shutil.rmtree(tree)
        os.rename(package, cls.folder + "/first.deb")
        if NATS:
            shutil.copy(NATS, cls.folder + "/nats")

    def machine(self) -> Machine:
        machine = Machine(self, self.folder, os.environ.get("ROOT", "/"))
        # The libraries that the package brings are found there, and not because the server was built here.
        machine.run("bash", "-c", "rm -f /usr/lib/*/lib{caf_core,cjose,simdjson,sodium}.so.*")
        machine.run("bash", "-e", "-c", ONLY_DEBIANS_RUNTIME)
        return machine

    def publish_and_read(self, machine: Machine) -> None:
        self.assertIn("MSG hi 1 5\nhello\n", machine.run("bash", "-c", TALK).stdout)
        if not NATS:
            print("not tried with the nats tool: put it into PATH or name it in NATS_CLI", file=sys.stderr)
            return
        machine.run("bash", "-c", "HOME=/run /mnt/nats sub news --count=1 --raw >/run/heard 2>&1 </dev/null &")
        wait_until(lambda: '"news"' in machine.run("bash", "-c", CONNECTIONS).stdout, "the tool to subscribe")
        machine.run("env", "HOME=/run", "/mnt/nats", "pub", "news", "it works")
        wait_until(lambda: machine.run("cat", "/run/heard").stdout == "it works\n", "the tool to read what it published")

    def test_from_installation_to_removal(self) -> None:
        machine = self.machine()
        before = changes(machine)
        machine.run("dpkg", "--install", "/mnt/first.deb")
        machine.run("systemctl", "enable", "--now", "troupe")
        self.publish_and_read(machine)

        machine.run("bash", "-c", "echo 'server_name: mine' >>/etc/troupe/troupe.conf; echo kept >/var/lib/troupe/mine")
        first = machine.run("systemctl", "show", "--property=MainPID", "troupe").stdout
        machine.run("dpkg", "--install", "/mnt/next.deb")
        self.assertNotEqual(machine.run("systemctl", "show", "--property=MainPID", "troupe").stdout, first)
        self.assertIn('"server_name":"mine"', machine.run("bash", "-c", TALK).stdout)
        self.assertIn("Entering lame duck mode", machine.run("journalctl", "-u", "troupe").stdout)

        machine.run("dpkg", "--purge", "troupe")
        self.assertEqual(changes(machine) - before, {"/var/lib/troupe/mine"})

    def test_a_refused_reload_fails(self) -> None:
        machine = self.machine()
        machine.run("bash", "-e", "-c", "dpkg --install /mnt/first.deb; systemctl start troupe; systemctl reload troupe")
        machine.run("bash", "-c", "echo 'no_such_option: 1' >>/etc/troupe/troupe.conf")
        self.assertNotEqual(machine.run("systemctl", "reload", "troupe", check=False).returncode, 0)
        wait_until(lambda: "no_such_option" in machine.run("journalctl", "-u", "troupe").stdout, "the reason in the journal")
        self.publish_and_read(machine)

    def test_policy_holds_back_the_restart(self) -> None:
        machine = self.machine()
        machine.run("bash", "-e", "-c", "dpkg --install /mnt/first.deb; systemctl start troupe; cd /usr/sbin;"
                                        "printf '#!/bin/sh\\nexit 101\\n' >policy-rc.d; chmod +x policy-rc.d")
        first = machine.run("systemctl", "show", "--property=MainPID", "troupe").stdout
        machine.run("dpkg", "--install", "/mnt/next.deb")
        self.assertEqual(machine.run("systemctl", "show", "--property=MainPID", "troupe").stdout, first)

    def test_installation_after_a_purge_that_left_the_group(self) -> None:
        machine = self.machine()
        machine.run("bash", "-e", "-c", "dpkg --install /mnt/first.deb; usermod -aG troupe nobody; dpkg --purge troupe")
        machine.run("bash", "-c", "getent group troupe && ! getent passwd troupe")
        machine.run("bash", "-e", "-c", "dpkg --install /mnt/first.deb; systemctl start troupe")
        self.publish_and_read(machine)

    def test_python_is_only_recommended(self) -> None:
        """The server needs none, and `dpkg -i` fetches nothing."""
        named = [field for field in ("Pre-Depends", "Depends", "Recommends")
                 if "python3" in subprocess.check_output(["dpkg-deb", "--field", self.folder + "/first.deb", field], text=True)]
        self.assertEqual(named, ["Recommends"])

    def test_nothing_depends_on_the_compilers_folders(self) -> None:
        tree = self.enterContext(tempfile.TemporaryDirectory(dir=self.folder))
        subprocess.run(["dpkg-deb", "--extract", self.folder + "/first.deb", tree], check=True)
        for path in (tree + "/usr/bin/troupe", *glob.glob(tree + "/usr/lib/troupe/**/*.so*", recursive=True)):
            self.assertNotRegex(subprocess.check_output(["readelf", "--dynamic", path], text=True), r"PATH\).*\[(.*:)?/", path)
        with open(tree + "/usr/share/doc/troupe/licences/gcc-runtime", encoding="utf-8") as f:
            self.assertIn("GCC RUNTIME LIBRARY EXCEPTION", f.read())

    def run_tour(self, machine: Machine) -> None:
        """The installed README's commands as they stand, in one shell. The machine has its own ports."""
        readme = machine.run("cat", "/usr/share/doc/troupe/README.md").stdout
        (tour,) = (commands(body) for kind, body in FENCE.findall(readme) if kind == "console" and "troupe-cluster kill" in body)
        script = "".join(f"{{ {command}\n}} >step{i} 2>&1 || {{ tail step*; exit 1; }}\n" for i, (command, _) in enumerate(tour))
        machine.run("bash", "-c", "export HOME=/run/tour PATH=$PATH:/mnt; mkdir ~; cd\n" + script, stdin=subprocess.DEVNULL)
        for i, (command, shown) in enumerate(tour):
            printed = machine.run("cat", f"/run/tour/step{i}").stdout
            self.assertTrue(not shown.strip() or fits(shown, printed), f"$ {command}\n{printed}")

    def test_the_tour_and_a_scenario_in_an_empty_root(self) -> None:
        if not NATS or not shutil.which("mmdebstrap"):
            print("skipped: the empty root needs mmdebstrap and the nats tool", flush=True)
            self.skipTest("no mmdebstrap, or no nats tool")
        machine = Machine(self, self.folder, empty_root(self.folder + "/first.deb"))
        machine.run("bash", "-c", f"! command -v cc && test ! -e {shlex.quote(TREE)}/deploy")
        machine.run("dpkg", "--install", "/mnt/first.deb")
        listing = ("find", "/usr", "-path", "*troupe*", "-printf", "%p %T@\n")
        before = machine.run(*listing).stdout
        self.run_tour(machine)
        # In a checkout this scenario needs a compiler.
        machine.run("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "troupe-faults", "wrong-clock")
        self.assertIn("usage: troupe-rolling-upgrade", machine.run("troupe-rolling-upgrade", "--help").stdout)
        self.assertEqual(machine.run(*listing).stdout, before)

    def test_the_tools_of_the_archive_run_where_it_is_unpacked(self) -> None:
        machine = self.machine()
        machine.run("bash", "-e", "-c", "cd /srv; tar xzf /mnt/troupe-*.tar.gz; troupe-*/bin/troupe-cluster --dir /run/cluster")
        self.publish_and_read(machine)

    def test_from_source_as_the_manual_has_it(self) -> None:
        with open(os.path.join(TREE, "docs/guides/install.md"), encoding="utf-8") as f:
            script = f.read().split("## From source")[1].split("```sh\n")[1].split("```")[0]
        machine = Machine(self, self.folder)
        if machine.run("test", "-d", TREE, check=False).returncode != 0:
            self.skipTest("the source lies on another file system")
        build = shlex.quote(os.path.dirname(server_binary()))
        cmake = shlex.quote(os.path.dirname(shutil.which("cmake") or ""))
        machine.run("bash", "-e", "-c", f"PATH={cmake}:$PATH; cd {shlex.quote(TREE)}; " + script.replace("build/release", build))
        self.assertIn("MSG hi 1 5\nhello\n", machine.run("bash", "-c", TALK).stdout)
        loaded = machine.run("bash", "-c", "cat /proc/$(systemctl show --property=MainPID --value troupe)/maps").stdout
        for library in ("libstdc++.so.6", "libgcc_s.so.1"):
            self.assertIn(f"/usr/local/lib/troupe/{library}\n", loaded)

    def test_archive(self) -> None:
        machine = self.machine()
        machine.run("bash", "-c", "rm -f /usr/lib/*/lib{ssl,crypto,z,stdc++,gcc_s}.so.*; cd /opt && tar xzf /mnt/troupe-*.tar.gz")
        machine.run("bash", "-c", "mv /opt/troupe-* /opt/troupe; PATH=/opt/troupe/lib/troupe/bin:$PATH; nats-server -m 8222 >/tmp/log 2>&1 &")
        wait_until(lambda: "Server is ready" in machine.run("cat", "/tmp/log").stdout, "the node to be ready")
        self.publish_and_read(machine)
        self.assertRegex(machine.run("ldd", "/opt/troupe/bin/troupe").stdout, r"libcurl\.so\.4 => /opt/troupe/")
        complete = (". /opt/troupe/share/bash-completion/completions/troupe; COMP_WORDS=(troupe {}); COMP_CWORD={}; _troupe 2>/dev/null;"
                    "echo ${{COMPREPLY[*]}}")
        for words, offered in (("--sig", "--signal"), ("--signal l", "ldm"), ("-sl = re", "reopen reload"), ("-c /etc/hostna", "/etc/hostname"),
                               ("--user x", "")):
            with self.subTest(words=words):
                line = complete.format(words, len(words.split()))
                self.assertEqual(machine.run("bash", "-c", line).stdout.strip(), offered)

    @unittest.skipUnless(shutil.which("micromamba"), "no micromamba, which has the C library of another Linux")
    @unittest.skipUnless(SYSROOT, "no C library of another Linux is known for this processor")
    def test_archive_on_another_linux(self) -> None:
        root, archive = other_linux(), self.folder + "/archive"
        os.mkdir(archive)
        subprocess.run(["tar", "xzf", *glob.glob(self.folder + "/troupe-*.tar.gz"), "-C", archive, "--strip-components=1"], check=True)
        start = ["unshare", "--mount", "bash", "-c", ELSEWHERE, "elsewhere", root, archive]
        with open(archive + "/start", "w", encoding="utf-8") as f:
            f.write(f'#!/bin/sh\nexec {shlex.join(start)} /mnt/bin/troupe "$@"\n')
        os.chmod(archive + "/start", 0o755)
        with Server(binary=archive + "/start", port=free_port(), ports_file=False) as server:
            client = RawClient(server.port)
            self.addCleanup(client.close)
            client.connect().send(b"SUB hi 1\r\n" + pub("hi", "hello")).expect(msg("hi", 1, "hello"))


if __name__ == "__main__":
    unittest.main()
