"""A work queue with a publisher and a worker at every node. Each acknowledged job must come, and none after its confirmed ack."""

import json
import time
from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any

from raw_client import RawClient, pub

from ..service import Calls
from ..workload import MESSAGES_MAX, SETTLE_SECONDS, Member, Workload
from . import checkers, groups
from .api import Message, Session, Unavailable
from .checkers import Delivery
from .clients import Publisher
from .trial import Tally, Trial

CONSUMER = "workers"
ACK_WAIT_SECONDS = 3
PULL_SECONDS = 0.5
BATCH = 200
PULLS_KEPT = 30  # their subscriptions take late deliveries
ACKS_SID = 2


class Worker(Member):
    """Each pull has a subscription of its own, so that a delivery shows which pull it answers."""

    leaves_lame_duck = True

    def __init__(self, load: Workload, node: str, consumer: str) -> None:
        super().__init__(load, node, "worker")
        self.consumer = consumer
        self.inbox = f"{load.prefix}.k.worker.{node}"
        self.deliveries: list[Delivery] = []
        self.confirmations: list[tuple[str, float]] = []
        self.pulls: dict[int, float] = {}  # when each was sent, by its sid
        self.ack_times: list[list[float]] = []  # for each delivery: when it came, and when its ack was confirmed or 0
        self.pull_times: dict[int, list[float]] = {}  # by sid: when the pull expires, and when it was ended or 0
        self.sid = ACKS_SID
        self.wanted = 0  # by the last pull
        self.unconfirmed = 0

    def greeting(self) -> str:
        self.wanted = self.unconfirmed = 0
        return f"SUB {self.inbox}.ack.* {ACKS_SID}\r\n"

    def pulling(self) -> bool:
        return self.wanted > 0 and time.monotonic() - self.pulls[self.sid] < PULL_SECONDS + SETTLE_SECONDS / 2

    def busy(self) -> bool:
        return self.pulling() or self.unconfirmed > 0

    def speak(self, client: RawClient) -> None:
        if not self.pulling() and not self.load.quiet.is_set():
            self.pull(client)

    def pull(self, client: RawClient) -> None:
        self.pulls[self.sid + 1] = time.monotonic()
        self.sid += 1
        if len(self.pull_times) < MESSAGES_MAX:
            self.pull_times[self.sid] = [time.monotonic() + PULL_SECONDS, 0.0]
        self.wanted, self.unconfirmed = BATCH, 0
        if self.pulls.pop(self.sid - PULLS_KEPT, None):
            client.send(f"UNSUB {self.sid - PULLS_KEPT}\r\n")
        request = json.dumps({"batch": BATCH, "expires": int(PULL_SECONDS * 1e9)})
        reply = f"{self.inbox}.{self.sid}"
        client.send(f"SUB {reply} {self.sid}\r\n".encode() + pub(f"$JS.API.CONSUMER.MSG.NEXT.{self.consumer}", request, reply))

    def handle(self, client: RawClient, message: bytes) -> None:
        self.take(client, Message.parse(message))

    handle_headers = handle

    def take(self, client: RawClient, message: Message) -> None:
        if message.sid == ACKS_SID:
            self.unconfirmed -= 1
            if not message.status and not message.body and message.number < len(self.deliveries):
                self.confirmations.append((self.deliveries[message.number].job, time.monotonic()))
                self.ack_times[message.number][1] = time.monotonic()
            return
        if message.sid == self.sid:
            self.wanted = 0 if message.status else self.wanted - 1
            if not self.wanted and message.status != "503" and self.sid in self.pull_times:
                self.pull_times[self.sid][1] = time.monotonic()
        if len(tokens := message.reply.split(".")) >= 9 and len(self.deliveries) < MESSAGES_MAX:
            job = message.body.partition(b" ")[0].decode(errors="replace")
            self.deliveries.append(Delivery(job, self.pulls.get(message.sid, 0.0), int(tokens[4 if len(tokens) == 9 else 6])))
            self.ack_times.append([time.monotonic(), 0.0])
            self.unconfirmed += 1
            client.send(pub(message.reply, "+ACK", f"{self.inbox}.ack.{len(self.deliveries) - 1}"))


