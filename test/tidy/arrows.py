"""Who may include whom: docs/architecture.md's arrows, as a table.

A file belongs to the longest part that is a prefix of its path. A part may include itself, what
its line names, and whatever those may include.
"""

import functools

ALLOWED = {
    # Grammar.
    "protocol": [],
    "protocol/subject": ["protocol"],
    "protocol/json": ["protocol"],
    "protocol/monitor": ["protocol/json"],
    "protocol/headers": ["protocol"],
    "protocol/client": ["protocol/subject", "protocol/json", "protocol/headers"],
    "protocol/peer": ["protocol/client"],
    "protocol/mqtt": ["protocol/subject", "protocol/json", "protocol/headers"],
    "protocol/codec": ["protocol"],
    "protocol/compress": ["protocol"],
    "protocol/websocket": ["protocol/subject", "protocol/json", "protocol/headers"],
    "protocol/jetstream": ["protocol/mqtt", "protocol/client", "protocol/codec"],
    "protocol/s3": ["protocol/jetstream"],
    "protocol/raft": ["protocol/subject", "protocol/json", "protocol/headers"],
    "protocol/auth": ["protocol/subject", "protocol/json", "protocol/headers"],
    # Memory and intent. ALL_OF stands for a folder with everything below it.
    "storage": ["ALL_OF protocol", "storage/files"],
    "storage/files": ["ALL_OF protocol"],
    "config": ["ALL_OF protocol"],
    # Behaviour: node -> jetstream, cluster -> raft, session -> auth, routing -> reactor -> observe.
    "actors": ["ALL_OF protocol", "ALL_OF storage", "ALL_OF config"],
    "actors/observe": ["actors"],
    "actors/reactor": ["actors/observe"],
    "actors/workers": ["actors/reactor"],
    "actors/routing": ["actors/reactor"],
    "actors/auth": ["actors/reactor", "actors/fetch"],
    "actors/fetch": ["actors/workers"],
    "actors/ocsp": ["actors/fetch"],
    "actors/session": ["actors/routing", "actors/auth", "actors/ocsp"],
    "actors/raft": ["actors/routing", "actors/auth"],
    "actors/links": ["actors/session"],
    "actors/gateway": ["actors/links"],
    "actors/leaf": ["actors/links"],
    "actors/cluster": ["actors/links", "actors/raft"],
    "JetStream's stream floor": ["actors/session", "actors/raft"],
    "JetStream's replica floor": ["JetStream's stream floor"],
    "JetStream's control floor": ["JetStream's replica floor"],
    "JetStream's tools floor": ["JetStream's control floor"],
    "actors/system": ["actors/session"],
    "actors/mqtt": ["JetStream's control floor"],
    "actors/node": ["actors/cluster", "actors/gateway", "JetStream's tools floor", "actors/leaf", "actors/mqtt",
                    "actors/system"],
    "actors/main": ["actors/node", "http"],
    # The window.
    "http": ["actors/workers"],
}

# The folders of actors/jetstream. Those of one floor are one part.
FLOORS = {
    "JetStream's tools floor": ("migrate", "operator"),
    "JetStream's control floor": ("api", "manager", "meta", "members", "imported", "backup"),
    "JetStream's replica floor": ("replica", "handover", "repair", "report"),
    "JetStream's stream floor": ("stream", "commit", "space", "requests", "consumer", "source", "cold"),
}

# The composition root, the tests and the benchmarks see everything; nothing sees them.
SEES_EVERYTHING = ("actors/main.cpp", "actors/main/", "test/", "bench/")
FREE_OF_CAF = ("protocol/", "storage/", "config/")
FRAMEWORKS = ("caf/", "boost/asio", "boost/beast")


def part_of(path):
    """The part a source file belongs to, or None."""
    for floor, folders in FLOORS.items():
        if path.startswith(tuple(f"actors/jetstream/{folder}/" for folder in folders)):
            return floor
    parts = [p for p in ALLOWED if path.startswith(p + "/") or path.startswith(p + ".")]
    return max(parts, key=len, default=None)


@functools.lru_cache(maxsize=None)
def reachable(part):
    """The parts that `part` may include."""
    seen = {part}
    for arrow in ALLOWED[part]:
        if arrow.startswith("ALL_OF "):
            folder = arrow.removeprefix("ALL_OF ")
            seen |= {p for p in ALLOWED if p == folder or p.startswith(folder + "/")}
        else:
            seen |= reachable(arrow)
    return frozenset(seen)
