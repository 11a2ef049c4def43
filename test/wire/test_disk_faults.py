"""A running server whose disk fills up or fails: what clients are told, and that all confirmed messages stay."""

import concurrent.futures
import contextlib
import errno
import json
import os
import pathlib
import random
import signal
import socket
import tempfile
import time
import unittest
from collections.abc import Iterator

from harness.client import pub
from harness.consumers import LONG, ConsumerCase, seqs
from harness.jetstream import Asker, header
from harness.jetstream_accounts import next_json
from harness.replica_case import ON, ReplicaCase
from harness.server import Server, free_port, server_binary, wait_until

LIBRARY = pathlib.Path(server_binary()).parent / "test" / "disk_faults.so"
NO_SPACE, STORE_FAILED = 10023, 10077


@unittest.skipUnless(LIBRARY.exists(), "no test/disk_faults.so beside the server")
class DiskFaults(ConsumerCase):
    config = 'accounts { "$SYS" { users: [{user: sys, password: secret-of-sys}] } }\n'

    def boot(self) -> None:
        self.faults = pathlib.Path(self.folder())
        self.node = Server("-js", "-sd", self.store, config=self.config, monitor=True,
                           env={"LD_PRELOAD": str(LIBRARY), "TROUPE_DISK_FAULTS": str(self.faults)})
        self.addCleanup(self.node.kill)
        self.a = Asker(self, self.node)

    @contextlib.contextmanager
    def failing(self, call: str, number: int) -> Iterator[None]:
        (self.faults / call).write_text(str(number))
        yield
        os.remove(self.faults / call)

    def refusal(self, body: str = "", headers: str | None = None) -> int:
        return self.a.publish("s.a", body, headers).get("error", {}).get("err_code", 0)

    def await_recovery(self) -> None:
        wait_until(lambda: self.node.http("/healthz")[0] == 200, "health")
        wait_until(lambda: not self.refusal("again"), "the stream to take messages again")

    def test_without_space_reading_and_removing_go_on(self) -> None:
        self.stream("ab", retention="workqueue")
        self.consumer(ack_wait=LONG)
        operator = self.reader("$JS.EVENT.ADVISORY.SERVER.OUT_OF_STORAGE", **{"user": "sys", "pass": "secret-of-sys"})
        with self.failing("fallocate", errno.ENOSPC):
            answers = [self.refusal("x" * 1000) for _ in range(100)]
            self.assertEqual(set(answers), {0, NO_SPACE})
            advisory = operator.document()
            self.assertEqual((advisory["type"], advisory["stream"], advisory["server_id"]),
                             ("io.nats.jetstream.advisory.v1.server_out_of_space", "S", operator.c.info["server_id"]))
            self.node.wait_log("no space left on the disk")
            self.ack(*self.reader().pull(batch=2).take(2))
            self.assertEqual(self.a.api("STREAM.PURGE.S", {"keep": 1})["purged"], answers.count(0) - 1)
        self.await_recovery()
        self.restart(kill=True)
        self.assertEqual([d.body for d in self.reader().drain()], [b"x" * 1000, b"again"])

    def test_a_message_without_room_is_no_duplicate_afterwards(self) -> None:
        self.stream("a")
        self.consumer(deliver_subject="d", ack_wait=LONG)
        reader = self.reader("d")
        self.ack(reader.next())
        with self.failing("pwritev", errno.ENOSPC):
            self.assertEqual(self.refusal("lost", header(Nats_Msg_Id="1")), NO_SPACE)
        self.await_recovery()
        self.assertEqual(self.a.publish("s.a", "kept", header(Nats_Msg_Id="1")), {"stream": "S", "seq": 3})
        self.assertEqual([d.body for d in reader.take(2)], [b"again", b"kept"])

    def test_a_publisher_that_insists_does_not_prevent_a_purge(self) -> None:
        def purged() -> int:
            self.assertEqual(self.refusal("x" * 500_000), NO_SPACE)
            return self.a.api("STREAM.PURGE.S").get("purged", 0)

        self.stream("abc")
        with self.failing("fallocate", errno.ENOSPC):
            self.assertEqual(wait_until(purged, "the purge"), 3)
            self.assertIn(b"no space", self.node.http("/healthz")[2])
        self.await_recovery()

    def test_a_failed_sync_stops_its_stream_alone(self) -> None:
        self.stream("ab")
        self.consumer()
        with self.failing("fdatasync", errno.EIO):
            self.assertEqual(self.refusal(), STORE_FAILED)
        self.assertEqual(self.refusal(), STORE_FAILED)
        self.assertRegex(self.node.http("/healthz")[2], rb"(?i)input/output error")
        self.a.create("OTHER")
        self.assertEqual(self.a.publish("OTHER")["seq"], 1)
        self.restart()
        self.assertEqual(seqs(self.reader().drain())[:2], [1, 2])
        self.assertEqual(self.refusal(), 0)

    def test_a_sync_without_space_refuses_its_message_and_the_stream_goes_on(self) -> None:
        self.stream("a")
        with self.failing("fdatasync", errno.ENOSPC):
            self.assertEqual(self.refusal(), NO_SPACE)
        self.await_recovery()

    def test_requests_that_find_no_space_say_so_without_a_path(self) -> None:
        self.stream("ab")
        with self.failing("pwritev", errno.ENOSPC):
            answers = [self.try_consumer(), self.a.api("STREAM.CREATE.T", {"name": "T"}),
                       self.a.api("STREAM.UPDATE.S", {"name": "S", "subjects": ["s.>"], "max_msgs": 1})]
        self.assertEqual([a["error"]["err_code"] for a in answers], [NO_SPACE] * 3)
        self.assertNotIn(self.store, str(answers))
        self.await_recovery()

    def test_a_consumer_log_without_room_tries_until_there_is_some(self) -> None:
        self.stream("a")
        self.consumer()
        with self.failing("pwritev", errno.ENOSPC):
            self.assertEqual(self.try_consumer("D")["error"]["err_code"], NO_SPACE)
            refused = self.a.api("CONSUMER.DELETE.S.C")
            self.assertEqual((refused["type"], refused["error"]["err_code"]),
                             ("io.nats.jetstream.api.v1.consumer_delete_response", NO_SPACE))
            retried_by = time.monotonic() + 2.5
            wait_until(lambda: self.refusal() == NO_SPACE and time.monotonic() > retried_by, "two retries")
        self.await_recovery()
        self.assertNotIn("error", self.info())

    def test_a_purge_that_cannot_be_written_is_refused(self) -> None:
        self.stream("a")
        with self.failing("pwritev", errno.ENOSPC):
            self.assertEqual(self.a.api("STREAM.PURGE.S")["error"]["err_code"], NO_SPACE)
        self.await_recovery()
        self.assertEqual(self.state()["messages"], 2)

    def test_a_start_restores_the_spare_file_before_any_message(self) -> None:
        self.stream()
        for _ in range(9):
            self.assertEqual(self.refusal("x" * 500_000), 0)
        self.restart()
        self.assertEqual(pathlib.Path(self.store, "troupe/spare").stat().st_size, 3 << 20)

    def test_a_file_system_without_some_calls_serves_all_the_same(self) -> None:
        with self.failing("fallocate", errno.ENOSYS), self.failing("fsync", errno.EINVAL):
            self.stream("abc" * 20)
            self.consumer()
        self.restart()
        with self.failing("preadv2", errno.EOPNOTSUPP):
            self.assertEqual(b"".join(d.body for d in self.reader().pull(batch=60).take(60)), b"abc" * 20)

    def test_the_time_of_a_first_message_that_is_not_in_memory(self) -> None:
        self.stream()
        for _ in range(12):
            self.assertEqual(self.refusal("x" * 300_000), 0)
        times = {seq: self.a.api("STREAM.MSG.GET.S", {"seq": seq})["message"]["time"] for seq in (4, 8)}
        self.restart()
        with self.failing("preadv2", errno.EOPNOTSUPP):
            self.a.api("STREAM.PURGE.S", {"seq": 4})
            self.assertEqual(self.state()["first_ts"], times[4])
            self.a.api("STREAM.PURGE.S", {"seq": 8})
            wait_until(lambda: self.a.api("STREAM.LIST")["streams"][0]["state"]["first_ts"] == times[8], "the time in the list")
            with self.failing("preadv", errno.EIO):  # only one info waits for a bad sector
                self.a.api("STREAM.PURGE.S", {"seq": 11})
                self.assertEqual([self.state()["first_seq"] for _ in range(3)], [11] * 3)
        self.node.wait_log("cannot read a message")
        self.assertEqual(self.node.log().count("cannot read a message"), 1)

    def test_nothing_is_created_in_part(self) -> None:
        with self.failing("pwritev", errno.ENOSPC):
            self.assertIn("error", self.a.api("STREAM.CREATE.S", {"name": "S"}))
        self.stream("a")
        self.restart(kill=True)
        self.assertEqual((self.a.api("STREAM.NAMES")["streams"], self.state()["messages"]), (["S"], 1))

    def test_faults_in_the_middle_of_floods(self) -> None:
        self.stream()
        self.consumer(ack_policy="none")
        chance, confirmed, acks = random.Random(1), {}, self.reader("ack.*")
        for call in "fallocate", "pwritev", "pwritev":
            bodies = [chance.randbytes(chance.randrange(1, 2000)) for _ in range(2000)]
            flood = [pub("s.a", body, f"ack.{n}") for n, body in enumerate(bodies)]
            acks.c.send(b"".join(flood[:300]))
            with self.failing(call, errno.ENOSPC):
                acks.c.send(b"".join(flood[300:]))
                ops = [acks.c.read_op() for _ in flood]
            answers = [json.loads(Asker.parts(op)[1]) for op in ops]
            self.assertEqual([op.split()[1] for op in ops], [b"ack.%d" % n for n in range(len(flood))])
            self.assertIn("error", answers[-1])
            confirmed |= {a["seq"]: body for a, body in zip(answers, bodies, strict=True) if "error" not in a}
            self.await_recovery()
            confirmed[self.state()["last_seq"]] = b"again"
        self.restart(kill=True)
        stored = {d.seq: d.body for d in self.reader().drain()}
        self.assertEqual([seq for seq, body in confirmed.items() if stored.get(seq) != body], [])


