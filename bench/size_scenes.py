"""The scenes of `size`. Each starts its servers, and yields its rows for a share of the full size."""

import contextlib
import json
import signal
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from disk import clean, evict
from size_stage import Stage

# isort: split
from harness import RawClient, free_port

MB = 1e6
UNITS = {"ms": 1e-3, "µs": 1e-6, "KB": 1e3, "MB": MB, "": 1}
PAGE = 4096
FAIR, WON = 0.7, 1  # times better: the least of a row of CPU or memory, and of one that must not be lost
HOUR = 3600 * 10**9
R3 = {"num_replicas": 3}


class Row(NamedTuple):
    what: str
    value: float  # in seconds, bytes or pieces; less is better
    unit: str
    least: float = FAIR  # times better, for the gate
    floor: float = 0  # of bytes written, which are judged against it


Rows = Iterator[Row]


def scaled(full: int, share: float) -> int:
    return max(round(full * share), 1)


def written(what: str, total: float, size: int) -> Row:
    """A durable write dirties a page of each replica's log, and the message then goes to its stream."""
    return Row(what, total, "KB", least=0, floor=3 * (PAGE + size))


def from_sequence(name: str, subject: str, first: int) -> dict[str, object]:
    return {"durable_name": name, "ack_policy": "explicit", "filter_subject": subject, "deliver_policy": "by_start_sequence", "opt_start_seq": first}


def long_stream(stage: Stage, share: float) -> Rows:
    count = scaled(20_000, share) * 1000
    stage.start()
    stage.connect()
    stage.do("streams", subject="e.>", stream={"name": "S", "max_msgs": count})
    last = stage.do("fill", subject="e.%.#", subjects=1000, count=count + 1000, bytes=100)
    yield Row(f"memory with {count:,} stored messages", stage.memory(), "MB")
    cost = stage.cost("consumer", name="S", consumer=from_sequence("new", "e.>", last - 999), count=1000)
    yield Row("a consumer of their newest, with a filter", cost.cpu, "ms")
    cost = stage.cost("get", name="S", subject="e.%.#", subjects=1000, sequence=last - 999, count=1000)
    yield Row("the next message of a subject, near their end", cost.cpu / 1000, "µs")
    for n in range(10):
        stage.do("consumer", name="S", consumer=from_sequence(f"c{n}", f"e.{n % 4}.*", last - 999), count=250)
    for how, end in (("a stop", signal.SIGINT), ("kill -9", signal.SIGKILL)):
        # nats-server describes a stream in a file at a stop and each two minutes; a kill finds that outdated.
        last = stage.do("fill", subject="e.%.#", subjects=1000, count=1000, bytes=100, sequence=last)
        stage.settle()
        stage.stop(end)
        stage.resume()
        yield Row(f"a start after {how}, until healthy", stage.used().cpu, "ms", WON if end == signal.SIGKILL else FAIR)
        stage.connect()
        for n in range(10):
            stage.do("work", name="S", consumer={"durable_name": f"c{n}"}, count=1)
        yield Row("the same until 10 filtered consumers deliver", stage.used().cpu, "ms")


def backlog(stage: Stage, share: float) -> Rows:
    count, rate = scaled(2_000_000, share), 1000
    seconds = max(20 * share, 1)
    stage.start()
    stage.connect()
    stage.do("streams", subject="e.>", stream={"name": "S"})
    stage.do("fill", subject="e.#", subjects=1000, count=count, bytes=1000)
    stage.settle()
    evict(stage.folder)
    paced = {"subject": "e.#", "subjects": 1000, "count": int(rate * seconds), "rate": rate, "bytes": 128}
    yield Row("p99 of a PubAck at 1,000 /s", stage.do("pace", **paced), "ms", least=0)
    reader, began = stage.second_client(), time.monotonic()
    reader.do("drain", name="S", rate=count / seconds)
    yield Row(f"the same while a consumer drains {count:,} KB that are not cached", stage.do("pace", **paced), "ms", WON)
    yield Row("that consumer's time for a message, by the clock", (time.monotonic() - began) / reader.do("drained"), "µs")


