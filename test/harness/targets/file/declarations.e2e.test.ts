/** Runs the commands on stores whose target files declare what they lack and promise. */

import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { capacityPlan } from "../../../../src/harness/bench/compare/load.ts";
import { findBuild, runAlone } from "../../../../src/harness/bench/compare/qualify.ts";
import type { Outcome } from "../../../../src/harness/model/outcome.ts";
import { loadPlanFile } from "../../../../src/harness/run/plan-file.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { type CommandResult, faultline } from "../../../support/faultline.ts";
import { nightlyTest } from "../../../support/nightly.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { FakeContext } from "../../run/series/series-context.ts";

const FOLDER = temporaryFolder();
const OUT = ["--out", join(FOLDER, "reports")];

const program = (path: string): readonly string[] => [process.execPath, fileURLToPath(new URL(path, import.meta.url))];
const FLAGS = [
  "--name={name}",
  "--data-dir={data}",
  "--listen-client-urls=http://{client}",
  "--advertise-client-urls=http://{client}",
  "--listen-peer-urls=http://{peer}",
];
const SERVER = [...program("../../../../src/etcd/main.js"), ...FLAGS, "--initial-advertise-peer-urls=http://{peer}"];
/** One etcd-ts behind a front that lacks HashKV. */
const BEHIND_FRONT = [
  { name: "backend", command: [...SERVER, "--initial-cluster={name}=http://{peer}"] },
  { name: "front", count: 1, command: [...program("front.js"), "{client.port}", "{link.backend}", "HashKV"] },
];

function write(name: string, content: object | string): string {
  const file = join(FOLDER, `${name}.yaml`);
  writeFileSync(file, typeof content === "string" ? content : JSON.stringify({ name, ...content }));
  return file;
}

function planOf(seconds: number, more: object = {}): string {
  const phases = [{ name: "a", open: { ratePerSecond: 60 }, duration: `${seconds}s`, mix: { put: 1 } }];
  return write("plan", { seed: 1, clients: { watchersPerMember: 0 }, phases, ...more });
}

test("a comparison's runs also leave out the default check for a store without HashKV", async () => {
  const { plan, registry } = await loadPlanFile(planOf(1, { target: write("plain", { roles: BEHIND_FRONT }) }), {
    trust: true,
  });
  const { progress, interruption } = new FakeContext();
  const options = { plan, registry, environment: process.env, reportsDir: FOLDER, progress, interruption };
  const build = await findBuild({ text: "plain", target: plan.target }, options);
  const run = await runAlone(join(FOLDER, "alone"), build, capacityPlan(plan, plan.phases[0], 1), () => {}, options);
  deepEqual(run.reasons, []);
});

const outcomeOf = ({ stdout }: CommandResult): Outcome => JSON.parse(stdout).verdict.outcome;

test("a store without HashKV passes without the default check, and conformance says what to declare", async () => {
  const plain = write("plain", { roles: BEHIND_FRONT });
  const run = await faultline("run", planOf(1), "--target", plain, ...OUT, "--json");
  equal(run.code, 0, run.stdout + run.stderr);
  const leftOut = outcomeOf(run).notes.find(({ waived }) => waived?.by === "default-check");
  equal(leftOut?.cause, "missing-call");
  match(leftOut.summary, /hashes.*HashKV/);
  const listed = await faultline("run", planOf(1, { checks: ["hashes"] }), "--target", plain, ...OUT, "--json");
  deepEqual([listed.code, outcomeOf(listed).reasons[0].cause], [3, "missing-call"]);

  const conformance = (target: string) =>
    faultline("conformance", "--target", target, "--only", "range.key,maintenance.hash-kv", ...OUT);
  const before = await conformance(plain);
  equal(before.code, 1, before.stdout + before.stderr);
  const [logs = ""] = /\S+-conformance\S*\/logs\b/.exec(before.stderr) ?? [];
  deepEqual(readdirSync(dirname(logs)).sort(), ["logs", "report.html"]);
  match(readdirSync(logs).join(" "), /backend-n1\.log/);
  const [pasted] = /^lacks: \[maintenance\.hash-kv\]\ndeviations: \[\]$/m.exec(before.stdout) ?? [];
  const declared = write("declared", `name: declared\nroles: ${JSON.stringify(BEHIND_FRONT)}\n${pasted}`);
  const afterwards = await conformance(declared);
  equal(afterwards.code, 0, before.stdout + afterwards.stdout);
  doesNotMatch(afterwards.stdout, /^lacks: /m);
});

