"""An HTTP proxy for tests, which opens tunnels to one port of this machine and to nothing else."""

import contextlib
import select
import socket
import socketserver
import ssl
import threading

from .certificates import Certificate


class TunnelProxy(socketserver.ThreadingTCPServer):
    """`heads` are the requests so far. With `demands`, a request without these bytes gets status 407."""

    daemon_threads = True

    def __init__(self, target_port: int, demands: bytes = b"", certificate: Certificate | None = None) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.port, self.target_port, self.demands, self.certificate = self.server_address[1], target_port, demands, certificate
        self.heads: list[bytes] = []
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def finish_request(self, request: socket.socket, _: object) -> None:
        with contextlib.suppress(OSError):
            if self.certificate:
                context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
                context.load_cert_chain(self.certificate.cert, self.certificate.key)
                request = context.wrap_socket(request, server_side=True)
            with request:
                self._serve(request)

    def _serve(self, near: socket.socket) -> None:
        head = b""
        while not head.endswith(b"\r\n\r\n") and (more := near.recv(4096)):
            head += more
        self.heads.append(head)
        if self.demands not in head:
            near.sendall(b"HTTP/1.1 407 Proxy Authentication Required\r\n\r\n")
            return
        with socket.create_connection(("127.0.0.1", self.target_port)) as far:
            near.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
            while data := (source := select.select([near, far], [], [])[0][0]).recv(65536):
                (far if source is near else near).sendall(data)
