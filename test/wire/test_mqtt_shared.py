"""A shared subscription gives each message to one member that may read it, of whatever kind."""

import itertools
import signal
from types import SimpleNamespace

from harness import free_port, pub, wait_until
from harness.leaf_case import LeafCase, remote
from harness.mqtt import PUBACK, PUBREC
from harness.mqtt_cluster import Devices, MqttClusterCase, block, numbers, payloads, troupe_only
from harness.mqtt_store import login, nats_login, user
from harness.replica_case import ON

GROUP, TOPIC, JOBS = "$share/g/jobs/+", "jobs/secret", numbers(200)
DENY = 'permissions { subscribe { deny: "jobs.secret" } }'
_probes = itertools.count()


def config(of_less=DENY, store=ON):
    users = f"authorization {{ users: [{user('all')}, {user('less', of_less)}] }}"
    return f"{store}{block()}reactors: 3\n{users}\nno_auth_user: all\n"


def jobs_of(worker):
    return [op.split(b"\r\n")[1] for op in worker.read_to_fence()]


class Jobs:
    """The sender is at `a`; `b` and `c` are the same node, or others."""

    def await_interest(self, node):
        """Interest travels in order: `a` knows all of that node once it knows a later one."""
        subject = f"probe.{next(_probes)}"
        listener = self.client(node.server).send(f"SUB {subject} 1\r\n").fence()
        sender = self.client(self.a.server)
        wait_until(lambda: sender.send(pub(subject, "")) and listener.read_to_fence(), subject)

    def worker(self, node, name="all"):
        client = self.client(node.server, **nats_login(name))
        return client.send(f"SUB jobs.* {GROUP} 1\r\n").fence()

    def stored(self, node, client_id="stored", name="all"):
        return self.subscribed(self.persistent(node, client_id, False, **login(name)), GROUP)

    def send_jobs(self):
        self.await_interest(self.b)
        self.await_interest(self.c)
        self.connected(self.a).pour(TOPIC, JOBS, 1)

    def shares(self, *devices, workers=()):
        """The jobs of each member, which together are each job once."""
        got = {member: [] for member in (*devices, *workers)}

        def collect():
            for member, share in got.items():
                share += jobs_of(member) if member in workers else payloads(member.settle())
            return sum(got.values(), [])

        wait_until(lambda: set(collect()) >= set(JOBS), "all jobs")
        self.connected(self.a).publish("nobody", qos=1)  # a second copy would come from the store
        self.assertCountEqual(collect(), JOBS)
        return list(got.values())

    def denied_workers(self, *nodes):
        """Enough for each reactor to have some, and to outweigh another member."""
        return [self.worker(node, "less") for node in nodes for _ in range(12)]

    def test_many_denied_members_beside_a_worker(self):
        denied, worker = self.denied_workers(self.a, self.b), self.worker(self.c)
        listener = self.client(self.c.server).send("SUB jobs.* 1\r\n").fence()
        self.send_jobs()
        self.assertCountEqual(self.shares(workers=[worker, *denied])[0], JOBS)
        self.shares(workers=[listener])


class Members(Jobs):
    def jobs_wait_for_the_absent_member(self):
        self.absent(self.b, "away", GROUP)
        self.send_jobs()
        self.shares(self.persistent(self.b, "away", True))

    def test_a_clean_and_a_persistent_member(self):
        members = self.stored(self.b), self.subscriber(self.c, GROUP)
        self.send_jobs()
        self.assertTrue(all(self.shares(*members)))

    def test_a_member_with_qos_0(self):
        members = self.stored(self.b), self.subscriber(self.c, GROUP, qos=0)
        self.send_jobs()
        self.assertTrue(all(self.shares(*members)))

    def test_a_nats_worker(self):
        member, worker = self.stored(self.b), self.worker(self.c)
        other_group = self.subscriber(self.b, "$share/h/jobs/+")
        self.send_jobs()
        self.assertTrue(all(self.shares(member, workers=[worker])))
        self.shares(other_group)

    def test_the_store_takes_over_when_the_worker_leaves(self):
        self.absent(self.b, "away", GROUP)
        worker = self.worker(self.c)
        self.send_jobs()
        self.shares(workers=[worker])
        worker.send("UNSUB 1\r\n").fence()
        self.await_interest(self.c)
        self.connected(self.a).publish(TOPIC, b"end", 1)
        self.assertEqual(self.persistent(self.b, "away", True).until(), [])

    def test_a_worker_with_a_limit_takes_nothing_from_the_store(self):
        self.worker(self.c).send("UNSUB 1 1\r\n").fence()
        self.jobs_wait_for_the_absent_member()

    def test_a_worker_gives_a_job_back_with_its_headers(self):
        self.absent(self.b, "away", GROUP)
        worker = self.client(self.c.server, headers=True).send(f"SUB jobs.* {GROUP} 1\r\n").fence()
        self.await_interest(self.c)
        self.connected(self.a).publish(TOPIC, b"job", 1)
        line, rest = wait_until(worker.read_to_fence, "the job")[0].split(b"\r\n", 1)
        self.assertIn(b"Nmqtt-Live", rest)
        worker.send(b"HPUB $MQTT.msgs.jobs.secret %s %s\r\n%s" % (*line.split()[-2:], rest))
        self.assertEqual(self.persistent(self.b, "away", True).receive().payload, b"job")

    def test_a_denied_stored_member(self):
        members = self.stored(self.b, "denied", "less"), self.stored(self.c)
        self.send_jobs()
        self.assertEqual(self.shares(*members)[0], [])

    def test_a_denied_member_beside_a_worker(self):
        denied, worker = self.stored(self.b, "denied", "less"), self.worker(self.c)
        self.send_jobs()
        self.assertEqual(self.shares(denied, workers=[worker])[0], [])

    def test_denied_live_members_take_nothing_from_the_store(self):
        worker = self.worker(self.c, "less")
        device = self.subscriber(self.c, GROUP, qos=0, **login("less"))
        self.jobs_wait_for_the_absent_member()
        self.assertEqual(jobs_of(worker) + device.settle(), [])

    def test_a_reload_denies_a_worker(self):
        self.c.reload(config(""))
        worker = self.worker(self.c, "less")
        self.c.reload(config())
        worker.fence()
        self.jobs_wait_for_the_absent_member()


