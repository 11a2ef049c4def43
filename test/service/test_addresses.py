"""What a node that listens on every address tells clients, leaf nodes and gateways. Runs in a network of its own."""

import os
import pathlib
import subprocess
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "wire"))

from harness import RawClient, Server, server_binary  # noqa: E402

ADDRESS = "10.77.0.2"
ISOLATED = ["unshare", "--net", *([] if os.geteuid() == 0 else ["--map-root-user"])]
REFUSED = {"LD_PRELOAD": str(pathlib.Path(server_binary()).parent / "test" / "no_addresses.so")}
LINKS = """
system_account: SYS
accounts { SYS {} }
cluster { name: west, listen: 0.0.0.0:6222 }
gateway { name: west, listen: 0.0.0.0:7222%s }
leafnodes { listen: 0.0.0.0:7422%s }
"""


class Addresses(unittest.TestCase):
    def told(self, config: str, env: dict[str, str]) -> tuple[list[list[str]], str]:
        """The addresses for clients, gateways and leaf nodes, and the log."""
        with Server(config=config, host="0.0.0.0", port=4222, env=env) as server:
            found = []
            for port, field in ((6222, "connect_urls"), (7222, "gateway_urls"), (7422, "leafnode_urls")):
                with RawClient(port) as peer:
                    found.append(peer.read_info().get(field) or [])
            return found, server.log()

    def test_the_address_of_the_machine(self) -> None:
        told, log = self.told(LINKS % ("", ""), {})
        self.assertEqual(told, [[f"{ADDRESS}:{port}"] for port in (4222, 7222, 7422)])
        self.assertNotIn("Cannot list", log)

    def test_none_if_the_system_refuses_the_list(self) -> None:
        told, log = self.told(LINKS % ("", ""), REFUSED)
        self.assertEqual(told, [[], [], []])
        self.assertRegex(log, r"\[ERR\] Cannot list the addresses of this machine .*AF_NETLINK")

    def test_configured_addresses_need_no_list(self) -> None:
        config = LINKS % (', advertise: "g:1"', ', advertise: "l:2"') + 'client_advertise: "c:3"'
        self.assertEqual(self.told(config, REFUSED)[0], [["c:3"], ["g:1"], ["l:2"]])


if __name__ == "__main__":
    if os.environ.get("OWN_NETWORK"):
        unittest.main()
    set_up = f"PATH=$PATH:/usr/sbin; ip link set lo up && ip address add {ADDRESS}/32 dev lo"
    if subprocess.run([*ISOLATED, "sh", "-c", set_up], check=False).returncode:
        print("skipped: no network namespace can be made here")
        sys.exit(0)
    os.environ["OWN_NETWORK"] = "1"
    os.execvp("unshare", [*ISOLATED, "sh", "-c", set_up + ' && exec "$@"', "sh", sys.executable, "-B", *sys.argv])
