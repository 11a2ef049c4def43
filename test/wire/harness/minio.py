"""Real S3 services on loopback, from conda-forge, and a relay in front of them that holds, fails or spoils requests."""

import hashlib
import hmac
import http.client
import http.server
import json
import os
import threading
import time
import urllib.parse
from collections.abc import Callable, Iterator
from typing import Any, Self
from xml.etree import ElementTree

from .oidc_provider import Provider, conda_packages
from .server import DEADLINE, free_port

ACCESS_KEY, SECRET_KEY, REGION, BUCKET = "troupe-test", "secret-of-the-test-store", "eu-test-1", "cold"
KEYS = f'credentials {{ access_key: "{ACCESS_KEY}", secret_key: "{SECRET_KEY}" }}'


def quoted(text: str) -> str:
    return urllib.parse.quote(text, safe="")


def signed_headers(method: str, host: str, path: str, query: str, body: bytes, service: str) -> dict[str, str]:
    """Signature version 4, written apart from the server's."""
    now, digest = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()), hashlib.sha256(body).hexdigest()
    headers = {"host": host, "x-amz-content-sha256": digest, "x-amz-date": now}
    scope, names = [now[:8], REGION, service, "aws4_request"], ";".join(headers)
    request = "\n".join([method, path, query, *(f"{name}:{value}" for name, value in headers.items()), "", names, digest])
    key = b"AWS4" + SECRET_KEY.encode()
    for part in [*scope, "\n".join(["AWS4-HMAC-SHA256", now, "/".join(scope), hashlib.sha256(request.encode()).hexdigest()])]:
        key = hmac.digest(key, part.encode(), "sha256")
    credential = "/".join([ACCESS_KEY, *scope])
    return {**headers, "authorization": f"AWS4-HMAC-SHA256 Credential={credential}, SignedHeaders={names}, Signature={key.hex()}"}


def cold_block(port: int, prefix: str = "prod", more: str = "", credentials: str = KEYS, bucket: str = BUCKET, region: str = REGION) -> str:
    """Returns the block for a server's `jetstream { }`, towards a service or a relay on this port."""
    return f'cold_storage {{ url: "s3://{bucket}/{prefix}", region: "{region}", endpoint: "http://127.0.0.1:{port}"\n{credentials}\n{more} }}'


