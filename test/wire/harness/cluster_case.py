"""Base class of tests with several servers: starts them with routes to each other, and knows when messages pass."""

import itertools
import signal
from collections.abc import Iterable

from .case import WireCase
from .client import RawClient
from .route_peer import RoutePeer
from .server import Server, wait_until

_subjects = itertools.count(1)
_names = itertools.count(1)


def cluster_url(server: Server, login: str = "") -> str:
    """Where other servers connect, with a login in front if there is one."""
    return server.ports["cluster"][0].replace("://", f"://{login}@" if login else "://")


def _end(server: Server) -> None:
    """A test may have stopped or killed it. `stop` reports any other end, with the log."""
    if server.process.poll() in (0, -signal.SIGKILL):
        server.kill()
    else:
        server.stop()


class ClusterCase(WireCase):
    """Servers are told apart by their names, which are theirs alone."""

    serve = False

    def node(self, routes: Iterable[Server | str] = (), *, cluster: str = "", binary: str | None = None,
             more: str = "", name: str = "", monitor: bool = False, port: int = -1) -> Server:
        """A server of the cluster "west" that dials those. `cluster`: more options of that block, `more`: of the file."""
        urls = [r if isinstance(r, str) else cluster_url(r) for r in routes]
        listed = ", ".join(f'"{url}"' for url in urls)
        config = (f"server_name: {name or f'node-{next(_names)}'}\n{more}\n"
                  f'cluster {{ name: west, listen: "127.0.0.1:-1", routes: [{listed}]\n{cluster}\n}}\n')
        server = Server(config=config, binary=binary, monitor=monitor, port=port)
        self.addCleanup(_end, server)
        return server

    def route_peer(self, server: Server, **options: str) -> RoutePeer:
        """A connection to the server's route port on which nothing was said yet."""
        peer = RoutePeer(int(cluster_url(server).rsplit(":", 1)[1]), **options)
        self.addCleanup(peer.close)
        return peer

    @staticmethod
    def fresh(prefix: str) -> str:
        """A subject for `reaches`. The old interest in a used one may let a first message pass, and end before the last."""
        return f"{prefix}.{next(_subjects)}"

    def reaches(self, sender: RawClient, receiver: RawClient, subject: str) -> None:
        """Publishes until the other one gets it: the servers know each other and this subscription."""
        receiver.send(f"SUB {subject} reaches\r\n").fence()

        def came() -> bool:
            sender.send(f"PUB {subject} 0\r\n\r\n").fence()
            return bool(receiver.read_to_fence())

        wait_until(came, f"a message on {subject} from one server to the other")
        sender.send(f"PUB {subject} 4\r\nlast\r\n")
        while not receiver.read_op().endswith(b"\r\nlast\r\n"):
            pass  # of those before
        receiver.send("UNSUB reaches\r\n").fence()

    def joined(self, *servers: Server) -> list[RawClient]:
        """A client at each server, once messages pass from every one to every other."""
        clients = [self.client(server, headers=True, no_responders=True) for server in servers]
        for i, sender in enumerate(clients):
            for j, receiver in enumerate(clients):
                if i != j:
                    self.reaches(sender, receiver, self.fresh("joined"))
        return clients