@unittest.skipUnless(LIBRARY.exists(), "no test/disk_faults.so beside the server")
class LongStart(unittest.TestCase):
    def test_no_port_takes_a_connection_that_would_get_no_answer(self) -> None:
        faults = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        gate = faults / "fdatasync"
        os.mkfifo(gate)  # holds the first sync until its writer has closed it
        ports = {kind: free_port() for kind in ("cluster", "gateway", "leafnodes", "client")}
        config = f"""
            server_name: n1
            accounts {{ SYS {{}} }}
            system_account: SYS
            cluster {{ name: west, listen: "127.0.0.1:{ports["cluster"]}", routes: ["nats://127.0.0.1:{ports["cluster"]}"] }}
            gateway {{ name: west, listen: "127.0.0.1:{ports["gateway"]}" }}
            leafnodes {{ listen: "127.0.0.1:{ports["leafnodes"]}" }}
        """

        def accepts(kind: str) -> bool:
            with socket.socket() as one:
                return one.connect_ex(("127.0.0.1", ports[kind])) == 0

        def open_gate() -> int | None:
            with contextlib.suppress(OSError):  # no reader yet
                return os.open(gate, os.O_WRONLY | os.O_NONBLOCK)
            return None

        def open_while_held() -> list[str]:
            with open(wait_until(open_gate, "the store's first sync"), "wb"):
                gate.unlink()
                return list(filter(accepts, ports))

        with concurrent.futures.ThreadPoolExecutor() as pool:
            early = pool.submit(open_while_held)
            node = Server("-js", "-sd", "{dir}", config=config, port=ports["client"],
                          env={"LD_PRELOAD": str(LIBRARY), "TROUPE_DISK_FAULTS": str(faults)})
            self.addCleanup(node.kill)
        self.assertEqual(early.result(), [])
        self.assertEqual(list(filter(accepts, ports)), list(ports))

    def test_a_port_that_cannot_open_is_reported_once(self) -> None:
        address = f"127.0.0.1:{free_port()}"
        with self.assertRaisesRegex(AssertionError, f"(?s)ended with 1 .*{address}: bind: address already in use") as failure:
            Server(config=f'cluster {{ name: west, listen: "{address}" }}\nleafnodes {{ listen: "{address}" }}\n')
        self.assertNotIn("Accept Error", str(failure.exception))


