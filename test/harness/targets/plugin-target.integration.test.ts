/** A kind of target that is added to a registry: Go etcd behind a wrapper script, with one more flag. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { EnvironmentError } from "../../../src/harness/model/exit.ts";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { parsePlan, planJsonSchema, planText } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN, type Registry } from "../../../src/harness/registry.ts";
import { exitCodeOfError } from "../../../src/harness/run/error.ts";
import type { RunResult } from "../../../src/harness/run/options.ts";
import { loadPlanFile } from "../../../src/harness/run/plan-file.ts";
import { runPlan } from "../../../src/harness/run-plan.ts";
import { readPlan } from "../../../src/harness/stored/run-files.ts";
import type { TargetKind } from "../../../src/harness/targets/target.ts";
import { whyUnavailable } from "../../support/etcd-server.ts";
import { temporaryDirectory } from "../cluster/support.ts";

const WRAPPED: TargetKind = {
  name: "wrapped",
  description: "Go etcd behind a wrapper script.",
  forms: ["wrapped=SCRIPT"],
  resolve: ({ argument = "etcd" }) => ({ command: [argument, "--max-txn-ops=256"] }),
};
const registry: Registry = { ...BUILT_IN, targets: [...BUILT_IN.targets, WRAPPED] };

const textOf = (target: string, rest = ""): string => `
name: wrapped
target: ${target}
phases: [{ name: steady, open: { ratePerSecond: 50 }, duration: 9s, mix: { put: 1 } }]
${rest}`;
const planOf = (target: string, rest = ""): Plan => parsePlan(textOf(target, rest), "p.yaml", () => 7, registry);

function run(plan: Plan, reportsDir: string): Promise<RunResult> {
  const ignore = (): void => undefined;
  return runPlan({
    plan,
    registry,
    command: () => "",
    reportsDir,
    keep: false,
    environment: process.env,
    progress: { log: ignore, status: ignore, end: ignore },
    interruption: { signal: new AbortController().signal, by: null, again: new Promise(ignore) },
  });
}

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

test("a program that does not exist is an environment error", { timeout: 60_000 }, async (t) => {
  const folder = temporaryDirectory(t);
  const running = run(planOf(`wrapped=${join(folder, "absent")}`), join(folder, "reports"));
  await assert.rejects(running, /cannot start n1: .*absent/);
  await assert.rejects(running, EnvironmentError);
});

test("a plugin's target gets partitions, kills and pauses", {
  timeout: 150_000,
  skip: whyUnavailable("etcd") ?? false,
}, async (t) => {
  const folder = temporaryDirectory(t);
  const script = join(folder, "wrapper");
  writeFileSync(script, `#!/bin/sh\necho "$1" >> "$0.calls"\nexec etcd "$@"\n`, { mode: 0o755 });
  const faults = `faults:
  - { partition: { isolate: follower }, phase: steady, at: 0s, duration: 2s }
  - { kill: { member: follower }, phase: steady, at: 3s, duration: 1s }
  - { pause: { member: follower }, phase: steady, at: 6s, duration: 1s }`;
  const plan = planOf(`wrapped=${script}`, faults);
  const { verdict, samples, reportPath } = await run(plan, join(folder, "reports"));
  assert.equal(verdict.exitCode, 0, verdict.headline);
  assert.equal(samples.environment.target, `wrapped=${script}, 3 members, processes`);
  assert.equal(readFileSync(`${script}.calls`, "utf8"), "--max-txn-ops=256\n".repeat(4), "three starts and a restart");
  assert.deepEqual(readPlan(dirname(reportPath)).target, plan.target);
});