def many_streams(stage: Stage, share: float) -> Rows:
    count = scaled(1000, share)
    spread: dict[str, Any] = {"subject": "s#", "subjects": count, "bytes": 200}
    stage.start(3)
    stage.connect()
    stage.do("streams", subject="s#", count=count, stream={"name": "S#", **R3})
    stage.do("publish", count=count, inflight=16, **spread)
    yield Row(f"memory of {count:,} streams with 3 replicas", stage.memory(), "MB", WON)
    yield Row("their descriptors", stage.descriptors(), "", least=0)
    time.sleep(5)
    before = stage.used()
    time.sleep(5)
    yield Row("their idle second", (stage.used().cpu - before.cpu) / 5, "ms", WON)
    clean(stage.folder)
    yield written("written for a publish of 200 B to them, at 200 /s", stage.cost("pace", linger=3, count=2000, rate=200, **spread).written / 2000, 200)
    yield Row("a publish to them, with 256 in flight", stage.cost("publish", count=20_000, inflight=256, **spread).cpu / 20_000, "µs")
    yield Row("publishes that had to be repeated", stage.do("repeats"), "", least=0)


def watchers(stage: Stage, share: float) -> Rows:
    count = scaled(200, share)
    stage.start(3)
    stage.connect()
    stage.do("bucket", name="B", stream=R3)
    stage.do("put", count=1, rate=1, bytes=100)
    yield Row("an ordered consumer comes and goes, 3 replicas", stage.cost("ordered", name="KV_B", subject="$KV.B.>", count=count).cpu / count, "ms", WON)
    yield Row(f"one of {count} watchers begins", stage.cost("watch", count=count).cpu / count, "ms", WON)
    clean(stage.folder)
    yield written("written for a put that they see, at 10 /s", stage.cost("put", linger=3, count=50, rate=10, bytes=100).written / 50, 100)


