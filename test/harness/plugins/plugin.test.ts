/** A plugin is validated when it is added, and its bugs never turn into a pass or a hang. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { runChecks } from "../../../src/harness/checks/run-checks.ts";
import type { FaultContext, FaultKind } from "../../../src/harness/faults/fault.ts";
import { Recorder } from "../../../src/harness/history/recorder.ts";
import { readHeader, readRecord } from "../../../src/harness/history/records.ts";
import type { WorkloadContext, WorkloadKind } from "../../../src/harness/load/kind.ts";
import { lockName } from "../../../src/harness/load/kinds/locks/contenders.ts";
import { workloadPrefix } from "../../../src/harness/load/workloads.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { whyNotOnRoles } from "../../../src/harness/plan/roles.ts";
import { PLUGIN_TIMEOUT_MS } from "../../../src/harness/plugins/guard.ts";
import { withPlugin } from "../../../src/harness/plugins/plugin.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { loadPlan } from "../../../src/index.ts";

const settings = z.strictObject({});
const FAULT = { name: "mine", description: "Mine.", settings, inject: async () => ({ members: [], description: "" }) };
const WORKLOAD = { name: "mine", description: "Mine.", settings, open: async () => ({ during: async () => {} }) };
const CHECK = { name: "mine", description: "Mine.", label: "Mine", check: () => ({ checked: 1, findings: [] }) };
const add = (plugin: unknown) => withPlugin(BUILT_IN, plugin, "p.mjs");
const never = (): Promise<never> => new Promise(() => undefined);

test("a plugin of the wrong shape is refused in one line that names the place", () => {
  for (const [plugin, message] of [
    [undefined, /^plugin p\.mjs: expected a default export with some of .*faults/],
    [{}, /expected a default export/],
    [{ fault: [FAULT] }, /"fault"/],
    [{ faults: FAULT }, /: faults: /],
    [{ faults: [{ ...FAULT, inject: undefined }] }, /faults\.0\.inject: expected a function$/],
    [{ faults: [{ ...FAULT, settings: {} }] }, /faults\.0\.settings: expected an object schema/],
    [{ workloads: [{ ...WORKLOAD, settings: z.string() }] }, /workloads\.0\.settings: expected an object schema/],
    [{ checks: [{ ...CHECK, name: "<b>" }] }, /checks\.0\.name: expected lower-case/],
    [{ checks: [{ ...CHECK, name: "x-ray" }] }, /checks\.0\.name: .* start with "x-" are reserved$/],
  ] as const)
    assert.throws(() => add(plugin), { name: "PlanError", message });
});

test("a plugin cannot replace a built-in kind or a key of the plan, or use a name twice", () => {
  const taken = [
    ...["partition", "nemesis", "phase", "at"].map((name) => ({ faults: [{ ...FAULT, name }] })),
    ...["leases", "phases", "plugins", "seed"].map((name) => ({ workloads: [{ ...WORKLOAD, name }] })),
    ...["linearizable", "liveness", "run", "crash"].map((name) => ({ checks: [{ ...CHECK, name }] })),
    { targets: [{ name: "etcd", description: "Mine.", resolve: () => ({ command: ["true"] }) }] },
    { checks: [CHECK, CHECK] },
  ];
  for (const plugin of taken) assert.throws(() => add(plugin), /the name is already in use; rename it/);
});

test("a nemesis may name a plugin's fault, and a hook that throws is the plugin's error", () => {
  const phases = [{ name: "a", open: { ratePerSecond: 1 }, duration: "1s", mix: { put: 1 } }];
  const parse = (fault: object, plugin: object) =>
    parsePlan(JSON.stringify({ name: "p", phases, faults: [{ ...fault, phase: "a" }] }), "p", () => 1, add(plugin));
  assert.deepEqual(parse({ nemesis: { kinds: { mine: 1 } } }, { faults: [FAULT] }).faults[0]?.fault["kinds"], {
    mine: 1,
  });
  const minMembers = () => assert.fail("typo");
  assert.throws(() => parse({ mine: {} }, { faults: [{ ...FAULT, minMembers }] }), {
    name: "PlanError",
    message: "fault mine: minMembers failed: typo",
  });
});

const PLAN = { name: "p", phases: [{ name: "a", open: { ratePerSecond: 1 }, duration: "1s", mix: { put: 1 } }] };

test("a whyNotApplicable that returns false is an error, and does not disable the check", async () => {
  const load = (reason: unknown) =>
    loadPlan(PLAN, { plugins: [{ checks: [{ ...CHECK, whyNotApplicable: () => reason as null }] }] });
  await assert.rejects(load(false), {
    name: "PlanError",
    message: "check mine: whyNotApplicable failed: expected a reason or null, got false",
  });
  assert.ok((await load(undefined)).plan.checks.includes("mine"));
});

test("a settings schema that throws, or a URL in place of a path, is a usage error", async () => {
  const workloads = [{ ...WORKLOAD, settings: settings.refine(() => assert.fail("typo")) }];
  await assert.rejects(loadPlan({ ...PLAN, mine: {} }, { plugins: [{ workloads }] }), {
    name: "PlanError",
    message: "plan: a plugin failed while the plan was validated: typo",
  });
  await assert.rejects(loadPlan(PLAN, { plugins: [new URL("file:///p.mjs") as never] }), /expected a path, not a URL/);
});

test("a check that modifies the list of entries does not hide them from the next check", () => {
  const header = readHeader({ type: "history", initialRevision: 1 });
  const custom = [{ type: "custom", name: "lost", startNs: 1, endNs: 2, data: null } as const];
  const records = { header, operations: [], watchEvents: [], watchers: [], leases: [], events: [], custom };
  const check = (history: typeof records) => ({ checked: 1, findings: history.custom.pop() ? [{ text: "lost" }] : [] });
  const { checks: kinds } = add({ checks: ["a", "b"].map((name) => ({ ...CHECK, name, check })) });
  const { checks } = runChecks(records, {
    kinds,
    checks: ["a", "b"],
    windows: [],
    interruptedBy: null,
    nowMs: () => 0,
  });
  assert.deepEqual(
    checks.map(({ verdict }) => verdict),
    ["invalid", "invalid"],
  );
});

test("a workload that never yields to the event loop is stopped, and one that yields is not", async () => {
  const reasonsOf = async (step: (turn: number) => Promise<unknown>) => {
    const reasons: string[] = [];
    const context = { nowNs: () => 0, onEvent: ({ reason }: { reason: string }) => reasons.push(reason) };
    const ended = new AbortController();
    const during = async (_phase: number, signal: AbortSignal) => {
      for (let turn = 1; !signal.aborted; turn++) {
        await step(turn);
        if (turn === 250_000) ended.abort();
      }
    };
    const kind = add({ workloads: [{ ...WORKLOAD, open: async () => ({ during }) }] }).workloads.at(-1) as WorkloadKind;
    await (await kind.open({}, context as unknown as WorkloadContext)).during?.(0, ended.signal);
    return reasons;
  };
  assert.match((await reasonsOf(async () => {})).join(), /^workload mine failed: during blocked the event loop/);
  assert.deepEqual(await reasonsOf(async (turn) => turn % 10_000 === 0 && (await new Promise(setImmediate))), []);
});

test("a workload may have any one of its methods, but not none", async () => {
  const open = (opened: unknown) => {
    const kind = add({ workloads: [{ ...WORKLOAD, open: async () => opened }] }).workloads.at(-1) as WorkloadKind;
    return kind.open({}, {} as WorkloadContext);
  };
  let closed = 0;
  const workload = await open({ close: () => closed++ });
  await workload.during?.(0, AbortSignal.abort());
  await workload.finish?.();
  workload.close?.();
  assert.equal(closed, 1);
  for (const opened of [undefined, { durring: () => undefined }])
    await assert.rejects(
      open(opened),
      /open must return an object with at least one of during, finish, cleanUp, close$/,
    );
});

test("a check passes only with a well-formed result that checked something", () => {
  const header = readHeader({ type: "history", initialRevision: 1 });
  const records = { header, operations: [], watchEvents: [], watchers: [], leases: [], events: [] };
  const result = (check: () => unknown) => {
    const { checks: kinds } = add({ checks: [{ ...CHECK, check }] });
    const [found] = runChecks(records, {
      kinds,
      checks: ["mine"],
      windows: [],
      interruptedBy: null,
      nowMs: () => 0,
    }).checks;
    return found;
  };
  assert.deepEqual([result(CHECK.check)?.verdict, result(CHECK.check)?.label], ["valid", "Mine"]);
  const many = result(() => ({ checked: 0, findings: Array.from({ length: 30 }, () => ({ text: "lost" })) }));
  assert.deepEqual([many?.verdict, many?.findings.length, many?.findingsTotal], ["invalid", 20, 30]);
  for (const check of [
    () => ({ checked: 0, findings: [] }),
    () => ({ checked: Number.NaN, findings: [] }),
    () => ({ checked: 1 }),
    () => ({ verdict: "valid" }),
    () => ({ verdict: "valid", summary: "", findings: [{ text: "lost" }], findingsTotal: 1 }),
    () => true,
    () => undefined,
    async () => CHECK.check(),
    () => Promise.reject(new Error("late")),
    () => assert.fail("typo"),
  ])
    assert.equal(result(check)?.verdict, "unknown", String(check));
});

test("a fault that returns the wrong value, or whose verification does, is rejected", async () => {
  const inject = (returned: unknown) =>
    (add({ faults: [{ ...FAULT, inject: async () => returned }] }).faults.at(-2) as FaultKind).inject(
      {},
      {} as FaultContext,
    );
  await assert.rejects(inject(undefined), /inject returned an invalid value/);
  const active = await inject({ members: ["n1"], description: "d", verify: async () => false });
  await assert.rejects(
    async () => await active.verify?.(new AbortController().signal),
    /verify returned an invalid value/,
  );
});

test("a workload that ignores the end of its phase times out, counted from that end", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const reasons: string[] = [];
  const context = { nowNs: () => 0, onEvent: ({ reason }: { reason: string }) => reasons.push(reason) };
  const kind = add({ workloads: [{ ...WORKLOAD, open: async () => ({ during: never }) }] }).workloads.at(
    -1,
  ) as WorkloadKind;
  const workload = await kind.open({}, context as unknown as WorkloadContext);
  const ended = new AbortController();
  const during = workload.during?.(0, ended.signal);
  t.mock.timers.tick(10 * PLUGIN_TIMEOUT_MS);
  await new Promise(setImmediate);
  assert.equal(reasons.length, 0);
  ended.abort();
  t.mock.timers.tick(PLUGIN_TIMEOUT_MS);
  await during;
  assert.deepEqual(reasons, ["workload mine failed: during timed out after 60s"]);
});

test("a workload's prefix never overlaps the plan's keys", () => {
  for (const prefix of ["faultline/", "m", "~", "~mine/", "_"]) {
    const own = workloadPrefix("mine", prefix);
    assert.ok(!own.startsWith(prefix) && !prefix.startsWith(own), own);
  }
});

test("custom entries are copied, read back from the history's format, and limited", () => {
  const recorder = new Recorder({ members: [], clients: [], watchers: [], phases: [], keyText: String });
  const data = { seen: [1], skipped: undefined };
  assert.ok(recorder.custom("read", data, 1, 2));
  data.seen.push(2);
  const expected = { type: "custom", name: "read", startNs: 1, endNs: 2, data: { seen: [1] } };
  assert.deepEqual([...recorder.records()], [expected]);
  assert.deepEqual(readRecord(JSON.parse(JSON.stringify(expected))), expected);
  assert.throws(() => recorder.custom("read", 1n, 1, 2), TypeError);
  assert.throws(() => recorder.custom("read", "x".repeat(65_536), 1, 2), /larger than 64 KiB/);
  assert.throws(() => recorder.custom("read", 1, 3, 2), /its start/);
  const large = "x".repeat(65_000);
  let accepted = 0;
  while (accepted < 3000 && recorder.custom("a", large, 1, 2)) accepted++;
  assert.equal(accepted, Math.floor((128 * 2 ** 20) / 65_003));
});

test("only one plugin can have a name", () => {
  const plugin = { faults: [FAULT] };
  assert.throws(() => withPlugin(add(plugin), plugin, "q.mjs"), /the name is already in use; rename it/);
});

test("a plugin's fault declares what it needs, as a built-in one does", () => {
  for (const fault of [{ admin: {}, role: "database" }, { "cut-link": { between: "n1/n2" } }]) {
    const text = JSON.stringify({ ...PLAN, target: "kine-postgres", faults: [{ ...fault, phase: "a" }] });
    const reason = whyNotOnRoles(
      parsePlan(text, "p", () => 1, BUILT_IN),
      BUILT_IN.faults,
    );
    assert.match(reason ?? "", /does not serve etcd's API|do not connect to each other/);
  }
  const reasonOf = (declared: object): string | null => {
    const registry = add({ faults: [{ ...FAULT, name: "mine", settings: z.strictObject({}), ...declared }] });
    const plan = { ...PLAN, target: "kine-postgres", faults: [{ mine: {}, role: "database", phase: "a" }] };
    return whyNotOnRoles(
      parsePlan(JSON.stringify(plan), "p", () => 1, registry),
      registry.faults,
    );
  };
  assert.equal(reasonOf({}), null);
  assert.match(reasonOf({ clusterNeeds: ["leader"] }) ?? "", /database has no leader$/);
  assert.match(reasonOf({ refuseRole: () => "not here" }) ?? "", /not here$/);
  assert.throws(() => reasonOf({ clusterNeeds: ["leaders"] }), /faults\.0\.clusterNeeds\.0: /);
  assert.throws(() => reasonOf({ refuseRole: () => false }), /expected a reason or null/);
});

test("the keys of workloads and locks stay under the prefix on which an external cluster's user has rights", () => {
  assert.equal(workloadPrefix("mine", "team/run-1/", "team/"), "team/~mine/run-1/");
  assert.equal(lockName("team/run-1/", 0, "team/"), "team/locks/run-1/0");
});