class WorkQueueTrial(Trial):
    key, title = "work_queue", "work queue"
    clients: Sequence[Publisher]

    def __init__(self, load: Workload, rate: float) -> None:
        super().__init__(load)
        self.consumer = f"{self.name}.{CONSUMER}"
        self.clients = [Publisher(load, node, "w", rate) for node in load.nodes]
        self.workers = [Worker(load, node, self.consumer) for node in load.nodes]

    def members(self) -> list[Member]:
        return [*self.clients, *self.workers]

    def config(self) -> dict[str, Any]:
        return {"subjects": [f"{self.load.prefix}.w.*"], "retention": "workqueue"}

    def calls(self) -> Iterator[Calls]:
        """Adds pulls, acks, and each job's time from its PubAck to its first delivery. A job that a sick node's worker
        has pulled waits for `ack_wait`, so it counts as a call of that node too."""
        yield from super().calls()
        first: dict[str, float] = {}
        takers: dict[str, str] = {}  # by job: the node that its first attempt went to
        for worker in self.workers:
            for delivery, (at, _) in zip(worker.deliveries, worker.ack_times, strict=False):
                first[delivery.job] = min(at, first.get(delivery.job, at))
                if delivery.attempt == 1:
                    takers[delivery.job] = worker.node
            yield Calls(f"pulls at {worker.node}", (worker.node,), list(worker.pull_times.values()), self.name)
            yield Calls(f"acks at {worker.node}", (worker.node,), worker.ack_times, self.name)
        jobs: dict[tuple[str, str], list[tuple[float, float]]] = defaultdict(list)  # by the nodes of publisher and worker
        for client in self.clients:
            for number, _ in client.acknowledged():
                job = client.label(number)
                jobs[client.node, takers.get(job, client.node)].append((client.served[number], first.get(job, 0.0)))
        for nodes, times in jobs.items():
            yield Calls(f"deliveries of jobs from {nodes[0]}", nodes, times, self.name)

    def consumer_config(self) -> dict[str, Any]:
        return {"durable_name": CONSUMER, "ack_policy": "explicit", "ack_wait": ACK_WAIT_SECONDS * 10**9}

    def create(self, session: Session, replicas: int) -> None:
        super().create(session, replicas)
        session.ask(f"CONSUMER.DURABLE.CREATE.{self.consumer}", {"stream_name": self.name, "config": self.consumer_config()})

    def read(self, session: Session, server: str) -> None:
        """Works off all that this replica holds to be undone."""
        if server:
            groups.lead(session, self.consumer, server, "CONSUMER")
        worker = self.workers[0]
        session.client.send(worker.greeting())
        least, since = MESSAGES_MAX, time.monotonic()
        while left := self.undone(session):
            if left < least:
                least, since = left, time.monotonic()
            if time.monotonic() - since > 2 * ACK_WAIT_SECONDS:
                raise Unavailable(f"its consumer does not finish {left:,} jobs")
            worker.pull(session.client)
            while worker.busy():
                worker.take(session.client, session.receive())

    def undone(self, session: Session) -> int:
        info = session.ask(f"CONSUMER.INFO.{self.consumer}")
        return int(info["num_pending"] + info["num_ack_pending"])

    def judge(self, tally: Tally, gone: bool) -> None:
        deliveries = [delivery for worker in self.workers for delivery in worker.deliveries]
        if gone or tally.replicas:
            delivered = {delivery.job for delivery in deliveries}
            tally.lost = [job for client in self.clients for n, _ in client.acknowledged() if (job := client.label(n)) not in delivered]
        if gone:
            tally.unread.append("its stream is gone")
        confirmations = [confirmation for worker in self.workers for confirmation in worker.confirmations]
        tally.came_again = checkers.came_again(deliveries, confirmations)
        tally.redeliveries = checkers.repeated(deliveries)
        tally.overtaken = [found for client in self.clients for found in client.overtaken()]
        tally.summary = (f"{tally.pubacks('job', 'jobs')}\n       {len(deliveries):,} deliveries, {tally.redeliveries:,} repeated; "
                         f"{len(confirmations):,} acks confirmed, {len(tally.came_again):,} of these jobs came again")
