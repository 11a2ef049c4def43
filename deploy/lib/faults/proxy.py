"""Proxies before the nodes' ports for links, which cut, delay or slow the links between two nodes, or silence one or both directions.

A node advertises its proxy's address, so links that nodes find by gossip lead through it as well. The system tells which
process has the other end of a connection, and so which node dials: no word of the protocol is read.
"""

import asyncio
import contextlib
import errno
import os
import socket
import struct
import threading
from collections.abc import Callable, Coroutine
from dataclasses import dataclass, field
from typing import Any, TypeVar

from .cluster import HOST
from .scenario import Fault

T = TypeVar("T")
CHUNK = 64 << 10
CHUNKS_MAX = 64  # under way in one direction of a connection; then its sender has to wait
CALL_SECONDS = 10
BURST_SECONDS = 0.05
DIAL_POLL_SECONDS = 0.05
TCP_ESTABLISHED = 1
NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST = 4, 20, 1


@dataclass(eq=False)
class Link:
    """What holds for all connections between two nodes."""

    open: dict[str, asyncio.Event]  # by the receiving node
    cut: bool = False
    down: bool = False  # new connections are refused; a silent link that is not down leaves them unanswered
    delay: float = 0
    rate: float = 0  # of each direction, for all connections together
    busy_until: dict[str, float] = field(default_factory=dict)  # by the receiving node
    connections: set[asyncio.StreamWriter] = field(default_factory=set)


class Proxies:
    """They run in a thread of their own. `processes` says which process is which node now."""

    def __init__(self, processes: Callable[[], dict[int, str]]) -> None:
        inode(1, 1)  # a kernel that cannot tell says so now
        self._processes = processes
        self._links: dict[frozenset[str], Link] = {}
        self._up: dict[str, dict[int, int]] = {}  # the proxies' ports, and the node's behind them
        self._ports: dict[str, dict[int, socket.socket]] = {}
        self._tasks: set[asyncio.Task[Any]] = set()
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, name="proxies", daemon=True)
        self._thread.start()

    def _call(self, work: Coroutine[Any, Any, T]) -> T:
        return asyncio.run_coroutine_threadsafe(work, self._loop).result(CALL_SECONDS)

    def open(self, node: str, port: int, target: int) -> None:
        """Connections to `port` reach the node's port `target`."""
        async def work() -> None:
            self._up.setdefault(node, {})[port] = target
            self._balance()
        self._call(work())

    def refuse(self, node: str) -> None:
        """As the system does when no process listens."""
        async def work() -> None:
            self._up.pop(node, None)
            self._balance()
        self._call(work())

    def apply(self, pairs: list[tuple[str, str]], fault: Fault | None) -> None:
        """None: the links are as they should be. `mute` and `deafen` apply to the first node of each pair."""
        kind = fault.kind if fault else ""

        async def work() -> None:
            for pair in pairs:
                link = self._link(frozenset(pair))
                link.cut, link.down = kind == "cut", kind in ("cut", "silence")
                link.delay = fault.delay if fault else 0
                link.rate = fault.rate if fault else 0
                for receiver, one_way in zip(pair, ("deafen", "mute"), strict=True):
                    if kind in ("silence", "freeze", one_way):
                        link.open[receiver].clear()
                    else:
                        link.open[receiver].set()
                if link.cut:
                    for writer in link.connections:
                        writer.transport.abort()
            self._balance()
        self._call(work())

    def close(self) -> None:
        async def work() -> None:
            self._up.clear()
            self._balance()
            for task in self._tasks:
                task.cancel()
            await asyncio.gather(*self._tasks, return_exceptions=True)
        self._call(work())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join(CALL_SECONDS)
        self._loop.close()

    def _link(self, pair: frozenset[str]) -> Link:
        if pair not in self._links:
            self._links[pair] = Link({node: asyncio.Event() for node in pair})
            for direction in self._links[pair].open.values():
                direction.set()
        return self._links[pair]

    def _balance(self) -> None:
        """Opens and closes the proxies' ports. A proxy learns which node dials only after it has accepted the connection.
        A partition refuses connections, so a link that is down closes the ports of both its ends, unless
        another node needs them."""
        for node in self._ports.keys() | self._up.keys():
            down = any(link.down for pair, link in self._links.items() if node in pair)
            others = [self._link(frozenset((node, other))) for other in self._up if other != node]
            needed = any(not link.down and not link.connections for link in others)
            if node not in self._up or (down and not needed):
                for port in self._ports.pop(node, {}).values():
                    self._loop.remove_reader(port)
                    port.close()
                continue
            ports = self._ports.setdefault(node, {})
            for number in self._up[node].keys() - ports.keys():
                port = ports[number] = socket.create_server((HOST, number))
                port.setblocking(False)
                port.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # inherited; Nagle would add 40 ms to a link
                self._loop.add_reader(port, self._accept, port, node, self._up[node][number])

    def _accept(self, port: socket.socket, node: str, target: int) -> None:
        try:
            accepted, (_, dialer) = port.accept()
        except OSError:
            return
        task = self._loop.create_task(self._serve(node, target, accepted, dialer))
        self._tasks.add(task)

        def done(_: object) -> None:
            self._tasks.discard(task)
            accepted.close()  # also when the task was cancelled before it began

        task.add_done_callback(done)

    async def _serve(self, node: str, target: int, accepted: socket.socket, port: int) -> None:
        reader, writer = await asyncio.open_connection(sock=accepted, limit=CHUNK)
        writers = [writer]
        link = self._link(frozenset((node, "")))
        try:
            dialer = await self._dialer(port, accepted.getsockname()[1])
            link = self._link(frozenset((node, dialer)))
            if not await handshake(link, accepted):
                return
            far_reader, far_writer = await asyncio.open_connection(HOST, target, limit=CHUNK)
            writers.append(far_writer)
            link.connections.update(writers)
            self._balance()
            async with asyncio.TaskGroup() as pumps:
                pumps.create_task(pump(link, reader, far_writer, dialer, node))
                pumps.create_task(pump(link, far_reader, writer, node, dialer))
        except* OSError:
            pass
        finally:
            link.connections.difference_update(writers)
            for w in writers:
                w.transport.abort()
            self._balance()

    async def _dialer(self, dialer: int, port: int) -> str:
        """A process that was just started may dial before it is known here."""
        for _ in range(20):
            if name := owner(dialer, port, self._processes()):
                return name
            await asyncio.sleep(0.05)
        return ""


