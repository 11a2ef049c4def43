"""A TCP relay to ports of this machine: a load balancer, or a slow line."""

import contextlib
import itertools
import socket
import socketserver
import threading
import time


class Balancer(socketserver.ThreadingTCPServer):
    """Closes all connections until `serve` names the ports. `rate`: bytes a second in each direction."""

    daemon_threads = True

    def __init__(self, rate: int = 0) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.port, self.rate, self.connections = self.server_address[1], rate, 0
        self._targets = itertools.cycle([0])
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def serve(self, *ports: int) -> "Balancer":
        self._targets = itertools.cycle(ports)
        return self

    def finish_request(self, request: socket.socket, _: object) -> None:
        if not (port := next(self._targets)):
            return
        self.connections += 1
        with contextlib.suppress(OSError), socket.socket() as far:
            if self.rate:  # the backlog stays with the sender, as on a real line
                far.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 2048)
            far.connect(("127.0.0.1", port))
            back = threading.Thread(target=self._carry, args=(far, request), daemon=True)
            back.start()
            self._carry(request, far)
            back.join()

    def _carry(self, source: socket.socket, sink: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(self.rate // 100 or 65536):
                sink.sendall(data)
                if self.rate:
                    time.sleep(len(data) / self.rate)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
