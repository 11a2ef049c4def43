// node provider.mjs SETTINGS: the file has port, keys, secret, redirect_uris, lifetime, and claims by user.
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import Provider from "oidc-provider";

const settings = JSON.parse(readFileSync(process.argv[2], "utf8"));
const resource = "urn:troupe";

const clients = Object.keys(settings.users).map((name) => ({
  client_id: name, client_secret: settings.secret, grant_types: ["client_credentials"], response_types: [], redirect_uris: [],
  token_endpoint_auth_method: "client_secret_post",
}));
if (settings.redirect_uris.length > 0) {
  // A public client, so the provider demands PKCE.
  clients.push({ client_id: "troupe-ui", token_endpoint_auth_method: "none", redirect_uris: settings.redirect_uris });
}

const provider = new Provider(`http://127.0.0.1:${settings.port}`, {
  clients,
  jwks: { keys: settings.keys },
  cookies: { keys: [settings.secret] },
  claims: { openid: ["sub"], profile: ["preferred_username"], email: ["email"] },
  ttl: { AccessToken: settings.lifetime, ClientCredentials: settings.lifetime },
  findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, ...settings.users[sub] }) }),
  extraTokenClaims: (_, token) => settings.users[token.accountId ?? token.clientId],
  // The provider's own pages load fonts from the internet.
  renderError: (context, out) => { context.body = out; },
  features: {
    devInteractions: { enabled: false },
    rpInitiatedLogout: { enabled: false },
    clientCredentials: { enabled: true },
    resourceIndicators: {
      enabled: true,
      defaultResource: () => resource,
      useGrantedResource: () => true,
      getResourceServerInfo: () => ({
        scope: "nats", audience: "troupe", accessTokenFormat: "jwt", jwt: { sign: { alg: "RS256", kid: settings.keys[0].kid } },
      }),
    },
  },
});
provider.on("server_error", (_, error) => console.error(error));

async function logIn(request, response) {
  const { params } = await provider.interactionDetails(request, response);
  if (request.method === "GET") {
    response.setHeader("Content-Type", "text/html");
    response.end('<!doctype html><title>Sign in</title><link rel="icon" href="data:,"><form method="post">'
      + '<input name="login"><input name="password" type="password"><button type="submit">Sign in</button></form>');
    return;
  }
  const accountId = new URLSearchParams(await text(request)).get("login");
  if (!Object.hasOwn(settings.users, accountId)) {
    await provider.interactionFinished(request, response, { error: "access_denied", error_description: "unknown user" });
    return;
  }
  const grant = new provider.Grant({ accountId, clientId: params.client_id });
  grant.addOIDCScope("openid profile email");
  grant.addResourceScope(resource, "nats");
  await provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId: await grant.save() } });
}

const serve = provider.callback();
createServer((request, response) => {
  if (!request.url.startsWith("/interaction/")) serve(request, response);
  else logIn(request, response).catch((error) => response.writeHead(500).end(String(error)));
}).listen(settings.port, "127.0.0.1");