async def handshake(link: Link, accepted: socket.socket) -> bool:
    """Waits until both directions are open, as TCP does. Returns false if the link is cut or the dialer has given up."""
    while not all(direction.is_set() for direction in link.open.values()):
        if accepted.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] != TCP_ESTABLISHED:
            return False
        await asyncio.sleep(DIAL_POLL_SECONDS)
    return not link.cut


async def pump(link: Link, source: asyncio.StreamReader, sink: asyncio.StreamWriter, sender: str, receiver: str) -> None:
    """Forwards one direction. Delayed bytes keep their order and spacing; the end of the stream is delayed like them."""
    clock = asyncio.get_running_loop().time
    under_way: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue(CHUNKS_MAX)

    async def take() -> None:
        data = b"-"
        while data:
            with contextlib.suppress(ConnectionError):
                data = b""
                data = await source.read(int(link.rate / 20) or CHUNK)
            await under_way.put((clock() + link.delay, data))

    async with asyncio.TaskGroup() as group:
        group.create_task(take())
        while True:
            due, data = await under_way.get()
            await asyncio.sleep(due - clock())
            await link.open[receiver].wait()
            if not data:
                raise ConnectionResetError  # ends the other direction too
            if link.rate:
                # From `due`, so that the loop's late wake-ups do not add up over many small chunks.
                begins = max(due, clock() - BURST_SECONDS, link.busy_until.get(receiver, 0))
                link.busy_until[receiver] = begins + len(data) / link.rate
                await asyncio.sleep(link.busy_until[receiver] - clock())
            sink.write(data)
            try:
                await sink.drain()
            except ConnectionError:
                await link.open[sender].wait()  # the receiver's reset travels in the other direction
                raise


def owner(dialer: int, port: int, processes: dict[int, str]) -> str | None:
    """The node whose process has a connection from the port `dialer` to `port`, both of the loopback interface."""
    name_of_socket = f"socket:[{inode(dialer, port)}]"
    for pid, name in processes.items():
        with contextlib.suppress(OSError):
            for descriptor in os.listdir(f"/proc/{pid}/fd"):
                with contextlib.suppress(OSError):
                    if os.readlink(f"/proc/{pid}/fd/{descriptor}") == name_of_socket:
                        return name
    return None


def inode(source: int, destination: int) -> int:
    """Of the socket with these ports, 0 when there is none: sock_diag(7). Reading /proc/net/tcp takes a tenth of a second on a
    machine with some thousand connections."""
    address = socket.inet_aton(HOST)
    request = struct.pack("=BBBxI", socket.AF_INET, socket.IPPROTO_TCP, 0, 0xffffffff)
    request += struct.pack("!HH4s12x4s12x", source, destination, address, address) + struct.pack("=III", 0, *[0xffffffff] * 2)
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_SOCK_DIAG) as kernel:
        kernel.send(struct.pack("=IHHII", 16 + len(request), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST, 1, 0) + request)
        answer = kernel.recv(4096)
    if struct.unpack_from("=H", answer, 4)[0] == SOCK_DIAG_BY_FAMILY:
        return int(struct.unpack_from("=I", answer, 84)[0])
    error = -struct.unpack_from("=i", answer, 16)[0]
    if error != errno.ENOENT:
        raise OSError(error, f"the kernel does not tell whose a connection is (sock_diag): {os.strerror(error)}")
    return 0
