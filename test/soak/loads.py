"""The mix. Each load has a thread, a connection and a pace, and keeps a constant amount of live data."""

import collections
import copy
import random
import threading
import time

from harness import Server
from harness.backup import restore, snapshot
from harness.bulk import BulkClient
from harness.client import pub
from ledger import Ledger, require

SECOND = 10**9
RECORD_OVERHEAD_MAX = 100  # bytes beside the body that count towards max_bytes


class Load(threading.Thread):
    """`prepare` brings its streams to their limits. A busy machine gets fewer steps: a late one is not made up for."""

    period = 0.1

    def __init__(self, server: Server, ended: threading.Event) -> None:
        super().__init__(name=type(self).__name__, daemon=True)
        self.server, self.ended = server, ended
        self.client = BulkClient(server)
        self.ledgers: list[Ledger] = []
        self.steps = 0
        self.failure: str | None = None
        self.prepare()

    def stream(self, name: str, size: int, **config: object) -> Ledger:
        self.ledgers.append(Ledger(self.client, name, size, **config))
        return self.ledgers[-1]

    def run(self) -> None:
        try:
            while not self.ended.is_set():
                began = time.monotonic()
                self.step()
                self.steps += 1
                self.ended.wait(max(0.0, began + self.period - time.monotonic()))
            self.finish()
        except Exception as e:
            self.failure = f"{self.name}, step {self.steps}: {type(e).__name__}: {e}"
            self.ended.set()
        finally:
            self.client.close()

    def prepare(self) -> None:
        pass

    def step(self) -> None:
        raise NotImplementedError

    def finish(self) -> None:
        pass