test("a new side that lacks more is refused by a suite and by fixed", async () => {
  const old = write("old", { roles: BEHIND_FRONT });
  const changed = write("new", { name: "old", roles: BEHIND_FRONT, lacks: ["lock"] });
  const suite = write("suite", { budget: "1m", conformance: true, plans: [planOf(1)] });
  for (const words of [
    ["suite", suite, "--target", changed, "--against", old, "--list"],
    ["fixed", planOf(1), "--old", old, "--new", changed, ...OUT],
  ]) {
    const { code, stderr } = await faultline(...words);
    equal(code, 64, stderr);
    match(stderr, /\block\b/);
  }
  equal((await faultline("suite", suite, "--target", old, "--against", changed, "--list")).code, 0);
});

test("fixed warns of what another store gives up, and does not pass it if that is the rule that failed", async () => {
  const command = ["sh", "-c", 'echo BUG; exec "$@"', "sh", ...BEHIND_FRONT[0].command];
  const roles = [{ name: "server", count: 1, command }];
  const sides = ["--old", write("strict", { roles, failOnLog: ["^BUG"] }), "--new", write("lax", { roles })];
  const { code, stdout, stderr } = await faultline("fixed", planOf(1), ...sides, "--old-rate", "9/9", ...OUT);
  equal(code, 64, stdout + stderr);
  match(stderr, /warning: --new promises less/);
  match(stdout.replace(/\s+/g, " "), /gives up the pattern \^BUG of failOnLog, which may hide this failure/);
});

test("an outage fails a store that has promised to serve, and is said to be unchecked without a promise", async () => {
  const plan = planOf(9, { faults: [{ kill: { member: "n1" }, role: "backend", at: "500ms", duration: "8s" }] });
  const runWith = (availability: object, ...args: readonly string[]) =>
    faultline("run", plan, "--target", write("store", { roles: BEHIND_FRONT, availability }), ...OUT, ...args);
  const broken = await runWith({ recoveryTime: "1s", mayLose: { backend: "all" } }, "--json");
  equal(broken.code, 1, broken.stdout + broken.stderr);
  ok(
    outcomeOf(broken).reasons[0].outages.some(({ what }) => what === "put"),
    broken.stdout,
  );
  const silent = await runWith({});
  equal(silent.code, 0, silent.stdout + silent.stderr);
  match(silent.stdout.replace(/\s+/g, " "), /`availability\.mayLose`/);
});

test("a short delay of its clients excuses no outage of a store with a promise", async () => {
  const roles = [BEHIND_FRONT[0], { ...BEHIND_FRONT[1], environment: { OUTAGE: "40-100" } }];
  const store = write("store", { roles, availability: { mayLose: { front: 0 } } });
  const plan = planOf(2, { faults: [{ latency: { between: "clients", delay: "1ms" }, at: "0s", duration: "2s" }] });
  const { code, stdout, stderr } = await faultline("run", plan, "--target", store, ...OUT);
  equal(code, 1, stdout + stderr);
  match(stdout, /FAIL.*put/s);
});

/** Runs a suite's `failover` on a store that promises to do without its only backend within 30 s. */
async function failoverWith(entry: object, settings = {}) {
  const availability = { recoveryTime: "30s", mayLose: { backend: "all" } };
  const store = write("store", { roles: BEHIND_FRONT, availability });
  const set = { leases: null, locks: null, api: null, kubernetes: null, "faults.1": null, ...settings };
  const suite = write("gate", { budget: "10m", mustFail: null, plans: [{ plan: "failover", set, ...entry }] });
  const { code, stdout, stderr } = await faultline("suite", suite, "--target", store, "--seed", "1", ...OUT);
  return { code, output: (stdout + stderr).replace(/\s+/g, " ") };
}

test("a suite's failover that the entry has shortened passes, and warns that it has checked none", async () => {
  // The kill comes halfway, so that the checks have reads even if the backend is not back before the load ends.
  const { code, output } = await failoverWith({ duration: "2s" }, { "faults.0.at": "45s" });
  equal(code, 0, output);
  const [{ evidence }] = readSuiteHistory(OUT[1]).suiteRuns.at(-1).runs;
  const warning = evidence.find(({ subject, kind }) => subject === "failover" && kind === "warning");
  match(warning?.summary ?? output, /\b30s$/);
});

nightlyTest("a suite fails a store that promises a slow failover and has none", { timeout: 300_000 }, async () => {
  const { code, output } = await failoverWith({});
  equal(code, 1, output);
  match(output, /--set faults\.0\.duration=65s/);
});

test("a role's own probe finds the leader", async () => {
  const command = ["etcd", ...FLAGS, "--initial-advertise-peer-urls={peerUrl}", "--initial-cluster={peers}"];
  const roles = [{ name: "server", command, peerDialing: "socks5", leader: { metric: "etcd_server_is_leader" } }];
  const plan = planOf(2, { faults: [{ "cut-clients": { member: "leader" }, at: "500ms", duration: "500ms" }] });
  const run = await faultline("run", plan, "--target", write("probed", { roles }), ...OUT);
  equal(run.code, 0, run.stdout + run.stderr);
  match(run.stdout + run.stderr, /leader n\d|n\d \(leader\)/);
});
