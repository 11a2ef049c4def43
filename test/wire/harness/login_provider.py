"""The browser logins of the usual providers, imitated on loopback. The login page admits `ann` at once."""

import base64
import dataclasses
import hashlib
import json
import secrets
import urllib.parse
from collections.abc import Callable
from typing import Any

from .issuer import DISCOVERY, Handler, Issuer, base64url, signing_key

CLIENT, API = "troupe-ui", "https://troupe.example/api"
SECRET = "s3cr3t+of/the:client%7e"
GROUPS = ["sre", *(f"{n:08x}-1111-2222-3333-444455556666" for n in range(199))]
Answer = tuple[int, dict[str, str], bytes]


def opaque(_: "LoginProvider") -> str:
    return "ya29.opaque.text"


def for_graph(p: "LoginProvider") -> str:
    return p.token("ann", iss="https://sts.example/tenant/", aud="00000003-0000-0000-c000-000000000000", key=signing_key("graph"))


@dataclasses.dataclass
class Habits:
    access_token: Callable[["LoginProvider"], str] = opaque
    secret_in: tuple[str, ...] = ()  # "header" and "body"; none: a public client
    has_cors: bool = True
    needs_origin: bool = False
    groups_scope: str = "openid"  # the ID token has groups only with this scope
    has_apis: bool = False  # `audience` has to name one, and the access token is then a JWT for it
    token_host: str = "127.0.0.1"
    issuer_end: str = ""
    options: str = ""  # what its users add to `monitoring`
    audience: str = CLIENT


PROVIDERS = {
    "Entra ID, single page": Habits(for_graph, needs_origin=True),
    "Entra ID, web": Habits(for_graph, secret_in=("header", "body")),
    "Okta's org server": Habits(lambda p: p.token("ann", aud=p.url, key=signing_key("unpublished")), secret_in=("header",),
                                groups_scope="groups", options="scopes: [openid, groups]"),
    "Auth0, ID token": Habits(has_apis=True, issuer_end="/"),
    "Auth0, API": Habits(secret_in=("body",), has_apis=True, issuer_end="/", audience=API,
                         options=f'login_parameters {{ audience: "{API}" }}'),
    "Google": Habits(secret_in=("header", "body"), token_host="localhost"),
    "Cognito": Habits(lambda p: p.token("ann", aud=None, client_id=CLIENT, token_use="access"), token_host="localhost"),
    "Dex": Habits(has_cors=False, groups_scope="groups", options='scopes: "openid email groups"'),
    "Keycloak": Habits(lambda p: p.token("ann", aud="account", azp=CLIENT)),
}


class FormHandler(Handler):
    def do_POST(self) -> None:
        self.form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        provider = self.server.issuer
        provider.posts.append(self.path)
        provider.answering.wait()
        status, headers, body = provider.answers.get(self.path) or provider.redeem(self.form, self.headers)
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **provider.cors, **headers}.items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(body)


class LoginProvider(Issuer):
    """`asked` has the query of the last login, and `posts` the path of each POST."""

    def __init__(self, habits: Habits) -> None:
        super().__init__(habits.audience)
        self._server.RequestHandlerClass = FormHandler
        self.habits, self.secret = habits, SECRET
        self.asked: dict[str, str] = {}
        self.posts: list[str] = []
        self.codes: dict[str, dict[str, str]] = {}
        self.cors = {"Access-Control-Allow-Origin": "*"} if habits.has_cors else {}
        self.discovery.update(issuer=self.url + habits.issuer_end, token_endpoint=f"http://{habits.token_host}:{self.port}/token")
        self.issuers = ('issuers { corp { url: "%s", audience: "%s", rules: [{claims: {"/groups": sre}, account: SHOP, roles: [ops]}] } }'
                        % (self.discovery["issuer"], habits.audience))
        self.monitoring = f'issuer: corp, client_id: "{CLIENT}"\n{habits.options}\n' + f'client_secret: "{SECRET}"\n' * bool(habits.secret_in)
        habits.access_token(self)  # makes its RSA key now: that can take longer than the server waits for a token

    def answer(self, path: str) -> Answer:
        if path.startswith("/auth?"):
            self.asked = dict(urllib.parse.parse_qsl(path.partition("?")[2]))
            is_unknown = self.habits.has_apis and self.asked.get("audience", API) != API
            result = {"error": "access_denied"} if is_unknown else {"code": self.code(self.asked)}
            query = urllib.parse.urlencode({**result, "state": self.asked["state"], "iss": self.discovery["issuer"]})
            return 302, {"Location": f"{self.asked['redirect_uri']}?{query}"}, b""
        status, headers, body = super().answer(path)
        return status, {**headers, **(self.cors if path == DISCOVERY else {})}, body

    def code(self, asked: dict[str, str]) -> str:
        code = "4/&" + secrets.token_hex(8)
        self.codes[code] = asked
        return code

    def grant(self) -> dict[str, str]:
        """What a browser has after a login."""
        asked = {"redirect_uri": "http://localhost/ui", "scope": "openid groups", "code_challenge": base64url(hashlib.sha256(b"v").digest())}
        return {"code": self.code(asked), "code_verifier": "v", "redirect_uri": asked["redirect_uri"]}

    def knows_client(self, form: dict[str, str], headers: Any) -> bool:
        if basic := headers["Authorization"]:
            given = [urllib.parse.unquote_plus(part) for part in base64.b64decode(basic[6:]).decode().split(":")]
            return "header" in self.habits.secret_in and given == [CLIENT, self.secret] and "client_id" not in form
        return form.get("client_id") == CLIENT and (form.get("client_secret") == self.secret and "body" in self.habits.secret_in
                                                    or not self.habits.secret_in and "client_secret" not in form)

    def redeem(self, form: dict[str, str], headers: Any) -> Answer:
        def refuse(status: int, error: str) -> Answer:
            return status, {}, json.dumps({"error": error, "error_description": f"{form} {headers['Authorization']}"}).encode()

        if not self.knows_client(form, headers):
            return refuse(401, "access_denied" if self.habits.has_apis else "invalid_client")
        if self.habits.needs_origin if not headers["Origin"] else self.habits.secret_in:
            return refuse(400, "invalid_request")
        asked = self.codes.pop(form["code"], {})
        challenge = base64url(hashlib.sha256(form["code_verifier"].encode()).digest())
        if (form["grant_type"], form["redirect_uri"], challenge) != ("authorization_code", asked.get("redirect_uri"), asked.get("code_challenge")):
            return refuse(400, "invalid_grant")
        groups = GROUPS if self.habits.groups_scope in asked["scope"].split() else None
        is_for_api = self.habits.has_apis and "audience" in asked
        access = self.token("ann", aud=[API, self.url + "/userinfo"], groups=groups) if is_for_api else self.habits.access_token(self)
        return 200, {}, json.dumps({"access_token": access, "id_token": self.token("ann", aud=CLIENT, groups=groups)}).encode()
