/** How plans name a plugin's target, and what such a target refuses. */

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { parsePlan, planJsonSchema, planText } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { exitCodeOfError } from "../../../src/harness/run/error.ts";
import { loadPlanFile } from "../../../src/harness/run/plan-file.ts";
import { temporaryDirectory } from "../cluster/support.ts";
import { planOf, registry, run } from "./wrapped.ts";

test("a plugin's target survives plan.json and plan.yaml, with or without an argument", () => {
  assert.deepEqual(planOf("wrapped").target, { kind: "wrapped" });
  assert.deepEqual(planOf("wrapped=a=b@c").target, { kind: "wrapped", argument: "a=b@c" });
  for (const plan of [planOf("wrapped"), planOf("wrapped=./my etcd")])
    for (const text of [JSON.stringify(plan), planText(plan, registry)])
      assert.deepEqual(
        parsePlan(text, "stored", () => 1, registry),
        plan,
      );
});

test("a plugin's target appears in the schema and in errors, and is unknown without the plugin", async () => {
  assert.match(JSON.stringify(planJsonSchema(registry)), /or wrapped=SCRIPT\./);
  assert.throws(
    () => planOf("wraped=x"),
    /"wraped=x" is not a target; .* or wrapped=SCRIPT; did you mean wrapped=x\?$/,
  );
  for (const text of ["wrapped=", "wrapped@1", "wrapped:x"]) assert.throws(() => planOf(text), /is not a target/);
  assert.throws(
    () => parsePlan(JSON.stringify(planOf("wrapped=x")), "stored", () => 1, BUILT_IN),
    /"wrapped=x" is not a target/,
  );
  assert.equal((await loadPlanFile("steady", { registry, target: "wrapped" })).plan.target.kind, "wrapped");
  await assert.rejects(loadPlanFile("steady", { target: "wrapped" }), /--target: "wrapped" is not a target/);
});

test("an upgrade may lead to a plugin's target, but not to an unknown or external one", () => {
  const upgrade = (to: string): Plan => planOf("wrapped", `faults: [{ upgrade: { to: "${to}" }, phase: steady }]`);
  upgrade("wrapped=next");
  assert.throws(() => upgrade("other"), /p\.yaml:5:\d+ faults\.0\.upgrade\.to: "other" is not a target/);
  assert.throws(() => upgrade("endpoints=a"), /faults\.0\.upgrade\.to: "endpoints=a" is an external cluster/);
});

test("what a target does not support is refused in one line, before a run folder is made", async (t) => {
  const reportsDir = temporaryDirectory(t);
  const fault = (settings: string): string => `faults: [{ ${settings}, phase: steady }]`;
  for (const [rest, message] of [
    ["runtime: docker", /^wrapped has no container image: run it without --runtime docker$/],
    [fault("grow: {}"), /^fault grow.*: this target does not support membership changes$/],
    [fault("shrink: {}"), /^fault shrink.*: this target does not support membership changes$/],
    [fault("replace-member: { member: leader }"), /^fault replace.*: this target does not support membership changes$/],
    [fault("disk: { member: leader, is: slow }"), /^fault disk.*: this target does not support disk faults$/],
    [fault("upgrade: { to: ts }"), /^fault upgrade.*: wrapped and etcd-ts have different data formats: .*$/],
  ] as const)
    await assert.rejects(run(planOf("wrapped", rest), reportsDir), (error: Error) => {
      assert.match(error.message, message);
      return exitCodeOfError(error) === (rest === "runtime: docker" ? 69 : 64);
    });
  assert.deepEqual(readdirSync(reportsDir), []);
});
