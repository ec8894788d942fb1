/** A suite's entry `conformance`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { loadSuite } from "../../../src/harness/suite/load.ts";
import { argumentsOf } from "../../../src/harness/suite/run-arguments.ts";

const SUITE = "{ name: s, budget: 5m, mustFail: null, conformance: true }";

test("conformance runs on a target of any profile, against the previous build if there is one", async () => {
  const commandWith = async (options: object) => {
    const suite = await loadSuite("-", { registry: BUILT_IN, label: "next", ...options }, SUITE);
    const [entry] = suite.entries;
    return argumentsOf({ part: entry.part, entry, target: entry.targets[0] }, suite, 1).join(" ");
  };
  assert.equal(await commandWith({ target: ["kine"] }), "conformance --target kine");
  assert.equal(
    await commandWith({ against: "ts=last", pluginArguments: ["--trust"] }),
    "conformance --target ts --against ts=last",
  );
});

test("a plan cannot take the name of that entry", async () => {
  const text = SUITE.replace(" }", ", plans: [{ plan: short, name: conformance }] }");
  await assert.rejects(loadSuite("-", { registry: BUILT_IN }, text), /conformance is listed twice/);
});
