// Runs a real OAuth 2 provider and an API that requires the provider's tokens. Tokens expire after
// one minute. `/log` returns the time of each token request, and how many API requests were
// accepted or rejected.
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";

const require = createRequire(
  new URL("../../../control-plane/console/package.json", import.meta.url),
);
const { Provider } = await import(pathToFileURL(require.resolve("oidc-provider")));
const [address, secret] = process.argv.slice(2);
const issuer = new URL(`http://${address}`);

const provider = new Provider(issuer.origin, {
  clients: [
    {
      client_id: "monitor",
      client_secret: secret,
      scope: "orders.read",
      grant_types: ["client_credentials"],
      redirect_uris: [],
      response_types: [],
    },
  ],
  scopes: ["orders.read"],
  features: { clientCredentials: { enabled: true }, devInteractions: { enabled: false } },
  ttl: { ClientCredentials: 60 },
});
const handleOauth = provider.callback();
const log = { token_requests: [], accepted: 0, refused: 0 };

createServer(async (request, response) => {
  if (request.url === "/log") return response.end(JSON.stringify(log));
  if (!request.url.startsWith("/orders/")) {
    log.token_requests.push(Date.now() / 1_000);
    return handleOauth(request, response);
  }
  const token = await provider.ClientCredentials.find(
    request.headers.authorization?.replace("Bearer ", ""),
  );
  const isValid = token?.scope === "orders.read" && token.exp * 1_000 > Date.now();
  log[isValid ? "accepted" : "refused"] += 1;
  response.writeHead(isValid ? 200 : 401).end();
}).listen(Number(issuer.port), issuer.hostname);
