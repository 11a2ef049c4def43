"""The S3 client at MinIO: the contract of a store, the sources of credentials, and what a wrong configuration is told."""

import json
import os
import subprocess
import tempfile
import unittest
import urllib.parse
from typing import Any

from harness import Server, wait_until
from harness.minio import ACCESS_KEY, KEYS, SECRET_KEY, Answer, LoopbackService, Minio, Relay, cold_block
from harness.reload_case import troupe_only
from harness.server import server_binary
from harness.status_case import problems


def run_contract(block: str, objects: int = 3) -> subprocess.CompletedProcess[str]:
    """Runs test/storage/blob_contract.hpp with this `cold_storage`, by the program in the server's build folder."""
    program = os.path.join(os.path.dirname(server_binary()), "test", "s3_contract")
    if not os.path.exists(program):
        raise unittest.SkipTest(f"no {program}")
    with tempfile.NamedTemporaryFile("w", suffix=".conf") as config:
        config.write(f"jetstream {{ {block} }}\n")
        config.flush()
        return subprocess.run([program], env={**os.environ, "TROUPE_S3_CONFIG": config.name, "TROUPE_S3_OBJECTS": str(objects)},
                              capture_output=True, text=True, timeout=300, check=False)


def assert_contract(case: unittest.TestCase, block: str, objects: int = 3) -> None:
    done = run_contract(block, objects)
    case.assertEqual(done.returncode, 0, done.stdout + done.stderr)
    case.assertIn("in 1 test case", done.stdout)


@troupe_only
class AtMinio(unittest.TestCase):
    minio: Minio

    @classmethod
    def setUpClass(cls) -> None:
        cls.minio = cls.enterClassContext(Minio())

    def setUp(self) -> None:
        self.prefix = self._testMethodName
        self.dir = self.enterContext(tempfile.TemporaryDirectory())

    def test_the_contract_with_a_listing_of_two_pages(self) -> None:
        assert_contract(self, self.minio.block("a/b-c_d.e"), 1001)
        self.assertEqual(self.minio.objects("a/"), {})

    def test_the_contract_without_a_prefix(self) -> None:
        self.minio.make_bucket("with.dots")
        assert_contract(self, cold_block(self.minio.port, "", bucket="with.dots"))

    def test_bytes_that_change_on_their_way_are_not_stored(self) -> None:
        relay = self.enterContext(Relay(self.minio))
        relay.spoils_writes = True
        self.assertIn("the bytes were changed on their way", " ".join(run_contract(relay.block(self.prefix)).stdout.split()))
        self.assertEqual(self.minio.objects(self.prefix), {})

    # Each source is a mock on loopback that hands out real temporary keys of MinIO.

    def token_file(self) -> str:
        with open(path := os.path.join(self.dir, "token"), "w", encoding="ascii") as f:
            f.write("pod.token+/=\n")
        return path

    def role_document(self) -> bytes:
        keys = self.minio.temporary_keys()
        return json.dumps({"Code": "Success", "Token": keys.pop("SessionToken"), **keys}).encode()

    def assert_source_serves(self, options: str, expected: list[Any], answer: Any, path: str = "") -> None:
        asked = []

        def note(method: str, target: str, headers: Any, body: bytes) -> Answer:
            asked.append((method, target))
            data = answer(target, headers, body)
            return 200 if data else 403, [], data or b""

        with LoopbackService(note) as mock:
            credentials = f'credentials {{ {options}, endpoint: "http://127.0.0.1:{mock.port}{path}" }}'
            assert_contract(self, cold_block(self.minio.port, self.prefix, credentials=credentials))
        self.assertEqual(asked, expected)

    def test_web_identity(self) -> None:
        def answer(_: str, __: Any, body: bytes) -> bytes | None:
            form = dict(urllib.parse.parse_qsl(body.decode()))
            if (form["Action"], form["RoleArn"], form["WebIdentityToken"]) != ("AssumeRoleWithWebIdentity", "arn:aws:iam::1:role/r", "pod.token+/="):
                return None
            keys = "".join(f"<{name}>{value}</{name}>" for name, value in self.minio.temporary_keys().items())
            return ('<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult>'
                    f"<Credentials>{keys}</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>").encode()

        self.assert_source_serves(f'source: web_identity, role_arn: "arn:aws:iam::1:role/r", token_file: "{self.token_file()}"', [("POST", "/")], answer)

    def test_container(self) -> None:
        self.assert_source_serves(f'source: container, token_file: "{self.token_file()}"', [("GET", "/v1/credentials")],
                                  lambda _, headers, __: headers["Authorization"] == "pod.token+/=" and self.role_document(), "/v1/credentials")

    def test_instance(self) -> None:
        roles = "/latest/meta-data/iam/security-credentials/"

        def answer(target: str, headers: Any, _: bytes) -> bytes | None:
            if target == "/latest/api/token":
                return b"session" if headers["X-aws-ec2-metadata-token-ttl-seconds"] else None
            if headers["X-aws-ec2-metadata-token"] != "session":
                return None
            return b"role\n" if target == roles else self.role_document()

        self.assert_source_serves("source: instance", [("PUT", "/latest/api/token"), ("GET", roles), ("GET", roles + "role")], answer)

    def test_a_bucket_with_versions_is_a_problem_from_the_first_deletion(self) -> None:
        self.minio.make_bucket("versions", has_versions=True)
        config = f'jetstream {{ {cold_block(self.minio.port, bucket="versions")} }}\n'
        first = Server("-sd", self.dir, config=config, monitor=True)
        self.addCleanup(first.kill)
        wait_until(lambda: self.minio.objects(bucket="versions"), "a claim")
        self.assertEqual(problems(first, "cold_versions"), [])
        first.stop()
        second = Server("-sd", self.dir, config=config, monitor=True)  # it replaces the claim
        self.addCleanup(second.kill)
        wait_until(lambda: problems(second, "cold_versions"), "the problem")

    def test_a_server_names_each_mistake_with_its_remedy(self) -> None:
        port = self.minio.port
        refusing = self.enterContext(LoopbackService(lambda *_: (403, [], b"<Error><Code>AccessDenied</Code></Error>")))
        source = f'credentials {{ source: container, token_file: "{self.token_file()}", endpoint: "http://127.0.0.1:{refusing.port}/" }}'
        for n, (block, *words) in enumerate([
                (cold_block(port, bucket="missing"), "NoSuchBucket", "create the bucket"),
                (cold_block(port, region="us-wrong-1"), "cold_storage.region", "the bucket's region is eu-test-1"),
                (cold_block(port, credentials=KEYS.replace(ACCESS_KEY, "nobody")), "InvalidAccessKeyId", "cold_storage.credentials"),
                (cold_block(port, credentials=KEYS.replace(SECRET_KEY, SECRET_KEY + "2")), "SignatureDoesNotMatch", "the secret key is wrong"),
                (cold_block(port, credentials=source), "cold_storage.credentials", "403, AccessDenied")]):
            with self.subTest(words[0]):
                server = Server("-sd", f"{self.dir}/{n}", "-DV", config=f"jetstream {{ {block} }}\n", monitor=True)
                self.addCleanup(server.kill)
                (problem,) = wait_until(lambda server=server: problems(server, "cold_store_failed"), "the problem")
                for word in words:
                    self.assertIn(word, problem["reason"])
                shown = server.log() + "".join(server.http(page)[2].decode() for page in ("/statusz", "/jsz?config=1", "/varz", "/metrics"))
                for secret in (SECRET_KEY, "pod.token"):
                    self.assertNotIn(secret, shown)


if __name__ == "__main__":
    unittest.main()
