"""The contract of a store at SeaweedFS, a second implementation of S3. It runs in a network namespace that has only loopback."""

import fcntl
import os
import socket
import struct
import subprocess
import sys
import unittest

from harness.minio import Relay, Seaweed, seaweed_binary
from harness.oidc_provider import missing
from harness.reload_case import troupe_only
from test_cold_s3 import assert_contract, run_contract

ALONE = ["unshare", "--map-root-user", "--net"]
SIOCSIFFLAGS, IFF_UP = 0x8914, 1


def check_in_namespace() -> None:
    with socket.socket() as s:
        fcntl.ioctl(s, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))
    case = unittest.TestCase()
    with Seaweed() as service, Relay(service) as relay:
        assert_contract(case, service.block(), 1001)
        relay.spoils_writes = True
        case.assertNotEqual(run_contract(relay.block("spoiled")).returncode, 0)
        case.assertEqual(service.objects("spoiled"), {})


@troupe_only
class AtSeaweed(unittest.TestCase):
    def test_the_contract(self) -> None:
        seaweed_binary()  # the namespace cannot install it
        if subprocess.run([*ALONE, "true"], capture_output=True, check=False).returncode:
            raise missing("no network namespace")
        done = subprocess.run([*ALONE, sys.executable, "-B", "-c", f"import {__name__}; {__name__}.check_in_namespace()"],
                              cwd=os.path.dirname(os.path.abspath(__file__)),
                              capture_output=True, text=True, timeout=500, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
