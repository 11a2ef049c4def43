"""What the wire tests share: a server to test, a raw client, a base class."""

import os
import sys

# What the tests share with the operator's tools.
sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "deploy", "lib"))

from . import not_yet  # noqa: E402
from .case import WireCase  # noqa: E402
from .client import Closed, RawClient, connect_line, hmsg, hpub, msg, pub  # noqa: E402
from .server import DEADLINE, Server, Timeout, build_note, free_port, run_binary, server_binary, wait_until  # noqa: E402

__all__ = ["DEADLINE", "Closed", "RawClient", "Server", "Timeout", "WireCase", "build_note", "connect_line", "free_port", "hmsg",
           "hpub", "msg", "not_yet", "pub", "run_binary", "server_binary", "wait_until"]
