"""Every nsc command of the manual runs and has its effect. A new command there fails this test until it stands here too."""

import json
import pathlib
import re
import shlex

from harness import run_binary, wait_until
from harness.nsc_case import NscCase
from harness.peer import nsc_tool
from harness.reload_case import troupe_only
from harness.status_case import problems

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
URL = "nats://127.0.0.1:4222"
ROLES = 'identity { roles { billing { publish: "invoices.>", subscribe: "invoices.>" } } }\n'


def documented():
    """The commands in blocks and within sentences, without comments."""
    found = []
    for page in DOCS.rglob("*.md"):
        parts = page.read_text(encoding="utf-8").split("```")
        found += re.findall(r"`(nsc\s[^`]+)`", "".join(parts[::2]))
        found += re.findall(r"^ *(?:\$ )?(nsc [^#\n]+)", "".join(parts[1::2]), re.M)
    return {" ".join(command.split()) for command in found}


@troupe_only
class Manual(NscCase):
    def shell(self, command):
        self.ran.append(command)
        if URL in command:
            command = command.replace(URL, f"nats://127.0.0.1:{self.server.port}")
        return self.tool("bash", "-c", shlex.quote(nsc_tool()) + command.removeprefix("nsc"))

    def push(self, arguments="--account SHOP"):
        self.shell(f"nsc push {arguments} -u {URL} --timeout 3")

    def first_account(self):
        self.shell("nsc add operator --name ACME --sys --generate-signing-key --alg ed25519")
        self.shell("nsc add account SHOP")
        self.shell("nsc add user --account SHOP alice")
        self.shell("nsc generate creds --account SHOP --name alice > alice.creds")
        self.shell("nsc generate config --nats-resolver > operator.conf")
        generated = pathlib.Path(self.home, "operator.conf").read_text()
        self.config = generated.replace("allow_delete: false", "allow_delete: true") + ROLES
        self.server = self.start(config=self.config, monitor=True)
        self.nats(self.server, "alice", "pub", "orders.new", "hello", code=1)
        self.push()
        self.nats(self.server, "alice", "pub", "orders.new", "hello")

    def revocation(self):
        subscriber = self.background(self.server, "alice", "sub", "orders.new")
        self.shell("nsc revocations add-user --account SHOP --name alice")
        self.push()
        self.check_revoked(self.server, "alice")
        subscriber.kill()

    def tags(self):
        for user, tag in (("batch", "troupe.role:billing"), ("import", "troupe.rate_msgs:100")):
            self.shell(f"nsc add user --account SHOP {user}")
            self.shell(f"nsc edit user {user} --tag {tag}")
            self.shell(f"nsc generate creds --account SHOP --name {user} > {user}.creds")
        self.shell("nsc edit account SHOP --tag troupe.rate_bytes:20000000")
        self.push()
        self.nats(self.server, "batch", "pub", "invoices.new", "hello")
        self.assertRegex(self.nats(self.server, "batch", "sub", "orders.new", code=1), "(?i)permissions violation")
        self.nats(self.server, "import", "bench", "pub", "orders.new", "--msgs", "400", "--no-progress")
        wait_until(lambda: problems(self.server, "rate_limited"), "the rate limit")
        self.assertEqual(problems(self.server, "option_ignored"), [])

    def pull(self):
        pushed = self.shell("nsc describe account SHOP --raw")
        self.shell("nsc edit account SHOP --tag unpushed")
        self.shell(f"nsc edit operator --account-jwt-server-url {URL}")
        self.shell("nsc pull --all --overwrite-newer")
        self.assertEqual(self.shell("nsc describe account SHOP --raw"), pushed)
        self.shell("nsc edit operator --rm-account-jwt-server-url")

    def deletion(self):
        key = json.loads(self.shell("nsc describe account SHOP --field sub"))
        self.shell("nsc env --account SYS")
        self.shell("nsc delete account --name SHOP --force")
        self.push("--prune")
        self.assertTrue(pathlib.Path(self.server.dir, "jwt", key + ".jwt.deleted").exists())
        self.nats(self.server, "batch", "pub", "invoices.new", "hello", code=1)

    def edit_operator(self, arguments):
        """Returns the claims that the server has after a reload."""
        self.shell(f"nsc edit operator {arguments}")
        jwt = self.shell("nsc describe operator --raw").strip()
        self.server.write("server.conf", re.sub(r"(?m)^operator: .*", f"operator: {jwt}", self.config))
        done = run_binary("reload", str(self.server.pid))
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return self.server.json("/varz")["trusted_operators_claim"][0]

    def renewal(self):
        claims = self.edit_operator("--expiry 1y")
        self.assertAlmostEqual((claims["exp"] - claims["iat"]) / 86400, 365, delta=2)
        self.assertEqual(self.edit_operator("--system-account SYS")["nats"]["system_account"], claims["nats"]["system_account"])
        self.assertEqual(len(self.edit_operator("--sk generate")["nats"]["signing_keys"]), 2)
        self.assertTrue(self.edit_operator("--require-signing-keys")["nats"]["strict_signing_key_usage"])

    def test_every_command(self):
        self.ran = []
        for part in (self.first_account, self.revocation, self.tags, self.pull, self.deletion, self.renewal):
            part()
        commands = documented()
        self.assertTrue(commands)
        # A sentence may leave out the last arguments.
        self.assertEqual({c for c in commands if not any(f"{ran} ".startswith(f"{c} ") for ran in self.ran)}, set())
