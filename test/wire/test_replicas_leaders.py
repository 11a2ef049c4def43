"""Leaders spread out after restarts, and leave a server whose leaf remote is down."""

import random

from harness.client import pub
from harness.jetstream_accounts import accounts
from harness.jetstream_cluster import Node
from harness.leaf_case import remote
from harness.replica_case import ON, Caller, ReplicaCase
from harness.server import Server, free_port, wait_until

SPREAD = 'jetstream { leader_spread_delay: "%s" }\n'


class Leaders(ReplicaCase):
    def test_they_spread_out_but_for_those_chosen_by_hand(self) -> None:
        nodes = first, second, last = self.form(SPREAD % "0s")
        names = [f"S{n}" for n in range(9)]
        for name in names:
            self.stream(name)
        for name in names[:3]:
            self.lead(last, name)
            self.lead(first, name)
        for name in names[3:]:
            self.lead(last, name)
        for node in (last, second, last):
            node.stop()
            self.cluster.start(node)
        self.assertNotIn(last, map(self.leader, names))
        for node in nodes:
            node.reload(SPREAD % "1s")
        wait_until(lambda: sorted(self.leader(name).name for name in names) == sorted(3 * [n.name for n in nodes]), "even leaders")
        self.assertEqual([self.leader(name) for name in names[:3]], 3 * [first])

    def test_step_downs_of_a_stream_reach_every_server(self) -> None:
        nodes = self.form()
        self.stream("S")
        leaders = [self.leader("S")]
        # A follower whose disk is slow for a moment rightly loses a turn.
        while len(set(leaders)) < len(nodes) and len(leaders) < 10:
            self.await_current("S")
            self.assertNotIn("error", self.at(leaders[-1]).api("STREAM.LEADER.STEPDOWN.S"))
            leaders.append(wait_until(lambda: (now := self.leader("S")) is not leaders[-1] and now, "another leader"))
        self.assertCountEqual(set(leaders), nodes)

    def test_step_downs_of_the_meta_group_reach_every_server(self) -> None:
        nodes = self.form(ON + accounts(A=ON))
        system = Caller(self, nodes[0].server, user="SYS", **{"pass": "p"})

        def settled_leader() -> Node | None:
            for node in nodes:
                meta = node.meta()
                if meta.get("leader") == node.name and [(one["current"], one.get("lag", 0)) for one in meta["replicas"]] == 2 * [(True, 0)]:
                    return node
            return None

        leaders = [wait_until(settled_leader, "a meta leader")]
        for _ in range(6):  # a follower that has acked less than the other loses its turn
            self.assertNotIn("error", system.insist("$JS.API.META.LEADER.STEPDOWN"))
            leaders.append(wait_until(lambda: (now := settled_leader()) is not leaders[-1] and now, "another meta leader"))
        self.assertEqual({node.name for node in leaders[1:]}, {node.name for node in nodes})

    def test_they_stay_during_a_backup(self) -> None:
        nodes = first, _, last = self.form(SPREAD % "0s")
        for name in "ABC":
            self.stream(name)
            a = self.lead(last, name)
            for _ in range(4):
                a.store(name.lower() + ".x", random.randbytes(500_000).hex())
        last.stop()
        self.cluster.start(last)
        leaders = {name: self.leader(name) for name in "ABC"}
        busiest = max(nodes, key=list(leaders.values()).count)
        *saved, free = [name for name in leaders if leaders[name] is busiest]
        backups = [Caller(self, first.server) for _ in saved]
        for name, b in zip(saved, backups, strict=True):
            b.c.send(f"SUB chunks.{name} 2\r\n").fence()
            self.at(first).api(f"STREAM.SNAPSHOT.{name}", {"deliver_subject": f"chunks.{name}", "chunk_size": 1024, "window_size": 1})
        busiest.reload(SPREAD % "1s")

        def has_moved() -> bool:
            for b in backups:
                b.c.send(pub(b.c.read_op().split()[3].decode(), ""))
            return any(self.leader(name) is not busiest for name in (*saved, free))

        wait_until(has_moved, "a move")
        self.assertEqual({self.leader(name) for name in saved}, {busiest})

    def test_they_leave_a_server_without_its_hub(self) -> None:
        port = free_port()

        def start_hub() -> Server:
            hub = Server(config=f'leafnodes {{ listen: "127.0.0.1:{port}" }}\n')
            self.addCleanup(hub.kill)
            return hub

        def config(migrate: str) -> str:
            return ON + f'leafnodes {{ reconnect: "100ms", remotes: [{remote(port, "jetstream_cluster_migrate: " + migrate)}] }}\n'

        hub = start_hub()
        hasty, patient, third = self.plan([config("true"), config('{ leader_migrate_delay: "1h" }'), config("true")])
        self.cluster.start()
        self.stream()
        self.lead(hasty)
        hub.kill()
        wait_until(lambda: self.leader() is patient, "the only server that does not count as cut off")
        hasty.server.wait_log("since its leaf remote is down")
        patient.reload(config("true"))
        self.assertEqual(self.at(third).store("s.a"), 1)
        start_hub()
        patient.reload(config("true").replace(str(port), str(free_port())))
        wait_until(lambda: self.leader() is not patient, "a server that is connected again")
