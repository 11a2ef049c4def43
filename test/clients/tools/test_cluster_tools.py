"""The nats tool, prometheus-nats-exporter and nats-surveyor on three Troupe nodes and on three of nats-server, with the same streams."""

import contextlib
import difflib
import re
import subprocess
import unittest
import urllib.request
from collections.abc import Callable
from typing import Any

from harness import wait_until
from harness.jetstream_accounts import accounts
from harness.peer import exporter, nats_tool, recent_go_server
from harness.replica_case import ON, Caller, ReplicaCase
from harness.server import Timeout, die_with_parent, free_port

CONFIG = "jetstream { max_mem: 1GB, max_file: 1GB }\n" + accounts(A=ON)
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
CHECK_STREAM = "server check stream --stream S --peer-expect 3 --peer-lag-critical 10 --peer-seen-critical 30s"
UNCOMPARED = [
    r"\d{4}-\d\d-\d\d|\d\d:\d\d:\d\d|\b(\d+m)?[\d.]+[mµn]?s\b",  # times
    r"(Version|Client ID|Connected [\w ]+|Connection Server):.*",
    r"\b[SC]-R\d\w?-\w+",  # names of groups
    r"(?<=B │ )\d+( / \d+)?(?= │ \d+ │ (2 │ false )?│( │)?$)",  # requests to the API
    r"n\d\(current=.*?\)",  # a follower's guess about its peers
    r"\w+(?=, OFFLINE)",
    r"╭ ╮\n│ (Inaccessible|Offline)[^╯]*╯| \(down: n1\)",  # Troupe adds the reason
]
UNDETERMINED = re.compile(r"_seconds|_active|_api_|ha_assets|meta_snapshot|raftz")


class Scene(ReplicaCase):
    """Three nodes of one binary. n0 leads all groups; the stream with one replica is on n1."""

    login = {"user": "A", "pass": "p"}

    def build(self, binary: str | None) -> None:
        self.home = self.folder()
        self.nodes = self.plan(f"{CONFIG}server_tags: [n{n}]" for n in range(3))
        for node in self.nodes:
            node.binary = binary
            node.start()
        self.addCleanup(self.cluster.kill)
        wait_until(lambda: not any(node.trouble() for node in self.nodes) and any(
            node.meta().get("leader") == node.name and [peer["current"] for peer in node.meta().get("replicas", [])] == [True] * 2
            for node in self.nodes), "a cluster", 60)
        a = self.at(self.nodes[0])
        a.create("S", subjects=["s.>"], num_replicas=3, max_bytes=100000)
        a.create("M", mirror={"name": "S"}, num_replicas=3, storage="memory")
        a.create("LONE", placement={"tags": ["n1"]})
        a.consumer()
        a.consumer("D", "LONE")
        self.gather_leaders()
        for subject in ["s.a"] * 5 + ["LONE"]:
            a.insist(subject, "hello")
        reader = self.reader(self.nodes[0])
        first, second = reader.pull(batch=2).take(2)
        a.ask(first.reply, "+ACK")
        a.ask(second.reply, "-NAK")
        reader.pull(batch=1).take(1)
        wait_until(lambda: [node.server.json("/jsz")["messages"] for node in self.nodes] == [10, 11, 10], "all copies", 60)

    def gather_leaders(self) -> None:
        a, system = self.at(self.nodes[0]), Caller(self, self.nodes[0].server, user="SYS", **{"pass": "p"})
        for caller, kind, name in (a, "STREAM", ".S"), (a, "STREAM", ".M"), (a, "CONSUMER", ".S.C"), (system, "META", ""):
            if self.leader_of(kind, name) != "n0":
                caller.api(f"{kind}.LEADER.STEPDOWN{name}", {"placement": {"preferred": "n0"}})
                wait_until(lambda k=kind, n=name: self.leader_of(k, n) == "n0", f"n0 to lead {kind}{name}", 30)

    def leader_of(self, kind: str, name: str) -> str:
        """Once it has current followers. From /jsz, since nats-server may drop a request during an election."""
        def settled() -> str | None:
            for node in self.cluster.running():
                page = node.server.json("/jsz?acc=A&consumers=1")
                groups = {"META": page["meta_cluster"]}
                for stream in page["account_details"][0].get("stream_detail", []):
                    groups[f"STREAM.{stream['name']}"] = stream["cluster"]
                    groups |= {f"CONSUMER.{stream['name']}.{c['name']}": c["cluster"] for c in stream.get("consumer_detail", [])}
                group = groups.get(kind + name, {})
                if (group.get("leader") == node.name and (kind == "META" or "leader_since" in group)
                        and sum(peer["current"] for peer in group.get("replicas", [])) == 2):
                    return node.name
            return None

        return str(wait_until(settled, f"a leader of {kind}{name}", 30))

    def nats(self, user: str, command: str) -> str:
        done = subprocess.run([str(nats_tool()), "-s", f"{user}:p@127.0.0.1:{self.nodes[0].server.port}", *command.split()], text=True, timeout=120,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env={"HOME": self.home}, cwd=self.home)
        return f"{done.stdout}\nexit code {done.returncode}"

    def scrape(self, name: str, *args: str) -> tuple[str, str]:
        """The metrics and the log of an exporter."""
        port = free_port()

        def page() -> str | None:
            try:
                with DIRECT.open(f"http://127.0.0.1:{port}/metrics", timeout=30) as answer:
                    return str(answer.read().decode())
            except OSError:
                return None

        with subprocess.Popen([str(exporter(name)), "--addr", "127.0.0.1", "--port", str(port), *args], cwd=self.home, env={"HOME": self.home},
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, preexec_fn=die_with_parent) as tool:
            try:
                text = wait_until(page, f"the metrics of {name}", 60)
            finally:
                tool.kill()
            return text, tool.communicate()[0]


