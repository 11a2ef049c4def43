"""A Debian beside the one that the tests run on: systemd in namespaces of its own, over a copy that nobody keeps.

Its files are those of a root folder (this machine's, or what mmdebstrap has made), with all changes in memory, in its
/run/changes. It has a loopback and no other network. Needs root.
"""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "wire"))

from harness import wait_until  # noqa: E402

NAMESPACES = ("--mount", "--pid", "--net", "--ipc", "--uts")

# The control groups that systemd keeps its services in: of version 1 where the system has them, else of version 2.
GROUPS = r"""
version=1 path=$(sed -n 's/^[0-9]*:name=systemd://p' /proc/self/cgroup)
[[ -n $path ]] || version=2 path=$(sed -n 's/^0:://p' /proc/self/cgroup)
mount_groups() {
  if ((version == 1)); then mount -t cgroup -o none,name=systemd cgroup "$1"; else mount -t cgroup2 cgroup2 "$1"; fi
}
"""

# $1 holds everything, $2 is the root folder, $3 a folder that is seen as /mnt.
BOOT = GROUPS + r"""
set -e
mount -t tmpfs tmpfs "$1"
mkdir "$1"/upper "$1"/work "$1"/root "$1"/groups
mount -t overlay -o lowerdir="$2",upperdir="$1"/upper,workdir="$1"/work overlay "$1"/root
# A group of its own, which becomes the top of what it sees.
mount_groups "$1"/groups
mkdir "$1/groups$path/${1##*/}"
echo 0 >"$1/groups$path/${1##*/}/cgroup.procs"
cd "$1"/root
mount --bind "$3" mnt
mount -t proc proc proc
mount --bind proc/sys proc/sys
mount -o remount,bind,ro proc/sys
mount -t sysfs -o ro sysfs sys
mount -t tmpfs -o mode=755 tmpfs sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
for device in null zero full random urandom tty; do
  touch dev/$device
  mount --bind /dev/$device dev/$device
done
ln -s /proc/self/fd dev/fd
mkdir dev/shm dev/pts dev/mqueue dev/hugepages
mount -t devpts -o newinstance,ptmxmode=0666,mode=620 devpts dev/pts
ln -s pts/ptmx dev/ptmx
# Nothing of what the root folder starts, but the journal.
rm -rf etc/systemd/system/* usr/lib/systemd/system/*.wants var/lib/man-db/auto-update usr/sbin/policy-rc.d
printf '[Unit]\nDefaultDependencies=no\nWants=systemd-journald.service\n' >etc/systemd/system/quiet.target
mkdir run/before run/changes
mount --bind "$1"/upper run/changes
export version
export -f mount_groups
exec unshare --cgroup bash -e -c '
if ((version == 1)); then mkdir sys/fs/cgroup/systemd; mount_groups sys/fs/cgroup/systemd; else mount_groups sys/fs/cgroup; fi
pivot_root . run/before
cd /
umount --lazy /run/before
rmdir /run/before
exec env -i container=test PATH=/usr/sbin:/usr/bin:/sbin:/bin SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1 \
  /lib/systemd/systemd --unit=quiet.target --show-status=no'
"""

# Removes the group that BOOT has made.
CLEAN = GROUPS + r"""
mount_groups "$1"
[[ ! -d $1$path/${1##*/} ]] || find "$1$path/${1##*/}" -depth -type d -exec rmdir {} +
"""


def why_not() -> str:
    """Why there can be none here; empty: there can."""
    if os.geteuid() != 0:
        return "needs root"
    for tool in ("unshare", "nsenter"):
        if not shutil.which(tool):
            return f"no {tool}"
    tried = subprocess.run(["unshare", *NAMESPACES, "--fork", "true"], capture_output=True, text=True, check=False)
    return tried.stderr.strip()


class Machine:
    def __init__(self, case: unittest.TestCase, shared: str, root: str = "/") -> None:
        """`shared` is its /mnt."""
        self.folder = tempfile.mkdtemp(prefix="machine-")
        case.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        self.log = tempfile.TemporaryFile("w+", encoding="utf-8")  # what it says before there is a journal
        case.addCleanup(self.log.close)
        self.process = subprocess.Popen(
            ["unshare", *NAMESPACES, "--propagation", "private", "--fork", "--kill-child", "bash", "-c", BOOT, "boot", self.folder, root,
             shared], stdin=subprocess.DEVNULL, stdout=self.log,
            stderr=subprocess.STDOUT)
        case.addCleanup(self.end)
        wait_until(self.has_booted, "systemd to answer", 30)

    def first_process(self) -> str:
        with open(f"/proc/{self.process.pid}/task/{self.process.pid}/children", encoding="utf-8") as f:
            return f.read().strip()

    def has_booted(self) -> bool:
        if self.process.poll() is not None:
            raise unittest.SkipTest("no systemd in a namespace: " + self.said()[-300:])
        if not self.first_process():
            return False
        try:
            with open(f"/proc/{self.first_process()}/comm", encoding="utf-8") as f:
                if f.read() != "systemd\n":
                    return False
        except OSError:
            return False
        return self.run("systemctl", "is-system-running", check=False).stdout.strip() in ("running", "degraded", "starting")

    def said(self) -> str:
        self.log.seek(0)
        return self.log.read()

    def run(self, *command: str, check: bool = True, **more: Any) -> subprocess.CompletedProcess:
        """Runs a command there, as root."""
        inside = ["nsenter", "--target", self.first_process(), *NAMESPACES, "--cgroup", "env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin",
                  "DEBIAN_FRONTEND=noninteractive", "LC_ALL=C.UTF-8"]
        done = subprocess.run([*inside, *command], capture_output=True, text=True, timeout=100, check=False, **more)
        if check and done.returncode != 0:
            raise AssertionError(f"{' '.join(command)}: {done.returncode}\n{done.stdout}{done.stderr}")
        return done

    def end(self) -> None:
        self.process.kill()
        self.process.wait()
        wait_until(lambda: subprocess.run(["unshare", "--mount", "bash", "-c", CLEAN, "clean", self.folder], capture_output=True,
                                          check=False).returncode == 0, "its control groups to go")

