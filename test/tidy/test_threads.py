"""All work has a supervisor: blocking work runs in a lane of actors/workers, and not on a thread of its own."""

import re
import unittest

import tree
from rules import Rules

STARTS_A_THREAD = re.compile(r"\bstd::(j?thread\b(?!::)|async\b)|\bpthread_create\b|\bcaf::detached\b")
MAY_START_THREADS = (
    "actors/workers/",
    "actors/reactor/driver_pool.",
    "actors/observe/logger.", "actors/observe/audit_log.",
    "actors/fetch/name_lookup.",  # getaddrinfo cannot be cancelled, so nothing may wait for its thread
    "http/monitor_server.",
    "actors/main/command_socket.", "actors/main/service_notify.", "actors/node/early_stop.",  # the process's own
)
# These actors may block, and show their work on the board of lanes.
ACTORS_WITH_A_THREAD = ["actors/jetstream/manager/manager.cpp", "actors/node/node_actor.cpp", "actors/workers/own_thread.hpp"]


def product_files_with(pattern):
    return sorted(path for path in tree.sources(".cpp", ".hpp")
                  if not path.startswith(("test/", "bench/")) and re.search(pattern, tree.code_only(tree.read(path))))


class Threads(Rules):
    def test_only_some_parts_start_threads(self):
        found = product_files_with(STARTS_A_THREAD)
        self.none([path for path in found if not path.startswith(MAY_START_THREADS)], "use a lane of actors/workers/lane_table.hpp")
        self.none([part for part in MAY_START_THREADS if not any(path.startswith(part) for path in found)], "starts no thread any more")

    def test_only_two_actors_have_a_thread(self):
        self.assertEqual(product_files_with(r"\bspawn_on_thread\b"), ACTORS_WITH_A_THREAD)


if __name__ == "__main__":
    unittest.main()
