/** Tests the fault controller's scheduling, verification and healing, against real proxies and fake members. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { FAULT_KINDS } from "../../../src/harness/faults/catalogue.ts";
import { FaultController } from "../../../src/harness/faults/controller.ts";
import type { FaultResult } from "../../../src/harness/faults/injection.ts";
import { watchLeaders } from "../../../src/harness/faults/members/leaders.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import type { Phase, PlannedFault } from "../../../src/harness/model/plan.ts";
import { eventually } from "../../toxiproxy/support.ts";
import { type FakeCluster, fakeCluster } from "./support.ts";

const timeout = 30_000;

const PHASE: Phase = {
  name: "steady",
  loop: { kind: "open", ratePerSecond: 1, arrivals: "even" },
  durationMs: 7_200_000,
  mix: { put: 1 },
  measured: true,
};

interface Controlled extends FakeCluster {
  readonly controller: FaultController;
  /** Runs the faults with a load that finishes immediately. */
  readonly run: (planned: readonly PlannedFault[], signal: AbortSignal) => Promise<readonly FaultResult[]>;
  readonly events: RunEvent[];
  readonly toxics: () => Promise<boolean>;
}

async function control(t: TestContext, more: object = {}): Promise<Controlled> {
  const fake = await fakeCluster(t);
  const events: RunEvent[] = [];
  const nowNs = (): number => Math.round(performance.now() * 1e6);
  const controller = new FaultController({
    kinds: FAULT_KINDS,
    ...fake,
    seed: 5,
    nowNs,
    putLarge: () => false,
    acknowledgedWrites: () => 0,
    record: (event) => events.push(event),
    ...more,
  });
  const toxics = async (): Promise<boolean> =>
    (await fetch(`${fake.toxiproxy.url}/proxies`).then((answer) => answer.text())).includes('"timeout"');
  const run: Controlled["run"] = (planned, signal) => controller.runPhase(PHASE, planned, signal, async () => {});
  return { ...fake, controller, run, events, toxics };
}

const partition = (atMs: number, durationMs: number, name = "partition-leader"): PlannedFault => ({
  name,
  fault: { kind: "partition", isolate: "leader" },
  phase: "steady",
  atMs,
  durationMs,
});
const kinds = (events: readonly RunEvent[]): readonly string[] => events.map((event) => event.kind);

test("a fault is announced when it is near, and before its first step, also on demand", { timeout }, async (t) => {
  const calls: unknown[] = [];
  const onset = {
    faultIsNear: () => calls.push("near"),
    faultBegins: (atNs: number) => calls.push([atNs, events.length]),
  };
  const { run, events, controller } = await control(t, { onset });
  const { signal } = new AbortController();
  await run([partition(200, 10)], signal);
  const earlier = events.length;
  await (await controller.begin(partition(0, 10), signal)).end(AbortSignal.abort());
  const [first, second] = events.filter(({ kind }) => kind === "fault-injected").map(({ atNs }) => atNs);
  assert.deepEqual(calls, ["near", [first, 0], [second, earlier]]);
});

test("a fault is injected on schedule, verified, and healed after its duration", { timeout }, async (t) => {
  const { run, events, toxics } = await control(t);
  const results = await run([partition(5, 600)], new AbortController().signal);
  assert.deepEqual(results, [{ fault: "partition-leader", members: ["n2"], unverified: null, healed: true }]);
  assert.deepEqual(kinds(events), ["fault-injected", "fault-healed", "fault-measured"]);
  const [injected, healed] = events as [RunEvent, RunEvent];
  assert.ok(healed.sinceNs - injected.atNs >= 599e6);
  assert.ok(healed.sinceNs < healed.atNs);
  assert.equal(await toxics(), false);
});

test("a phase-long fault is injected before the load and healed after it, even if the load fails", {
  timeout,
}, async (t) => {
  const { controller, events, toxics } = await control(t);
  const { signal } = new AbortController();
  const whole = [partition(0, PHASE.durationMs)];
  const [result] = await controller.runPhase(PHASE, whole, signal, async () => {
    assert.equal(await toxics(), true);
    assert.deepEqual(kinds(events), ["fault-injected"]);
  });
  assert.deepEqual(result, { fault: "partition-leader", members: ["n2"], unverified: null, healed: true });
  assert.equal(await toxics(), false);
  const broken = controller.runPhase(PHASE, whole, signal, () => Promise.reject(new Error("no load")));
  await assert.rejects(broken, /no load/);
  assert.equal(await toxics(), false);
});

