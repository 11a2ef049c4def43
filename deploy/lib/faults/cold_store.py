"""As much of S3 as cold storage uses, on loopback, with outages. It checks no signature: a node's access key is its name."""

import http.server
import re
import tempfile
import threading
import urllib.parse
from collections import Counter
from pathlib import Path
from typing import Any
from xml.sax.saxutils import escape

from .cluster import HOST
from .text import count

OBJECT_MAX = 64 << 20

Answer = tuple[int, dict[str, str], bytes]


def refusal(status: int, code: str) -> Answer:
    return status, {}, f"<Error><Code>{code}</Code></Error>".encode()


class ColdStore:
    def __init__(self, parent: str | None = None) -> None:
        self.folder = tempfile.TemporaryDirectory(prefix="troupe-cold-", dir=parent)
        self.lock = threading.Lock()  # for the members below, and the files
        self.sizes: dict[str, int] = {}  # by key
        self.cut_off: set[str] = set()  # nodes
        self.refused: Counter[str] = Counter()  # by node
        store = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version, disable_nagle_algorithm, timeout = "HTTP/1.1", True, 60

            def serve(self) -> None:
                size = int(self.headers.get("Content-Length", 0))
                body = self.rfile.read(size) if 0 <= size <= OBJECT_MAX else b""
                if len(body) != size:  # its node was killed
                    self.close_connection = True
                    return
                node = self.headers.get("Authorization", "").partition("Credential=")[2].partition("/")[0]
                with store.lock:
                    status, headers, data = store.answer(node, self.command, self.path, self.headers.get("Range", ""), body)
                self.send_response_only(status)
                for name, value in {**headers, "Content-Length": str(len(data))}.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(data)

            do_GET = do_PUT = do_DELETE = serve

            def log_message(self, format: str, *args: Any) -> None:
                """The report has what counts."""

        class Server(http.server.ThreadingHTTPServer):
            request_queue_size = 64

            def handle_error(self, request: Any, client_address: Any) -> None:
                """Nodes are killed in the midst of requests."""

        self.server = Server((HOST, 0), Handler)
        threading.Thread(target=self.server.serve_forever, args=(0.1,), daemon=True).start()

    def block(self, node: str) -> str:
        """The least memory makes objects of 2 MiB."""
        return (f', cold_storage {{ url: "s3://cold", endpoint: "http://{HOST}:{self.server.server_port}", memory: 16MB, '
                f'credentials {{ access_key: "{node}", secret_key: unchecked }} }}')

    def answer(self, node: str, method: str, target: str, wanted: str, body: bytes) -> Answer:
        if node in self.cut_off:
            self.refused[node] += 1
            return refusal(503, "ServiceUnavailable")
        path, _, query = target.partition("?")
        key = path.removeprefix("/cold/")
        if query:
            return self.listing(urllib.parse.parse_qs(query).get("prefix", [""])[0])
        file = Path(self.folder.name, "_" + urllib.parse.quote(key, safe=""))
        if method == "PUT":
            self.sizes[key] = file.write_bytes(body)
            return 200, {"ETag": '"0"'}, b""
        if method == "DELETE":
            self.sizes.pop(key, None)
            file.unlink(missing_ok=True)
            return 204, {}, b""
        if key not in self.sizes:
            return refusal(404, "NoSuchKey")
        ends = re.fullmatch(r"bytes=(\d+)-(\d+)", wanted)
        if not ends or int(ends[1]) >= self.sizes[key]:
            return refusal(416, "InvalidRange")
        first, last = int(ends[1]), min(int(ends[2]), self.sizes[key] - 1)
        with file.open("rb") as f:
            f.seek(first)
            return 206, {"Content-Range": f"bytes {first}-{last}/{self.sizes[key]}"}, f.read(last + 1 - first)

    def listing(self, prefix: str) -> Answer:
        entries = set()
        for key, size in self.sizes.items():
            if key.startswith(prefix):
                name, slash, _ = key.removeprefix(prefix).partition("/")
                entries.add(f"<CommonPrefixes><Prefix>{escape(prefix + name)}/</Prefix></CommonPrefixes>" if slash
                            else f"<Contents><Key>{escape(key)}</Key><Size>{size}</Size></Contents>")
        return 200, {}, f"<ListBucketResult><IsTruncated>false</IsTruncated>{''.join(entries)}</ListBucketResult>".encode()

    def begin_outage(self, nodes: tuple[str, ...]) -> str:
        with self.lock:
            self.cut_off.update(nodes)
            return f"the store has {count(sum(key.endswith('.seg') for key in self.sizes), 'object')}"

    def end_outage(self, nodes: tuple[str, ...]) -> str:
        with self.lock:
            self.cut_off.difference_update(nodes)
            return f"{count(sum(self.refused.pop(node, 0) for node in nodes), 'request')} refused"

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()
        with self.lock:
            self.folder.cleanup()
