import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

const { isIpOrCidr, shellSafeDestination } = (await runnerImport("./src/regions/egress.ts")).module;
const { parseSetupCode } = (await runnerImport("./src/onboarding/setup-code.ts")).module;

test("only valid IP addresses and CIDR ranges are accepted", () => {
  const networks = ["10.0.0.7", "10.0.0.0/8", "::1", "fd00::/8", "::ffff:10.0.0.7", "fd00::1/128"];
  const invalidInputs = [
    "",
    "10.0.0",
    "10.0.0.7.",
    "10.0.0.256",
    "010.0.0.7",
    "10.0.0.0/33",
    "10.0.0.0/",
    "fd00::/129",
    ":::",
    "beef",
    "db.internal",
    "10.0.0.7\n",
    "10.0.0.7; id",
    "$(id)",
    "::1]/[",
  ];

  assert.deepEqual([...networks, ...invalidInputs].filter(isIpOrCidr), networks);
});

test("a blocked destination is shown only if it is safe in a command", () => {
  const safeDestinations = ["10.0.0.7", "fd00::7", "db.internal"];
  assert.deepEqual(
    [...safeDestinations, null, "", "$(id)", "-x", "a b", "db\n", "***.internal"].filter(
      shellSafeDestination,
    ),
    safeDestinations,
  );
});

test("the setup code is parsed from plain text or a URL", () => {
  assert.deepEqual([" c0de ", "http://192.0.2.7:4000/#setup=c0de\n"].map(parseSetupCode), [
    "c0de",
    "c0de",
  ]);
});
