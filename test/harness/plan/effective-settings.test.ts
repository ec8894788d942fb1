/** A setting counts wherever etcd would read it, in a run and when its folder is checked again. */
import assert from "node:assert/strict";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { effectiveSettings } from "../../../src/harness/plan/effective-settings.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { checkSettingsOf } from "../../../src/harness/run/evaluate/check-settings.ts";
import { launchedSettings } from "../../../src/harness/run/launch/extra-targets.ts";
import { readPlan, writePlan } from "../../../src/harness/stored/run-files.ts";
import { etcdFlags } from "../../../src/harness/targets/command-line.ts";
import { temporaryDirectory } from "../cluster/support.ts";

const PHASES = [{ name: "p", open: { ratePerSecond: 1 }, duration: "5s", mix: { put: 1 } }];
const RETENTION = "ETCD_AUTO_COMPACTION_RETENTION";
const DEFAULTS = effectiveSettings({});

function planOf(fields: object) {
  return parsePlan(JSON.stringify({ name: "p", phases: PHASES, ...fields }), "p", () => 1, BUILT_IN);
}

function checkSettings(plan) {
  return checkSettingsOf(plan, BUILT_IN, { events: [], durationNs: 0, starvation: [] });
}

function role(args: readonly string[], more = {}) {
  return { name: "store", command: ["etcd", "--listen-client-urls={client}", ...args], ...more };
}

/** The plan of a run on a target file with these roles, as `check` reads it once that file is gone. */
function storedPlan(t, roles, fields = {}) {
  const folder = temporaryDirectory(t);
  const target = join(folder, "target.yaml");
  writeFileSync(target, JSON.stringify({ name: "own", roles }));
  writePlan(folder, planOf({ target, ...fields }));
  rmSync(target);
  assert.doesNotMatch(readFileSync(join(folder, "plan.json"), "utf8"), /hunter2/);
  return readPlan(folder);
}

test("auto-compaction excuses compacted revisions by flag or by variable, unless its retention is zero", () => {
  const excuses = (value) =>
    [{ flags: { "auto-compaction-retention": value } }, { env: { [RETENTION]: value } }].map(
      (fields) => checkSettings(planOf(fields)).hasUnrecordedCompactions,
    );
  for (const value of ["1s", 10, "0.5h"]) assert.deepEqual(excuses(value), [true, true], `${value}`);
  for (const value of [0, "0h0m", ""]) assert.deepEqual(excuses(value), [false, false], `${value}`);
});

test("every setting has a variable, in Go's syntax", () => {
  const env = {
    ETCD_ELECTION_TIMEOUT: "3_000",
    ETCD_BACKEND_BATCH_INTERVAL: "2s",
    ETCD_QUOTA_BACKEND_BYTES: "0x1000",
    ETCD_MAX_REQUEST_BYTES: 2000,
    ETCD_MAX_TXN_OPS: "010",
    ETCD_MAX_TXN_READ_BYTES: 3000,
    ETCD_MAX_CLIENT_CONNECTIONS: 7,
    ETCD_ENABLE_GRPC_GATEWAY: "F",
    ETCD_CLIENT_RATE_LIMIT: 5,
    ETCD_MAX_LEARNERS: "2",
    ETCD_ENABLE_V2: 1,
    ETCD_MAX_CLIENT_QUEUE_BYTES: 1024,
  };
  assert.deepEqual(effectiveSettings(planOf({ env, v2: {} })), {
    electionTimeoutMs: 3000,
    batchIntervalMs: 2000,
    quota: 4096,
    maxRequestBytes: 2000,
    maxTxnOps: 8,
    maxTxnReadBytes: 3000,
    maxClientConnections: 7,
    isGatewayDisabled: true,
    mayAutoCompact: false,
    hasRateLimit: true,
    hasUnknownLimits: false,
    hasMemoryBudget: true,
    servesV2: true,
    logsOnlyProblems: false,
    learnersMax: 2,
    isTimingAssumed: false,
    mayCompactSlowly: false,
  });
  assert.deepEqual(effectiveSettings({ env: { ETCD_QUOTA_BACKEND_BYTES: "", ETCD_CLIENT_RATE_LIMIT: 0 } }), DEFAULTS);
});

test("a request may have 1.5 MiB by default", () => {
  assert.equal(DEFAULTS.maxRequestBytes, 1_572_864);
});

test("a fault's flag overrides the plan's", () => {
  const plan = planOf({ flags: { "quota-backend-bytes": 1e9 }, faults: [{ quota: { megabytes: 8 }, phase: "p" }] });
  assert.equal(launchedSettings(plan, BUILT_IN).quota, 8 * 1024 ** 2);
});