for (const [after, kind] of [
  ["snapshot", "snapshot-sent"],
  ["member-added", "member-added"],
])
  test(`${after} is awaited after the load only while another fault could cause it`, {
    timeout,
  }, async (t) => {
    const { controller, run, events } = await control(t);
    const { signal } = new AbortController();
    const waiting = { ...partition(0, 1, "waiting"), after };
    const running = run([{ ...partition(0, 3_600_000), until: "leader-change" }, waiting], signal);
    await eventually(() => kinds(events).includes("fault-injected"));
    controller.onEvent({ atNs: 1, kind, member: "n2" });
    await eventually(() => kinds(events).includes("fault-healed"));
    for (const term of [1, 2]) controller.onEvent({ atNs: 2, kind: "leader", member: "n1", term });
    assert.deepEqual((await running)[1]?.members, ["n2"]);
    const [alone] = await run([waiting], signal);
    assert.equal(alone?.unverified?.cause, "not-injected");
  });

test("the snapshot that follows a phase-long fault is awaited", { timeout }, async (t) => {
  const { controller, run, events } = await control(t);
  const waiting = { ...partition(0, 1, "waiting"), after: "snapshot" };
  const running = run([partition(0, PHASE.durationMs), waiting], new AbortController().signal);
  await eventually(() => kinds(events).includes("fault-measured"));
  controller.onEvent({ atNs: 1, kind: "snapshot-sent", member: "n2" });
  assert.deepEqual((await running)[1]?.members, ["n2"]);
});

test("a fault that a snapshot triggers during the load ends with it, although another goes on", {
  timeout,
}, async (t) => {
  const { controller, events } = await control(t);
  const abort = new AbortController();
  t.after(() => abort.abort());
  const planned = [partition(0, 3_600_000), { ...partition(0, 3_600_000, "triggered"), after: "snapshot" }];
  const has = (kind: string): boolean => events.some((event) => event.kind === kind && event.fault === "triggered");
  const running = controller.runPhase(PHASE, planned, abort.signal, async () => {
    controller.onEvent({ atNs: 1, kind: "snapshot-sent", member: "n2" });
    await eventually(() => has("fault-injected"));
  });
  await eventually(() => has("fault-healed"));
  abort.abort();
  await running;
});

test("an abort heals at once and keeps later faults from starting", { timeout }, async (t) => {
  const { run, events, toxics } = await control(t);
  const abort = new AbortController();
  const running = run([partition(0, 3_600_000), partition(3_600_000, 1, "later")], abort.signal);
  await eventually(() => kinds(events).includes("fault-injected"));
  assert.equal(await toxics(), true);
  abort.abort();
  const results = await running;
  assert.equal(await toxics(), false);
  assert.deepEqual(
    results.map(({ fault, members, healed }) => [fault, members, healed]),
    [
      ["partition-leader", ["n2"], true],
      ["later", [], true],
    ],
  );
  assert.deepEqual(kinds(events), ["fault-injected", "fault-healed"]);
});

test("a fault for the leader waits until there is one", { timeout }, async (t) => {
  const { run, claims, cluster } = await control(t);
  claims.leader = null;
  let polls = 0;
  cluster.leader = async () => {
    if (++polls === 2) claims.leader = { member: "n3", term: 4 };
    return claims.leader;
  };
  const [result] = await run([partition(0, 300)], new AbortController().signal);
  assert.deepEqual(result?.members, ["n3"]);
});

test("a fault that cannot be injected or verified is recorded as unproven", { timeout }, async (t) => {
  const { run, events, claims, toxiproxy, toxics } = await control(t);
  const { signal } = new AbortController();
  const stop = { ...partition(0, 1), fault: { kind: "stop", member: "leader" } };
  const [failed] = await run([stop], signal);
  assert.equal(failed?.unverified?.cause, "not-injected");
  assert.match(failed?.unverified?.reason ?? "", /not part of this cluster/);
  claims.leader = { member: "n1", term: 4 };
  const leaking = run([partition(0, 500)], signal);
  await eventually(toxics);
  await toxiproxy.reset();
  assert.match((await leaking)[0]?.unverified?.reason ?? "", /^\d+ bytes leaked from n1 to n2, /);
  const settings = {
    between: "members",
    member: null,
    direction: null,
    delayMs: 100,
    jitterMs: 0,
    kilobytesPerSecond: null,
  };
  const latency = { ...partition(0, 1, "slow"), fault: { kind: "latency", ...settings } };
  const [unmeasured] = await run([latency], signal);
  assert.equal(unmeasured?.unverified?.cause, "no-effect");
  assert.equal(kinds(events).filter((kind) => kind === "fault-unproven").length, 3);
});

