/** `validate` on a file for `--known`, alone and with its suite. */

import assert from "node:assert/strict";
import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { type TestContext, test } from "node:test";
import { validate } from "../../src/commands/validate.ts";
import { BUILT_IN } from "../../src/harness/registry.ts";
import { loadSuite } from "../../src/harness/suite/load.ts";
import { knownOf } from "../../src/harness/suite/result/known.ts";
import { temporaryDirectory } from "../harness/cluster/support.ts";
import { faultlineInProcess } from "../support/in-process.ts";

const LEASE = "- { target: ts, plan: failover, check: lease, rule: Expiry, reason: Fixed upstream }";
const COST = "- { target: ts, plan: compare costs, limit: cost.put.cpu 3x }";
const SUITE = `
name: own
budget: 1h
mustFail: null
plans: [{ plan: failover, set: { flags: null } }]
compare: [{ plan: costs, skipWithoutAgainst: true, set: { flags: null } }]
`;

function fileWith(t: TestContext, text: string): string {
  const file = join(temporaryDirectory(t), "known.yaml");
  writeFileSync(file, text);
  return file;
}

test("a list of known failures is recognized, bare or under its key", async (t) => {
  for (const text of [`${LEASE}\n${COST}`, `known:\n${LEASE}`, "known: []", "[]"]) {
    const name = fileWith(t, text);
    assert.deepEqual(await validate(name, {}), { kind: "known", name, plans: [] });
  }
});

test("each mistake that no suite would accept gets one line", async (t) => {
  for (const [text, expected] of [
    [LEASE.replace("reason", "reson"), /:1:\d+ 0\.reson: .* did you mean reason\?/],
    [LEASE.replace("Expiry", "Expiri"), /0\.rule: .* did you mean Expiry\?/],
    [LEASE.replace("target: ts, ", ""), /0\.target: required/],
    [LEASE.replace("check: lease, ", ""), /specify either the `check`/],
    [LEASE.replace("lease", "row"), /"Expiry" is not a row/],
    [LEASE.replace("upstream", "x".repeat(500)), /0\.reason: .*500/],
    [LEASE.replace("Fixed", "Fixed:"), /quote a text that has a colon/],
    [LEASE.replace("upstream", "in #12"), /quote a text that has a #/],
    [LEASE.slice(2), /expected a list/],
    [COST.replace(" 3x", ""), /0\.limit: /],
  ])
    await assert.rejects(validate(fileWith(t, text), {}), { message: new RegExp(`^.*${expected.source}.*$`) });
});

test("a check that only a plugin could add draws a warning", async (t) => {
  const { warnings } = await validate(fileWith(t, LEASE.replace("lease", "leese")), {});
  assert.deepEqual(warnings, ['failover: "leese" is not a built-in check; did you mean lease?']);
});

test("with --known, entries must name the suite's plans, including those that need --against", async (t) => {
  const against = (suite: string, text: string) => validate(suite, { known: [fileWith(t, text)] });
  const suite = fileWith(t, SUITE);
  assert.equal((await against(suite, `${LEASE}\n${COST}`)).kind, "suite");
  await assert.rejects(against(suite, LEASE.replace("failover", "failovr")), /did you mean failover\?/);
  await assert.rejects(against("short", LEASE), /--known applies to a suite/);
});

test("with --known, the answer names the file instead of the metrics, and warns of another target", async (t) => {
  const file = fileWith(t, `${LEASE}\n${LEASE.replace("target: ts", "target: etcd=bin/etcd")}`);
  const { code, stdout } = await faultlineInProcess("validate", fileWith(t, SUITE), "--target", "ts", "--known", file);
  assert.equal(code, 0);
  assert.ok(stdout.startsWith(`The suite own and the known failures in ${file} are valid, with `), stdout);
  assert.deepEqual(stdout.match(/the known failures of .*/g), [
    "the known failures of etcd=bin/etcd are ignored, because the target is ts",
  ]);
});

test("a known failure applies to its target under any path to the same file, and to no other", async (t) => {
  const file = fileWith(t, "");
  const folder = dirname(file);
  mkdirSync(join(folder, "bin"));
  for (const name of ["etcd", "other"]) writeFileSync(join(folder, "bin", name), "");
  symlinkSync("bin", join(folder, "link"));
  copyFileSync("workloads/targets/kine.yaml", join(folder, "bin", "store.yaml"));
  const text = "{ name: one, budget: 10m, mustFail: null, plans: [failover] }";
  const applies = async (known: string, target: string): Promise<boolean> => {
    writeFileSync(file, LEASE.replace("target: ts", `target: "${known}"`));
    const suite = await loadSuite("-", { registry: BUILT_IN, target: [target], known: [file] }, text);
    return knownOf(suite.known, { plan: "failover", target }).length > 0;
  };
  const target = `etcd=${folder}/bin/etcd`;
  assert.equal(await applies(`etcd=${relative(".", folder)}/link/./etcd`, target), true);
  assert.equal(await applies("etcd=bin/etcd", target), true);
  assert.equal(await applies("link/store.yaml", `${folder}/bin/store.yaml`), true);
  assert.equal(await applies(`etcd@git:${folder}/link/#main`, `etcd@git:${folder}/bin#main`), true);
  assert.equal(await applies(`etcd@git:${folder}/link#next`, `etcd@git:${folder}/bin#main`), false);
  assert.equal(await applies("etcd=bin/other", target), false);
  assert.equal(await applies(`${target}+failpoints`, target), false);
});
