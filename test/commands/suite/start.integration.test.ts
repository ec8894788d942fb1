/** What a suite says before its first run. */
import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { test } from "node:test";
import { warningsAtStart } from "../../../src/commands/suite/start.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { loadSuite } from "../../../src/harness/suite/load.ts";
import { missingTargets, suiteWarnings } from "../../../src/harness/suite/start/warnings.ts";
import { temporaryDirectory } from "../../harness/cluster/support.ts";
import { NO_DOWNLOADS } from "../../support/no-downloads.ts";

const UNATTENDED = { environment: {}, isInPods: false, isInteractive: false };
const INTERACTIVE = { ...UNATTENDED, isInteractive: true };

function suiteWith(keys: object) {
  const text = JSON.stringify({ name: "ours", budget: "5m", mustFail: null, plans: ["trial"], ...keys });
  return loadSuite("-", { registry: BUILT_IN, trust: true }, text);
}

test("a missing target comes first, and stops a suite only at a terminal", async () => {
  const suite = await suiteWith({ targets: ["ts", "etcd=./mistyped"], thresholds: ["request.run.p99.99 < 1s"] });
  const warnings = await warningsAtStart(suite, UNATTENDED);
  assert.equal(warnings.length, 3);
  assert.match(warnings[0], /\betcd=\S*mistyped\b/);
  assert.match(warnings[2], /^trial: request\.run\.p99\.99 < 1s .*INCONCLUSIVE/);
  await assert.rejects(warningsAtStart(suite, INTERACTIVE), { exitCode: 69, message: /mistyped/ });
  assert.equal((await warningsAtStart(suite, { ...INTERACTIVE, isInPods: true })).length, 1);
});

test("a missing reference build stops nothing", async () => {
  const warnings = await warningsAtStart(await suiteWith({ reference: "etcd=./mistyped" }), INTERACTIVE);
  assert.match(warnings.join("\n"), /^.*\breference\b.*mistyped.*$/);
});

test("a release is missing unless Go can build it, and no program of the file is run to find out", async (t) => {
  const folder = temporaryDirectory(t);
  const environment = { ...NO_DOWNLOADS, PATH: folder, HOME: folder, XDG_CACHE_HOME: folder };
  const targets = ["etcd@3.7.3", "kine", "grpc-proxy", "etcd=~/go", `ts=${folder}/absent`];
  const suite = await suiteWith({ targets, plans: ["objects"] });
  const missing = async () =>
    (await missingTargets(suite, environment)).map(({ text }) =>
      text.split(" ").find((word) => targets.includes(word)),
    );
  assert.deepEqual(await missing(), targets);
  writeFileSync(join(folder, "go"), `#!/bin/sh\n: > ${folder}/ran\n`, { mode: 0o755 });
  assert.deepEqual(await missing(), targets.slice(-1));
  assert.equal(existsSync(join(folder, "ran")), false);
});

test("a plan that only the second target refuses is named", async () => {
  const plans = [{ plan: "quickstart", set: { peerTls: true } }];
  const suite = await suiteWith({ targets: ["ts", "grpc-proxy"], plans });
  assert.match(suiteWarnings(suite).join("\n"), /^quickstart: .*grpc-proxy: peerTls .*$/);
});

test("the shipped suites have no warning until their budget is too short, and then name one that fits", async () => {
  for (const name of ["nightly", "pull-request"])
    assert.deepEqual(suiteWarnings(await loadSuite(name, { registry: BUILT_IN })), []);
  const release = await loadSuite("release", { registry: BUILT_IN, against: "ts" });
  assert.deepEqual(suiteWarnings(release), []);
  const [warning] = suiteWarnings({ ...release, budgetMs: 28 * 60_000 });
  const [, minutes] = /compare steady.* --budget (\d+)m$/.exec(warning);
  assert.deepEqual(suiteWarnings({ ...release, budgetMs: minutes * 60_000 }), []);
});

test("a user who is not root learns which entries need it, on the builds that they run on", async (t) => {
  t.mock.method(process, "getuid", () => 1001);
  /** The entries that each warning about root lists. */
  const refused = async (keys: object) =>
    (await warningsAtStart(await suiteWith(keys), UNATTENDED)).flatMap(
      (text) => /\broot\b[^:]*: ([^:`]*)$/.exec(text)?.[1] ?? [],
    );
  const slow = [
    {
      plan: "steady",
      set: { faults: [{ disk: { member: "n1", is: "slow" }, phase: "steady", at: "1s", duration: "1s" }] },
    },
  ];
  assert.deepEqual(await refused({ plans: slow }), []);
  assert.deepEqual(await refused({ plans: slow, targets: ["ts", "etcd"] }), ["steady"]);
  const derived = { against: "ts", compare: ["power"], hunts: [{ plan: "power", name: "hunt", budget: "1m" }] };
  assert.deepEqual(await refused({ ...derived, bugs: ["etcd-14370", "etcd-15619"] }), ["bugs/etcd-14370"]);
  const targets = [resolve("test/system/private-network/advertising.yaml")];
  assert.deepEqual(await refused({ ...derived, targets, conformance: true, plans: ["steady", "safety"] }), [
    "safety, compare power, hunt",
  ]);
});
