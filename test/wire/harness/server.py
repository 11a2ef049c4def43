"""Starts and ends one server under test; ports, files and logs live in a private temporary folder."""

import contextlib
import functools
import http.client
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time

import waiting
from local_process import die_with_parent, free_port
from waiting import Timeout

from . import secrets

__all__ = ["DEADLINE", "Server", "Timeout", "default_deadline", "die_with_parent", "free_port", "is_troupe", "patience",
           "run_binary", "server_binary", "wait_until"]

DEADLINE = float(os.environ.get("WIRE_DEADLINE", "10"))
for _name in ("STATE_DIRECTORY", "INVOCATION_ID"):  # of a service that runs the tests: they would move the default store
    os.environ.pop(_name, None)


@functools.lru_cache(maxsize=None)
def is_troupe(binary):
    done = subprocess.run([binary, "-v"], capture_output=True, timeout=DEADLINE, check=False)
    return b"troupe" in (done.stdout + done.stderr).lower()


@functools.lru_cache(maxsize=None)
def build_note(binary=None):
    """What a quick build adds to its version and to the first line of its log; empty for any other."""
    version = run_binary("-v", binary=binary).stdout.decode(errors="replace")
    return "".join(re.findall(r" \(quick build[^)]*\)", version))


def wanted_reactors():
    """The number that `run --reactors` has given, or 0."""
    return int(os.environ.get("WIRE_REACTORS", "0"))


def server_binary():
    path = os.environ.get("NATS_SERVER_BIN", "")
    if not path:
        raise RuntimeError("no server: pass --server PATH or set NATS_SERVER_BIN")
    return os.path.abspath(path)


_patience = DEADLINE


def default_deadline():
    return _patience


@contextlib.contextmanager
def patience(seconds):
    """Another default deadline for what the tests await (not for the end of a server)."""
    global _patience
    before, _patience = _patience, seconds
    try:
        yield
    finally:
        _patience = before


def wait_until(condition, what, deadline=None):
    """Calls condition until it returns something true; returns that. Fails loudly after the deadline."""
    return waiting.wait_until(condition, what, default_deadline() if deadline is None else deadline)


def run_binary(*args, binary=None, timeout=DEADLINE, cwd=None, env=None):
    """Runs the binary to its end (flag tests); returns a CompletedProcess with bytes."""
    return subprocess.run([binary or server_binary(), *args], capture_output=True, timeout=timeout, cwd=cwd, env=env,
                          stdin=subprocess.DEVNULL)