def interest(stage: Stage, share: float) -> Rows:
    count = scaled(500_000, share)
    stage.start()
    stage.connect()
    stage.do("streams", subject="j.>", stream={"name": "S", "retention": "interest"})
    worker = {"durable_name": "w", "filter_subject": "j.>", "ack_policy": "explicit", "ack_wait": HOUR, "max_ack_pending": -1}
    stage.do("consumer", name="S", consumer=worker, count=0)
    stage.do("fill", subject="j.#", subjects=1000, count=count, bytes=100)
    time.sleep(2)  # the index of the last full segment is written up to a second later, and is a cost of the publishes
    cost = stage.cost("visit", name="S", consumer={"ack_policy": "explicit"}, count=1, linger=1)
    yield Row(f"a consumer comes and goes, interest stream with {count:,} messages", cost.cpu, "ms")
    stage.do("fetch", name="S", consumer=worker, count=count // 10)
    cost = stage.cost("work", name="S", consumer=worker, count=count // 10, linger=1)
    yield Row(f"a job beside {count // 10:,} pending acks there", cost.cpu / (count // 10), "µs", WON)


def subscriptions(cores: int) -> Callable[[Stage, float], Rows]:
    def scene(stage: Stage, share: float) -> Rows:
        count, least = scaled(200_000, share), WON if cores == 2 else FAIR
        stage.start(cores=cores, jetstream=None)
        stage.connect(124)
        before = stage.memory()
        stage.do("subscribe", count=count)
        yield Row(f"memory of one of {count:,} subscriptions, {cores} cores", (stage.memory() - before) / count, "KB", least)
        yield Row("SUB and UNSUB beside them", stage.cost("resubscribe", count=5000).cpu / 5000, "µs", least)

    return scene


def accounts_block(names: list[str], options: str = "") -> str:
    return "accounts {\n" + "".join(f"{name} {{ users: [{{user: {name}, password: pw}}]\n{options}\n}}\n" for name in names) + "}\n"


def accounts(stage: Stage, share: float) -> Rows:
    names = [f"t{n}" for n in range(scaled(50, share))]
    stage.start(3, cores=32, config=accounts_block(names, "jetstream: enabled"))
    stage.connect(len(names), names)
    stage.do("log-in")
    yield Row(f"start and logins of {len(names)} JetStream accounts, three nodes of 32 cores", stage.used().cpu, "ms")
    yield Row("memory of such a node", stage.memory() / 3, "MB")


def used_subjects(stage: Stage, share: float) -> Rows:
    count, names = scaled(10_000, share), [f"t{n}" for n in range(20)]
    stage.start(cores=2, config=accounts_block(names), jetstream=None)
    before = stage.memory()
    stage.connect(2 * len(names), sorted(2 * names))
    stage.do("touch", subject="device.#.state", subjects=count, count=2)
    stage.do("close")
    time.sleep(3 * stage.rest)
    yield Row(f"memory left by an account that has used {count:,} subjects", max(stage.memory() - before, PAGE) / len(names), "KB")


def objects(stage: Stage, share: float) -> Rows:
    size = scaled(12_000_000, share)
    stage.start(3)
    stage.connect()
    cost = stage.cost("put-objects", name="O", count=8, bytes=size, stream=R3)
    yield Row(f"a put of 1 MB, 8 objects of {size / MB:g} MB with 3 replicas", cost.cpu / (8 * size / MB), "ms", WON)
    yield Row("a get of 1 MB", stage.cost("get-objects", name="O", count=8).cpu / (8 * size / MB), "ms", least=0)
    yield Row("their peak of memory", stage.memory("VmHWM"), "MB", WON)


def encrypted(stage: Stage, share: float) -> Rows:
    count = scaled(200_000, share)
    stage.start(jetstream='key: "of the benchmark"')
    stage.connect()
    stage.do("streams", subject="e.>", stream={"name": "S", "compression": "s2"})
    cost = stage.cost("fill", subject="e.#", subjects=1000, count=count, bytes=200, linger=2)
    yield Row(f"one of {count:,} publishes, compressed and encrypted", cost.cpu / count, "µs", WON)
    for name, origin in (("mirror", {"mirror": {"name": "S"}}), ("source", {"sources": [{"name": "S"}]})):
        before = stage.settle()
        stage.do("streams", stream={"name": name, "compression": "s2", **origin})
        stage.do("await", name=name, count=count)
        yield Row(f"its copy to a {name}", (stage.settle().cpu - before.cpu) / count, "µs", WON)
    yield Row("a get of any of them", stage.cost("get", name="S", sequence=count, count=300).cpu / 300, "µs", WON)


def keys(stage: Stage, share: float) -> Rows:
    count = scaled(1_000_000, share)
    stage.start()
    stage.connect()
    stage.do("bucket", name="B")
    stage.do("fill", subject="$KV.B.device.#", subjects=count, count=count, bytes=100)
    yield Row(f"memory of {count:,} keys", stage.memory(), "MB", WON)
    yield Row("their list", stage.cost("keys", count=count).cpu, "ms", WON)
    stage.stop(signal.SIGKILL)
    stage.resume()
    yield Row("their start after kill -9", stage.used().cpu, "ms", WON)


def leaves(stage: Stage, share: float) -> Rows:
    """The leaf nodes are sockets with 10 subscriptions each, which read what the hub tells them."""
    count, port = scaled(500, share), free_port()
    stage.start(config=f'leafnodes {{ listen: "127.0.0.1:{port}", compression: off }}\n', jetstream=None)
    before = stage.settle()
    with contextlib.ExitStack() as connections:
        peers = []
        for n in range(count):
            peers.append(connections.enter_context(RawClient(port, deadline=120)))
            peers[-1].read_info()
            peers[-1].send(f"CONNECT {json.dumps({'name': f'edge{n}', 'version': '2.15.4', 'headers': True, 'remote_account': '$G'})}\r\n")
            peers[-1].send("".join(f"LS+ edge.{n}.{k}\r\n" for k in range(10))).read_to_fence()
        for peer in peers:
            peer.read_to_fence()
        yield Row(f"one of {count} leaf nodes joins", (stage.used().cpu - before.cpu) / count, "ms", WON)
        yield Row("memory with them", stage.memory(), "MB", WON)


SCENES: dict[str, Callable[[Stage, float], Rows]] = {
    "long-stream": long_stream, "backlog": backlog, "many-streams": many_streams, "watchers": watchers, "interest": interest,
    **{f"subscriptions-{cores}": subscriptions(cores) for cores in (2, 16, 62)},
    "accounts": accounts, "used-subjects": used_subjects, "objects": objects, "encrypted": encrypted, "keys": keys, "leaves": leaves,
}
