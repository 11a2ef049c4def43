"""Nodes on this machine that form a cluster, in a folder that remembers them from one command to the next."""

import contextlib
import fcntl
import json
import os
import secrets
import shutil
import signal
import socket
import subprocess
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

from local_process import free_port
from waiting import Timeout, wait_until

from . import pages, processes
from .address import FAILURES, Address, connect
from .layout import command
from .mesh import silent_pairs
from .processes import Process
from .text import Problem, count, plain

NODES_MAX = 16
HOST = "127.0.0.1"
# Monitoring and routes have the client port's distance from each other that 4222, 8222 and 6222 have.
MONITOR, ROUTE = 4000, 2000
GATEWAY, LEAF = 3000, 3200  # 7222 and 7422
# A super-cluster: two clusters, and a leaf node of the first.
CLUSTERS, EDGE = ("west", "east"), "edge"
START_SECONDS = 10
MESH_SECONDS = 15
JETSTREAM_SECONDS = 30
STATE = "cluster.json"


@dataclass
class Node:
    name: str
    server: str
    port: int
    monitor_port: int
    route_port: int
    # Where the others find its routes: its own port, or that of a proxy before it.
    advertised: int
    process: Process | None = None
    cluster: str = "local"
    # In a super-cluster, for "gateways" and "leaf nodes": where it listens, and where the others find that.
    link_ports: dict[str, int] = field(default_factory=dict)
    link_advertised: dict[str, int] = field(default_factory=dict)
    jetstream: bool = False
    domain: str = ""
    extra_config: str = ""

    @property
    def address(self) -> Address:
        return Address(HOST, self.port)

    @property
    def monitor(self) -> str:
        return f"http://{HOST}:{self.monitor_port}"

    def alive(self) -> bool:
        return self.process is not None and self.process.alive()


def default_folder() -> str:
    state = os.environ.get("XDG_STATE_HOME") or os.path.expanduser("~/.local/state")
    return os.path.join(state, "troupe", "cluster")


def plan(servers: list[str], number: int, first_port: int) -> list[Node]:
    """Nodes n1, n2 ... with their ports; 0 takes free ones."""
    if not 1 <= number <= NODES_MAX:
        raise Problem(f"a cluster has 1 to {NODES_MAX} nodes, not {number}")
    binaries = [executable(server) for server in one_for_each(servers, number)]
    if first_port and not 1024 <= first_port <= 65535 - MONITOR - number:
        raise Problem(f"--port is from 1024 to {65535 - MONITOR - number}, or 0 for free ports")
    nodes = []
    for i in range(number):
        port = first_port + i
        ports = (port, port + MONITOR, port + ROUTE) if first_port else (free_port(), free_port(), free_port())
        nodes.append(Node(f"n{i + 1}", binaries[i], *ports, advertised=ports[2]))
    return nodes


def super_names(each: int) -> list[str]:
    most = (NODES_MAX - 1) // len(CLUSTERS)
    if not 1 <= each <= most:
        raise Problem(f"each cluster of a super-cluster has 1 to {most} nodes, not {each}")
    return [f"{cluster}{i + 1}" for cluster in CLUSTERS for i in range(each)] + [EDGE]


def plan_super(servers: list[str], names: list[str], first_port: int) -> list[Node]:
    """Nodes with the names of `super_names`."""
    nodes = plan(servers, len(names), first_port)
    listeners = {CLUSTERS[0]: {"gateways": GATEWAY, "leaf nodes": LEAF}, CLUSTERS[1]: {"gateways": GATEWAY}, EDGE: {}}
    for node, name in zip(nodes, names, strict=True):
        node.name, node.cluster = name, name.rstrip("0123456789")
        node.link_ports = {kind: node.port + above if first_port else free_port() for kind, above in listeners[node.cluster].items()}
        node.link_advertised = dict(node.link_ports)
    return nodes


