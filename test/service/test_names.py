"""Servers that find each other by a name with several addresses. Runs with a network and a hosts file of its own."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "wire"))

from harness import Server, wait_until  # noqa: E402
from harness.certificates import Authority  # noqa: E402
from harness.status_case import problems  # noqa: E402

ISOLATED = ["unshare", "--net", "--mount", *([] if os.geteuid() == 0 else ["--map-root-user"])]
NAME = "all.headless"
ALONE = "This server has no peer"


def publish(*numbers: int) -> None:
    pathlib.Path("/etc/hosts").write_text("127.0.0.1 localhost\n" + "".join(f"127.0.0.{n} {NAME}\n" for n in numbers))


def peers(server: Server) -> int:
    return len({route["remote_name"] for route in server.json("/routez")["routes"]})


class Headless(unittest.TestCase):
    def pod(self, number: int, cluster: str = "", more: str = "") -> Server:
        config = (f'server_name: n{number}\n{more}\n'
                  f'cluster {{ name: c, listen: "127.0.0.{number}:6222", routes: ["nats://{NAME}:6222"]\n{cluster} }}\n')
        server = Server("-sd", "{dir}", config=config, monitor=True)
        self.addCleanup(server.kill)
        return server

    def test_three_servers_bootstrap_one_cluster_and_a_restarted_one_returns(self) -> None:
        publish(11, 12, 13)
        pods = [self.pod(n, more="jetstream: enabled") for n in (11, 12, 13)]
        wait_until(lambda: all(pod.json("/jsz").get("meta_cluster", {}).get("cluster_size") == 3 for pod in pods), "a cluster of 3", 40)
        # Under a new address, which no other server dials.
        pods.pop(0).stop()
        publish(12, 13)
        pods.append(self.pod(14))
        wait_until(lambda: [peers(pod) for pod in pods] == [2, 2, 2], "the routes of the new server", 40)

    def test_each_address_is_tried_though_the_first_accepts(self) -> None:
        publish(11, 12)
        other = self.enterContext(Server(config='server_name: other\ncluster { name: c, listen: "127.0.0.12:6222" }', monitor=True))
        self.pod(11)
        wait_until(lambda: peers(other) == 1, "a route", 40)

    def test_a_server_that_stays_alone_says_so_and_finds_a_later_one(self) -> None:
        publish(11)
        pod = self.pod(11)
        pod.wait_log(ALONE)
        (problem,) = wait_until(lambda: problems(pod, "link_down"), "the problem", 40)
        self.assertEqual(problem["reason"], f"{NAME}:6222: only this server itself answers there")
        self.assertEqual(pod.http("/healthz")[0], 200)
        self.enterContext(Server(config='server_name: later\ncluster { name: c, listen: "127.0.0.12:6222" }'))
        publish(11, 12)
        wait_until(lambda: peers(pod) == 1 and not pod.json("/statusz")["problems"], "a route, and no problem", 60)
        self.assertEqual(pod.log().count(ALONE), 1)

    def test_a_certificate_with_a_star_before_one_label(self) -> None:
        publish(11, 12)
        authority = Authority()
        tls = f'tls {{ ca_file: "{authority.file}", {authority.issue("pods", alternatives="DNS:*.headless").config} }}'
        pods = [self.pod(n, tls) for n in (11, 12)]
        wait_until(lambda: peers(pods[0]) == 1, "a route", 40)


if __name__ == "__main__":
    if os.environ.get("TROUPE_TEST_OWN_NETWORK"):
        unittest.main()
    with tempfile.TemporaryDirectory() as folder:
        setup = f"""ip link set lo up; cd {folder}; touch hosts; echo 'hosts: files' > nsswitch.conf; echo 'multi on' > host.conf
                    for file in *; do mount --bind $file /etc/$file; done; cd /"""
        if subprocess.run([*ISOLATED, "sh", "-ec", setup], capture_output=True, check=False).returncode:
            print("skipped: no namespaces, or no `ip`", flush=True)
            sys.exit(0)
        sys.exit(subprocess.run([*ISOLATED, "sh", "-ec", setup + '; exec "$@"', "sh", sys.executable, "-B", os.path.abspath(__file__), *sys.argv[1:]],
                                env={**os.environ, "TROUPE_TEST_OWN_NETWORK": "1"}, check=False).returncode)
