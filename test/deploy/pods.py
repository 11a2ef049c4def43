"""Pods without Kubernetes. Each has a network namespace, an address, a read-only root and an unprivileged user, so that the
chart's configuration runs unchanged. With TROUPE_IMAGE the root is the image's, and otherwise has this machine's programs.
The caller must be in a network namespace of its own, which leads nowhere."""

import os
import shutil
import signal
import socket
import subprocess
from pathlib import Path

from chart import CONFIG_FILE, MONITOR_PORT, PID_FILE, VOLUME, Chart
from image import IMAGE
from tools import die_with_parent, server_binary

NETWORK = "192.0.2"  # reserved for examples
BOOT = """
root=$1 server=$2 address=$3 device=$4 writable=$5 borrowed=$6; shift 6
ip link add eth0 type veth peer name "$device" netns $PPID
nsenter -t $PPID -n ip link set "$device" master pods up
ip address add "$address/24" dev eth0; ip link set eth0 up; ip link set lo up
mount --bind "$root" "$root"
for folder in $borrowed /proc /sys; do
  [ ! -e $folder ] || { mkdir -p "$root$folder"; mount --bind -o ro $folder "$root$folder"; }
done
for folder in $writable; do mount --bind "$root$folder" "$root$folder"; done
for file in /dev/null /dev/urandom; do touch "$root$file"; mount --bind $file "$root$file"; done
[ -z "$server" ] || { touch "$root/image/troupe"; mount --bind -o ro "$server" "$root/image/troupe"; }
mount -o remount,bind,ro "$root"
exec chroot "$root" "$@"
"""


def make_network() -> None:
    assert not Path("/proc/net/route").read_text().splitlines()[1:], f"not a new network namespace: {socket.if_nameindex()}"
    subprocess.run(["ip", "-batch", "-"], text=True, check=True,
                   input=f"link add pods type bridge\naddress add {NETWORK}.1/24 dev pods\nlink set pods up\nlink set lo up\n")


class Pod:
    started = 1  # each start takes the next address

    def __init__(self, chart: Chart, name: str, folder: str) -> None:
        self.chart, self.name = chart, name
        self.root, self.log = f"{folder}/{name}", Path(folder, f"{name}.log")
        self.environment = {"PATH": "/image:/usr/sbin:/usr/bin", "POD_NAME": name, "SERVER_NAME": name}
        self.as_user = ["setpriv", f"--reuid={chart.user}", f"--regid={chart.user}", "--clear-groups", "--no-new-privs", "--pdeathsig=KILL"]
        if IMAGE:
            IMAGE.copy_to(self.root)
            self.environment |= IMAGE.environment
        else:
            self.file("/image").mkdir(parents=True)
            self.file("/image/nats-server").symlink_to("troupe")
            runtime = Path(server_binary()).resolve().with_name("gcc_runtime")  # a build's server finds it beside itself
            if runtime.is_dir():
                shutil.copytree(runtime, self.file("/image/gcc_runtime"))
        for path in ("/dev", os.path.dirname(CONFIG_FILE)):
            self.file(path).mkdir(parents=True, exist_ok=True)
        self.file("/etc/nsswitch.conf").write_text("hosts: files\n")
        self.replace(CONFIG_FILE, chart.config)
        self.new_volume()

    def file(self, path: str) -> Path:
        """Debian's /var/run is an absolute link, which would lead out of the root."""
        return Path(self.root + path.replace("/var/run/", "/run/") if IMAGE else self.root + path)

    def replace(self, path: str, text: str) -> None:
        self.file(path + ".new").write_text(text)
        self.file(path + ".new").replace(self.file(path))

    def new_volume(self, path: str = VOLUME) -> None:
        """As fsGroup leaves it: root's, and open to the pod's group."""
        shutil.rmtree(self.file(path), ignore_errors=True)
        self.file(path + "/lost+found").mkdir(0o700, parents=True)
        os.chown(self.file(path), 0, self.chart.user)
        self.file(path).chmod(0o2775)

    def start(self) -> None:
        Pod.started += 1
        self.address = f"{NETWORK}.{Pod.started}"
        self.monitor = f"http://{self.address}:{MONITOR_PORT}"
        self.new_volume(os.path.dirname(PID_FILE))
        self.resolve([])
        server, borrowed, entrypoint = ("", "", IMAGE.entrypoint) if IMAGE else (server_binary(), "/usr /bin /lib /lib64", ["troupe"])
        writable = " ".join(str(self.file(path)).removeprefix(self.root) for path in (VOLUME, os.path.dirname(PID_FILE)))
        with self.log.open("a") as log:
            self.process = subprocess.Popen(
                ["unshare", "--net", "--mount", "sh", "-ec", BOOT, "boot", self.root, server, self.address, f"pod{Pod.started}",
                 writable, borrowed, *self.as_user, *entrypoint, *self.chart.args],
                env=self.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=die_with_parent)

    def resolve(self, pods: list["Pod"]) -> None:
        """From now on it finds these pods, at their present addresses."""
        self.replace("/etc/hosts", "127.0.0.1 localhost\n" + "".join(f"{pod.address} {self.chart.hosts[pod.name]}\n" for pod in pods))

    def execute(self, *command: str) -> None:
        subprocess.run(["nsenter", "-t", str(self.process.pid), "--net", "--mount", "--root", "--wd", *self.as_user, *command],
                       env=self.environment, check=True, timeout=self.chart.grace_seconds)

    def reconfigure(self, config: str) -> None:
        """As the kubelet and the reloader do."""
        self.replace(CONFIG_FILE, config)
        self.execute("sh", "-c", f"kill -HUP $(cat {PID_FILE})")

    def delete(self) -> int:
        """The kubelet sends TERM as soon as the hook has returned. Returns the exit code."""
        self.execute(*self.chart.pre_stop)
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(self.chart.grace_seconds)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