test("a 1 ms partition is verified by earlier traffic and a probe", { timeout }, async (t) => {
  const { run, events } = await control(t);
  const [result] = await run([partition(0, 1)], new AbortController().signal);
  assert.equal(result?.unverified, null);
  const measured = events.find((event) => event.kind === "fault-measured");
  assert.ok(measured?.kind === "fault-measured");
  assert.ok(!measured.figures.some(({ name }) => name === "held back"), "the probe is not the store's traffic");
});

test("without traffic counters, a partition is verified by the proxy's configuration", { timeout }, async (t) => {
  const { run, toxiproxy, toxics } = await control(t);
  toxiproxy.traffic = async () => null;
  const { signal } = new AbortController();
  for (const as of ["drop", "reject"]) {
    const fault = { kind: "partition", isolate: "leader", as };
    assert.equal((await run([{ ...partition(0, 1), fault }], signal))[0]?.unverified, null);
  }
  const lifted = run([partition(0, 500)], signal);
  await eventually(toxics);
  await toxiproxy.reset();
  assert.match((await lifted)[0]?.unverified?.reason ?? "", /^peer-\S+ was no longer blocking traffic$/);
});

test("a fault's random choices depend on its name, not on the plan's other faults", { timeout }, async (t) => {
  const { run } = await control(t);
  const follower = (name: string): PlannedFault => ({
    name,
    fault: { kind: "pause", member: "follower" },
    phase: "steady",
    atMs: 0,
    durationMs: 1,
  });
  const names = ["a", "b", "c", "d", "e", "f"];
  const hits = async (planned: readonly string[]): Promise<ReadonlyMap<string, string>> => {
    const results = await run(planned.map(follower), new AbortController().signal);
    return new Map(results.map(({ fault, members }) => [fault, members.join()]));
  };
  const all = await hits(names);
  assert.deepEqual([...new Set(all.values())].sort(), ["n1", "n3"]);
  const some = names.filter((name) => name !== "b" && name !== "e");
  assert.deepEqual(await hits(some), new Map(some.map((name) => [name, all.get(name)])));
});

test("a failed undo step is retried", { timeout }, async (t) => {
  const { run, toxiproxy, toxics } = await control(t);
  const removeToxic = toxiproxy.removeToxic.bind(toxiproxy);
  let failures = 3;
  toxiproxy.removeToxic = async (proxy, toxic) => {
    if (failures-- > 0) throw new Error("out of reach");
    await removeToxic(proxy, toxic);
  };
  const [result] = await run([partition(0, 1)], new AbortController().signal);
  assert.equal(result?.healed, true);
  assert.equal(await toxics(), false);
});

test("a leader is recorded once per term, and a stale leader is ignored", { timeout }, async () => {
  const abort = new AbortController();
  const events: RunEvent[] = [];
  const answers = [
    null,
    { member: "n1", term: 2 },
    { member: "n1", term: 2 },
    { member: "n3", term: 5 },
    { member: "n1", term: 2 },
  ];
  let polls = 0;
  const leader = async () => {
    if (polls === answers.length) abort.abort();
    return answers[polls++] ?? null;
  };
  await watchLeaders({
    cluster: { leader },
    nowNs: () => 1,
    record: (event) => events.push(event),
    signal: abort.signal,
  });
  assert.deepEqual(events, [
    { atNs: 1, kind: "leader", member: "n1", term: 2 },
    { atNs: 1, kind: "leader", member: "n3", term: 5 },
  ]);
});

test("a fault heals when its condition holds, and is unproven if its duration ends first", { timeout }, async (t) => {
  const { controller, toxics } = await control(t);
  const planned: readonly PlannedFault[] = [
    { ...partition(0, PHASE.durationMs), until: "leader-change" },
    { ...partition(0, 1, "short"), until: "snapshot" },
  ];
  const results = controller.runPhase(PHASE, planned, t.signal, async () => {});
  await eventually(toxics);
  const elections = setInterval(() => controller.onEvent({ atNs: 1, kind: "leader", member: "n1", term: 2 }), 5);
  const ended = await results.finally(() => clearInterval(elections));
  assert.deepEqual(
    ended.map(({ unverified }) => unverified?.cause),
    [undefined, "no-effect"],
  );
  assert.equal(await toxics(), false);
});