def one_for_each(servers: list[str], number: int) -> list[str]:
    if len(servers) not in (1, number):
        raise Problem(f"there are {count(number, 'node')} and {len(servers)} servers: name one for all, or one for each")
    return servers * (number // len(servers))


def executable(server: str) -> str:
    """A name without a slash is looked up in PATH, unless the current folder has such a program."""
    path = os.path.abspath(server)
    if found := shutil.which(path) or shutil.which(server):
        return os.path.abspath(found)
    what = "is not an executable file" if os.path.exists(path) else "is missing" if "/" in server else "is neither here nor in PATH"
    hint = "; ./deploy/run builds it" if path.endswith("build/release/troupe") else ""
    raise Problem(f"the server {plain(server)} {what}{hint}. --server BINARY names another one")


def is_nats_server(server: str) -> bool:
    """False also where that is not known."""
    try:
        said = subprocess.run([server, "-v"], stdin=subprocess.DEVNULL, capture_output=True, timeout=START_SECONDS).stdout
    except (OSError, subprocess.TimeoutExpired):
        return False
    return said.startswith(b"nats-server") and b"troupe" not in said


def give_jetstream(nodes: list[Node]) -> None:
    """To all but the leaf node. Troupe and nats-server do not replicate with each other: of a mix, Troupe gets it."""
    routed = [node for node in nodes if node.cluster != EDGE]
    others = {server for server in {node.server for node in routed} if is_nats_server(server)}
    chosen = [node for node in routed if node.server not in others]
    if not chosen and len(routed) == 1:
        raise Problem(f"{plain(routed[0].server)} is nats-server, which needs JetStream on several nodes of a cluster: start more")
    for node in chosen or routed:
        node.jetstream = True


def give_domains(nodes: list[Node]) -> None:
    """In a super-cluster: the leaf node gets JetStream of its own."""
    for node in nodes:
        node.jetstream = node.jetstream or node.cluster == EDGE
        node.domain = EDGE if node.cluster == EDGE else "hub"


class Cluster:
    """`own_session`: the nodes go on when this process ends. Otherwise they end with it. `seeds`: so many of the nodes are
    in the others' configuration, which find the rest by gossip."""

    def __init__(self, folder: str, nodes: list[Node], password: str, own_session: bool = True,
                 seeds: int = NODES_MAX) -> None:
        self.folder = folder
        self.nodes = nodes
        self.password = password
        self.own_session = own_session
        self.seeds = seeds
        self.sync_always = False
        self.before_exec: dict[str, Callable[[], None]] = {}  # by node; runs in its new process
        self.jetstream_options: dict[str, str] = {}  # by node; each begins with a comma
        self.flags: dict[str, list[str]] = {}  # by node
        self.environment: dict[str, dict[str, str]] = {}  # by node

    # -- the folder

    @classmethod
    def load(cls, folder: str) -> "Cluster":
        try:
            with open(os.path.join(folder, STATE), encoding="utf-8") as f:
                state = json.load(f)
            nodes = [Node(**{**n, "process": Process(**n["process"]) if n["process"] else None}) for n in state["nodes"]]
            return cls(folder, nodes, state["password"])
        except FileNotFoundError:
            raise Problem(f"no cluster was started in {folder}: `{command('cluster')}` starts one, --dir names another "
                          "folder") from None
        except (ValueError, KeyError, TypeError) as e:
            raise Problem(f"{folder}/{STATE} cannot be read ({e}): end its nodes by hand and remove the folder") from None

    def save(self) -> None:
        nodes = [{**vars(n), "process": n.process.to_json() if n.process else None} for n in self.nodes]
        path = os.path.join(self.folder, STATE)
        _write(path + ".new", json.dumps({"nodes": nodes, "password": self.password}, indent=1))
        os.replace(path + ".new", path)

    def log(self, node: Node) -> str:
        return os.path.join(self.folder, f"{node.name}.log")

    def store(self, node: Node) -> str:
        return os.path.join(self.folder, f"{node.name}.store")

    def last_words(self, node: Node, lines: int = 15) -> str:
        """What it printed, which is how servers crash or refuse to start, or else the end of its log."""
        text = processes.tail(self.log(node) + ".start", lines) or processes.tail(self.log(node), lines)
        return "\n".join("  | " + line for line in text.splitlines()) or "  | (it wrote nothing)"

    @property
    def password_file(self) -> str:
        """Of the user sys, who sees the servers: nats --user sys --password "$(cat FILE)" server list."""
        return os.path.join(self.folder, "sys.password")

    @property
    def system(self) -> dict[str, str]:
        return {"user": "sys", "pass": self.password}

    # -- nodes

    def node(self, name: str) -> Node:
        for node in self.nodes:
            if node.name == name:
                return node
        raise Problem(f"there is no node {plain(name)!r}, only {', '.join(n.name for n in self.nodes)}")

    def start(self) -> None:
        for node in self.nodes:
            self.check_ports(node)
        _write(self.password_file, self.password)
        try:
            for node in self.nodes:
                self.start_node(node)
        except BaseException:
            self.stop()
            raise

    def start_node(self, node: Node, server: str | None = None) -> None:
        """Returns when it takes clients."""
        node.server = server or node.server
        config = self.config_file(node)
        _write(config, self.config(node))
        with contextlib.suppress(FileNotFoundError):
            os.remove(self.log(node) + ".start")
        node.process = processes.start([node.server, "-c", config, *self.flags.get(node.name, [])], self.log(node) + ".start",
                                       self.own_session, self.before_exec.get(node.name), self.environment.get(node.name))
        self.save()
        try:
            wait_until(lambda: self._greets(node), "its greeting", START_SECONDS)
        except Timeout:
            raise Problem(f"{node.name} takes no clients on port {node.port} after {START_SECONDS} s; the end of its log:\n"
                          + self.last_words(node)) from None

    def _greets(self, node: Node) -> bool:
        if not node.alive():
            raise Problem(f"{node.name} ended as soon as it was started; the end of its log:\n{self.last_words(node)}")
        try:
            with connect(node.address, "cluster") as client:
                return bool(client.info.get("server_name") == node.name)
        except FAILURES:
            return False

    def config_file(self, node: Node) -> str:
        return os.path.join(self.folder, f"{node.name}.conf")

    def config(self, node: Node) -> str:
        return f"""# Written anew at each start.
server_name: {node.name}
listen: "{HOST}:{node.port}"
http: "{HOST}:{node.monitor_port}"
log_file: {json.dumps(self.log(node), ensure_ascii=False)}
logfile_size_limit: 20MB
lame_duck_grace_period: "1s"
lame_duck_duration: "30s"
accounts {{ $SYS {{ users: [{{user: sys, password: "{self.password}"}}] }} }}
""" + self._jetstream(node) + (self._remotes() if node.cluster == EDGE else self._routes(node) + self._links(node)) + node.extra_config

    def _jetstream(self, node: Node) -> str:
        sync = ", sync_interval: always" if self.sync_always else ""
        domain = f", domain: {node.domain}" if node.domain else ""
        more = self.jetstream_options.get(node.name, "")
        return f"jetstream {{ store_dir: {json.dumps(self.store(node), ensure_ascii=False)}{sync}{domain}{more} }}\n" if node.jetstream else ""

    def _seeds(self, cluster: str) -> list[Node]:
        return [n for n in self.nodes if n.cluster == cluster][:self.seeds]

    def _urls(self, cluster: str, kind: str, login: str = "") -> str:
        return json.dumps([f"nats://{login}{HOST}:{n.link_advertised[kind]}" for n in self._seeds(cluster)])

    def _remotes(self) -> str:
        return f"""leafnodes {{ remotes: [
  {{urls: {self._urls(CLUSTERS[0], "leaf nodes")}}}
  {{urls: {self._urls(CLUSTERS[0], "leaf nodes", f"sys:{self.password}@")}, account: "$SYS"}}
] }}
"""

    def _links(self, node: Node) -> str:
        if not node.link_ports:
            return ""
        at = {kind: f'listen: "{HOST}:{port}", advertise: "{HOST}:{node.link_advertised[kind]}"' for kind, port in node.link_ports.items()}
        gateways = ", ".join(f"{{name: {name}, urls: {self._urls(name, 'gateways')}}}" for name in CLUSTERS)
        text = f'system_account: "$SYS"\ngateway {{\n  name: {node.cluster}\n  {at["gateways"]}\n  gateways: [{gateways}]\n}}\n'
        return text + (f"leafnodes {{ {at['leaf nodes']} }}\n" if "leaf nodes" in at else "")

    def _routes(self, node: Node) -> str:
        routes = ", ".join(f'"nats-route://{HOST}:{n.advertised}"' for n in self._seeds(node.cluster) if n is not node)
        return f"""cluster {{
  name: {node.cluster}
  listen: "{HOST}:{node.route_port}"
  advertise: "{HOST}:{node.advertised}"
  routes: [{routes}]
}}
"""

    def check_ports(self, node: Node) -> None:
        for what, port in {"clients": node.port, "monitoring": node.monitor_port, "routes": node.route_port, **node.link_ports}.items():
            with socket.socket() as s:
                s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                try:
                    s.bind((HOST, port))
                except OSError as e:
                    raise Problem(f"port {port}, where {node.name} would listen for {what}, cannot be had: {e.strerror}. "
                                  f"`ss -ltnp sport = :{port}` shows who has it; --port 0 takes free ports") from None

    def wait_mesh(self, deadline: float = MESH_SECONDS) -> None:
        """Returns when messages pass between all nodes."""
        silent = silent_pairs({n.name: n.address for n in self.nodes}, deadline)
        if silent:
            pairs = ", ".join(f"{a} to {b}" for a, b in silent[:6]) + (" ..." if len(silent) > 6 else "")
            raise Problem(f"the nodes run, but after {deadline:g} s no message passes from {pairs}. "
                          f"`{command('cluster')} logs` or the files in {self.folder} say what keeps them apart")

    def wait_jetstream(self, deadline: float = JETSTREAM_SECONDS) -> None:
        """Returns when the running nodes with JetStream are healthy, and know of all the others."""
        try:
            wait_until(lambda: not self._jetstream_fault(), "JetStream", deadline)
        except Timeout:
            raise Problem(f"the nodes run, but after {deadline:g} s {plain(self._jetstream_fault())}. `{command('cluster')} logs` has more; "
                          f"the stores in {self.folder} may be those of a cluster with other nodes") from None

    def _jetstream_fault(self) -> str:
        for node in (n for n in self.nodes if n.jetstream and n.alive()):
            members = [n for n in self.nodes if n.jetstream and n.domain == node.domain]
            status, health = pages.answer(node.monitor, "healthz")
            if status != 200:
                return f"{node.name} is not healthy: {(health or {}).get('error', 'it does not answer')}"
            size = (pages.fetch(node.monitor, "jsz") or {}).get("meta_cluster", {}).get("cluster_size", 1)
            if size < len(members):
                return f"the JetStream cluster of {node.name} has {size} of {count(len(members), 'node')}"
        return ""

    def leader_of(self, stream: str) -> Node:
        for node in filter(Node.alive, self.nodes):
            page = pages.fetch(node.monitor, "jsz?streams=1&stream-leader-only=1") or {}
            if any(s["name"] == stream for account in page.get("account_details", []) for s in account.get("stream_detail", [])):
                return node
        raise Problem(f"no running node leads a stream {plain(stream)!r}")

    def kill(self, node: Node) -> None:
        """As a crash does: the node writes and says nothing more."""
        if node.process is None or not node.process.signal(signal.SIGKILL):
            raise Problem(f"{node.name} does not run")
        node.process.wait_end(START_SECONDS)
        node.process = None
        self.save()

    def stop(self) -> int:
        """Ends all nodes together; returns how many there were."""
        running = [n.process for n in self.nodes if n.process is not None and n.process.alive()]
        for process in running:
            process.signal(signal.SIGTERM)
        for process in running:
            process.end()
        for node in self.nodes:
            node.process = None
        self.save()
        return len(running)


def _write(path: str, text: str) -> None:
    """A file that only its owner reads: it has a password."""
    with open(path, "w", encoding="utf-8", opener=lambda name, flags: os.open(name, flags, 0o600)) as f:
        f.write(text)


@contextlib.contextmanager
def locked(folder: str) -> Iterator[None]:
    """One command at a time changes what runs there."""
    try:
        os.makedirs(folder, mode=0o700, exist_ok=True)
        lock = open(os.path.join(folder, "lock"), "w", encoding="ascii")  # noqa: SIM115
    except OSError as e:
        raise Problem(f"the folder {folder} cannot be used: {e.strerror}. --dir names another one") from None
    with lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise Problem(f"another command works on the cluster in {folder}: wait for it, or use another --dir") from None
        yield


def create(folder: str, nodes: list[Node], own_session: bool = True, seeds: int = NODES_MAX) -> Cluster:
    """A cluster that is not started yet, in a folder where none runs."""
    if os.path.exists(os.path.join(folder, STATE)):
        running = [n for n in Cluster.load(folder).nodes if n.alive()]
        if running:
            raise Problem(f"a cluster with {count(len(running), 'node')} runs already in {folder}: end it with "
                          f"`{command('cluster')} stop`, or start a second one with --dir FOLDER --port 0")
    elif set(os.listdir(folder)) - {"lock"}:
        raise Problem(f"{folder} has files that are no cluster's: name an empty or a new folder")
    for node in nodes:
        for path in (f"{node.name}.log", f"{node.name}.log.start"):
            with contextlib.suppress(FileNotFoundError):
                os.remove(os.path.join(folder, path))
    return Cluster(folder, nodes, secrets.token_hex(12), own_session, seeds)
