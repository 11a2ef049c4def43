"""The programs of deploy/examples do what their README says, in both languages."""

import base64
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from harness import Server, pub, toolbox, wait_until
from harness.issuer import Issuer
from harness.jetstream import Asker
from harness.server import die_with_parent
from harness.token_case import TokenCase, token_config

EXAMPLES = Path(__file__).resolve().parents[3] / "deploy/examples"
SECONDS = 60


class Python(TokenCase):
    def command(self, name: str) -> list[str]:
        return [sys.executable, str(EXAMPLES / f"{name}.py")]

    def setUp(self) -> None:
        super().setUp()
        self.place = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.output = self.place / "output"

    def run_example(self, server: Server, name: str, *args: str) -> None:
        """All programs of a test append whole lines to one file, which so has their order."""
        environment = {**os.environ, "NATS_URL": f"127.0.0.1:{server.port}", "PYTHONUNBUFFERED": ""}
        with self.output.open("ab") as output:
            process = subprocess.Popen([*self.command(name), *args], cwd=self.place, env=environment, stdout=output, stderr=output,
                                       preexec_fn=die_with_parent)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

    def await_output(self, text: str, times: int = 1) -> None:
        try:
            wait_until(lambda: self.output.read_text().lower().count(text) >= times, repr(text), SECONDS)
        except AssertionError as timeout:
            self.fail(f"{timeout}; the output is:\n{self.output.read_text()}")

    def test_two_workers_keep_the_order_of_a_key_and_leave_dead_letters(self) -> None:
        server = self.start("-js", "-sd", "{dir}/store")
        for started in (1, 2):
            self.run_example(server, "worker")
            self.await_output("waiting for jobs", started)
        (self.place / "bob.ledger").mkdir()
        asker, amounts = Asker(self, server), [str(n) for n in range(20)]
        for account, amount in (("bob", "1"), ("bob", "2"), ("anna", "nonsense"), ("a/b", "3"), *(("anna", n) for n in amounts)):
            self.assertNotIn("error", asker.publish(f"jobs.{account}", amount))
        self.await_output("booked", len(amounts))
        wait_until(lambda: asker.api("STREAM.INFO.JOBS")["state"]["messages"] == 0, "an empty queue", SECONDS)

        self.assertEqual((self.place / "anna.ledger").read_text().split(), amounts)
        self.assertEqual(re.findall(r"failed bob (\d)", self.output.read_text()), list("111222"))
        self.assertEqual(asker.api("STREAM.INFO.DEAD")["state"]["messages"], 4)
        letters = [asker.api("STREAM.MSG.GET.DEAD", {"seq": seq})["message"] for seq in range(1, 5)]
        reasons = {base64.b64decode(m["data"]): re.search(rb"Dead-Reason: (\w+)", base64.b64decode(m["hdrs"]))[1] for m in letters}
        self.assertEqual(reasons, {b"1": b"max_deliver", b"2": b"max_deliver", b"nonsense": b"terminated", b"3": b"terminated"})

    def test_a_login_takes_the_renewed_token(self) -> None:
        issuer = self.enterContext(Issuer())
        server = self.serving(issuer.config)

        def receives_as(user: str) -> None:
            wait_until(lambda: any(c.get("authorized_user") == user and c["subscriptions"]
                                   for c in server.json("/connz?auth=1")["connections"]), f"a subscription of {user}", SECONDS)
            self.client(server, **{"user": "app", "pass": "p"}).send(pub("orders.new", user))
            self.await_output(f"orders.new {user}")

        (self.place / "token").write_text(issuer.token("first") + "\n")
        self.run_example(server, "token_login", "token", "orders.>")
        self.await_output("logged in")
        receives_as("first")
        (self.place / "token").write_text(issuer.token("second") + "\n")
        server.reload(token_config(issuer.config).replace("corp", "renamed"))  # closes the session
        receives_as("second")

    def test_a_refused_token_is_reported(self) -> None:
        issuer = self.enterContext(Issuer())
        (self.place / "token").write_text(issuer.token(aud="another"))
        self.run_example(self.serving(issuer.config), "token_login", "token", "orders.>")
        self.await_output("authorization violation")
        self.assertNotIn("logged in", self.output.read_text())


class Go(Python):
    @classmethod
    def setUpClass(cls) -> None:
        if not shutil.which("go"):
            print("examples: in part skipped: no go toolchain", flush=True)
            raise unittest.SkipTest("no go toolchain")
        super().setUpClass()
        cls.programs = cls.enterClassContext(tempfile.TemporaryDirectory())
        subprocess.run(["go", "build", "-mod=readonly", "-o", cls.programs, "./..."], cwd=EXAMPLES, env=toolbox.go_environment(), check=True)

    def command(self, name: str) -> list[str]:
        return [os.path.join(self.programs, name)]