test("a fault can wait for another fault to heal or for a leader change, and is unproven if its trigger never fires", {
  timeout,
}, async (t) => {
  const { controller, events } = await control(t);
  const after = (trigger: string, name: string): PlannedFault => ({ ...partition(0, 1, name), after: trigger });
  const planned = [
    partition(0, 1, "first"),
    after("first", "second"),
    after("leader-change", "third"),
    after("fifth", "x"),
  ];
  const leader = (term: number): void => controller.onEvent({ atNs: 1, kind: "leader", member: "n1", term });
  const healed = (): readonly string[] =>
    events.flatMap((event) => (event.kind === "fault-healed" ? [event.fault] : []));
  leader(1);
  const results = await controller.runPhase(PHASE, planned, new AbortController().signal, async () => {
    await eventually(() => healed().includes("first"));
    controller.onEvent({ atNs: 2, kind: "fault-healed", fault: "first" });
    await eventually(() => healed().includes("second"));
    assert.equal(healed().includes("third"), false, "the first leader is no change");
    leader(2);
    await eventually(() => healed().includes("third"));
  });
  assert.deepEqual(
    results.map(({ unverified }) => unverified),
    [null, null, null, { cause: "not-injected", reason: "the load ended before its trigger (after: fifth)" }],
  );
});

test("the end of a fault with `until: needs-snapshot` is awaited beyond the load", { timeout }, async (t) => {
  const { controller, run, events } = await control(t);
  // Without a quorum to append entries, it ends at once.
  const fault = { kind: "partition", isolate: ["n1", "n2"] };
  const cause: PlannedFault = { ...partition(0, 1, "cause"), fault, until: "needs-snapshot" };
  const running = run([cause, { ...partition(0, 1, "next"), after: "cause" }], new AbortController().signal);
  await eventually(() => kinds(events).includes("fault-healed"));
  controller.onEvent({ atNs: 1, kind: "fault-healed", fault: "cause" });
  assert.equal((await running)[1]?.unverified, null);
});

for (const [after, event, members] of [
  ["member-added", { kind: "member-added", member: "n3", isLearner: true }, ["n3"]],
  ["election", { kind: "election", member: "n1", term: 4 }, ["n1"]],
  ["snapshot", { kind: "snapshot-sent", member: "n2", to: "n3" }, ["n3"]],
  ["snapshot", { kind: "snapshot-sent", member: "n2" }, []],
  ["first", { kind: "fault-healed", fault: "first" }, ["n1"]],
] as const)
  test(`\`trigger\` after ${JSON.stringify(event)} selects ${members[0] ?? "no member"}`, { timeout }, async (t) => {
    const { controller, events } = await control(t);
    const aimed = { ...partition(0, 1, "aimed"), fault: { kind: "pause", member: "trigger" }, after };
    const [result] = await controller.runPhase(PHASE, [aimed], new AbortController().signal, async () => {
      controller.onEvent({ atNs: 0, kind: "fault-injected", fault: "first", members: ["n1"], description: "" });
      controller.onEvent({ atNs: 0, ...event });
      await eventually(() => events.length > 0);
    });
    assert.deepEqual(result?.members, members);
    assert.equal(result?.unverified?.cause === "not-injected", members.length === 0);
  });

test("an injection records its consequence, unless the clients may not be talking to voters", {
  timeout,
}, async (t) => {
  const { run, events, cluster } = await control(t);
  const consequenceOf = async (fault) => {
    await run([{ ...partition(0, 1), fault }], new AbortController().signal);
    return events.splice(0).find(({ kind }) => kind === "fault-injected").consequence;
  };
  const cut = { kind: "partition", isolate: "n2" };
  assert.deepEqual(await consequenceOf(cut), { members: ["n2"] });
  assert.deepEqual(await consequenceOf({ ...cut, isolate: ["n1", "n2"] }), { members: ["n3"] });
  assert.equal((await consequenceOf({ ...cut, isolate: "majority" })).members.length, 2);
  const oneWay = { effect: "cut", receivers: { n1: ["n2"], n3: ["n2"] } };
  assert.deepEqual(await consequenceOf({ ...cut, direction: "in" }), { demands: "floor", links: oneWay });
  const links = { effect: "unreliable", receivers: { ...oneWay.receivers, n2: ["n1", "n3"] } };
  for (const unsteady of [{ everyMs: 1000 }, { as: "truncate" }])
    assert.deepEqual(await consequenceOf({ ...cut, ...unsteady }), { demands: "floor", links });
  assert.deepEqual(await consequenceOf({ kind: "cut-clients", member: "n2", as: "reject" }), { clients: ["n2"] });
  Object.assign(cluster, { roles: new Map(["etcd", "proxy"].map((role) => [role, cluster])) });
  assert.equal(await consequenceOf(cut), undefined);
  assert.deepEqual(
    await consequenceOf({ kind: "nemesis", kinds: { "cut-clients": 1 }, faultDurationMs: 1, quietPeriodMs: 1000 }),
    {},
  );
});
