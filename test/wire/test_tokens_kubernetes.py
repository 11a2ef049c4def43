"""Tokens of service accounts, from the test's own kube-apiserver and etcd on loopback. Both come from conda-forge."""

import json
import os
import shutil

from harness import free_port, wait_until
from harness.certificates import Authority, client_context
from harness.issuer import signing_key
from harness.oidc_provider import Provider, ask, conda_packages
from harness.token_case import ACCEPTED, EXPIRED, TokenCase

VERSION = "1.34"
ADMIN = "token-of-the-test-admin"


class ApiServer(Provider):
    """Its folder is also the server's `service_account_dir`."""

    def __init__(self):
        self.bin = os.path.join(conda_packages(f"kubernetes-{VERSION}", f"kubernetes-server={VERSION}", "etcd"), "bin")
        super().__init__()
        authority = Authority()
        self.certificate, self.context = authority.issue("api"), client_context(authority)
        shutil.copy(authority.file, os.path.join(self.dir, "ca.crt"))
        self.url = f"https://127.0.0.1:{self.port}"
        self.etcd, self.peer = (f"http://127.0.0.1:{free_port()}" for _ in range(2))

    def start(self, key):
        self.launch([f"{self.bin}/etcd", f"--listen-client-urls={self.etcd}", f"--advertise-client-urls={self.etcd}",
                     f"--listen-peer-urls={self.peer}", f"--initial-advertise-peer-urls={self.peer}",
                     f"--initial-cluster=default={self.peer}"], lambda: ask(self.etcd + "/health"))
        self.launch([f"{self.bin}/kube-apiserver", f"--etcd-servers={self.etcd}", "--bind-address=127.0.0.1",
                     "--advertise-address=127.0.0.1", f"--secure-port={self.port}", "--endpoint-reconciler-type=none",
                     f"--tls-cert-file={self.certificate.cert}", f"--tls-private-key-file={self.certificate.key}",
                     f"--cert-dir={self.dir}", "--authorization-mode=RBAC",
                     "--token-auth-file=" + self.write("users.csv", f"{ADMIN},admin,1,system:masters\n"),
                     f"--service-account-issuer={self.url}/cluster", f"--service-account-key-file={key.file}",
                     f"--service-account-signing-key-file={key.file}"], lambda: self.call("/readyz"), deadline=180)

    def call(self, path, document=None):
        return ask(self.url + path, document=document, bearer=ADMIN, context=self.context)

    def token(self, name, audiences=("troupe",), seconds=600):
        request = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest",
                   "spec": {"audiences": audiences, "expirationSeconds": seconds}}
        return json.loads(self.call(f"/api/v1/namespaces/shop/serviceaccounts/{name}/token", request))["status"]["token"]


class ServiceAccounts(TokenCase):
    def test_login_outage_and_rotation(self):
        api = self.enterContext(ApiServer())
        api.start(signing_key("key-0"))
        api.call("/api/v1/namespaces", {"metadata": {"name": "shop"}})
        for name in "nats", "billing":
            api.call("/api/v1/namespaces/shop/serviceaccounts", {"metadata": {"name": name}})
        api.write("token", api.token("nats", audiences=()))
        server = self.serving(f'kubernetes: true, url: "{api.url}", service_account_dir: "{api.dir}", audience: troupe, refresh: "1s"',
                              '{service_account: "shop/billing", account: SHOP, roles: [tenant]}')
        token = api.token("billing")
        c = self.client(server, auth_token=token)
        self.echoes(c, "t.shop")
        self.denied(c, "t.lab")
        self.refuses(server, api.token("nats"), "no rule matches")
        self.refuses(server, api.token("billing", audiences=()), "aud lacks")
        self.refuses(server, api.token("billing", seconds=48 * 3600), "max_lifetime")

        api.stop()
        self.problem(server, "issuer_failed")
        self.assertEqual(self.answer(server, token), ACCEPTED)

        api.start(signing_key("key-1"))
        api.write("token", api.token("nats", audiences=()))
        c.expect_closed(EXPIRED)
        wait_until(lambda: self.answer(server, api.token("billing")) == ACCEPTED, "a login with the new key")
