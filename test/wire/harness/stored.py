"""What the tests of stored directories share: `troupe store`, and a server's streams as plain values."""

import hashlib
import json
import pathlib
import subprocess
from typing import Any

from .jetstream import Asker
from .server import DEADLINE, server_binary


def store_tool(*args: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([server_binary(), "store", *args], capture_output=True, text=True, timeout=6 * DEADLINE, check=False)


def dump(*args: str) -> list[Any]:
    done = store_tool("dump", *args)
    assert done.returncode == 0, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


def files_of(folder: str) -> dict[str, bytes]:
    return {str(path): path.read_bytes() for path in pathlib.Path(folder).rglob("*") if path.is_file()}


def messages_of(a: Asker, stream: str) -> list[Any]:
    found: list[Any] = []
    while True:
        answer = a.api(f"STREAM.MSG.GET.{stream}", {"seq": found[-1]["seq"] + 1 if found else 1, "next_by_subj": ">"})
        if "error" in answer:
            assert answer["error"]["err_code"] == 10037, answer
            return found
        found.append(answer["message"])


def consumers_of(a: Asker, stream: str) -> dict[str, Any]:
    return {c["name"]: [c["delivered"]["consumer_seq"], c["delivered"]["stream_seq"], c["num_ack_pending"], c["num_redelivered"],
                        c["num_pending"]]
            for c in a.api(f"CONSUMER.LIST.{stream}")["consumers"]}


def streams_of(a: Asker, *names: str) -> dict[str, Any]:
    """Those streams, or all."""
    found = {}
    for name in names or a.api("STREAM.NAMES")["streams"]:
        info = a.api(f"STREAM.INFO.{name}")
        found[name] = {"subjects": info["config"].get("subjects"), "messages": messages_of(a, name),
                       "consumers": consumers_of(a, name) if info["state"]["consumer_count"] else {},
                       "state": [info["state"][field] for field in ("messages", "bytes", "first_seq", "last_seq")]}
    return found


def fetch_one(a: Asker, stream: str, consumer: str) -> str:
    """The ack subject of the next message."""
    a.c.send(f"PUB $JS.API.CONSUMER.MSG.NEXT.{stream}.{consumer} {a.inbox}.next 1\r\n1\r\n")
    return a.c.read_op().split()[3].decode()


def add_consumer(a: Asker, stream: str, name: str, **config: Any) -> None:
    answer = a.api(f"CONSUMER.DURABLE.CREATE.{stream}.{name}", {"stream_name": stream, "config": {
        "durable_name": name, "ack_policy": "explicit", "ack_wait": 3600 * 10**9, **config}})
    assert "error" not in answer, answer


def digests_of(folder: str) -> dict[str, str | None]:
    """A digest of each file below the folder, by its path. A folder has None."""
    return {str(path): hashlib.sha256(path.read_bytes()).hexdigest() if path.is_file() else None for path in pathlib.Path(folder).rglob("*")}
