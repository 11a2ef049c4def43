"""Tokens of Keycloak, from Maven. It runs on loopback with an empty /run, since it looks for the system's D-Bus."""

import json
import os
import re
import subprocess

from harness import toolbox
from harness.issuer import DISCOVERY
from harness.oidc_provider import Provider, ask, missing, provided
from harness.token_case import ACCEPTED, EXPIRED, TokenCase

VERSION = "26.7.3"
JAVA = 25
SECRET = "secret-of-the-test-realm"
ISOLATED = ["unshare", "--map-root-user", "--mount", "--pid", "--kill-child", "--mount-proc",
            "sh", "-ec", 'mount -t tmpfs none /run; exec "$@"', "-"]
AUDIENCE = {"name": "troupe", "protocol": "openid-connect", "protocolMapper": "oidc-audience-mapper",
            "config": {"included.custom.audience": "troupe", "access.token.claim": "true"}}
REALM = {
    "realm": "acme", "id": "acme", "enabled": True, "roles": {"realm": [{"name": "billing"}]},
    "clients": [{"clientId": name, "secret": SECRET, "serviceAccountsEnabled": True, "protocolMappers": mappers,
                 "attributes": {"client_credentials.use_refresh_token": "true"}}
                for name, mappers in (("billing", [AUDIENCE]), ("guest", [AUDIENCE]), ("unmapped", []))],
    "users": [{"username": "service-account-billing", "enabled": True, "serviceAccountClientId": "billing", "realmRoles": ["billing"]}],
}


def download(folder):
    subprocess.run(["mvn", "-q", "-B", "dependency:copy", f"-Dartifact=org.keycloak:keycloak-quarkus-dist:{VERSION}:tar.gz",
                    f"-DoutputDirectory={folder}"], cwd=folder, check=True)


class Keycloak(Provider):
    def __init__(self):
        if subprocess.run([*ISOLATED, "true"], capture_output=True, check=False).returncode:
            raise missing("no namespace for an empty /run")
        folder = provided(toolbox.cache(f"keycloak-{VERSION}"), ("mvn", "java"), download)
        if int(re.search(r"\d+", subprocess.check_output(["java", "--version"], text=True))[0]) < JAVA:
            raise missing(f"the java in PATH is older than {JAVA}")
        super().__init__()
        archive = os.path.join(folder, f"keycloak-quarkus-dist-{VERSION}.tar.gz")
        subprocess.run(["tar", "-xf", archive, "--strip-components=1", "--no-same-owner"], cwd=self.dir, check=True)
        self.write("data/import/acme-realm.json", json.dumps(REALM))
        self.origin = f"http://127.0.0.1:{self.port}"
        self.url = self.origin + "/realms/acme"
        self.launch([*ISOLATED, "bin/kc.sh", "start-dev", "--http-host=127.0.0.1", f"--http-port={self.port}", "--import-realm",
                     "--bootstrap-admin-client-id=admin", f"--bootstrap-admin-client-secret={SECRET}"],
                    lambda: ask(self.url + DISCOVERY) and self.token("admin", "master"), deadline=900)

    def token(self, client, realm="acme", kind="access_token"):
        form = {"grant_type": "client_credentials", "client_id": client, "client_secret": SECRET}
        return json.loads(ask(f"{self.origin}/realms/{realm}/protocol/openid-connect/token", form))[kind]

    def components(self, path="", **options):
        return ask(f"{self.origin}/admin/realms/acme/components{path}", bearer=self.token("admin", "master"), **options)


class Realm(TokenCase):
    def test_login_rotation_and_outage(self):
        keycloak = self.enterContext(Keycloak())
        options = f'url: "{keycloak.url}", audience: troupe, name_claim: "/preferred_username", refresh: "1s"'
        server = self.serving(options, '{claims: {"/realm_access/roles": billing}, account: SHOP, roles: [orders]}')
        self.assertIn("signing keys: 1", server.log())  # without the one for encryption
        early = self.client(server, auth_token=keycloak.token("billing"))
        self.assertEqual(server.json("/connz?auth=1")["connections"][0]["authorized_user"], "service-account-billing")
        self.refuses(server, keycloak.token("unmapped"), 'aud lacks "troupe"')
        self.refuses(server, keycloak.token("guest"), "no rule matches")
        self.refuses(server, keycloak.token("billing", kind="refresh_token"), "no access or ID token")
        by_scope = self.serving(options.replace("audience: troupe", "audience: [other, troupe]"),
                                '{claims: {"/scope": email}, account: SHOP, roles: [orders]}')
        self.assertEqual(self.answer(by_scope, keycloak.token("guest")), ACCEPTED)  # its scope has "profile" too

        (old,) = (one for one in json.loads(keycloak.components()) if one["providerId"] == "rsa-generated")
        keycloak.components(document={"name": "next", "providerId": "rsa-generated", "providerType": old["providerType"],
                                      "parentId": old["parentId"], "config": {"priority": ["200"]}})
        server.wait_log("signing keys: 2")
        token = keycloak.token("billing")
        late = self.client(server, auth_token=token)
        self.echoes(early)
        keycloak.components("/" + old["id"], method="DELETE")
        early.expect_closed(EXPIRED)

        keycloak.stop()
        self.problem(server, "issuer_failed")
        self.assertEqual(self.answer(server, token), ACCEPTED)
        self.echoes(late)
