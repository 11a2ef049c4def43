"""The client's side of snapshots and restores, and archives made by hand."""

import io
import json
import struct
import tarfile
from typing import Any

from .client import pub
from .jetstream import Asker
from .three_nodes import is_replicated


def snapshot(client: Asker, stream: str, **options: Any) -> tuple[Any, bytes]:
    """The stream's configuration and its archive."""
    answer = client.api(f"STREAM.SNAPSHOT.{stream}", {"deliver_subject": "_INBOX.a.chunks", **options})
    assert "error" not in answer, answer
    # As the `nats` tool: it subscribes only now, and its wildcard inbox must not get chunks before.
    client.c.fence().send("UNSUB 1\r\nSUB _INBOX.a.chunks 2\r\n")
    archive = chunks(client)
    client.c.send("UNSUB 2\r\nSUB _INBOX.a.> 1\r\n")
    return answer["config"], archive


def chunks(client: Asker) -> bytes:
    archive = b""
    while True:
        op = client.c.read_op()
        head, body = client.parts(op)
        if not body:
            assert head in (b"", b"NATS/1.0 204\r\n\r\n"), head
            return archive
        archive += body
        words = op.split(b"\r\n", 1)[0].split()
        if len(words) == 5:
            client.c.send(pub(words[3].decode(), ""))


def restore(client: Asker, config: Any, archive: bytes, piece: int = 30000) -> Any:
    """The answer to the last chunk, or the refusal of the request."""
    if is_replicated():
        config = {**config, "num_replicas": client.c.replicas}
    answer = client.api(f"STREAM.RESTORE.{config['name']}", {"config": config, "state": {"messages": 0}})
    if "error" in answer:
        return answer
    for at in range(0, len(archive), piece):
        client.ask(answer["deliver_subject"], archive[at:at + piece])
    return client.publish(answer["deliver_subject"])


def crc32c(plain: bytes) -> int:
    crc = 0xffffffff
    for byte in plain:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82f63b78 * (crc & 1)
    return crc ^ 0xffffffff


def s2(plain: bytes) -> bytes:
    """Up to 64 KiB as one uncompressed frame."""
    crc = crc32c(plain)
    masked = ((crc >> 15 | crc << 17) + 0xa282ead8) & 0xffffffff
    return b"\xff\x06\x00\x00S2sTwO" + struct.pack("<II", (len(plain) + 4) << 8 | 1, masked) + plain


def number(n: int) -> bytes:
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + number(n >> 7)


def entry(name: str = "", body: Any = b"", seq: int = 0, time: int = 0, headers: str = "") -> bytes:
    data = body if isinstance(body, bytes) else json.dumps(body).encode()
    return b"".join(map(number, (len(name), 2 * time, seq, len(headers), len(data)))) + (name + headers).encode() + data


def archive_v2(*entries: bytes, **state: int) -> bytes:
    return b"NATSARC1" + entry("state.json", {"first_seq": 1, "last_seq": 9, **state}) + b"".join(entries) + entry()


def archive_v1(name: str, content: bytes = b"", kind: bytes = tarfile.REGTYPE) -> bytes:
    """The stream's meta.inf and one more entry."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.PAX_FORMAT) as tar:
        for path, data, of_kind in [("meta.inf", b'{"Created":"2024-01-01T00:00:00Z","name":"S"}', tarfile.REGTYPE), (name, content, kind)]:
            info = tarfile.TarInfo(path)
            info.size, info.type = len(data), of_kind
            tar.addfile(info, io.BytesIO(data))
    return out.getvalue()
