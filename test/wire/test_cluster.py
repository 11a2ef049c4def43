"""Servers with routes: what clients of different ones can rely on, also where some are Go servers."""

import pathlib
import re
import signal
import subprocess
import threading
import unittest

from harness import DEADLINE, free_port, run_binary, server_binary, wait_until
from harness.client import RawClient
from harness.cluster_case import ClusterCase, cluster_url
from harness.peer import debian_go_server, go_server
from harness.route_peer import RoutePeer

HASH_OF_P = "$2a$04$abcdefghijklmnopqrstuudMegMbPN37MbpdEfAtP66w1z0RBCtLG"


def counts(clients: list[RawClient], sid: bytes) -> list[int]:
    """How many messages each has got for this subscription, up to now."""
    return [sum(op.split()[2] == sid for op in client.read_to_fence() if op.startswith((b"MSG", b"HMSG")))
            for client in clients]


class Behaviour:
    """The same for clusters of every mix: `binaries` says which server is which."""

    def trio(self) -> list[RawClient]:
        one, two, three = self.binaries()
        seed = self.node(binary=one)
        second = self.node([seed], binary=two)
        third = self.node([seed], binary=three)  # learns of the second from the first
        return self.joined(seed, second, third)

    def test_each_message_comes_once_and_in_order(self) -> None:
        clients = self.trio()
        for i, client in enumerate(clients):
            client.send("SUB once.* 1\r\nSUB once.> 2\r\n").fence()
            for n, other in enumerate(clients):
                if other is not client:  # a new subject each time: the end of the last interest may be under way
                    self.reaches(other, client, f"known.{i}.{n}")
        for client in clients:
            client.read_to_fence()
        sent = 200
        for n in range(sent):
            clients[0].send(f"PUB once.{n} 1\r\nx\r\n")
        for client in clients:
            got = {b"1": [], b"2": []}

            def all_came(client: RawClient = client, got: dict[bytes, list[int]] = got) -> bool:
                for op in client.read_to_fence():
                    word = op.split()
                    if word[0] == b"MSG":
                        got[word[2]].append(int(word[1].split(b".")[1]))
                return min(map(len, got.values())) >= sent

            wait_until(all_came, "all messages")
            for order in got.values():
                self.assertEqual(order, list(range(sent)))

    def test_requests_are_answered_or_refused_at_once(self) -> None:
        first, second, third = self.trio()
        second.send("SUB help 1\r\n").fence()
        self.reaches(third, second, "help.known")
        third.send("SUB inbox 7\r\nPUB help inbox 2\r\nhi\r\n")
        request = second.read_op()
        self.assertEqual(request, b"MSG help 1 inbox 2\r\nhi\r\n")
        second.send("PUB inbox 3\r\nyes\r\n")
        third.expect("MSG inbox 7 3\r\nyes\r\n")
        third.send("PUB nobody inbox 0\r\n\r\n")
        self.assertIn(b"NATS/1.0 503", third.read_op())
        first.fence()

    def test_a_queue_group_gets_each_message_once(self) -> None:
        clients = self.trio()
        for client in clients:
            client.send("SUB work group 3\r\n").fence()
            for other in clients:
                if other is not client:
                    self.reaches(other, client, self.fresh("member"))
        sent = 600
        for _ in range(sent):
            clients[0].send("PUB work 0\r\n\r\n")
        got = [0] * len(clients)

        def all_came() -> bool:
            for i, n in enumerate(counts(clients, b"3")):
                got[i] += n
            return sum(got) >= sent

        wait_until(all_came, "all messages")
        self.assertEqual(sum(got), sent)
        self.assertGreater(min(got), sent / 6)


