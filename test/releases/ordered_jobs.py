"""A consumer with troupe.order_by. Each publisher's subject is a key, and one key stays blocked until the load ends."""

from collections import defaultdict
from typing import Any

from faults.jetstream.api import Message
from faults.jetstream.clients import Publisher
from faults.jetstream.trial import Tally
from faults.jetstream.work_queue import Worker, WorkQueueTrial
from faults.workload import Workload
from raw_client import RawClient


class OrderedWorker(Worker):
    def __init__(self, trial: "OrderedTrial", node: str) -> None:
        super().__init__(trial.load, node, trial.consumer)
        self.inbox = f"{trial.load.prefix}.k.ordered.{node}"
        self.trial = trial

    def take(self, client: RawClient, message: Message) -> None:
        if message.reply:
            tokens = message.reply.split(".")
            sequence = int(tokens[5 if len(tokens) == 9 else 7])
            self.trial.arrivals[message.subject].append(sequence)
            if message.subject == self.trial.blocked_key and not self.load.quiet.is_set():
                self.trial.withheld.add(sequence)
                message = Message(message.subject, message.sid, "", "", {}, b"")  # counts for its pull, and gets no ack
        super().take(client, message)


class OrderedTrial(WorkQueueTrial):
    key, title = "ordered", "order per key"

    def __init__(self, load: Workload, rate: float) -> None:
        super().__init__(load, rate)
        self.clients = [Publisher(load, node, "o", rate) for node in load.nodes]
        self.workers = [OrderedWorker(self, node) for node in load.nodes]
        self.blocked_key = self.clients[0].subject
        self.arrivals: dict[str, list[int]] = defaultdict(list)  # appended before the ack that frees the key
        self.withheld: set[int] = set()

    def config(self) -> dict[str, Any]:
        return {"subjects": [f"{self.load.prefix}.o.*"]}

    def consumer_config(self) -> dict[str, Any]:
        return {**super().consumer_config(), "metadata": {"troupe.order_by": "subject"}}

    def judge(self, tally: Tally, gone: bool) -> None:
        super().judge(tally, gone)
        if len(self.withheld) != 1:
            tally.contradictions.append(f"the blocked key had {len(self.withheld)} unacknowledged messages")
        for key, sequences in self.arrivals.items():
            if (firsts := list(dict.fromkeys(sequences))) != sorted(firsts):
                tally.contradictions.append(f"the messages of {key} came in the order {firsts}")