@unittest.skipUnless(LIBRARY.exists(), "no test/disk_faults.so beside the server")
class HeldCreation(ConsumerCase):
    config = """jetstream { max_file: 10MB }
                accounts { A { jetstream: enabled, users: [{user: a, password: a}] }
                           B { jetstream: enabled, users: [{user: b, password: b}] } }
                no_auth_user: a\n"""
    boot = DiskFaults.boot

    def test_it_holds_up_only_its_account_and_keeps_its_space(self) -> None:
        b = Asker(self, self.node, **{"user": "b", "pass": "b"})
        os.mkfifo(gate := self.faults / "fsync")  # the next call waits for its writer to close
        c = self.client(self.node).send(b"SUB r 1\r\n" + pub("$JS.API.STREAM.CREATE.S", '{"name":"S","max_bytes":6000000}', "r")
                                        + pub("$JS.API.STREAM.NAMES", "", "r"))
        with open(gate, "w"):
            os.remove(gate)
            self.assertEqual(b.api("STREAM.CREATE.T", {"name": "T", "max_bytes": 6_000_000})["error"]["err_code"], 10047)
            b.create("T")
            self.assertEqual((b.api("STREAM.NAMES")["streams"], b.api("INFO")["streams"]), (["T"], 1))
            self.assertTrue(b.api("STREAM.DELETE.T")["success"])
            self.assertEqual((self.node.http("/healthz")[0], c.read_to_fence()), (200, []))
        self.assertEqual(next_json(c)[1]["config"]["name"], "S")
        self.assertEqual(next_json(c)[1]["streams"], ["S"])

    def test_a_stop_waits_for_it_and_answers_truly(self) -> None:
        b = Asker(self, self.node, **{"user": "b", "pass": "b"})
        os.mkfifo(gate := self.faults / "fsync")
        c = self.client(self.node).send(b"SUB r 1\r\n" + pub("$JS.API.STREAM.CREATE.S", '{"name":"S"}', "r"))
        with open(gate, "w"):
            os.remove(gate)
            self.node.signal(signal.SIGTERM)
            wait_until(lambda: b.api("INFO").get("error", {}).get("err_code") == 10008, "the stop to begin")
        self.assertEqual(next_json(c)[1]["error"]["err_code"], 10008)
        self.assertEqual(self.node.wait_exit(), 0)
        self.assertEqual(list(pathlib.Path(self.store).glob("troupe/streams/*")), [])
        self.boot()


