"""The npm package oidc-provider on loopback, and the parts that the other real providers share with it."""

import json
import os
import shutil
import subprocess
import tempfile
import unittest
import urllib.parse
import urllib.request

from . import toolbox
from .issuer import DISCOVERY, signing_key
from .server import DEADLINE, die_with_parent, free_port, wait_until

SOURCES = os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "oidc")


def ask(url, form=None, document=None, bearer=None, context=None, method=None):
    """The body of the answer, without a proxy. An error status raises an OSError."""
    headers = {"Authorization": f"Bearer {bearer}"} if bearer else {}
    data = urllib.parse.urlencode(form).encode() if form else None
    if document is not None:
        data, headers["Content-Type"] = json.dumps(document).encode(), "application/json"
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
    with opener.open(urllib.request.Request(url, data, headers, method=method), timeout=3 * DEADLINE) as answer:
        return answer.read()


def missing(why):
    """The exception for a provider that cannot run here. `deploy/test --long outside` requires them all."""
    if os.environ.get("TROUPE_REQUIRE_PROVIDERS") == "1":
        return AssertionError(f"{why}; TROUPE_REQUIRE_PROVIDERS=0 skips this test")
    return unittest.SkipTest(why)


def provided(path, tools, install):
    """`toolbox.installed`. The provider is `missing` without the tools, and outside CI also without the registry."""
    for tool in tools:
        if not shutil.which(tool):
            raise missing(f"no {tool}")
    try:
        return toolbox.installed(path, install)
    except subprocess.CalledProcessError as e:
        if os.environ.get("CI"):
            raise
        raise missing(f"the provider could not be installed: {e}") from None


def conda_packages(kind, *packages):
    """The prefix of an environment with these packages of conda-forge."""
    def install(folder):
        subprocess.run(["micromamba", "create", "-q", "-y", "-p", os.path.join(folder, "env"), "--override-channels", "-c", "conda-forge",
                        *packages], check=True)

    return os.path.join(provided(toolbox.cache(kind), ("micromamba",), install), "env")


class Provider:
    """Processes with a temporary folder. `stop` ends them; `close` also removes the folder."""

    def __init__(self):
        self._folder = tempfile.TemporaryDirectory(prefix="wire-provider-")
        self.dir, self.port, self._processes = self._folder.name, free_port(), []

    def write(self, name, text):
        path = os.path.join(self.dir, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as f:
            f.write(text)
        return path

    def launch(self, argv, probe, deadline=60, **variables):
        """Returns when `probe` raises no OSError. The process inherits no proxy and no settings of a pod."""
        log_path = os.path.join(self.dir, "log")
        env = {"HOME": self.dir, "PATH": os.environ["PATH"], **variables}
        with open(log_path, "ab") as log:
            process = subprocess.Popen(argv, cwd=self.dir, env=env, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                       preexec_fn=die_with_parent)
        self._processes.append(process)

        def is_ready():
            assert process.poll() is None, f"{argv[0]} has ended"
            try:
                probe()
            except OSError:
                return False
            return True

        try:
            wait_until(is_ready, f"{argv[0]} to answer", deadline)
        except Exception as e:
            self.stop()
            with open(log_path, encoding="utf-8", errors="replace") as log:
                raise AssertionError(f"{e}\n{log.read()[-4000:]}") from None

    def stop(self):
        while self._processes:
            process = self._processes.pop()
            process.kill()
            process.wait()

    def close(self):
        self.stop()
        self._folder.cleanup()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


def node_modules():
    def install(path):
        for name in ("package.json", "package-lock.json", ".npmrc"):
            shutil.copy(os.path.join(SOURCES, name), path)
        subprocess.run(["npm", "ci", "--ignore-scripts", "--loglevel=error"], cwd=path, check=True)

    folder = provided(toolbox.cache("oidc", os.path.join(SOURCES, "package-lock.json")), ("node", "npm"), install)
    return os.path.join(folder, "node_modules")


class OidcProvider(Provider):
    """`users` maps a name to the further claims of its access tokens, whose audience is `troupe`.

    With `redirect_uris`, the client `troupe-ui` has the code flow with PKCE. Its one page has `input[name=login]` and a `button`,
    and takes any password. An unknown name returns `access_denied`.
    """

    client_id = "troupe-ui"
    SECRET = "secret-of-the-test-provider"

    def __init__(self, users, redirect_uris=(), lifetime=600):
        modules = node_modules()
        super().__init__()
        os.symlink(modules, os.path.join(self.dir, "node_modules"))
        shutil.copy(os.path.join(SOURCES, "provider.mjs"), self.dir)
        self.users, self.redirect_uris, self.lifetime = users, list(redirect_uris), lifetime
        self.keys = [signing_key("key-0")]
        self.url = f"http://127.0.0.1:{self.port}"
        self.config = f'url: "{self.url}", audience: troupe'
        self.start()

    def start(self):
        """Starts it again on its port, with the present attributes. The first of `keys` signs."""
        self.stop()
        settings = {"port": self.port, "keys": [key.private_jwk for key in self.keys], "secret": self.SECRET, "users": self.users,
                    "redirect_uris": self.redirect_uris, "lifetime": self.lifetime}
        self.launch(["node", "provider.mjs", self.write("settings.json", json.dumps(settings))], lambda: ask(self.url + DISCOVERY))

    def token(self, user):
        """By client credentials."""
        form = {"grant_type": "client_credentials", "client_id": user, "client_secret": self.SECRET, "scope": "nats"}
        return json.loads(ask(self.url + "/token", form))["access_token"]
