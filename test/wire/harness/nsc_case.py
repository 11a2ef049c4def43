"""Base class of the tests with nsc and the `nats` tool. Each class gives them a home folder of its own."""

import os
import shutil
import subprocess
import tempfile
import unittest

from .case import WireCase
from .peer import nats_tool, nsc_tool
from .server import wait_until

LIMIT = 30


class NscCase(WireCase):
    serve = False

    @classmethod
    def setUpClass(cls):
        if not (nsc_tool() and nats_tool()):
            raise unittest.SkipTest("needs nsc and nats: install Go, or set NSC and NATS_CLI")
        super().setUpClass()
        cls.home = tempfile.mkdtemp(prefix="wire-nsc-")
        cls.addClassCleanup(shutil.rmtree, cls.home, ignore_errors=True)
        inside = {name: os.path.join(cls.home, name.lower()) for name in
                  ("XDG_CONFIG_HOME", "XDG_DATA_HOME", "XDG_CACHE_HOME", "NKEYS_PATH", "NSC_HOME")}
        cls.process_options = {"text": True, "cwd": cls.home, "stdin": subprocess.DEVNULL,
                               "env": {**os.environ, "HOME": cls.home, "NO_COLOR": "1", **inside}}

    @classmethod
    def tool(cls, *argv, code=0):
        done = subprocess.run(argv, capture_output=True, timeout=LIMIT, **cls.process_options)
        if done.returncode != code:
            raise AssertionError(f"{argv}: {done.returncode}\n{done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    @classmethod
    def nsc(cls, *args):
        return cls.tool(nsc_tool(), *args)

    def creds(self, user):
        return os.path.join(self.home, user + ".creds")

    def command(self, server, user, *args):
        return [nats_tool(), "--no-context", "-s", f"nats://127.0.0.1:{server.port}", "--creds", self.creds(user), *args]

    def nats(self, server, user, *args, code=0):
        return self.tool(*self.command(server, user, *args), code=code)

    def background(self, server, user, verb, subject, *args):
        """A command that goes on; returns once its subscription is on the server."""
        def subscribers():
            return {c["cid"] for c in server.json("/connz?subs=1")["connections"] if subject in c.get("subscriptions_list", [])}

        before = subscribers()
        process = subprocess.Popen(self.command(server, user, verb, subject, *args), stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT, **self.process_options)
        self.enterContext(process)
        self.addCleanup(process.kill)
        wait_until(lambda: subscribers() - before, "the subscription", LIMIT)
        return process

    def check_revoked(self, server, user):
        wait_until(lambda: any(c["reason"] == "Credentials Revoked" for c in server.json("/connz?state=closed")["connections"]),
                   f"the end of {user}", LIMIT)
        self.assertIn("Authorization Violation", self.nats(server, user, "pub", "x", "refused", code=1))