class S3Service(Provider):
    """A running service with the bucket `BUCKET`. `stop` kills it, and `start` brings it back with its port and its objects."""

    def __init__(self) -> None:
        super().__init__()
        self.start()
        self.make_bucket(BUCKET)

    def start(self) -> None:
        raise NotImplementedError

    def block(self, prefix: str = "prod", more: str = "") -> str:
        return cold_block(self.port, prefix, more)

    def call(self, method: str, path: str, query: dict[str, str] | None = None, body: bytes = b"", service: str = "s3") -> bytes:
        """Returns the body of the answer. An error status raises an OSError."""
        text = "&".join(f"{quoted(name)}={quoted(value)}" for name, value in sorted((query or {}).items()))
        headers = signed_headers(method, f"127.0.0.1:{self.port}", path, text, body, service)
        if service == "sts":
            headers["content-type"] = "application/x-www-form-urlencoded"
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=3 * DEADLINE)
        try:
            connection.request(method, f"{path}?{text}" if text else path, body, headers)
            answer = connection.getresponse()
            data = answer.read()
        finally:
            connection.close()
        if answer.status >= 300:
            raise OSError(f"{method} {path}: {answer.status} {data[:300]!r}")
        return data

    def make_bucket(self, name: str, has_versions: bool = False) -> None:
        self.call("PUT", f"/{name}")
        if has_versions:
            self.call("PUT", f"/{name}", {"versioning": ""}, b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")

    def objects(self, prefix: str = "", bucket: str = BUCKET) -> dict[str, int]:
        """Returns the size of each object by its whole key."""
        found: dict[str, int] = {}
        query = {"list-type": "2", "prefix": prefix}
        while True:
            page = ElementTree.fromstring(self.call("GET", f"/{bucket}", query))
            found |= {one.findtext("{*}Key", ""): int(one.findtext("{*}Size", "")) for one in page.iterfind("{*}Contents")}
            if page.findtext("{*}IsTruncated") != "true":
                return found
            query["continuation-token"] = page.findtext("{*}NextContinuationToken", "")

    def get(self, key: str) -> bytes:
        return self.call("GET", f"/{BUCKET}/{key}")

    def put(self, key: str, data: bytes) -> None:
        self.call("PUT", f"/{BUCKET}/{key}", body=data)

    def delete(self, key: str) -> None:
        self.call("DELETE", f"/{BUCKET}/{key}")


def minio_binary() -> str:
    return os.path.join(conda_packages("minio", "minio-server"), "bin", "minio")


class Minio(S3Service):
    def start(self) -> None:
        self.stop()
        self.launch([minio_binary(), "server", "--quiet", "--address", f"127.0.0.1:{self.port}", os.path.join(self.dir, "data")],
                    lambda: self.call("GET", "/"), MINIO_ROOT_USER=ACCESS_KEY, MINIO_ROOT_PASSWORD=SECRET_KEY, MINIO_SITE_REGION=REGION,
                    MINIO_UPDATE="off", MINIO_BROWSER="off", MINIO_CALLHOME_ENABLE="off")

    def temporary_keys(self) -> dict[str, str]:
        """Returns keys that need their session token, by the names of STS."""
        answer = ElementTree.fromstring(self.call("POST", "/", body=b"Action=AssumeRole&Version=2011-06-15", service="sts"))
        return {name: answer.findtext(f".//{{*}}{name}", "") for name in ("AccessKeyId", "SecretAccessKey", "SessionToken", "Expiration")}


def seaweed_binary() -> str:
    return os.path.join(conda_packages("seaweedfs", "seaweedfs"), "bin", "weed")


class Seaweed(S3Service):
    """Start it in a network namespace that has only loopback: it opens many ports."""

    def start(self) -> None:
        self.stop()
        user = {"name": "test", "credentials": [{"accessKey": ACCESS_KEY, "secretKey": SECRET_KEY}], "actions": ["Admin", "Read", "Write", "List"]}
        self.launch([seaweed_binary(), "server", f"-dir={self.dir}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
                     "-master.volumeSizeLimitMB=64", "-volume.max=32", "-s3", f"-s3.port={self.port}", f"-s3.port.grpc={free_port()}",
                     "-s3.config=" + self.write("s3.json", json.dumps({"identities": [user]}))], lambda: self.call("GET", "/"), 120)


type Answer = tuple[int, list[tuple[str, str]], bytes]


class LoopbackService:
    """A web server on a port of its own. `answer` gets each request; if it returns None, the connection is closed."""

    def __init__(self, answer: Callable[[str, str, Any, bytes], Answer | None]) -> None:
        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

            def serve(self) -> None:
                given = answer(self.command, self.path, self.headers, self.rfile.read(int(self.headers.get("Content-Length", 0))))
                if given is None:
                    self.close_connection = True
                    return
                self.send_response_only(given[0])
                for name, value in [*given[1], ("Content-Length", str(len(given[2])))]:
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(given[2])

            do_GET = do_PUT = do_POST = do_DELETE = serve

        class Server(http.server.ThreadingHTTPServer):
            request_queue_size = 64

            def handle_error(self, *_: Any) -> None:
                """Lets a client hang up at any time."""

        self._server = Server(("127.0.0.1", 0), Handler)
        self.port = self._server.server_port
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def spoiled(data: bytes) -> bytes:
    middle = len(data) // 2
    return data[:middle] + bytes(b ^ 1 for b in data[middle:middle + 1]) + data[middle + 1:]


class Relay(LoopbackService):
    """Passes requests on to a service. Set its attributes at any time; they apply to the requests that `chooses(method, path)`.

    is_open          an Event; requests wait while it is cleared
    failure          (status, S3's code), answered in the service's place
    spoils_reads     flips a bit in each range that is read
    spoils_writes    flips a bit in each object that is written
    drops_answers    the service does the work, and the connection is closed without an answer
    requests         (method, path) of all requests so far
    """

    def __init__(self, service: S3Service) -> None:
        self.target, self.is_open = service.port, threading.Event()
        self.requests: list[tuple[str, str]] = []
        self.heal()
        super().__init__(self._answer)

    def heal(self) -> None:
        self.chooses: Callable[[str, str], bool] = lambda method, path: True
        self.failure: tuple[int, str] | None = None
        self.spoils_reads = self.spoils_writes = self.drops_answers = False
        self.is_open.set()

    def block(self, prefix: str = "prod", more: str = "") -> str:
        return cold_block(self.port, prefix, more)

    def paths(self, method: str) -> Iterator[str]:
        return (path for one, path in list(self.requests) if one == method)

    def close(self) -> None:
        self.is_open.set()
        super().close()

    def _answer(self, method: str, path: str, headers: Any, body: bytes) -> Answer | None:
        self.requests.append((method, path))
        is_chosen = self.chooses(method, path)
        if is_chosen:
            self.is_open.wait()
            if failure := self.failure:
                return failure[0], [], f"<Error><Code>{failure[1]}</Code></Error>".encode()
        connection = http.client.HTTPConnection("127.0.0.1", self.target, timeout=6 * DEADLINE)
        try:
            connection.request(method, path, spoiled(body) if is_chosen and self.spoils_writes else body, dict(headers))
            answer = connection.getresponse()
            data = answer.read()
        except (OSError, http.client.HTTPException):
            return None
        finally:
            connection.close()
        if is_chosen and self.drops_answers:
            return None
        kept = [one for one in answer.getheaders() if one[0].lower() not in ("content-length", "transfer-encoding", "connection")]
        return answer.status, kept, spoiled(data) if is_chosen and self.spoils_reads and answer.status == 206 else data
