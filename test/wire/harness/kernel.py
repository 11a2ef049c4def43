"""What the kernel knows of the server's sockets: lets a test wait until its bytes were really read."""

import resource
import socket
import struct

from .server import wait_until

_NETLINK_SOCK_DIAG = 4


def unread(server_port, client_ports):
    """Bytes that the kernel holds and the server has not read, per client port."""
    # By sock_diag(7): /proc/net/tcp would list the closed connections of all other tests too.
    by_family, dump_request, established_or_close_wait = 20, 0x301, 1 << 1 | 1 << 8
    ask = struct.pack("=BBxxI", socket.AF_INET, socket.IPPROTO_TCP, established_or_close_wait) + struct.pack("!H46x", server_port)
    out = {}
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, _NETLINK_SOCK_DIAG) as kernel:
        kernel.send(struct.pack("=IHH8x", 16 + len(ask), by_family, dump_request) + ask)
        while True:
            data, at = kernel.recv(1 << 16), 0
            while at < len(data):
                size, kind, code = struct.unpack_from("=IH10xi", data, at)
                if kind != by_family:
                    if code:
                        raise OSError(-code, "the kernel does not list its sockets")
                    return out
                (port,) = struct.unpack_from("!H", data, at + 22)
                if port in client_ports:
                    (out[port],) = struct.unpack_from("=I", data, at + 72)
                at += size


def open_files(need):
    """Whether so many descriptors may be open, here and in the servers started from now on; raises the limit to that."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft < need <= hard:
        resource.setrlimit(resource.RLIMIT_NOFILE, (need, hard))
    return resource.getrlimit(resource.RLIMIT_NOFILE)[0] >= need


def wait_consumed(server_port, clients):
    """Waits until the server has read everything that these clients sent so far."""
    ports = {c.sock.getsockname()[1] for c in clients}

    def consumed():
        queues = unread(server_port, ports)
        return all(n == 0 for n in queues.values())

    wait_until(consumed, "the server to read what was sent")


def data_segments_received(sock):
    """TCP segments with data that this socket has got: an upper bound of what its peer's writes were cut into."""
    at = 152  # tcpi_data_segs_in of struct tcp_info (linux/tcp.h)
    info = sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, at + 4)
    return struct.unpack_from("=I", info, at)[0]
