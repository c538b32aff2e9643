// Signs in through an OpenID Connect provider: the certified implementation of npm, with its own pages.
// It sends address and groups only at UserInfo.
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { launch } from "./launch.mjs";

const { BASE, ISSUER, MODULES, EMAIL, PASSWORD } = process.env;
const require = createRequire(join(MODULES, "x.js"));
const { chromium } = require("playwright-core");
const { Provider } = await import(pathToFileURL(require.resolve("oidc-provider")));
const WITHIN = { timeout: 30_000 };
const GROUPS = { ann: ["developers"], eve: ["visitors"] };

const provider = new Provider(ISSUER, {
  clients: [{
    client_id: "hyperverge", client_secret: "a client's secret of many letters",
    grant_types: ["authorization_code", "refresh_token"],
    redirect_uris: [`${BASE}/api/v1/auth/oidc/callback`],
  }],
  claims: { openid: ["sub"], email: ["email", "email_verified"], profile: ["groups"] },
  findAccount: (_, id) => ({
    accountId: id,
    claims: () => ({ sub: id, email: `${id}@example.com`, email_verified: true, groups: GROUPS[id] ?? [] }),
  }),
  pkce: { required: () => true },
});
const server = provider.listen(Number(new URL(ISSUER).port), "127.0.0.1");
const browser = await launch(chromium);

async function signInAtProvider(page, name, isFirstSignIn) {
  await page.locator("input[name=login]").fill(name, WITHIN);
  await page.locator("input[name=password]").fill("anything");
  await page.getByRole("button", { name: "Sign-in" }).click();
  await page.getByRole("button", { name: "Continue" }).click(WITHIN);
  if (isFirstSignIn) {
    // This provider only issues a refresh token after an explicit consent prompt.
    await page.getByText("offline access").waitFor(WITHIN);
    await page.getByRole("button", { name: "Continue" }).click(WITHIN);
  }
}

async function arrive(name, path = "/", isFirstSignIn = false) {
  const page = await (await browser.newContext()).newPage();
  await page.goto(`${BASE}${path}`);
  await page.getByRole("link", { name: "Single sign-on" }).click(WITHIN);
  await signInAtProvider(page, name, isFirstSignIn);
  return page;
}

// Signing in returns to the requested page.
const ann = await arrive("ann", "/ui/settings", true);
await ann.getByText("ann@example.com (editor). Organisation: default").waitFor(WITHIN);
const eve = await arrive("eve");
await eve.getByText("none of your SSO groups has access to HyperVerge").waitFor(WITHIN);

// The owner links their local account to an account with another address.
const owner = await (await browser.newContext()).newPage();
await owner.goto(`${BASE}/ui/settings`);
await owner.getByLabel("Email").fill(EMAIL, WITHIN);
await owner.getByLabel("Password").fill(PASSWORD);
await owner.getByRole("button", { name: "Sign in" }).click();
await owner.getByLabel("Confirm your password").fill(PASSWORD, WITHIN);
await owner.getByRole("button", { name: "Link my account" }).click();
await signInAtProvider(owner, "boss", true);
await owner.getByText("Your account is linked").waitFor(WITHIN);
const boss = await arrive("boss");
await boss.getByRole("link", { name: "Settings" }).click(WITHIN);
await boss.getByText(`${EMAIL} (owner). Organisation: default`).waitFor(WITHIN);
await browser.close();
server.close();
process.exit(0);
