"""Three nodes of the earlier release under load, and the audit of all that they have confirmed."""

import contextlib
import unittest
from dataclasses import replace
from functools import partial
from typing import Any

import old_release
from harness import Timeout, free_port, run_binary, server_binary, wait_until
from harness.fault_cluster import PATIENCE, FaultCluster
from harness.mqtt_cluster import STORE

# isort: split
from faults import pages
from faults.jetstream import groups
from faults.jetstream.api import Api, Session, Unavailable
from faults.jetstream.trials import Trials
from faults.report import check_jetstream
from faults.scenario import Expect
from faults.workload import SETTLE_SECONDS, Load, Workload
from mqtt_sessions import SessionClient
from ordered_jobs import OrderedTrial

OLD, NEW = old_release.binary(), server_binary()
NODES = ["n1", "n2", "n3"]
LOAD = Load(0, 0, 0, clients_move=True, jetstream=60, work_queue=30, kv=30, replicas=3)
ORDERED_RATE = 15
ANSWERS_PER_STEP = 5
# Clients wait SETTLE_SECONDS for their open answers before they leave.
GRACE = f'lame_duck_grace_period: "{SETTLE_SECONDS + 1}s"\n'


class ReleaseCase(unittest.TestCase):
    maxDiff = None

    def setUp(self) -> None:
        self.nodes = FaultCluster(OLD, proxied=False, more=GRACE)
        self.cluster = self.nodes.cluster
        mqtt_ports = [free_port() for _ in NODES]
        for node, port in zip(self.cluster.nodes, mqtt_ports, strict=True):
            node.extra_config += f"mqtt {{ host: 127.0.0.1, port: {port}, stream_replicas: 3 }}\n"
        self.enterContext(self.nodes)
        self.audited = False
        self.addCleanup(lambda: self.audited or print(self.nodes.logs(80)))
        self.cluster.wait_jetstream(PATIENCE)
        self.start_load(mqtt_ports)

    def start_load(self, mqtt_ports: list[int]) -> None:
        self.load = Workload(self.nodes.addresses, LOAD)
        self.addCleanup(self.load.stop)
        self.devices = [SessionClient(self.load, f"device{n}", mqtt_ports[n:] + mqtt_ports[:n], level) for n, level in enumerate((5, 4, 5))]
        self.absent = SessionClient(self.load, "absent", mqtt_ports, 4)
        for device in (*self.devices, self.absent):
            wait_until(device.create_session, f"the session of {device.name}", PATIENCE)
        self.load.add(self.devices)
        self.trials = Trials(self.load, LOAD)
        self.trials.planned.append(OrderedTrial(self.load, ORDERED_RATE))
        self.trials.start()
        self.clients = [client for trial in self.trials.running for client in trial.clients]
        self.streams = [STORE, *(trial.name for trial in self.trials.running)]
        self.added_streams: list[str] = []
        self.wait_progress()

    def wait_progress(self) -> None:
        """Returns when each publisher has further confirmations."""
        def counts() -> list[int]:
            self.assertEqual([error for device in self.devices for error in device.errors] + self.nodes.deaths(), [])
            return [sum(map(bool, client.served)) for client in self.clients] + [len(device.confirmed) for device in self.devices]

        before = counts()
        wait_until(lambda: all(now >= then + ANSWERS_PER_STEP for now, then in zip(counts(), before, strict=True)), "confirmations", PATIENCE)

    def wait_recovered(self) -> None:
        self.nodes.wait_current(*self.streams)
        self.wait_progress()

    def page(self, name: str, path: str) -> Any:
        return wait_until(lambda: pages.fetch(self.cluster.node(name).monitor, path), f"/{path} of {name}", PATIENCE)

    def lead_all_at(self, name: str) -> None:
        def lead_meta(system: Session) -> None:
            if self.page(name, "jsz")["meta_cluster"].get("leader") != name:
                system.ask("META.LEADER.STEPDOWN", {"placement": {"preferred": name}})
                raise Unavailable(f"{name} does not lead the meta group yet")

        Api({name: replace(self.nodes.addresses[name], login=self.cluster.system)}, self.load.prefix).retry(lead_meta, PATIENCE)
        for stream in self.streams:
            self.trials.api.retry(partial(groups.lead, name=stream, server=name), PATIENCE)
        self.wait_progress()

    def add_stream(self, at: str) -> None:
        """Makes the present leaders write a stream's and a consumer's configuration, which the other release has to read."""
        name = f"ADDED{len(self.added_streams)}"
        self.nodes.api(f"STREAM.CREATE.{name}", at, name=name, num_replicas=3)
        self.nodes.api(f"STREAM.UPDATE.{name}", at, name=name, num_replicas=3, description="updated")
        self.nodes.api(f"CONSUMER.CREATE.{name}.C", at, stream_name=name, config={"durable_name": "C", "ack_policy": "explicit"})
        self.added_streams.append(name)

    def cluster_upgrade(self, name: str, code: int) -> str:
        """The output of `troupe cluster upgrade` for that node."""
        done = run_binary("cluster", "upgrade", str(self.cluster.node(name).process.pid), timeout=PATIENCE)
        output = (done.stdout + done.stderr).decode()
        self.assertEqual(done.returncode, code, output)
        return output

    def audit(self, requests_may_fail: bool = False) -> None:
        """Ends the load, and reads every replica."""
        self.load.quiet.set()
        self.audit_sessions()
        if not requests_may_fail:
            with contextlib.suppress(Timeout):  # the tallies count them
                wait_until(lambda: not any(client.waiting for client in self.clients), "the last answers")
        self.load.stop()
        tallies = list(self.trials.tally().values())
        print(*tallies, sep="\n", flush=True)
        self.assertEqual(check_jetstream(Expect(failed_requests=None if requests_may_fail else 0), tallies), [])
        self.assertEqual([tally.replicas for tally in tallies], [NODES] * len(tallies))
        for name in NODES:
            wait_until(partial(self.has_added_streams, name), f"{self.added_streams} on {name}", PATIENCE)
        self.assertEqual(self.nodes.deaths(), [])
        self.audited = True

    def has_added_streams(self, name: str) -> bool:
        streams = [stream for account in self.page(name, "jsz?streams=1&config=1")["account_details"] for stream in account.get("stream_detail", [])]
        return set(self.added_streams) == {s["name"] for s in streams if s["config"].get("description") == "updated" and s["state"]["consumer_count"] == 1}

    def audit_sessions(self) -> None:
        receivers = [*self.devices, self.absent]

        def faults() -> list[str]:
            found = [f"{device.name} has no PUBACK for {device.in_flight!r}" for device in self.devices if device.busy()]
            for receiver in receivers:
                found += receiver.errors
                for sender in self.devices:
                    if (got := receiver.received_from(sender)) != sender.confirmed:
                        found.append(f"{receiver.name} lacks {sorted(set(sender.confirmed) - set(got))[:5] or 'the order'} of {sender.name}")
            return found

        self.load.add([self.absent])
        try:
            wait_until(lambda: not faults(), "the MQTT messages", PATIENCE)
        except Timeout:
            self.fail("\n".join(faults()))
        print(f"MQTT: {sum(len(device.confirmed) for device in self.devices):,} PUBACKs, each message in {len(receivers)} sessions")
