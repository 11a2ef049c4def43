"""A small issuer on loopback that signs any claims, and fails on request. The openssl tool makes its keys and signatures.

    with Issuer() as issuer:
        config = 'identity { issuers { corp { %s, rules: [...] } } }' % issuer.config
        token = issuer.token("alice", groups=["sre"])
"""

import atexit
import base64
import functools
import http.server
import json
import os
import shutil
import ssl
import tempfile
import threading
import time

from .certificates import _openssl
from .server import free_port

DISCOVERY = "/.well-known/openid-configuration"
CURVES = {"P-256": ("ES256", 32), "P-384": ("ES384", 48), "P-521": ("ES512", 66)}


def base64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def der_items(data):
    """The contents of the DER values that follow each other in `data`."""
    items = []
    while data:
        size, start = data[1], 2
        if size > 127:
            start += size - 128
            size = int.from_bytes(data[2:start], "big")
        items.append(data[start:start + size])
        data = data[start + size:]
    return items


def der_numbers(sequence):
    return [number.lstrip(b"\0") for number in der_items(der_items(sequence)[0])]


class Key:
    """`kind` is the size of an RSA key in bits, or a curve. `jwk` is its public part."""

    def __init__(self, kid, kind):
        folder = tempfile.mkdtemp(prefix="wire-key-")
        atexit.register(shutil.rmtree, folder, ignore_errors=True)
        self.kid, self.file = kid, os.path.join(folder, "key.pem")
        self.alg, self.size = CURVES.get(kind, ("RS256", None))
        if self.size:
            _openssl("genpkey", "-algorithm", "EC", "-pkeyopt", f"ec_paramgen_curve:{kind}", "-out", self.file)
            point = _openssl("pkey", "-in", self.file, "-pubout", "-outform", "DER")[-2 * self.size:]
            self.jwk = {"kty": "EC", "kid": kid, "crv": kind, "x": base64url(point[:self.size]), "y": base64url(point[self.size:])}
        else:
            _openssl("genrsa", "-traditional", "-out", self.file, str(kind))
            with open(self.file, encoding="ascii") as f:
                numbers = der_numbers(base64.b64decode("".join(f.readlines()[1:-1])))[1:]
            self.private_jwk = {"kty": "RSA", "kid": kid, **dict(zip("n e d p q dp dq qi".split(), map(base64url, numbers), strict=True))}
            self.jwk = {name: self.private_jwk[name] for name in ("kty", "kid", "n", "e")}

    def sign(self, claims, **header):
        """A token. Members with the value None are left out."""
        header = {"alg": self.alg, "kid": self.kid, **header}
        text = ".".join(base64url(json.dumps({k: v for k, v in part.items() if v is not None}).encode()) for part in (header, claims))
        padding = ["-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest"] if header["alg"][:2] == "PS" else []
        signature = _openssl("dgst", "-sha" + header["alg"][2:], "-sign", self.file, *padding, data=text.encode())
        if self.size:
            signature = b"".join(number.rjust(self.size, b"\0") for number in der_numbers(signature))
        return f"{text}.{base64url(signature)}"


@functools.lru_cache(maxsize=None)
def signing_key(kid, kind=2048):
    return Key(kid, kind)


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        issuer = self.server.issuer
        issuer.requests.append((self.path, self.headers["Authorization"]))
        issuer.answering.wait()
        status, headers, body = issuer.answer(self.path)
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **headers}.items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Issuer:
    """Publishes `keys`, and signs with the last one. With a `certificate` it speaks HTTPS.

    `answers` maps a path to (status, headers, body) in place of the right answer. Requests hang while `answering` is clear.
    """

    def __init__(self, audience="troupe", certificate=None):
        self.audience, self.certificate = audience, certificate
        self.keys = [signing_key("key-0")]
        self.answers, self.requests = {}, []
        self.answering = threading.Event()
        self.port, self._rotations = free_port(), 0
        self.start()
        self.url = f"{'https' if certificate else 'http'}://127.0.0.1:{self.port}"
        self.config = f'url: "{self.url}", audience: "{audience}"'
        self.discovery = {"issuer": self.url, "jwks_uri": self.url + "/keys", "authorization_endpoint": self.url + "/auth",
                          "token_endpoint": self.url + "/token"}

    def start(self):
        """After `stop`, on the same port."""
        self._server = http.server.ThreadingHTTPServer(("127.0.0.1", self.port), Handler)
        self._server.issuer = self
        self._server.handle_error = lambda *_: None  # a client that has given up
        if self.certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(self.certificate.cert, self.certificate.key)
            self._server.socket = context.wrap_socket(self._server.socket, server_side=True, do_handshake_on_connect=False)
        self.answering.set()
        threading.Thread(target=self._server.serve_forever, args=(0.02,), daemon=True).start()

    def stop(self):
        self.answering.set()
        self._server.shutdown()
        self._server.server_close()

    def jwks(self):
        return json.dumps({"keys": [key.jwk for key in self.keys]})

    def answer(self, path):
        body = {DISCOVERY: json.dumps(self.discovery), "/keys": self.jwks(), "/openid/v1/jwks": self.jwks()}.get(path, "")
        return self.answers.get(path, (200 if body else 404, {}, body.encode()))

    def fetches(self):
        return sum(path == DISCOVERY for path, _ in self.requests)

    def rotate(self, withdraw=False):
        self._rotations += 1
        self.keys = ([] if withdraw else self.keys) + [signing_key(f"key-{self._rotations}")]

    def token(self, sub="alice", lifetime=600, key=None, header=None, **claims):
        now = int(time.time())
        usual = {"iss": self.discovery["issuer"], "aud": self.audience, "sub": sub, "iat": now, "exp": now + lifetime}
        return (key or self.keys[-1]).sign({**usual, **claims}, **(header or {}))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()