class Own(Behaviour, ClusterCase):
    def binaries(self) -> tuple[str, str, str]:
        return (server_binary(),) * 3

    def test_a_server_that_comes_back_is_a_member_again(self) -> None:
        seed = self.node()
        second = self.node([seed])
        at_seed, at_second = self.joined(seed, second)
        at_second.send("SUB service 1\r\n").fence()
        self.reaches(at_seed, at_second, "service.known")
        at_seed.send("SUB inbox 1\r\n").fence()
        second.kill()

        def refused() -> bool:
            return any(b" 503\r\n" in op for op in at_seed.send("PUB service inbox 0\r\n\r\n").read_to_fence())

        wait_until(refused, "nobody to be left of the server that has gone")
        third = self.node([seed])
        self.joined(seed, third)

    def test_a_taken_cluster_port_ends_the_start_with_its_cause(self) -> None:
        port = cluster_url(self.node()).rsplit(":", 1)[1]
        late = run_binary("-a", "127.0.0.1", "-p", "-1", "--cluster", f"nats://127.0.0.1:{port}")
        self.assertEqual(late.returncode, 1, late.stderr)
        self.assertIn(b"Error listening on router port: listen tcp 127.0.0.1:" + port.encode(), late.stderr)

    def told_urls(self, client: RawClient) -> set[int]:
        """The ports in the INFO that the client gets next."""
        info = client.read_info()
        self.assertEqual(info["cluster"], "west")
        return {int(url.rsplit(":", 1)[1]) for url in info.get("connect_urls", [])}

    def test_clients_learn_of_servers_that_come_and_go(self) -> None:
        seed = self.node()
        at_seed = self.client(seed, protocol=1)
        second = self.node([seed])
        self.assertEqual(self.told_urls(at_seed), {seed.port, second.port})
        at_second = self.client(second, protocol=1)
        self.assertEqual({int(url.rsplit(":", 1)[1]) for url in at_second.info["connect_urls"]}, {seed.port, second.port})
        second.signal(signal.SIGUSR2)
        self.assertEqual(self.told_urls(at_second), {seed.port})
        self.assertTrue(at_second.info["ldm"])
        self.assertEqual(self.told_urls(at_seed), {seed.port})  # else its client would keep the other
        self.assertNotIn("ldm", at_seed.info)

    def test_a_half_open_route_gives_way_to_a_new_one(self) -> None:
        """The old connection is silent: what this server says goes by the new one from then on."""
        server = self.node()
        client = self.client(server)
        old, new = (RoutePeer(int(server.ports["cluster"][0].rsplit(":", 1)[1]), name="again") for _ in range(2))
        self.addCleanup(old.close)
        self.addCleanup(new.close)
        old.join().wire.send("RS+ $G there\r\nPING\r\n")
        new.join()  # after the old one has not answered for a while
        new.wire.send("RS+ $G there\r\nPING\r\n")
        while new.wire.read_line() != b"PONG\r\n":
            pass
        client.send("SUB here 1\r\nPUB there 1\r\nx\r\n").fence()
        got = [line for line in iter(new.wire.read_line, b"x\r\n") if line != b"PING\r\n"]
        self.assertEqual(got, [b"RS+ $G here\r\n", b"RMSG $G there 1\r\n"])

    def test_a_wrong_login_keeps_a_server_out(self) -> None:
        for password, configured in (("secret", "secret"), ("p", HASH_OF_P)):
            with self.subTest(configured):
                self.try_logins(password, f'authorization {{ user: east, password: "{configured}" }}')

    def try_logins(self, password: str, login: str) -> None:
        seed = self.node(cluster=login)
        stranger = self.node([cluster_url(seed, "east:wrong")])
        seed.wait_log("Router connection closed: Authentication Failure")
        friend = self.node([cluster_url(seed, f"east:{password}")], cluster=login)
        at_seed, _ = self.joined(seed, friend)
        outside = self.client(stranger)
        outside.send("SUB > 1\r\n").fence()
        at_seed.send("PUB secret 0\r\n\r\n").fence()
        self.assertEqual(outside.read_to_fence(), [])
        self.assertNotIn("wrong", seed.log() + stranger.log())

    def test_a_steady_reader_behind_a_route_gets_everything(self) -> None:
        """Its publisher is faster than it reads: that one waits, and others notice nothing."""
        seed = self.node()
        far = self.node([seed])
        publisher, reader = self.joined(seed, far)
        others = self.client(seed), self.client(far)
        reader.send("SUB flood 1\r\n").fence()
        self.reaches(publisher, reader, "flood.known")
        size, count = 16384, 8000  # 131 MB, twice max_pending
        message = b"PUB flood %d\r\n" % size + b"x" * size + b"\r\n"
        sent = []
        sending = threading.Thread(target=lambda: [sent.append(publisher.send(message)) for _ in range(count)])
        sending.start()
        self.addCleanup(sending.join)
        wait_until(lambda: len(sent) > 2000, "a backlog")
        for n in range(count):
            self.assertTrue(reader.read_op().startswith(b"MSG flood 1 "))
            if n % 1000 == 0:
                self.reaches(*others, f"meanwhile.{n}")
        self.assertNotIn("Slow Consumer", far.log())

    def test_the_example_of_the_manual(self) -> None:
        """As printed, with ports of this machine in place of the three machines."""
        page = (pathlib.Path(__file__).parents[2] / "docs/guides/clusters.md").read_text(encoding="utf-8")
        places = [f"127.0.0.1:{free_port()}" for _ in range(3)]
        page = re.sub(r"10\.0\.0\.(\d):6222", lambda found: places[int(found[1]) - 1], page)
        config, session = re.findall(r"```\w*\n(.*?)```", page, re.S)[:2]
        exports = "".join(re.findall(r"^\$ (export .*\n)", session, re.M))
        env = dict(line.split("=", 1) for line in subprocess.check_output(["sh", "-c", exports + "env | grep ^ROUTE_"], text=True).split())
        self.joined(*(self.start("-n", name, config=config.replace("0.0.0.0:6222", place), env=env)
                      for name, place in zip("abc", places, strict=True)))

    def test_a_stop_is_quick_and_clean(self) -> None:
        seed = self.node()
        second = self.node([seed])
        self.joined(seed, second)
        second.signal(signal.SIGTERM)
        self.assertEqual(second.wait_exit(DEADLINE), 0)


@unittest.skipIf(go_server() is None, "no Go server: set NATS_SERVER, or have apt-get download Debian's")
class Mixed(Behaviour, ClusterCase):
    def binaries(self) -> tuple[str, str, str]:
        return server_binary(), go_server(), server_binary()


@unittest.skipIf(go_server() is None, "no Go server: set NATS_SERVER, or have apt-get download Debian's")
class AmongGoServers(Behaviour, ClusterCase):
    def binaries(self) -> tuple[str, str, str]:
        return go_server(), server_binary(), go_server()


@unittest.skipIf(debian_go_server() is None, "apt-get cannot download Debian's nats-server")
class ThreeKinds(Behaviour, ClusterCase):
    """Debian 12 has nats-server 2.9, a peer without a pool."""

    def binaries(self) -> tuple[str, str, str]:
        return server_binary(), debian_go_server(), go_server()
