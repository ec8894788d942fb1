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
  /** With a load that is over at once. */
  readonly run: (planned: readonly PlannedFault[], signal: AbortSignal) => Promise<readonly FaultResult[]>;
  readonly events: RunEvent[];
  readonly toxics: () => Promise<boolean>;
}

async function control(t: TestContext): Promise<Controlled> {
  const fake = await fakeCluster(t);
  const events: RunEvent[] = [];
  const nowNs = (): number => Math.round(performance.now() * 1e6);
  const controller = new FaultController({
    kinds: FAULT_KINDS,
    ...fake,
    seed: 5,
    nowNs,
    putLarge: () => false,
    newestChange: () => 0,
    record: (event) => events.push(event),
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

test("a fault comes at its time, is proven, lasts and heals", { timeout }, async (t) => {
  const { run, events, toxics } = await control(t);
  const results = await run([partition(5, 600)], new AbortController().signal);
  assert.deepEqual(results, [{ fault: "partition-leader", members: ["n2"], unproven: null, healed: true }]);
  assert.deepEqual(kinds(events), ["fault-injected", "fault-healed", "fault-measured"]);
  const [injected, healed] = events as [RunEvent, RunEvent];
  assert.ok(healed.atNs - injected.atNs >= 599e6);
  assert.equal(await toxics(), false);
});

test("a fault that lasts as long as its phase is there before the load and until it has ended, however that ends", {
  timeout,
}, async (t) => {
  const { controller, events, toxics } = await control(t);
  const { signal } = new AbortController();
  const whole = [partition(0, PHASE.durationMs)];
  const [result] = await controller.runPhase(PHASE, whole, signal, async () => {
    assert.equal(await toxics(), true);
    assert.deepEqual(kinds(events), ["fault-injected"]);
  });
  assert.deepEqual(result, { fault: "partition-leader", members: ["n2"], unproven: null, healed: true });
  assert.equal(await toxics(), false);
  const broken = controller.runPhase(PHASE, whole, signal, () => Promise.reject(new Error("no load")));
  await assert.rejects(broken, /no load/);
  assert.equal(await toxics(), false);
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
  let asked = 0;
  cluster.leader = async () => {
    if (++asked === 2) claims.leader = { member: "n3", term: 4 };
    return claims.leader;
  };
  const [result] = await run([partition(0, 300)], new AbortController().signal);
  assert.deepEqual(result?.members, ["n3"]);
});

test("a fault that fails or cannot be proven is recorded and told, never silent", { timeout }, async (t) => {
  const { run, events, claims, toxiproxy, toxics } = await control(t);
  const { signal } = new AbortController();
  const stop = { ...partition(0, 1), fault: { kind: "stop", member: "leader" } };
  const [failed] = await run([stop], signal);
  assert.match(failed?.unproven ?? "", /could not be injected: not part of this cluster/);
  claims.leader = { member: "n1", term: 4 };
  const leaking = run([partition(0, 500)], signal);
  await eventually(toxics);
  await toxiproxy.reset();
  assert.match((await leaking)[0]?.unproven ?? "", /^\d+ bytes passed from n1 to n2, /);
  const settings = { between: "members", of: null, way: null, delayMs: 100, jitterMs: 0, kilobytesPerSecond: null };
  const latency = { ...partition(0, 1, "slow"), fault: { kind: "latency", ...settings } };
  const [unmeasured] = await run([latency], signal);
  assert.notEqual(unmeasured?.unproven, null);
  assert.equal(kinds(events).filter((kind) => kind === "fault-unproven").length, 3);
});

test("a cut of a moment is proven by what the proxies held back", { timeout }, async (t) => {
  const { run, events } = await control(t);
  const [result] = await run([partition(0, 1)], new AbortController().signal);
  assert.equal(result?.unproven, null);
  const measured = events.find((event) => event.kind === "fault-measured");
  assert.ok(measured?.kind === "fault-measured");
  assert.ok(measured.figures.some(({ name, value }) => name === "held back" && value > 0));
});

test("a proxy that does not count says whether the cut still stood", { timeout }, async (t) => {
  const { run, toxiproxy, toxics } = await control(t);
  toxiproxy.traffic = async () => null;
  const { signal } = new AbortController();
  for (const as of ["silence", "refusal"]) {
    const fault = { kind: "partition", isolate: "leader", as };
    assert.equal((await run([{ ...partition(0, 1), fault }], signal))[0]?.unproven, null);
  }
  const lifted = run([partition(0, 500)], signal);
  await eventually(toxics);
  await toxiproxy.reset();
  assert.match((await lifted)[0]?.unproven ?? "", /^peer-\S+ no longer kept anything back$/);
});

test("a fault draws by its name: what else the plan has changes nothing for it", { timeout }, async (t) => {
  const { run } = await control(t);
  const follower = (name: string): PlannedFault => ({
    ...{ name, fault: { kind: "pause", member: "follower" }, phase: "steady", atMs: 0, durationMs: 1 },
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

test("a heal that fails is tried again", { timeout }, async (t) => {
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

test("leaders are recorded once a term, and an old leader's claim is no news", { timeout }, async () => {
  const abort = new AbortController();
  const events: RunEvent[] = [];
  const answers = [
    null,
    { member: "n1", term: 2 },
    { member: "n1", term: 2 },
    { member: "n3", term: 5 },
    { member: "n1", term: 2 },
  ];
  let asked = 0;
  const leader = async () => {
    if (asked === answers.length) abort.abort();
    return answers[asked++] ?? null;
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

test("a fault may wait for another to heal, or for another leader; one whose moment never comes is told", {
  timeout,
}, async (t) => {
  const { controller, events } = await control(t);
  const after = (moment: string, name: string): PlannedFault => ({ ...partition(0, 1, name), after: moment });
  const planned = [
    partition(0, 1, "first"),
    after("first", "second"),
    after("leader-change", "third"),
    after("fifth", "x"),
  ];
  const leader = (term: number): void => controller.happened({ atNs: 1, kind: "leader", member: "n1", term });
  const healed = (): readonly string[] =>
    events.flatMap((event) => (event.kind === "fault-healed" ? [event.fault] : []));
  leader(1);
  const results = await controller.runPhase(PHASE, planned, new AbortController().signal, async () => {
    await eventually(() => healed().includes("first"));
    controller.happened({ atNs: 2, kind: "fault-healed", fault: "first" });
    await eventually(() => healed().includes("second"));
    assert.equal(healed().includes("third"), false, "the first leader is no change");
    leader(2);
    await eventually(() => healed().includes("third"));
  });
  assert.deepEqual(
    results.map(({ unproven }) => unproven),
    [null, null, null, "the load ended before fifth came"],
  );
});
