"""Scenes in which one client's work could stall the others. Each prepares a fresh server for a size, and returns the work to measure."""

import contextlib
import os
import pathlib
import threading
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any, NamedTuple

import nodes  # noqa: F401  (puts the harness on the path)

# isort: split
from harness import Server
from harness.bulk import BulkClient

Work = Callable[[], float]  # returns how many units it has done
WATCHER = {"deliver_policy": "last_per_subject", "ack_policy": "none", "mem_storage": True}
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

    def evict(self) -> None:
        """Takes the store's files out of the page cache."""
        for path in pathlib.Path(self.store).rglob("*"):
            with contextlib.suppress(FileNotFoundError, IsADirectoryError), open(path, "rb") as file:
                os.fdatasync(file.fileno())
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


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
    stage.evict()

    def work() -> int:
        stage.fill((f"{n}.new" for n in range(size, size + 20_000)), 128)
        return 20_000

    return work


def cold_reads(stage: Stage, size: int) -> Work:
    """Gets all over a stream of `size` messages of 1 KB that is not in the page cache."""
    stage.stream()
    stage.fill(["any"] * size, 1000)
    stage.evict()

    def work() -> int:
        for n in range(500):
            stage.client.call("STREAM.MSG.GET.S", seq=1 + n * 7919 % size)
        return 500

    return work


class Scene(NamedTuple):
    prepare: Callable[[Stage, int], Work]
    size: int  # the smaller one
    of: str
    unit: str  # of work
    config: str = ""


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