def lines(text: str) -> list[str]:
    """Without what differs between two runs, or as docs/guides/replicas.md says. Sorted, since servers answer in any order."""
    text = re.sub(r"[ ─]+", " ", text)
    for pattern in UNCOMPARED:
        text = re.sub(pattern, "", text, flags=re.M)
    return sorted(text.splitlines())


def samples(text: str) -> list[str]:
    """All series about JetStream, with the values that the scene determines."""
    found = []
    for name, labels, value in re.findall(r"^(\w*(?:stream|consumer|raftz|healthz|nats_up)\w*)(\{.*\})? (\S+)$", text, re.M):
        # The surveyor repeats a stream for the servers that answer after its own.
        is_repeated = 'stream="LONE"' in labels and re.search('server_name="n[02]"', labels)
        if not is_repeated and not (name.endswith("_seconds") and 'is_consumer_leader="false"' in labels):
            found.append(name + re.sub(r'(\w*(?:_id|raft_group|version))="[^"]+"|N[A-Z2-7]{55}', r"\1", labels) + ("" if UNDETERMINED.search(name) else value))
    return sorted(found)


def fields(document: Any, path: str = "") -> set[str]:
    if not isinstance(document, dict):
        return {f"{path}: {type(document).__name__}"}
    return {one for key, value in document.items() if not key.startswith("C-R3") for one in fields(value, f"{path}.{lines(key)}")}