@troupe_only
class OneNode(Members, MqttClusterCase):
    def setUp(self):
        super().setUp()
        (node,) = self.plan([config()])
        node.cluster = ""
        node.start()
        self.a = self.b = self.c = node


@troupe_only
class ThreeNodes(Members, MqttClusterCase):
    def setUp(self):
        super().setUp()
        self.form(config())
        self.a, self.b, self.c = self.with_store()

    def test_a_dead_leader_doubles_nothing(self):
        self.connected(self.a).publish("nobody", qos=1)
        member, worker, sender = self.stored(self.b), self.worker(self.c), self.connected(self.b)
        sender.publish("nobody", qos=1)
        self.kill(self.a)
        self.a = self.b
        self.await_interest(self.c)
        sender.pour(TOPIC, JOBS, 1)
        self.shares(member, workers=[worker])

    def test_the_worker_leaves_while_jobs_wait_for_the_store(self):
        self.absent(self.b, "away", GROUP)
        other = self.subscribed(self.persistent(self.b, "other", False), TOPIC)
        worker, sender = self.worker(self.b), self.connected(self.b)
        keeper, self.a = self.a, self.b
        self.await_path(sender, self.subscriber(self.b, "path", qos=0), "path")
        keeper.server.signal(signal.SIGSTOP)
        self.addCleanup(keeper.server.signal, signal.SIGCONT)
        sent = [(PUBREC, sender.begin_publish(TOPIC, job, 2)) for job in JOBS[:100]]
        sender.begin_publish("state", b"on", retain=True)
        sent += [(PUBACK, sender.begin_publish(TOPIC, job, 1)) for job in JOBS[100:]]
        sender.fence()
        worker.send("UNSUB 1\r\n").fence()
        self.await_interest(self.b)
        keeper.server.signal(signal.SIGCONT)
        self.assertEqual({sender.acked(*one) for one in sent}, {0})
        self.shares(self.persistent(self.b, "away", True), workers=[worker])
        self.shares(other)


class TwoSites(Jobs, Devices):
    """The members at `a` rank before those at `c`."""

    def use(self, near, far):
        self.a = self.b = SimpleNamespace(server=near)
        self.c = SimpleNamespace(server=far)


@troupe_only
class WorkerAtALeafNode(TwoSites, LeafCase):
    def setUp(self):
        super().setUp()
        hub = self.hub(more=config())
        self.use(hub, self.spoke(remote(hub, login="all:all-s3cret"), more=config(store="")))


@troupe_only
class WorkerBehindAGateway(TwoSites, MqttClusterCase):
    def setUp(self):
        super().setUp()
        ports = {"west": free_port(), "east": free_port()}
        urls = ", ".join(f'{{name: {n}, url: "nats://127.0.0.1:{p}"}}' for n, p in ports.items())
        servers = []
        for name, port in ports.items():
            link = f'gateway {{ name: {name}, listen: "127.0.0.1:{port}", gateways: [{urls}] }}'
            servers.append(self.launch(f"server_name: {name}\n{config(store='')}{link}\n", None))
            self.addCleanup(servers[-1].stop)
        self.use(*servers)
