/** A plan's `env`: which variables need consent, and which are refused even with it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { planText } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { loadPlanText } from "../../../src/harness/run/plan-file.ts";

const PLAN = "name: p\nphases: [{ name: p, closed: { concurrency: 1 }, duration: 1s, mix: { put: 1 } }]\n";

async function load(text: string, trust = false): Promise<Plan> {
  return (await loadPlanText(text, "p.yaml", ".", { trust })).plan;
}

test("assertions and Go's tuning need no consent, and survive plan.json and plan.yaml", async () => {
  const plan = await load(`${PLAN}env: { ETCD_VERIFY: all, GOMAXPROCS: 1 }\npeerTls: true`);
  assert.deepEqual(plan.env, { ETCD_VERIFY: "all", GOMAXPROCS: 1 });
  assert.deepEqual(await load(JSON.stringify(plan)), plan);
  assert.deepEqual(await load(planText(plan, BUILT_IN)), plan);
});

test("any other variable needs --trust, also in the plan.json of a run", async () => {
  for (const name of ["LD_PRELOAD", "NODE_OPTIONS", "PATH", "ETCD_CPUPROFILE", "etcd_verify", "ANYTHING"]) {
    const text = `${PLAN}env: { ETCD_VERIFY: all, ${name}: x }`;
    const refusal = new RegExp(`^PlanError: p.yaml sets ${name} for the members, .* add --trust$`);
    await assert.rejects(load(text), refusal);
    const plan = await load(text, true);
    assert.equal(plan.env?.[name], "x");
    await assert.rejects(load(JSON.stringify(plan)), refusal);
  }
});

test("variables that faultline controls, and those that no process can have, are refused even with --trust", async () => {
  for (const name of ["ETCD_WAL_DIR", "ETCD_LISTEN_METRICS_URLS", "no_proxy", "GOFAIL_HTTP", "FAULTLINE_DISK"])
    await assert.rejects(load(`${PLAN}env: { ${name}: x }`, true), /faultline controls this setting itself/);
  await assert.rejects(load(`${PLAN}env: { "GOGC=1 PATH": x }`, true), /must be the name of an environment variable/);
  await assert.rejects(load(`${PLAN}env: { GOGC: "1\\0" }`, true), /must not contain a NUL character/);
});

test("the size of WAL segments needs no consent, and must be one that etcd can work with", async () => {
  const sized = (size: string): Promise<Plan> => load(`${PLAN}env: { FAULTLINE_WAL_SEGMENT_BYTES: ${size} }`);
  for (const size of [4096, 64_000_000])
    assert.equal((await sized(`${size}`)).env?.["FAULTLINE_WAL_SEGMENT_BYTES"], size);
  for (const size of ["4095", "64000001", "64kB", "5000.5", "true"])
    await assert.rejects(sized(size), /FAULTLINE_WAL_SEGMENT_BYTES.*must be a number of bytes from 4096 to 64000000/);
});
