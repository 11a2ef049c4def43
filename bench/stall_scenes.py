"""Scenes in which one client's work could stall the others. Each prepares a fresh server for a size, and returns the work to measure."""

import contextlib
import json
import threading
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any, NamedTuple

import nodes  # noqa: F401  (puts the harness on the path)
from disk import evict

# isort: split
from harness import Server, pub
from harness.bulk import BulkClient

Work = Callable[[], float]  # returns how many units it has done
WATCHER = {"deliver_policy": "last_per_subject", "ack_policy": "none", "mem_storage": True, "num_replicas": 1}
SLOW_WORKER_SECONDS = 5


@dataclass
class Stage:
    server: Server
    store: str
    client: BulkClient
    ended: threading.Event

    def stream(self, **config: Any) -> None:
        self.client.create("S", subjects=["s.>"], **config)

    def fill(self, subjects: Iterable[str], size: int = 16) -> None:
        body = b"x" * size
        self.client.store((f"s.{subject}", body) for subject in subjects)

    def consumers(self, numbers: Iterable[int], subject: str, **config: Any) -> None:
        """`subject` is the filter; {} in it stands for the consumer's number."""
        self.client.add_consumers("S", {f"c{n}": {"filter_subject": "s." + subject.format(n), **config} for n in numbers})

    def work_off(self, jobs: int, backlog: int, batch: int) -> int:
        for _ in range(jobs // backlog):
            self.fill(["job"] * backlog)
            for _ in range(backlog // batch):
                self.client.ack(self.client.fetch("S", "c0", batch))
        return jobs // backlog * backlog


def slow_worker(stage: Stage, size: int) -> Work:
    """A worker asks for `size` messages of 100 KB and reads 1 MB/s. Another one of its consumer fetches 200."""
    stage.stream()
    stage.consumers([0], "job")
    stage.fill(["job"] * (size + 200), 100_000)
    slow = BulkClient(stage.server)
    slow.pull("S", "c0", size)

    def read_slowly() -> None:
        with contextlib.suppress(OSError), slow.c:  # the server may close it
            while not stage.ended.wait(0.016) and slow.c.sock.recv(16_000):
                pass

    def work() -> int:
        fetched, end = 0, time.monotonic() + SLOW_WORKER_SECONDS
        while fetched < 200 and time.monotonic() < end:
            fetched += len(stage.client.fetch("S", "c0", 10))
        return fetched

    threading.Thread(target=read_slowly, daemon=True).start()
    time.sleep(0.5)  # its buffers fill
    return work


def expiry(stage: Stage, size: int) -> Work:
    """`size` messages on as many subjects reach max_age in bursts of 2,000, before 10 consumers with a wildcard have read them."""
    stage.stream(max_age=3 * 10**9)
    stage.consumers(range(10), "*.new")
    for first in range(0, size, 2000):
        stage.fill(f"{n}.new" for n in range(first, min(size, first + 2000)))
        time.sleep(0.03)

    def work() -> int:
        stored = int(stage.client.state("S")["messages"])
        while stage.client.state("S")["messages"]:
            time.sleep(0.2)
        return stored

    return work


def purge(stage: Stage, size: int) -> Work:
    """A purge by wildcard of `size` subjects, which 10 consumers have not read."""
    stage.stream()
    stage.consumers(range(10), "*.new")
    stage.fill(f"{n:08}.new" for n in range(size))
    return lambda: stage.client.call("STREAM.PURGE.S", filter="s.*.new")["purged"]


def stick_a_job(stage: Stage, subject: str) -> None:
    stage.stream(retention="workqueue")
    stage.consumers([0], subject, max_deliver=1)
    stage.fill(["job"])
    stage.client.ask(stage.client.fetch("S", "c0", 1)[0].reply, "-NAK")


def stuck_job(stage: Stage, size: int) -> Work:
    """Single fetches from a work queue, after `size` jobs have passed one that reached max_deliver."""
    stick_a_job(stage, "job")
    stage.work_off(size, size // 10, size // 10)
    return lambda: stage.work_off(500, 50, 1)


def stuck_job_memory(stage: Stage, size: int) -> Work:
    """`size` jobs pass a stuck one, in batches. The memory should not depend on their number."""
    stick_a_job(stage, ">")
    return lambda: stage.work_off(size, 500, 500)


def watchers(subject: str) -> Callable[[Stage, int], Work]:
    """40 watchers of a bucket with `size` keys begin at once."""
    def scene(stage: Stage, size: int) -> Work:
        stage.stream(max_msgs_per_subject=1)
        stage.fill(f"{n * 7919 % size}.{n % 40}" for n in range(size))

        def work() -> float:
            stage.client.add_consumers("S", {f"c{n}": {"filter_subject": subject.format(n), "deliver_subject": f"watch.{n}", **WATCHER}
                                             for n in range(40)})
            return 40 * size / 1000

        return work

    return scene


def prefix_watchers(stage: Stage, size: int) -> Work:
    """20,000 puts in a burst go to `size` watchers of one prefix each."""
    puts, watcher = 20_000, BulkClient(stage.server)
    stage.stream(max_msgs_per_subject=1, max_consumers=100_000)
    stage.consumers(range(size), "{}.>", deliver_subject=watcher.listen(), **WATCHER)

    def work() -> int:
        stage.fill(f"{n % size}.{n}" for n in range(puts))
        with watcher.c:
            return len(watcher.deliveries(puts))

    return work


def many_consumers(stage: Stage, size: int) -> Work:
    """400 consumers are created beside `size` others."""
    stage.stream(max_consumers=100_000)
    stage.consumers(range(size), "{}", mem_storage=True)

    def work() -> int:
        stage.consumers(range(size, size + 400), "{}", mem_storage=True)
        return 400

    return work


def one_prefix(stage: Stage, size: int) -> Work:
    """Publishes to a stream whose `size` consumers have filters that differ only behind a wildcard."""
    stage.stream(storage="memory")
    stage.consumers(range(size), "*.{}")

    def work() -> int:
        stage.fill(f"eu.{n % size}" for n in range(20_000))
        return 20_000

    return work


def wildcard_replay(stage: Stage, size: int) -> Work:
    """New consumers read the three messages of one order each, which lie among `size` others of 1 KB."""
    orders = range(40)
    stage.stream()
    for event in ("placed", "paid"):
        stage.fill(f"{order}.{event}" for order in orders)
        stage.fill((f"other.{n % 100}" for n in range(size // 2)), 1000)
    stage.fill(f"{order}.sent" for order in orders)

    def work() -> int:
        for order in orders:
            stage.consumers([order], "{}.>", mem_storage=True)
            stage.client.fetch("S", f"c{order}", 3)
        return len(orders)

    return work


def cold_front(stage: Stage, size: int) -> Work:
    """Publishes to a stream at max_msgs, whose `size` subjects are not in the page cache and not read by its 10 consumers."""
    stage.stream(max_msgs=size)
    stage.consumers(range(10), "*.new")
    stage.fill((f"{n}.new" for n in range(size)), 128)
    evict(stage.store)

    def work() -> int:
        stage.fill((f"{n}.new" for n in range(size, size + 20_000)), 128)
        return 20_000

    return work


def cold_reads(stage: Stage, size: int) -> Work:
    """Gets all over a stream of `size` messages of 1 KB that is not in the page cache."""
    stage.stream()
    stage.fill(["any"] * size, 1000)
    evict(stage.store)

    def work() -> int:
        for n in range(500):
            stage.client.call("STREAM.MSG.GET.S", seq=1 + n * 7919 % size)
        return 500

    return work


def burst(stage: Stage, calls: Iterable[tuple[str, Any]], may_refuse: bool = False) -> Work:
    """Sends the calls of the API at once."""
    requests = [("$JS.API." + call, json.dumps(body)) for call, body in calls]

    def work() -> int:
        for answer in stage.client.ask_all(requests):
            assert may_refuse or b'"error"' not in answer[:100], answer[:300]
        return len(requests)

    return work


def new_stream(name: str, **config: Any) -> tuple[str, Any]:
    return f"STREAM.CREATE.{name}", {"name": name, "storage": "memory", **config}


def new_consumer(name: str, **config: Any) -> tuple[str, Any]:
    return f"CONSUMER.CREATE.S.{name}", {"stream_name": "S", "config": {"durable_name": name, "ack_policy": "explicit", **config}}


def tangled(count: int) -> list[str]:
    """Subjects that do not overlap, which only their last token shows."""
    return ["s." + "".join("a." if n >> bit & 1 else "*." for bit in range(11)) + str(n) for n in range(count)]


def many_subjects(stage: Stage, size: int) -> Work:
    """Streams of `size` subjects are created beside one with 500 wildcards that have the same prefix."""
    stage.client.create("KINDS", subjects=[f"dev.*.kind{n}" for n in range(500)])
    return burst(stage, (new_stream(f"S{k}", subjects=[f"dev.{n}.t{k}" for n in range(size)]) for k in range(4)))


def tangled_subjects(stage: Stage, size: int) -> Work:
    """Streams and consumers whose searches for overlaps use up their budget at the larger size."""
    stage.stream()
    return burst(stage, [new_stream("T", subjects=tangled(size)), new_consumer("c", filter_subjects=tangled(size))] * 10, may_refuse=True)


def many_filters(stage: Stage, size: int) -> Work:
    """A work queue gets consumers of `size` filters."""
    stage.stream(retention="workqueue")
    stage.fill(f"eu.0.{n}" for n in range(10_000))
    return burst(stage, (new_consumer(f"c{k}", filter_subjects=[f"s.*.{k}.{n}" for n in range(size)]) for k in range(10)))


def many_sources(stage: Stage, size: int) -> Work:
    """A stream with `size` sources is created, and copies one message from each."""
    stage.stream()
    stage.fill(map(str, range(size)))
    create = burst(stage, [new_stream("T", sources=[{"name": "S", "filter_subject": f"s.{n}"} for n in range(size)])])

    def work() -> int:
        create()
        while stage.client.state("T")["messages"] < size:
            time.sleep(0.2)
        return size

    return work


def tangled_get(stage: Stage, size: int) -> Work:
    """Each of 2,000 subjects follows all `size` filters of a direct get to their last token."""
    stage.stream(allow_direct=True)
    stage.fill("a." * 11 + f"x{n}" for n in range(2000))

    def work() -> int:
        stage.client.c.send(pub("$JS.API.DIRECT.GET.S", json.dumps({"multi_last": tangled(size)}), f"{stage.client.inbox}.get"))
        assert b"404" in stage.client.c.read_op()
        return 1

    return work


def stream_names(stage: Stage, size: int) -> Work:
    """Each look-up visits all `size` subjects of the account."""
    for k in range(10):
        stage.client.create(f"S{k}", subjects=[f"dev.{k}.{n}.t" for n in range(size // 10)])
    return burst(stage, [("STREAM.NAMES", {"subject": "dev.*.*.none"})] * 100)


def large_lists(stage: Stage, size: int) -> Work:
    """Lists of `size` streams and of as many consumers, all with 100 KB of metadata."""
    metadata = {f"key{n}": "x" * 90 for n in range(1000)}
    stage.stream()
    for n in range(size):
        burst(stage, [new_stream(f"S{n}", metadata=metadata), new_consumer(f"c{n}", metadata=metadata)])()
    return burst(stage, [("STREAM.LIST", {}), ("CONSUMER.LIST.S", {})] * 2)


def large_info(stage: Stage, size: int) -> Work:
    """Infos with `size` subjects, and with ten times as many deleted sequences."""
    stage.stream(max_msgs_per_subject=1)
    stage.fill(f"{n:040}" for n in range(size))
    stage.fill(["again"] * 10 * size)
    return burst(stage, [("STREAM.INFO.S", {"subjects_filter": ">"}), ("STREAM.INFO.S", {"deleted_details": True})])


def large_bodies(stage: Stage, size: int) -> Work:
    """Creates with `size` unknown members."""
    return burst(stage, [new_stream("S", **{f"member{n:040}": 1 for n in range(size)})] * 10, may_refuse=True)


class Scene(NamedTuple):
    prepare: Callable[[Stage, int], Work]
    size: int  # the smaller one
    of: str
    unit: str  # of work
    config: str = ""
    is_clustered: bool = False


SCENES = {
    "slow-worker": Scene(slow_worker, 50, "messages asked for", "message", "max_pending: 8MB"),
    "expiry": Scene(expiry, 10_000, "subjects", "message"),
    "purge": Scene(purge, 10_000, "subjects", "message"),
    "stuck-job": Scene(stuck_job, 10_000, "jobs before", "job"),
    "stuck-job-memory": Scene(stuck_job_memory, 50_000, "jobs", "job"),
    "watchers": Scene(watchers("s.>"), 10_000, "keys", "watcher and 1,000 keys"),
    "wildcard-watchers": Scene(watchers("s.*.{}"), 10_000, "keys", "watcher and 1,000 keys"),
    "prefix-watchers": Scene(prefix_watchers, 300, "watchers", "put"),
    "many-consumers": Scene(many_consumers, 800, "consumers", "consumer"),
    "one-prefix": Scene(one_prefix, 90, "consumers", "publish"),
    "wildcard-replay": Scene(wildcard_replay, 10_000, "messages", "replay"),
    "cold-front": Scene(cold_front, 30_000, "subjects", "publish"),
    "cold-reads": Scene(cold_reads, 10_000, "messages", "get"),
}
API_SCENES = {
    "many-subjects": Scene(many_subjects, 409, "subjects", "call"),
    "tangled-subjects": Scene(tangled_subjects, 204, "subjects", "call"),
    "many-filters": Scene(many_filters, 409, "filters", "call"),
    "many-sources": Scene(many_sources, 409, "sources", "source"),
    "tangled-get": Scene(tangled_get, 204, "filters", "call"),
    "stream-names": Scene(stream_names, 3200, "subjects", "call"),
    "large-lists": Scene(large_lists, 10, "infos", "call"),
    "large-info": Scene(large_info, 10_000, "subjects", "call"),
    "large-bodies": Scene(large_bodies, 1600, "members", "call"),
}
API_SCENES |= {f"cluster-{name}": API_SCENES[name]._replace(is_clustered=True)
               for name in ("many-subjects", "tangled-subjects", "stream-names", "large-lists", "large-bodies")}
SCENES |= API_SCENES