@unittest.skipUnless(nats_tool() and recent_go_server(), "no Go to build the nats tool and nats-server")
class Alike(unittest.TestCase):
    """The tests share the two clusters, and run in the order of their numbers."""

    maxDiff = None
    scenes: tuple[Scene, Scene]

    @classmethod
    def setUpClass(cls) -> None:
        cls.scenes = Scene(), Scene()
        for scene, binary in zip(cls.scenes, (recent_go_server(), None), strict=True):
            cls.addClassCleanup(scene.doCleanups)
            scene.build(binary)

    def alike(self, view: Callable[[Scene], list[str]], once: bool = False) -> str:
        """Asks again while they differ: servers learn of each other's usage a little later."""
        seen: list[list[str]] = []

        def agree() -> bool:
            seen[:] = map(view, self.scenes)
            return once or seen[0] == seen[1]

        with contextlib.suppress(Timeout):
            wait_until(agree, "the same output", 30)
        self.assertEqual([line for line in difflib.unified_diff(seen[0], seen[1], "nats-server", "Troupe", n=0) if line[0] in "+-"], [])
        return "\n".join(seen[1])

    def commands(self, user: str, expected: dict[str, str], once: bool = False) -> None:
        for command, text in expected.items():
            def output(scene: Scene, command: str = command) -> list[str]:
                return lines(scene.nats(user, command))

            with self.subTest(command=command):
                self.assertIn(text, self.alike(output, once))

    def test_1_streams_and_consumers(self) -> None:
        self.commands("A", {
            "stream info S": "Alternates", "stream info M": "Replica: n1, current", "stream info LONE": "Leader: n1", "stream ls": "LONE",
            "stream report --leaders": "n0*, n1, n2", "stream find --replicas 3": "190 B", "consumer ls S": "│ C │",
            "consumer info S C": "Redelivered Messages: 1", "consumer info LONE D": "Leader: n1", "consumer report S --leaders": "n0*",
            "account info": "609 B of Unlimited (293 KiB reserved)", CHECK_STREAM: "OK S",
            "server check stream --stream M --peer-expect 3 --lag-critical 1": "OK M",
            "server check consumer --stream S --consumer C --unprocessed-critical 2": "CRITICAL", "server check jetstream": "OK JetStream"})

    def test_1_servers(self) -> None:
        self.commands("SYS", {
            "server report jetstream 3": "RAFT Meta Group", "server report jetstream 3 --account A": "609 B", "server report health 3": "n2",
            "server check meta --expect 3 --lag-critical 10 --seen-critical 30s": "OK JetStream Meta",
            "server stream-check --expected 3 --health": "IN SYNC", "server consumer-check --expected 3 --health": "IN SYNC"})

    def test_1_audit(self) -> None:
        for scene in self.scenes:
            self.assertIn("exit code 0", scene.nats("SYS", "audit gather -o a.zip --no-progress --no-server-profiles"))
        # The skipped checks judge the machine's load.
        self.commands("SYS", {"audit analyze a.zip --skip SERVER_003 --skip CLUSTER_001": "[PASS] [JETSTREAM_001]"}, once=True)

    def test_1_raftz(self) -> None:
        self.assertIn("last_replicated_index", self.alike(
            lambda scene: sorted(fields({page: scene.nodes[0].server.json(page) for page in ("/raftz", "/raftz?acc=A")}))))

    def exported(self, name: str, arguments: Callable[[Scene], str]) -> str:
        def view(scene: Scene) -> list[str]:
            text, log = scene.scrape(name, *arguments(scene).split())
            self.assertNotRegex(log, r"\[(ERRO?|FTL|WARN)\]|panic")
            if scene is self.scenes[0]:  # nats-server may set a mirror up once more after its step-down
                text = re.sub(r'^jetstream_stream_mirror_.*is_stream_leader="false".*$', "", text, flags=re.M)
            return samples(text)

        if not exporter(name):
            self.skipTest(f"{name} could not be built")
        return self.alike(view)

    def test_1_prometheus_nats_exporter(self) -> None:
        text = self.exported("prometheus-nats-exporter", lambda scene: "-jsz=all -healthz " + " ".join(
            f"http://127.0.0.1:{node.server.monitor_port}" for node in scene.nodes))
        self.assertEqual(re.findall(r"jetstream_account_storage_used\{.*\}(\d+)", text), ["609"] * 3)

    def test_1_nats_surveyor(self) -> None:
        text = self.exported("nats-surveyor", lambda scene: f"-s 127.0.0.1:{scene.nodes[0].server.port} -c 3 --user SYS --password p "
                                                            "--timeout 20s --accounts --raftz --jsz all")
        self.assertEqual(text.count("nats_core_raftz_meta_committed"), 3)

    def test_2_step_downs(self) -> None:
        """The tool's output depends on how soon the election ends, so the outcome is checked."""
        for scene in self.scenes:
            for user, command, kind, name, to in (("A", "consumer cluster step-down S C --preferred", "CONSUMER", ".S.C", "n1"),
                                                  ("A", "stream cluster step-down S --preferred", "STREAM", ".S", "n2"),
                                                  ("SYS", "server raft step-down -f --host", "META", "", "n1")):
                self.assertIn("exit code 0", scene.nats(user, f"{command} {to}"))
                self.assertEqual(scene.leader_of(kind, name), to)
            for command in "stream cluster balance", "consumer cluster balance S":
                self.assertIn("exit code 0", scene.nats("A", command))
            scene.gather_leaders()

    def test_3_a_server_is_down(self) -> None:
        self.commands("A", {"account info": "609 B"})
        for scene in self.scenes:
            scene.nodes[1].stop()
            wait_until(lambda s=scene: any(peer.get("offline") for peer in s.nodes[0].meta()["replicas"]), "a server that is offline")
        self.commands("A", {"stream info S": "OFFLINE", "stream info LONE": "10118", "stream ls": "LONE",
                            "stream report": "n1!", "account info": "609 B", CHECK_STREAM: "CRITICAL", "server check jetstream": "2 unhealthy"})


if __name__ == "__main__":
    unittest.main()