class MaxBytes(Load):
    LIMIT = 1_000_000

    def prepare(self) -> None:
        self.log = self.stream("BYTES", 1000, max_bytes=self.LIMIT)
        self.log.append(self.client, 1000)

    def step(self) -> None:
        self.log.append(self.client, 40)

    def finish(self) -> None:
        self.log.keep_newest(self.LIMIT // (self.log.size + RECORD_OVERHEAD_MAX))
        self.log.spare = self.LIMIT // self.log.size - len(self.log.kept)


class MaxMessagesWithMirror(Load):
    """One consumer reads a fifth of the rate, so the limit overtakes it again and again."""

    LIMIT = 1000

    def prepare(self) -> None:
        self.log = self.stream("MESSAGES", 300, max_msgs=self.LIMIT)
        self.client.create("MIRROR", mirror={"name": "MESSAGES"}, max_msgs=self.LIMIT)
        self.client.add_consumers("MESSAGES", {"behind": {}})
        self.log.append(self.client, self.LIMIT)

    def step(self) -> None:
        self.log.append(self.client, 50)
        got = self.client.fetch("MESSAGES", "behind", 10)
        oldest = self.log.last - self.LIMIT + 1
        self.log.check_deliveries(got, range(oldest, oldest + 10))
        self.client.ack(got)

    def finish(self) -> None:
        self.log.keep_newest(self.LIMIT)
        mirror = copy.copy(self.log)
        mirror.name = "MIRROR"
        self.ledgers.append(mirror)


class MaxAge(Load):
    """Each message has a subject of its own, and consumers with a wildcard never read them. Ends empty."""

    AGE = 2

    def prepare(self) -> None:
        self.log = self.stream("AGE", 200, max_age=self.AGE * SECOND)
        self.client.add_consumers("AGE", {f"idle{n}": {"filter_subject": "AGE.*.new"} for n in range(4)})
        self.young: collections.deque[tuple[float, int]] = collections.deque()  # when a batch was sent, and its first sequence

    def step(self) -> None:
        self.young.append((time.time(), self.log.last + 1))  # the wall clock, as that of the messages
        self.log.append(self.client, 50, lambda seq: f"{seq}.new")
        first = self.client.state("AGE")["first_seq"]
        while self.young and self.young[0][0] < time.time() - self.AGE + 0.1:
            self.young.popleft()
        if self.young:
            require(first <= self.young[0][1], f"AGE begins at {first}, but message {self.young[0][1]} is not {self.AGE} s old")


class StuckJob(Load):
    """The first job of a work queue has reached max_deliver, and stays."""

    def prepare(self) -> None:
        self.jobs = self.stream("JOBS", 32, retention="workqueue")
        self.client.add_consumers("JOBS", {"worker": {"filter_subject": "JOBS.all", "max_deliver": 1}})
        self.jobs.kept = self.jobs.append(self.client, 1)
        self.client.ask(self.client.fetch("JOBS", "worker", 1)[0].reply, "-NAK")

    def step(self) -> None:
        added = self.jobs.append(self.client, 120)
        got = self.client.fetch("JOBS", "worker", len(added))
        self.jobs.check_deliveries(got, added)
        self.client.ack(got)


class SlowWorker(Load):
    """Two workers share the jobs of a queue. One has a small socket buffer, and reads ten jobs a second."""

    SHARE = 25

    def prepare(self) -> None:
        self.jobs = self.stream("IMAGES", 16_000, retention="workqueue")
        self.client.add_consumers("IMAGES", {"workers": {}})
        self.slow = BulkClient(self.server, rcvbuf=8192)

    def step(self) -> None:
        added = self.jobs.append(self.client, 2 * self.SHARE)
        self.slow.pull("IMAGES", "workers", self.SHARE)
        fast, slow = self.client.fetch("IMAGES", "workers", self.SHARE), []
        self.client.ack(fast)
        for _ in range(self.SHARE):
            slow += self.slow.deliveries(1)
            self.ended.wait(0.1)
        self.slow.ack(slow)
        self.jobs.check_deliveries(fast + slow, added)

    def finish(self) -> None:
        self.slow.close()


class Interest(Load):
    """One consumer keeps up; the other holds the messages for 20 steps. Ends empty."""

    def prepare(self) -> None:
        self.log = self.stream("EVENTS", 500, retention="interest")
        self.read_up_to = {"prompt": 0, "late": 0}
        self.client.add_consumers("EVENTS", {name: {} for name in self.read_up_to})

    def catch_up(self, consumer: str) -> None:
        if unread := range(self.read_up_to[consumer] + 1, self.log.last + 1):
            got = self.client.fetch("EVENTS", consumer, len(unread))
            self.log.check_deliveries(got, unread)
            self.client.ack(got)
            self.read_up_to[consumer] = self.log.last

    def step(self) -> None:
        self.log.append(self.client, 20)
        self.catch_up("prompt")
        if self.steps % 20 == 19:
            self.catch_up("late")

    def finish(self) -> None:
        self.catch_up("late")


class Bucket(Load):
    """Keys are overwritten, but for one group, which pins the oldest files. Watchers leave without deleting their consumers."""

    GROUPS, KEYS = 5, 100

    def prepare(self) -> None:
        self.bucket = self.stream("KV_soak", 500, max_msgs_per_subject=1, discard="new", allow_direct=True, allow_rollup_hdrs=True)
        self.revisions: dict[str, int] = {}
        self.watchers: collections.deque[BulkClient] = collections.deque()
        self.random = random.Random(1)
        self.put([f"{group}.{key}" for group in range(self.GROUPS) for key in range(self.KEYS)])

    def put(self, keys: list[str]) -> None:
        first = self.bucket.last + 1
        self.revisions.update(zip(keys, self.bucket.append(self.client, len(keys), lambda seq: keys[seq - first]), strict=True))

    def watch(self, group: int) -> None:
        watcher = BulkClient(self.server)
        self.watchers.append(watcher)
        self.client.call("CONSUMER.CREATE.KV_soak", stream_name="KV_soak", config={
            "deliver_subject": watcher.listen(), "filter_subject": f"KV_soak.{group}.*", "deliver_policy": "last_per_subject",
            "ack_policy": "none", "mem_storage": True, "inactive_threshold": 2 * SECOND})
        self.bucket.check_deliveries(watcher.deliveries(self.KEYS), (self.revisions[f"{group}.{key}"] for key in range(self.KEYS)))

    def step(self) -> None:
        self.put([f"{self.random.randrange(1, self.GROUPS)}.{self.random.randrange(self.KEYS)}" for _ in range(40)])
        if self.steps % 5 == 0:
            self.watch(self.random.randrange(self.GROUPS))
        if len(self.watchers) > 3:
            self.watchers.popleft().close()

    def finish(self) -> None:
        self.bucket.kept = sorted(self.revisions.values())
        for watcher in self.watchers:
            watcher.close()


class MemoryStreams(Load):
    def prepare(self) -> None:
        for n in range(40):
            self.stream(f"MEMORY{n}", 4000, storage="memory", max_msgs=5).append(self.client, 80)

    def step(self) -> None:
        self.ledgers[self.steps % len(self.ledgers)].append(self.client, 25)

    def finish(self) -> None:
        for ledger in self.ledgers:
            ledger.keep_newest(5)


class SmallStreams(Load):
    """Each gets a few messages in turn, or is purged. Every tenth has a consumer."""

    period = 0.04

    def prepare(self) -> None:
        for n in range(300):
            ledger = self.stream(f"SMALL{n}", 500, max_msgs=4)
            if n % 10 == 0:
                self.client.add_consumers(ledger.name, {"idle": {}})
            self.fill(ledger)

    def fill(self, ledger: Ledger) -> None:
        ledger.kept = ledger.append(self.client, 4)

    def step(self) -> None:
        lap, n = divmod(self.steps, len(self.ledgers))
        ledger = self.ledgers[n]
        if (lap + n) % 3:
            self.fill(ledger)
        else:
            self.client.call(f"STREAM.PURGE.{ledger.name}")
            ledger.kept = ()


class Purges(Load):
    """By subject, up to a number of messages, and of everything."""

    period = 0.5

    def prepare(self) -> None:
        self.log = self.stream("PURGED", 500)

    def step(self) -> None:
        kept = [*self.log.kept, *self.log.append(self.client, 100, lambda seq: f"{seq}.{'odd' if seq % 2 else 'even'}")]
        request, self.log.kept = [({"filter": "PURGED.*.odd"}, [seq for seq in kept if seq % 2 == 0]),
                                  ({"keep": 30}, kept[-30:]), ({}, [])][self.steps % 3]
        purged = self.client.call("STREAM.PURGE.PURGED", **request)["purged"]
        require(purged == len(kept) - len(self.log.kept), f"a purge with {request} removed {purged} of {len(kept)} messages")


class Churn(Load):
    """Streams and consumers under names that never return."""

    period = 0.5

    def prepare(self) -> None:
        self.host = self.stream("HOST", 100)
        self.host.kept = self.host.append(self.client, 10)

    def step(self) -> None:
        name = f"BRIEF{self.steps}"
        brief = Ledger(self.client, name, 1000, storage="memory" if self.steps % 3 == 0 else "file")
        for ledger, stored in ((brief, brief.append(self.client, 10)), (self.host, self.host.kept)):
            self.client.add_consumers(ledger.name, {name: {}})
            ledger.check_deliveries(self.client.fetch(ledger.name, name, len(stored)), stored)
        self.client.call(f"CONSUMER.DELETE.HOST.{name}")
        self.client.call(f"STREAM.DELETE.{name}")


class Backups(Load):
    """Of a stream that another load writes to, and of one that is deleted and restored."""

    period = 3

    def prepare(self) -> None:
        self.saved = self.stream("SAVED", 1000, max_msgs=100)
        self.client.close()
        self.client = BulkClient(self.server, inbox="_INBOX.a")  # the one that `snapshot` subscribes to again

    def step(self) -> None:
        require(bool(snapshot(self.client, "BYTES")[1]), "the backup of BYTES is empty")
        self.saved.kept = self.saved.append(self.client, 100)
        config, archive = snapshot(self.client, "SAVED")
        self.client.call("STREAM.DELETE.SAVED")
        answer = restore(self.client, config, archive)
        require("error" not in answer, f"the restore of SAVED: {answer}")
        self.saved.check_stored(self.client)


class Visitors(Load):
    """Clients subscribe, leave a pull request waiting, and go; every other one with a reset."""

    def prepare(self) -> None:
        self.stream("NOTHING", 0)
        self.client.add_consumers("NOTHING", {"waiting": {}})

    def step(self) -> None:
        visitor = BulkClient(self.server)
        visitor.pull("NOTHING", "waiting", 1)
        visitor.c.send(b"SUB visit.%d.* 2\r\n" % self.steps + pub(f"visit.{self.steps}.self", "hello")).read_to_fence()
        if self.steps % 2:
            visitor.c.reset()
        else:
            visitor.close()


MIX = (MaxBytes, MaxMessagesWithMirror, MaxAge, StuckJob, SlowWorker, Interest, Bucket, MemoryStreams, SmallStreams, Purges, Churn,
       Backups, Visitors)
