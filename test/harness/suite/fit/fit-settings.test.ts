/** `fitSettings`: which of an entry's settings each build gets. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { loadSuite } from "../../../../src/harness/suite/load.ts";
import { coverageWarnings } from "../../../../src/harness/suite/start/warnings.ts";
import { argumentsInRelease } from "../../../../src/harness/targets/go-etcd-flags.ts";
import { slowTest } from "../../../support/effort.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { fakeSuiteRunner } from "../fake-runner.ts";

const FOLDER = temporaryFolder();

const CATCH_UP = "flags.snapshot-catchup-entries";
const SET = `set: { clientTls: true, peerTls: true, flags.corrupt-check-time: 1s, ${CATCH_UP}: 9 }`;
const ALL = ["clientTls", "peerTls", "flags.corrupt-check-time", CATCH_UP];

function write(name: string, text: string): string {
  const file = join(FOLDER, name);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
  return file;
}

function suiteOf(keys: string, target: string, options: object = {}, fitSettings = true) {
  const text = `{ name: own, budget: 1h, mustFail: null, targets: [ts], fitSettings: ${fitSettings}, ${keys} }`;
  return loadSuite("-", { registry: BUILT_IN, target: [target], ...options }, text);
}

/** The settings that each entry reports as left out. */
async function leftOut(keys: string, target: string, options: object = {}) {
  const { entries } = await suiteOf(keys, target, options);
  return entries.map(({ changes = [], whyUnfit }) => {
    assert.equal(whyUnfit, undefined);
    return changes.filter(({ kind, becomes }) => kind === "setting" && !becomes).map(({ name }) => name);
  });
}

slowTest("a version, a target file or a runtime rules settings out", async () => {
  write("go-3.5/api/version/version.go", 'MinClusterVersion = "3.0.0"\nVersion = "3.5.13"');
  write("go-3.8/api/version/version.go", 'MinClusterVersion = "3.0.0"\nVersion = "3.8.0-alpha.0"');
  write("first/package.json", '{ "version": "0.1.0" }');
  write("later/package.json", '{ "version": "0.5.0" }');
  const plans = `plans: [{ plan: steady, ${SET} }]`;
  for (const [target, expected] of Object.entries({
    ts: [],
    "etcd@3.7.5": [],
    "etcd@3.5.14": [],
    "etcd@3.4.23": [CATCH_UP],
    [`etcd@git:${FOLDER}/go-3.5`]: [CATCH_UP],
    [`etcd@git:${FOLDER}/go-3.8`]: [],
    [`ts=${FOLDER}/first`]: ALL,
    [`ts=${FOLDER}/later`]: [],
    kine: ALL.slice(1),
    "endpoints=127.0.0.1:1": ALL,
  }))
    assert.deepEqual(await leftOut(plans, target), [expected], target);
  assert.deepEqual(await leftOut(plans, "ts", { runtime: "docker" }), [["peerTls"]]);
});

slowTest("the previous build counts in the entries that it runs", async () => {
  const keys = `upgrades: [{ plan: upgrade, ${SET} }],
    plans: [{ plan: faults, comparePrevious: true, ${SET} }, { plan: steady, ${SET} }]`;
  assert.deepEqual(await leftOut(keys, "etcd@3.6.5", { against: "etcd@3.5.13" }), [[CATCH_UP], [CATCH_UP], []]);
});

test("the entry runs without the setting, and its result says so", async (t) => {
  const suite = await suiteOf(`plans: [{ plan: steady, ${SET} }]`, "etcd@3.4.23");
  const { runs, outcome } = await fakeSuiteRunner(t).run(suite, () => ({}));
  assert.equal(outcome.status, "PASS");
  assert.match(runs[0].command, /--set flags.corrupt-check-time=1s --seed/);
  assert.match(outcome.notes.map(({ summary }) => summary).join("\n"), /left out the setting flags.snapshot-catchup/);
});

slowTest("settings that need each other go together, and never cost the entry its run", async () => {
  const plans = `plans: [{ plan: soak, duration: 10m,
    set: { peerTls: true, leases.count: 2, leases.ttl: 9s, leases.keepAliveEvery: 1s } }]`;
  assert.deepEqual(await leftOut(plans, "grpc-proxy"), [["peerTls"]]);
  assert.deepEqual(await leftOut(plans, "kine"), [["peerTls", "leases.count", "leases.ttl", "leases.keepAliveEvery"]]);
});

