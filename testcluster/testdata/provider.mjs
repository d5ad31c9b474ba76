// An OpenID Connect provider for the tests, made of npm's oidc-provider and two small pages.
// Arguments: the directory in which the package is installed, the port, the redirect URI, the client secret, and a
// JSON file with the claims of each person. The file is read for each request.
import {readFileSync} from "node:fs";
import {createServer} from "node:http";
import {createRequire} from "node:module";
import {resolve} from "node:path";
import {text} from "node:stream/consumers";
import {pathToFileURL} from "node:url";

const [directory, port, callback, secret, people] = process.argv.slice(2);
const {default: Provider} = await import(pathToFileURL(createRequire(resolve(directory, "index.js")).resolve("oidc-provider")));

const provider = new Provider(`http://localhost:${port}`, {
  clients: [{client_id: "ringbin", client_secret: secret, redirect_uris: [callback]}],
  pkce: {required: () => true},
  claims: {openid: ["sub"], email: ["email", "email_verified"], profile: ["name"], groups: ["groups"]},
  findAccount: (_, id) => ({accountId: id, claims: () => ({sub: id, ...JSON.parse(readFileSync(people))[id]})}),
  // The package's own pages load a font from the internet.
  features: {devInteractions: {enabled: false}},
  renderError: (context, out) => { context.body = out; },
});

// interact asks who the person is, and then for consent.
async function interact(request, response) {
  const {prompt, session, params} = await provider.interactionDetails(request, response);
  if (request.method === "GET") {
    const field = prompt.name === "login" ? '<input id="person" name="person">' : "";
    response.setHeader("Content-Type", "text/html");
    response.end(`<!doctype html><title>Provider</title><form method="post">${field}<button id="${prompt.name}">Go on</button></form>`);
  } else if (prompt.name === "login") {
    await provider.interactionFinished(request, response, {login: {accountId: new URLSearchParams(await text(request)).get("person")}});
  } else {
    const grant = new provider.Grant({accountId: session.accountId, clientId: params.client_id});
    grant.addOIDCScope(params.scope);
    await provider.interactionFinished(request, response, {consent: {grantId: await grant.save()}});
  }
}

const serve = provider.callback();
createServer((request, response) => (request.url.startsWith("/interaction/") ? interact : serve)(request, response)).listen(port, "127.0.0.1");
