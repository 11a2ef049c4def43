"""Scenes of `size` about what old messages cost. They are meant for two builds of Troupe, and for shares above 1."""

import pathlib
import signal
from collections.abc import Callable

from size_scenes import R3, Row, Rows, from_sequence, scaled
from size_stage import Stage

SUBJECT = "e.%.#"
SLICE = 10_000_000  # one step of the client has a timeout


def fill(stage: Stage, count: int, subjects: int, size: int, last: int = 0) -> int:
    """Returns the last sequence."""
    for done in range(0, count, SLICE):
        last = stage.do("fill", subject=SUBJECT, subjects=subjects, count=min(SLICE, count - done), bytes=size, sequence=last)
    return last


def history(subjects: int, size: int) -> Callable[[Stage, float], Rows]:
    def scene(stage: Stage, share: float) -> Rows:
        count, more = scaled(20_000, share) * 1000, scaled(1000, min(share, 1)) * 1000
        stage.start()
        stage.connect()
        stage.do("streams", subject="e.>", stream={"name": "S", "max_msgs": count})
        last = fill(stage, count, subjects, size)
        yield Row(f"a publish, of {count:,} with {size} B on {subjects:,} subjects", stage.settle().cpu / count, "µs")
        yield Row("memory with them", stage.memory(), "MB")
        yield Row("bytes of index files for each", sum(one.stat().st_size for one in pathlib.Path(stage.folder).rglob("*.idx")) / count, "", least=0)
        stage.stop(signal.SIGKILL)
        stage.resume()
        yield Row("a start after kill -9", stage.settle().cpu, "ms")
        yield Row("its peak of memory", stage.memory("VmHWM"), "MB")
        stage.connect()
        for name, pending in (("near the end", 1000), ("from the middle", count // 2)):
            consumer = from_sequence(f"c{pending}", "e.1.*", last - pending + 1)
            yield Row(f"a new consumer of a quarter of the subjects, {name}", stage.cost("consumer", name="S", consumer=consumer, count=pending // 4).cpu, "ms")
        cached = min(count, 20_000_000)
        segments = sorted(pathlib.Path(stage.folder).rglob("*.seg"), key=lambda one: int(one.stem))
        for one in (*segments[: cached * (size + 50) // (32 << 20) + 1], *pathlib.Path(stage.folder).rglob("*.idx")):
            one.read_bytes()
        gets = more // 50
        yield Row(f"a get of any of the first {cached:,}, from cached files", stage.cost("get", name="S", sequence=cached, count=gets).cpu / gets, "µs")
        stage.do("consumer", name="S", consumer={"durable_name": "all", "ack_policy": "none"}, count=count)
        yield Row("a message of a replay", stage.cost("fetch", name="S", consumer={"durable_name": "all"}, count=more).cpu / more, "µs")
        cost = stage.cost("fill", subject=SUBJECT, subjects=subjects, count=more, bytes=size, sequence=last)
        yield Row("a publish at max_msgs", cost.cpu / more, "µs")

    return scene


def resident(stage: Stage, share: float) -> Rows:
    """Buckets and work queues are not paged, and must not pay for the streams that are."""
    count = scaled(2000, share) * 1000
    stage.start()
    stage.connect()
    stage.do("bucket", name="B")
    cost = stage.cost("fill", subject="$KV.B.device.#", subjects=count // 10, count=count, bytes=100)
    yield Row(f"one of {count:,} puts into a bucket of {count // 10:,} keys", cost.cpu / count, "µs")
    stage.do("streams", subject="j.>", stream={"name": "S", "retention": "workqueue"})
    worker = {"durable_name": "w", "ack_policy": "explicit", "max_ack_pending": -1}
    stage.do("consumer", name="S", consumer=worker, count=0)
    yield Row(f"one of {count:,} publishes to a work queue", stage.cost("fill", subject="j.#", subjects=1000, count=count, bytes=100).cpu / count, "µs")
    yield Row("its delivery and its ack", stage.cost("work", name="S", consumer=worker, count=count, linger=1).cpu / count, "µs")


def failover(stage: Stage, share: float) -> Rows:
    count = scaled(5000, share) * 1000
    stage.start(3)
    stage.connect()
    stage.do("streams", subject="e.>", stream={"name": "S", **R3})
    last = fill(stage, count, 1000, 100)
    for n in range(10):
        stage.do("consumer", name="S", consumer=from_sequence(f"c{n}", f"e.{n % 4}.*", last - 999), count=250)
    yield Row(f"memory with 3 replicas of {count:,} messages", stage.memory(), "MB")
    before = stage.settle()
    stage.do("step-down", name="S")
    for n in range(10):
        stage.do("work", name="S", consumer={"durable_name": f"c{n}"}, count=1)
    yield Row("a new leader, until 10 filtered consumers near the end deliver", stage.used().cpu - before.cpu, "ms")


HISTORY_SCENES: dict[str, Callable[[Stage, float], Rows]] = {
    "history": history(1000, 100), "history-of-devices": history(100_000, 100), "history-of-empty": history(1000, 0),
    "resident": resident, "failover": failover,
}