@unittest.skipUnless(LIBRARY.exists(), "no test/disk_faults.so beside the server")
class Replicas(ReplicaCase):
    def setUp(self) -> None:
        super().setUp()
        self.faults = {node: pathlib.Path(self.folder()) for node in self.plan([ON] * 3)}
        for node, folder in self.faults.items():
            node.env = {"LD_PRELOAD": str(LIBRARY), "TROUPE_DISK_FAULTS": str(folder)}
        self.cluster.start()

    def test_a_full_majority_refuses_messages_until_it_has_room(self) -> None:
        leader = self.stream()
        a = self.at(leader)
        for node in self.others(leader):
            (self.faults[node] / "fallocate").write_text(str(errno.ENOSPC))
        self.assertEqual(a.publish("s.a", "x" * 200_000)["seq"], 1)  # their logs have room for it, their segments have not
        leader.server.wait_log("a majority of its replicas")
        self.assertEqual(a.publish("s.a")["error"]["err_code"], NO_SPACE)
        for node in self.others(leader):
            (self.faults[node] / "fallocate").unlink()
        wait_until(lambda: "error" not in a.insist("s.a"), "the stream to take messages again")
        self.cluster.await_health()

    def test_a_node_whose_log_fails_exits_and_the_others_go_on(self) -> None:
        leader = self.stream()
        self.addCleanup(leader.kill)
        a = self.at(self.others(leader)[0])
        first = a.store("s.a", "before")
        (self.faults[leader] / "fdatasync").write_text(str(errno.EIO))
        a.c.send(pub("s.a", "unconfirmed"))
        self.assertEqual(leader.server.wait_exit(), 1)
        self.assertRegex(leader.server.log(), "(?i)JetStream needs a restart.*input/output error")
        self.kill(leader)
        last = a.store("s.a", "after")
        self.assertEqual([a.bodies()[seq] for seq in (first, last)], [b"before", b"after"])
        (self.faults[leader] / "fdatasync").unlink()
        self.cluster.start(leader)
        self.assertEqual(self.lead(leader).bodies(), a.bodies())

    def test_a_node_whose_syncs_find_no_space_stays_until_it_could_start(self) -> None:
        leader = self.stream()
        node = self.others(leader)[0]
        self.addCleanup(node.kill)
        (self.faults[node] / "fdatasync").write_text(str(errno.ENOSPC))
        self.at(leader).store("s.a")
        wait_until(lambda: node.server.http("/healthz?js-server-only=1")[0] == 503, "a bad readiness probe")
        self.assertIn(b"JetStream needs a restart", node.server.http("/healthz?js-enabled-only=1")[2])
        wait_until(lambda: self.at(node).attempt("$JS.API.STREAM.CREATE.T", {"name": "T", "num_replicas": 2}), "a call that is passed on")
        self.assertEqual(self.at(node).insist("$JS.API.STREAM.NAMES")["streams"], ["S", "T"])
        (self.faults[node] / "fdatasync").unlink()
        self.assertEqual(node.server.wait_exit(), 1)