test("a target file may not rule out what the user's previous file for that store allows", async () => {
  const store = (more: string) => `{ name: s, roles: [{ name: s, command: [s, "{client}"], ${more} }] }`;
  const secure = write("secure.yaml", store('argumentsFor: { tls: ["{tls.cert}", "{tls.key}"] }'));
  const plain = write("plain.yaml", store(""));
  const plans = "plans: [{ plan: steady, comparePrevious: true, set: { clientTls: true } }]";
  await assert.rejects(suiteOf(plans, plain, { against: secure }), /promises less .* rules out clientTls=true/);
  assert.deepEqual(await leftOut(plans, secure, { against: plain }), [["clientTls"]]);
  assert.deepEqual(await leftOut(plans, plain, { against: plain }), [["clientTls"]]);
  const other = write("other.yaml", store("").replace("name: s", "name: kine"));
  for (const against of [secure, "kine", "ts"])
    assert.deepEqual(await leftOut(plans.replace("steady", "objects"), other, { against }), [["clientTls"]]);
});

test("a target file gets users only if the role that serves the clients checks their tokens", async () => {
  const store = (more: string) => `{ name: s, roles: [{ name: s, command: [s, "{client}"], ${more} }] }`;
  const withTokens = write("tokens.yaml", store('argumentsFor: { jwt: ["{jwt.key}", "{jwt.publicKey}"] }'));
  const plain = write("plain.yaml", store(""));
  const plans = "conformance: true, plans: [{ plan: steady, set: { clients.users: 1, clients.tokens: jwt } }]";
  assert.deepEqual(await leftOut(plans, withTokens), [[], []]);
  for (const target of [plain, "grpc-proxy"])
    assert.deepEqual(await leftOut(plans, target), [[], ["clients.users", "clients.tokens"]]);
  await assert.rejects(suiteOf(plans, plain, { against: withTokens }), /promises less/);
});

slowTest("only a release that is known to have the v2 API gets it", async () => {
  const plans = "plans: [{ plan: locks, set: { v2: {}, flags.enable-v2: true } }]";
  assert.deepEqual(await leftOut(plans, "etcd@3.5.21"), [[]]);
  for (const target of ["etcd@3.6.0", `etcd@git:${FOLDER}`])
    assert.deepEqual(await leftOut(plans, target), [["v2", "flags.enable-v2"]]);
});

slowTest("a target file gets no bug plan with flags or users", async () => {
  const { entries } = await suiteOf("plans: [steady], bugs: [etcd-17780, etcd-permissions, etcd-18667]", "grpc-proxy");
  assert.deepEqual(
    entries.map(({ name }) => name),
    ["steady", "bugs/etcd-18667"],
  );
});

slowTest("the suite pull-request has enough entries for a single kine", async () => {
  const suite = await loadSuite("pull-request", { registry: BUILT_IN, target: ["kine"] });
  assert.deepEqual(coverageWarnings(suite), []);
  assert.deepEqual(
    suite.entries.filter(({ whyUnfit }) => whyUnfit).map(({ name }) => name),
    ["operations", "durability"],
  );
});

slowTest("a typo stays an error, and a suite without fitSettings keeps every setting", async () => {
  await assert.rejects(suiteOf("plans: [{ plan: steady, set: { peerTsl: true } }]", "kine"), /peerTsl/);
  const { entries } = await suiteOf(`plans: [{ plan: steady, ${SET} }]`, "etcd@3.4.23", {}, false);
  assert.equal(entries[0].set.length, ALL.length);
});

slowTest("a release before 3.6 gets its own names of the flags", () => {
  const gates = "--feature-gates=InitialCorruptCheck=true,CompactHashCheck=false";
  assert.deepEqual(argumentsInRelease("3.6.0", gates), [gates]);
  assert.deepEqual(argumentsInRelease("3.5.5", gates), [
    "--experimental-initial-corrupt-check=true",
    "--experimental-compact-hash-check-enabled=false",
  ]);
  assert.equal(argumentsInRelease("3.5.4", gates), null);
  assert.deepEqual(argumentsInRelease("3.4.23", "--snapshot-count=9"), ["--snapshot-count=9"]);
});
