/** Tests how plans and suites name target files: consent, paths, stored plans, and the faults that a role refuses. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { FileTarget } from "../../../../src/harness/model/plan.ts";
import { planText } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { type AccessOptions, accessOf } from "../../../../src/harness/run/launch/access.ts";
import { refuseImpossible } from "../../../../src/harness/run/launch/possible.ts";
import { loadPlanText, type PlanFileOptions } from "../../../../src/harness/run/plan-file.ts";
import { loadSuite } from "../../../../src/harness/suite/load.ts";
import { descriptionOf } from "../../../../src/harness/targets/file/kind.ts";
import { slowTest } from "../../../support/effort.ts";
import { temporaryFolder } from "../../../support/resources.ts";

const folder = temporaryFolder();
const STORE = 'name: store\nroles:\n  - { name: store, count: 1, command: [store, "{client}", secret] }\n';
const file = join(folder, "store.yaml");
writeFileSync(file, STORE);

const PHASES = "phases: [{ name: s, open: { ratePerSecond: 1 }, duration: 1s, mix: { update: 1 } }]";
const load = async (settings: string, options: PlanFileOptions = {}) =>
  (await loadPlanText(`name: p\n${PHASES}\n${settings}`, "p.yaml", folder, options)).plan;

test("a target file that only a plan names needs consent, and its path is relative to the plan", async () => {
  await assert.rejects(load("target: store.yaml"), {
    message: `p.yaml names the target file ${file}, whose commands run with your permissions; to allow it, add --target ${file} or --trust`,
  });
  for (const options of [{ trust: true }, { target: file }]) {
    const plan = await load("target: store.yaml", options);
    assert.deepEqual([(plan.target as FileTarget).source, plan.members], [file, 1]);
  }
  assert.deepEqual((await load("target: missing.yaml", { target: "ts" })).target, { kind: "ts" });
  assert.equal((await load("target: kine@0.17.7")).members, 1);
  await assert.rejects(load("target: other=store.yaml"), /is not a target/);
  await assert.rejects(load("", { target: "missing.yaml" }), /--target: missing.yaml: no such target file$/);
});

test("an upgrade to a target file needs consent too, and the same roles", async () => {
  const upgrade = (to: string): string => `faults: [{ upgrade: { to: ${to} }, phase: s }]`;
  await assert.rejects(load(upgrade("store.yaml"), { target: file }), /add --upgrade-to \S+store.yaml or --trust$/);
  const plan = await load(upgrade("store.yaml"), { target: file, trust: true });
  assert.equal(plan.faults[0]?.fault["to"], file);
  refuseImpossible({ plan, registry: BUILT_IN });
  const other = join(folder, "other.yaml");
  const cases = [
    [STORE.replace("{ name: store", "{ name: server"), /must have the same roles, not store and server$/],
    [STORE.replace("count: 1", "count: 2"), /the role store must have the same `count` in both files$/],
    [`${STORE}lacks: [txn.update]`, /uses what the target lacks: update/],
  ] as const;
  for (const [text, message] of cases) {
    writeFileSync(other, text);
    const refused = await load(upgrade("ts"), { target: file, upgradeTo: other });
    assert.throws(() => refuseImpossible({ plan: refused, registry: BUILT_IN }), { message });
  }
  const mixed = await load(upgrade("ts"), { target: file });
  assert.throws(() => refuseImpossible({ plan: mixed, registry: BUILT_IN }), /different data formats/);
});

test("a stored plan has no commands, needs consent again, and keeps its faults' roles", async () => {
  const plan = await load("faults: [{ pause: { member: n1 }, role: store, phase: s }]", { target: file });
  assert.equal(plan.faults[0]?.name, "pause-n1-store");
  for (const text of [JSON.stringify(plan), planText(plan, BUILT_IN)]) {
    assert.ok(!text.includes("secret"));
    await assert.rejects(loadPlanText(text, "plan", ".", {}), /or --trust$/);
    assert.deepEqual((await loadPlanText(text, "plan", ".", { trust: true })).plan, plan);
  }
});

slowTest("a target as plan.json has recorded it is found again by its source and version", async () => {
  const recorded =
    '{"kind":"target-file","source":"kine-postgres","version":"0.17.7","name":"kine-postgres","sha256":"fc3f1c08ad0d95092978d27e9d6e3974e12c90ce312f819e4359c62fee4a6ea5","traits":{"profile":"kubernetes","deviations":["no-key-version","revision-gaps","own-compaction"]},"roles":[{"name":"database","count":1,"hasApi":false,"hasLeader":false,"hasPeers":false,"links":[]},{"name":"kine","count":null,"hasApi":true,"hasLeader":false,"hasPeers":false,"links":["database"]}]}';
  const stored = JSON.parse(recorded) as FileTarget;
  const { plan } = await loadPlanText(
    JSON.stringify({ ...(await load("", { target: "kine" })), target: stored }),
    "plan.json",
    ".",
    {},
  );
  const { source, version, roles } = plan.target as FileTarget;
  // The shipped file has gained a promise since.
  const promised = stored.roles.map((role, index) => ({ ...role, mayLose: [0, "all-but-one"][index] }));
  assert.deepEqual([source, version, roles], [stored.source, stored.version, promised]);
});

test("a file that changed after the plan was loaded is not run", async () => {
  const edited = join(folder, "edited.yaml");
  writeFileSync(edited, STORE);
  const { target } = await load("", { target: edited });
  writeFileSync(edited, STORE.replace("secret", "other"));
  assert.throws(() => descriptionOf(target as FileTarget), /edited.yaml has changed since the plan was loaded$/);
});

test("a suite needs the same consent, because its runs get the target on their command line", async () => {
  const suite = join(folder, "suite.yaml");
  writeFileSync(join(folder, "p.yaml"), `name: p\n${PHASES}`);
  writeFileSync(suite, "name: s\nbudget: 10m\ntargets: [./store.yaml]\nmustFail: null\nplans: [p.yaml]");
  await assert.rejects(loadSuite(suite, { registry: BUILT_IN }), /names the target file .*store.yaml, .* add --trust$/);
  for (const options of [{ trust: true }, { target: [file] }])
    assert.deepEqual(
      (await loadSuite(suite, { registry: BUILT_IN, ...options })).entries.map(({ target }) => target),
      [file],
    );
});

test("a fault that a role cannot have is refused with the reason", async () => {
  const refusal = async (target: string, fault: string): Promise<string> => {
    try {
      const plan = await load(`faults: [{ ${fault}, phase: s }]`, { target });
      refuseImpossible({ plan, registry: BUILT_IN });
      return "possible";
    } catch (error) {
      return (error as Error).message;
    }
  };
  const cases: readonly (readonly [string, string, RegExp])[] = [
    ["kine", "pause: { member: n1 }", /^possible$/],
    ["kine", "nemesis: {}", /^possible$/],
    ["kine", "kill: { member: leader }", /^fault kill-leader: kine has no leader and no followers; select a member/],
    ["kine", "partition: { isolate: n1 }", /kine connects to no other process/],
    ["kine", "corrupt: { member: n1, file: wal, damage: truncate }", /does not work on a target file/],
    ["kine-postgres", "partition: { isolate: n1 }", /^possible$/],
    ["kine-postgres", "kill: { member: n2 }, role: database", /no member is named n2; the members are n1$/],
    ["kine-postgres", "kill: { member: n1 }, role: databse", /has no role databse .* did you mean database\?$/],
    ["kine-postgres", "kill: { member: n1 }, after: leader-change", /`after: leader-change` never happens/],
    ["grpc-proxy", "partition: { isolate: leader }, role: etcd", /^possible$/],
    ["grpc-proxy", "cut-link: { between: leader/follower }, role: etcd", /^possible$/],
    ["grpc-proxy", "cut-link: { between: leader/follower }", /members of proxy do not connect to each other/],
    ["grpc-proxy", "partition: { isolate: leader }", /proxy has no leader/],
    ["ts", "kill: { member: n1 }, role: database", /`role` needs a target file/],
  ];
  for (const [target, fault, expected] of cases) assert.match(await refusal(target, fault), expected);
});

test("faults reach a running cluster only if its file declares it disposable and the user confirms its name", async () => {
  const lab = join(folder, "lab.yaml");
  const access = async (declared: string, settings: string, options: AccessOptions) => {
    const members = ["1", "2", "3"].map((port) => `{ endpoint: "127.0.0.1:${port}" }`).join(", ");
    writeFileSync(lab, `name: lab\n${declared}\nmembers: [${members}]\ncommands: { stop: [a], start: [b] }`);
    const loaded = { plan: await load(settings, { target: lab, trust: true }), registry: BUILT_IN };
    const granted = accessOf(loaded, options);
    refuseImpossible(loaded);
    return granted;
  };
  const fault = (text: string): string => `faults: [{ ${text}, phase: s }]`;
  const [yes, confirmed, stop] = ["disposable: true", { disposable: "lab" }, fault("stop: { member: leader }")];
  assert.deepEqual(await access(yes, "", {}), { tls: {} });
  assert.deepEqual(await access(yes, stop, confirmed), { tls: {}, disposable: true });
  for (const settings of [
    stop,
    fault("compact: {}"),
    "kubernetes: { apiServers: 1, pageKeys: 9, listEvery: 1s, compactEvery: 1s, keysPerLease: 9 }",
  ]) {
    await assert.rejects(access(yes, settings, { yes: true }), /to confirm, add --disposable lab$/);
    await assert.rejects(access("", settings, { yes: true }), /does not declare it `disposable`$/);
    await assert.rejects(
      access("disposable: no", settings, confirmed),
      /requires a target file with `disposable: true`/,
    );
  }
  await assert.rejects(access(yes, stop, { disposable: "prod" }), /describes the cluster lab$/);
  await assert.rejects(access(yes, fault("kill: { member: n1 }"), confirmed), /has no `kill` command$/);
  await assert.rejects(
    access(yes, fault("power-loss: { member: n1 }"), confirmed),
    /needs a cluster that faultline launches/,
  );
});

test("--user needs a password", async () => {
  const loaded = { plan: await load("", { target: "endpoints=127.0.0.1:1" }), registry: BUILT_IN };
  assert.throws(() => accessOf(loaded, { user: "root" }, {}), {
    message: "--user: expected NAME:PASSWORD, or NAME with the password in ETCDCTL_PASSWORD",
  });
});
