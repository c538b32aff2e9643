import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

const { isNetwork, refusedAddress, refusedName } = (await runnerImport("./src/egress.ts")).module;
const { typedCode } = (await runnerImport("./src/setup-code.ts")).module;
const refusal = (address) => `${address} is not a public address and no [egress] allow entry lists it`;

test("only addresses and networks go into a command", () => {
  const networks = ["10.0.0.7", "10.0.0.0/8", "::1", "fd00::/8", "::ffff:10.0.0.7", "fd00::1/128"];
  const others = ["", "10.0.0", "10.0.0.7.", "10.0.0.256", "010.0.0.7", "10.0.0.0/33", "10.0.0.0/", "fd00::/129", ":::", "beef", "db.internal", "10.0.0.7\n", "10.0.0.7; id", "$(id)", "::1]/["];
  assert.deepEqual([...networks, ...others].filter(isNetwork), networks);
});

test("a refusal gives its address, or the name whose address it hides", () => {
  assert.equal(refusedAddress(refusal("10.0.0.7")), "10.0.0.7");
  assert.equal(refusedAddress(`step login: ${refusal("fd00::7")}`), "fd00::7");
  for (const message of [null, refusal("$(id)"), "plain http is only sent to addresses that [egress] allow lists, and 192.0.2.7 is not one"]) {
    assert.equal(refusedAddress(message), undefined);
  }
  const hidden = (name) => `${name} resolves to an address that this agent's host does not allow ([egress])`;
  assert.deepEqual(["db.internal", "$(id)", "-x"].map(hidden).map(refusedName), ["db.internal", undefined, undefined]);
});

test("the setup code is taken alone or from its address", () => {
  assert.deepEqual([" c0de ", "http://192.0.2.7:4000/#setup=c0de\n"].map(typedCode), ["c0de", "c0de"]);
});