test("a timeout that a variable sets is not also passed as a flag, which etcd would refuse", () => {
  const member = { initialCluster: new Map(), extraFlags: [], environment: { ETCD_ELECTION_TIMEOUT: "3000" } };
  assert.ok(!etcdFlags(member).includes("--election-timeout"));
  assert.ok(etcdFlags(member).includes("--heartbeat-interval"));
});

test("a target file's settings are stored without its other arguments, and the plan overrides them", (t) => {
  const timeout = (own, fields?) => checkSettings(storedPlan(t, [own], fields)).liveness.electionTimeoutMs;
  const byFlag = role(["--election-timeout=2000", "-election-timeout", "3000", "--password=hunter2"]);
  const byVariable = role([], { environment: { ETCD_ELECTION_TIMEOUT: "4000", PASSWORD: "hunter2" } });
  assert.equal(timeout(byFlag), 3000);
  assert.equal(timeout(byFlag, { flags: { "election-timeout": 500 } }), 500);
  assert.equal(timeout(byFlag, { env: { ETCD_ELECTION_TIMEOUT: 500 } }), 3000);
  assert.equal(timeout(byVariable), 4000);
  assert.equal(timeout(byVariable, { env: { ETCD_ELECTION_TIMEOUT: 500 } }), 500);
  assert.equal(timeout(byVariable, { env: { ETCD_ELECTION_TIMEOUT: "" } }), 1000);
});

test("the settings of an inline script count, and its comments do not", (t) => {
  const script = `${RETENTION}=1 exec etcd {client} --election-timeout '2000' # --enable-v2`;
  const plan = storedPlan(t, [{ name: "store", command: ["sh", "-c", script] }]);
  assert.deepEqual(effectiveSettings(plan), {
    ...DEFAULTS,
    electionTimeoutMs: 2000,
    mayAutoCompact: true,
    learnersMax: undefined,
  });
});

test("the store behind a proxy counts, and a database behind the store does not", (t) => {
  const front = role(["{link.store}"], { name: "front" });
  const compacts = (ready) =>
    effectiveSettings(storedPlan(t, [role(["--auto-compaction-retention=1"], { ready }), front])).mayAutoCompact;
  assert.deepEqual(["range", "tcp"].map(compacts), [true, false]);
});

test("a configuration file disables the role's flags, and may turn on auto-compaction", (t) => {
  const own = role(["--config-file", "{data}/etcd.yaml", "--election-timeout=3000"]);
  assert.deepEqual(effectiveSettings(storedPlan(t, [own])), {
    ...DEFAULTS,
    mayAutoCompact: true,
    mayCompactSlowly: true,
    hasUnknownLimits: true,
    learnersMax: undefined,
  });
});

test("a plan can state what a configuration file sets", (t) => {
  const fields = { flags: { "election-timeout": 5000, "enable-v2": true }, env: { ETCD_QUOTA_BACKEND_BYTES: 8e9 } };
  const plan = storedPlan(t, [role(["--config-file", "{data}/etcd.yaml"])], fields);
  const { electionTimeoutMs, servesV2, quota } = effectiveSettings(plan);
  assert.deepEqual([electionTimeoutMs, servesV2, quota], [5000, true, 8e9]);
});

test("a target file's election timeout yields to a flag only if faultline launches the members", () => {
  const launched = { roles: [{ hasApi: true }], availability: { electionTimeoutMs: 7500 } };
  const running = { ...launched, endpoints: [] };
  const flags = { "election-timeout": 2000 };
  assert.equal(effectiveSettings({ target: launched }).electionTimeoutMs, 7500);
  assert.equal(effectiveSettings({ target: launched, flags }).electionTimeoutMs, 2000);
  assert.equal(effectiveSettings({ target: running, flags }).electionTimeoutMs, 7500);
  assert.equal(effectiveSettings({ target: running }).isTimingAssumed, false);
  assert.equal(effectiveSettings({ target: { ...running, availability: {} } }).isTimingAssumed, true);
});

test("a compaction may be slow if the plan or a fault sets its pace", () => {
  assert.ok(effectiveSettings({ flags: { "experimental-compaction-sleep-interval": "1s" } }).mayCompactSlowly);
  assert.ok(effectiveSettings({}, { "--compaction-batch-limit?": 10 }).mayCompactSlowly);
});

test("a store logs only its problems at a quiet level, unless it logs to a file", (t) => {
  const isQuiet = (...args: string[]) => effectiveSettings(storedPlan(t, [role(args)])).logsOnlyProblems;
  assert.equal(isQuiet("--log-level=error"), true);
  assert.equal(isQuiet("--log-level", "warn", "--log-outputs=etcd.log,stderr"), true);
  assert.equal(isQuiet("--log-level=error", "--log-outputs=etcd.log"), false);
  assert.equal(isQuiet("--log-level=info"), false);
});