class Server:
    """One running server. `config` is the text of its config file; `args` are further flags, `env` further variables."""

    def __init__(self, *args, config=None, port=-1, monitor=False, binary=None, ports_file=True, host="127.0.0.1",
                 cwd=None, env=None):
        self.dir = tempfile.mkdtemp(prefix="wire-")
        self.binary = binary or server_binary()
        self.log_path = os.path.join(self.dir, "server.log")
        self.monitor_port = None
        argv = [self.binary]
        if config is None and wanted_reactors() and "-c" not in args:
            config = ""
        if config is not None:
            self.config_path = self.write("server.conf", config)
            argv += ["-c", self.config_path]
        if host is not None:
            argv += ["-a", host]
        if port is not None:
            argv += ["-p", str(port)]
        if monitor:
            argv += ["-m", "-1"]
        if ports_file:
            argv += ["--ports_file_dir", self.dir]
        argv += [a.replace("{dir}", self.dir) for a in args]
        secrets.learn_config(config)
        secrets.learn_arguments(argv)
        self.argv = argv
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(argv, stdout=log, stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL,
                                            cwd=cwd or self.dir, env={**os.environ, **(env or {})}, preexec_fn=die_with_parent)
        self.pid = self.process.pid
        self.host = "127.0.0.1"
        self.port = port
        try:
            if ports_file:
                self.ports = self._read_ports()
                self.port = _port_of(self.ports["nats"][0])
                if self.ports.get("monitoring"):
                    self.monitor_port = _port_of(self.ports["monitoring"][0])
            else:
                self.wait_listening()
        except BaseException:
            self.kill()
            raise

    def write(self, name, text):
        if name.endswith(".conf"):
            secrets.learn_config(text)
        if name == "server.conf" and wanted_reactors() and "reactors:" not in text and is_troupe(self.binary):
            text += f"\nreactors: {wanted_reactors()}\n"
        path = os.path.join(self.dir, name)
        with open(path, "w", encoding="utf-8") as f:
            f.write(text)
        return path

    def log(self):
        with open(self.log_path, "r", encoding="utf-8", errors="replace") as f:
            return f.read()

    def ports_path(self):
        ending = f"_{self.pid}.ports"
        names = [n for n in os.listdir(self.dir) if n.endswith(ending)]
        return os.path.join(self.dir, names[0]) if names else None

    def _read_ports(self):
        def read():
            if self.process.poll() is not None:
                raise AssertionError(f"server ended with {self.process.returncode} before it was ready\n{self.log()}")
            path = self.ports_path()
            if path is None:
                return None
            with open(path, "rb") as f:
                text = f.read()
            try:
                return json.loads(text)
            except ValueError:
                return None  # being written

        return wait_until(read, "the ports file")

    def wait_listening(self):
        def reachable():
            if self.process.poll() is not None:
                raise AssertionError(f"server ended with {self.process.returncode} before it was ready\n{self.log()}")
            try:
                socket.create_connection((self.host, self.port), timeout=1).close()
                return True
            except OSError:
                return False

        wait_until(reachable, f"port {self.port} to accept")

    def wait_log(self, text, deadline=None):
        return wait_until(lambda: text in self.log(), f"{text!r} in the log of the server", deadline)

    def cpu_seconds(self):
        """What the process has used of processors since its start."""
        return time.clock_gettime(~self.pid << 3 | 2)  # the clock that clock_getcpuclockid names

    def alive(self):
        return self.process.poll() is None

    def signal(self, number):
        """After SIGSTOP it returns when all threads stand: they run on until the one that takes the signal gets a core."""
        self.process.send_signal(number)
        if number == signal.SIGSTOP and self.process.returncode is None:
            states = os.WSTOPPED | os.WEXITED | os.WNOHANG | os.WNOWAIT
            wait_until(lambda: os.waitid(os.P_PID, self.process.pid, states), "the process to stand still")

    def wait_exit(self, deadline=DEADLINE):
        try:
            return self.process.wait(timeout=deadline)
        except subprocess.TimeoutExpired:
            raise Timeout(f"server still runs {deadline}s after it should have ended\n{self.log()[-2000:]}") from None

    def reload(self, config):
        """Rewrites the config file and asks for a reload; returns when the server says that it is done."""
        done, failed = "Reloaded server configuration", "Failed to reload server configuration"
        before = self.log()
        self.write("server.conf", config)
        self.signal(signal.SIGHUP)

        def over():
            log = self.log()
            if log.count(failed) > before.count(failed):
                raise AssertionError(f"the reload failed: {log[len(before):]}")
            return log.count(done) > before.count(done)

        try:
            wait_until(over, "the reload")
        except Timeout as e:
            raise Timeout(f"{e}; since it was asked for the server said: {self.log()[len(before):]}") from None

    def http(self, path, deadline=DEADLINE):
        """GET from the monitoring port: (status, headers, body)."""
        c = http.client.HTTPConnection(self.host, self.monitor_port, timeout=deadline)
        try:
            c.request("GET", path)
            r = c.getresponse()
            body = r.read()
            self._check_secrets(f"page {path}", body.decode(errors="replace"))
            return r.status, dict(r.getheaders()), body
        finally:
            c.close()

    def json(self, path):
        status, _, body = self.http(path)
        if status != 200:
            raise AssertionError(f"GET {path}: {status} {body[:200]!r}")
        return json.loads(body)

    def rss_kib(self):
        return self._status_kib("VmRSS:")

    def own_memory_kib(self):
        """Without the pages of its files: code that is met for the first time is no memory that somebody holds."""
        return self._status_kib("RssAnon:")

    def _status_kib(self, name):
        with open(f"/proc/{self.pid}/status", encoding="ascii") as f:
            for line in f:
                if line.startswith(name):
                    return int(line.split()[1])
        raise AssertionError(f"no {name}")

    def _check_secrets(self, where, text):
        """The Go server shows some of what ours must not."""
        text = text.replace(self.dir, "")  # its random name may look like the password of one of 10,000 users
        found = secrets.found_in(text) if is_troupe(self.binary) else []
        if found:
            lines = [x for x in text.splitlines() if any(s in x for s in found)]
            raise AssertionError(f"secrets {found} are shown in the {where}: {lines[:3]}")

    def kill(self):
        if self.process.poll() is None:
            self.process.kill()
        self.process.wait(timeout=DEADLINE)
        log = self.log() if os.path.exists(self.log_path) else ""
        shutil.rmtree(self.dir, ignore_errors=True)
        self._check_secrets("log", log)

    def _last_words(self) -> str:
        """A sanitizer's report from its beginning, where the accesses stand; else the end of the log."""
        log = self.log()
        report = re.search(r"(WARNING|ERROR): \w+Sanitizer", log)
        return log[report.start():][:30_000] if report else log[-4000:]

    def stop(self):
        """Ends the server and checks that it lived until then and ended well."""
        try:
            if self.process.poll() is not None:
                raise AssertionError(f"server died with {self.process.returncode}\n{self._last_words()}")
            self.signal(signal.SIGINT)
            code = self.wait_exit()
            if code != 0:
                raise AssertionError(f"server ended with {code} on SIGINT\n{self._last_words()}")
        finally:
            self.kill()

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        if kind is None:
            self.stop()
        else:
            self.kill()


def _port_of(url):
    return int(url.rsplit(":", 1)[1])
