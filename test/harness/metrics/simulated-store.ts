/** A simulated store and its scenarios, whose true metrics are known by construction. No real time passes. */
import assert from "node:assert/strict";
import { capacityIn } from "../../../src/harness/bench/compare/samples.ts";
import { staleness, stalenessIn } from "../../../src/harness/checks/staleness.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import { healthyPeriodOf, largestRiseNs, latencyChanges } from "../../../src/harness/metrics/degradation.ts";
import { latenciesOf, latestRows } from "../../../src/harness/metrics/latest-latencies.ts";
import { metricOf, metricsOf } from "../../../src/harness/metrics/metrics.ts";
import { DELAY } from "../../../src/harness/model/consequence.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import { OPERATIONS } from "../../../src/harness/model/operations.ts";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { samplesOfRun } from "../../../src/harness/run/evaluate/samples.ts";
import { withMetrics } from "../../../src/harness/run/evaluate/with-metrics.ts";
import { CallScript } from "../apps/metrics/script.ts";
import { verdictOf } from "../reproduce/failures.ts";

export const MS = 1e6;
export const SECOND = 1e9;
const MEMBERS = ["n1", "n2", "n3"];
export const RATE = 300;
export const CUT = { startNs: 10 * SECOND, endNs: 15 * SECOND };
export const END_NS = 30 * SECOND;

/** The site east has n1 and n3, and west has n2. */
const PLAN_TEXT = `name: p
topology: { sites: [east, west], rtt: 2ms }
phases: [{ name: steady, open: { ratePerSecond: ${RATE} }, duration: 30s, mix: { put: 2, get-serializable: 1, range-serializable: 1 } }]
faults: [{ name: cut, partition: { isolate: { site: west } }, phase: steady, at: 10s, duration: 5s }]`;
export const PLAN = {
  ...parsePlan(PLAN_TEXT, "p", () => 1, BUILT_IN),
  apps: [{ name: "app", command: ["app"], count: 2, leads: {}, view: {} }],
} as unknown as Plan;

export interface Request {
  readonly index: number;
  readonly member: string;
  readonly dueNs: number;
}

export interface Scenario {
  /** Makes the run this many times as long, with as many requests. */
  readonly stretch?: number;
  /** When the store acknowledges a put, or null if it refuses it. Default: after 1 ms. */
  readonly serve?: (request: Request) => number | null;
  /** The error of a refused put. Default: one that is no timeout. */
  readonly error?: string;
  /** How late the load generator starts each put. */
  readonly lateNs?: number;
  /** How long after its acknowledgement a watcher gets the event of each put. Default: there is no watcher. */
  readonly watchLagNs?: number;
  /** A key that is read after each put of the key "written". During the cut, n2 serves its state from before it. */
  readonly reads?: string;
  /** Makes those reads ranges, which end before this key. */
  readonly rangeEnd?: string;
  readonly events?: readonly RunEvent[];
  /** Replaces or adds fields of the cut's injection. */
  readonly cut?: object;
  /** The members that the recovery probe covers. Default: all. */
  readonly probed?: readonly string[];
  /** The lease requests. Default: none. */
  readonly leases?: readonly object[];
  /** What the run observed besides its requests. */
  readonly load?: object;
  /** What is known of the host. Default: nothing. */
  readonly machine?: object;
  /** Replaces the plan's `resources`. */
  readonly resources?: object;
}

function isCut(atNs: number): boolean {
  return atNs >= CUT.startNs && atNs < CUT.endNs;
}

/** Sends evenly spaced puts to the members in turn. */
function historyOf({
  error = "no leader",
  serve = ({ dueNs }) => dueNs + MS,
  lateNs = 0,
  reads,
  rangeEnd,
  stretch = 1,
}: Scenario): Operations {
  const operations = new Operations();
  const { members, phases, keys } = operations.texts;
  const phase = phases.code("steady");
  let revision = 1;
  let westRevision = 1;
  for (let index = 0; index < (RATE * END_NS) / SECOND; index++) {
    const member = MEMBERS[index % MEMBERS.length] as string;
    const dueNs = Math.round((index * stretch * SECOND) / RATE);
    const put = operations.begin(
      0,
      members.code(member),
      phase,
      keys.code("written"),
      dueNs,
      dueNs + lateNs,
      OPERATIONS.put,
    );
    operations.value.set(put, put);
    const endNs = serve({ index, member, dueNs });
    if (endNs === null) operations.fail(put, dueNs + MS, "failed", error);
    else operations.complete(put, endNs, ++revision);
    if (!isCut(dueNs)) westRevision = revision;
    if (reads === undefined) continue;
    const readNs = dueNs + 2 * MS;
    const get = operations.begin(
      0,
      members.code(member),
      phase,
      keys.code(reads),
      readNs,
      readNs,
      OPERATIONS[rangeEnd === undefined ? "get-serializable" : "range-serializable"],
    );
    const served = member === "n2" ? westRevision : revision;
    operations.complete(get, readNs + MS, served);
    if (rangeEnd !== undefined) operations.setRange(get, keys.code(reads), keys.code(rangeEnd), 0, 0);
    if (reads === "written") operations.setResult(get, served, 2, served, served - 1);
  }
  return operations;
}

function watchEventsOf(operations: Operations, { watchLagNs }: Scenario): WatchEvents {
  const events = new WatchEvents(operations.texts);
  if (watchLagNs === undefined) return events;
  const { member, endNs, key, value, revision } = operations;
  for (let row = 0; row < operations.length; row++) {
    const event = { key: key.get(row), value: value.get(row), revision: revision.get(row), version: row + 1 };
    events.write(0, member.get(0), endNs.get(row) + watchLagNs, { kind: "put", ...event });
  }
  return events;
}

const simulated = new WeakMap<Scenario, ReturnType<typeof evaluate>>();

/** Tests that share a scenario share its result, and must not change it. */
export function simulate(scenario: Scenario) {
  if (!simulated.has(scenario)) simulated.set(scenario, evaluate(scenario));
  return simulated.get(scenario)!;
}

/** Evaluates the scenario with the code that evaluates a real run. */
function evaluate(scenario: Scenario) {
  const operations = historyOf(scenario);
  const endNs = END_NS * (scenario.stretch ?? 1);
  const watchEvents = watchEventsOf(operations, scenario);
  const healthy = healthyPeriodOf({ operations, watchEvents }, CUT.startNs, PLAN);
  assert.ok(healthy !== null);
  const changes = latencyChanges(latenciesOf(operations, latestRows(operations, CUT.endNs), [], endNs), healthy);
  const latency = { slowdowns: [], degradationNs: largestRiseNs(changes, healthy) };
  const events = [
    { atNs: 0, kind: "phase-started", phase: "steady" },
    { atNs: CUT.startNs, kind: "fault-injected", fault: "cut", members: ["n2"], description: "", ...scenario.cut },
    { atNs: CUT.endNs, kind: "fault-healed", fault: "cut" },
    { atNs: endNs, kind: "phase-ended", phase: "steady" },
    {
      atNs: endNs,
      kind: "recovery-probed",
      startNs: endNs,
      members: scenario.probed ?? MEMBERS,
      failures: [],
      latency,
    },
    ...(scenario.events ?? []),
  ].sort((a, b) => a.atNs - b.atNs);
  const recorder = { operations, watchEvents, leases: scenario.leases, account: { entries: [] } };
  const recorded = {
    plan: {
      ...PLAN,
      resources: scenario.resources ?? PLAN.resources,
      phases: [{ ...PLAN.phases[0], durationMs: endNs / MS }],
    },
    registry: BUILT_IN,
    subject: {
      plan: PLAN,
      cluster: { members: MEMBERS.map((name) => ({ name })) },
      machine: { ...scenario.machine },
    },
    load: {
      driver: { recorder },
      saturated: [],
      starvation: [],
      cpu: [],
      appRecords: [],
      measuredApps: [],
      ...scenario.load,
    },
    journal: { events, startedAt: new Date(0), nowNs: () => endNs },
  };
  const samples = samplesOfRun("r", recorded as unknown as Parameters<typeof samplesOfRun>[1]);
  const verdict = { staleness: [], stretchStaleness: stalenessIn(staleness(operations), [{ name: "cut", ...CUT }]) };
  const metrics = [...metricsOf(samples, verdict), metricOf("request.steady.capacity", capacityIn(samples), 1)];
  return { operations, events, samples, verdict, metrics: new Map(metrics.map((metric) => [metric.name, metric])) };
}

/** The result and the evidence of one threshold on the scenario, from its samples as they are stored. */
export function gated(scenario: Scenario, threshold: string, plan: Plan = PLAN) {
  const { events, samples } = simulate(scenario);
  const stored = JSON.parse(JSON.stringify(samples));
  const run = {
    plan: { ...plan, thresholds: [threshold] },
    members: MEMBERS,
    events,
    samples: stored,
    electionTimeoutMs: 1000,
  };
  const { thresholds, outcome } = withMetrics(verdictOf({}), run);
  const evidence = [...outcome.reasons, ...outcome.notes].find(({ source }) => source?.type === "threshold");
  return { ...thresholds[0], evidence };
}

/** One queue that serves 100 requests a second. */
export const FALLS_BEHIND: Scenario = { serve: ({ index }) => (index + 1) * 10 * MS };
export const FROZEN: Scenario = { serve: ({ dueNs }) => (isCut(dueNs) ? CUT.endNs : dueNs) + MS };
/** Latencies of 1 to 100 ms, each as often as the others. */
export const UNIFORM: Scenario = { serve: ({ index, dueNs }) => dueNs + ((index % 100) + 1) * MS };
/** Puts start 10 ms late, and end 11 to 110 ms after they were due. Their events take another 20 ms. */
export const WATCHED: Scenario = {
  serve: ({ index, dueNs }) => dueNs + ((index % 100) + 11) * MS,
  lateNs: 10 * MS,
  watchLagNs: 20 * MS,
};
export const SLOW_FOR_GOOD: Scenario = { serve: ({ dueNs }) => dueNs + (dueNs < CUT.startNs ? 50 : 450) * MS };

/** The member refuses requests during the cut, and for 2 s after it. */
export function refusing(refuser: string): Scenario {
  return {
    serve: ({ member, dueNs }) =>
      member === refuser && (isCut(dueNs) || isCut(dueNs - 2 * SECOND)) ? null : dueNs + MS,
  };
}

/** A delay lasts for the whole load. After the cut within it, n2 takes 2 s to serve, and 3 s to catch up. */
export const CUT_UNDER_DELAY: Scenario = {
  ...refusing("n2"),
  cut: { consequence: { members: ["n2"] } },
  events: [
    {
      atNs: 0,
      kind: "fault-injected",
      fault: "far",
      members: MEMBERS,
      description: "",
      onlyDelays: true,
      consequence: DELAY,
    },
    { atNs: 18 * SECOND, kind: "caught-up", members: ["n2"] },
    { atNs: END_NS - MS, kind: "fault-healed", fault: "far" },
  ],
};

/** n2 is cut off again from 1 s after the heal, for 4 s. It then takes another 2 s to serve, and 3 s to catch up. */
export const CUT_AGAIN: Scenario = {
  serve: ({ member, dueNs }) => (member === "n2" && dueNs >= CUT.startNs && dueNs < 22 * SECOND ? null : dueNs + MS),
  cut: { consequence: { members: ["n2"] } },
  events: [
    {
      atNs: 16 * SECOND,
      kind: "fault-injected",
      fault: "again",
      members: ["n2"],
      description: "",
      consequence: { members: ["n2"] },
    },
    { atNs: 20 * SECOND, kind: "fault-healed", fault: "again" },
    { atNs: 23 * SECOND, kind: "caught-up", members: ["n2"] },
  ],
};

/** Each member gets a put every 200 ms, and one of those to n2 fails. */
export const SPARSE: Scenario = { stretch: 20, serve: ({ index, dueNs }) => (index === 181 ? null : dueNs + MS) };

/** Each member uses a tenth of a core, and the largest grows from 100 MB by 1 MB a second. */
export const BUSY: Scenario = {
  load: {
    cpu: [0, 10, 15, 30].map((second) => ({
      atNs: second * SECOND,
      members: Object.fromEntries(MEMBERS.map((member) => [member, 7 + second / 10])),
      residentBytes: [50e6, (100 + second) * 1e6, 60e6],
      clientMicros: 0,
    })),
  },
};

/**
 * The load began with a warm-up of 10 s. Each member uses `coldCores` for the first 5 s after it, two tenths of a core
 * until it is warm, and then one tenth. Its database grows by 1 MB a second.
 */
export function warmingUp(coldCores: number): Scenario {
  const samples = Array.from({ length: END_NS / SECOND }, (_, second) => ({
    startNs: second * SECOND,
    endNs: (second + 1) * SECOND,
    cpuSeconds: second < 5 ? coldCores : second < 20 ? 0.2 : 0.1,
    residentBytes: 0,
    dbBytes: (second + 1) * 1e6,
  }));
  return {
    events: [{ atNs: -10 * SECOND, kind: "phase-started", phase: "warm-up" }],
    load: { server: { members: MEMBERS.map((member) => ({ member, process: samples, metrics: samples })) } },
  };
}

/** Nine terms begin during the cut, the last of which gets a leader after it. One more begins much later. */
export const CAMPAIGNS: Scenario = {
  events: [
    { atNs: 0, kind: "leader", member: "n1", term: 2 },
    { atNs: 11 * SECOND, kind: "election", member: "n2", term: 5 },
    { atNs: 12 * SECOND, kind: "leader", member: "n3", term: 3 },
    { atNs: 14 * SECOND, kind: "election", member: "n2", term: 11 },
    { atNs: 16 * SECOND, kind: "leader", member: "n1", term: 11 },
    { atNs: 29 * SECOND, kind: "election", member: "n3", term: 12 },
  ],
};

/** n2 leads until the heal, and n1 from 12 s on. After the heal, n2 takes 3 s to catch up. */
export const TWO_LEADERS: Scenario = {
  events: [{ atNs: 18 * SECOND, kind: "caught-up", members: MEMBERS }],
  load: {
    server: {
      members: MEMBERS.map((member) => ({
        member,
        process: [],
        metrics: Array.from({ length: END_NS / SECOND }, (_, second) => {
          const leads = member === "n1" ? second + 1 >= 12 : member === "n2" && second + 1 <= 15;
          return { startNs: second * SECOND, endNs: (second + 1) * SECOND, role: leads ? "leader" : "follower" };
        }),
      })),
    },
  },
};

/** Of two leases of 2 s, the abandoned one lives for 9 s, and the keepalives of the other fail until it is gone. */
export const LEASES: Scenario = {
  leases: [
    ["a", "grant", 9, 2],
    ["b", "grant", 9, 2],
    ["b", "keepalive", 10.5, null],
    ["b", "keepalive", 12, 0],
    ["a", "time-to-live", 18, 0],
  ].map(([lease, action, second, ttlSeconds]) => ({
    lease,
    action,
    member: "n2",
    startNs: second * SECOND,
    endNs: second * SECOND,
    outcome: ttlSeconds === null ? { kind: "failed", reason: "no leader" } : { kind: "ok", ttlSeconds },
  })),
};

/** The cut costs an instance its lock, and another one has it 3 s after the cut began. */
export const HANDOVER: Scenario = {
  load: {
    appRecords: [
      { app: "app", instance: "a", kind: "acquired", atNs: SECOND },
      { app: "app", instance: "a", kind: "released", atNs: 12 * SECOND },
      { app: "app", instance: "b", kind: "acquired", atNs: 13 * SECOND },
      { app: "app", kind: "ended", atNs: END_NS },
    ],
  },
};

/**
 * Two instances each make 50 calls a second, which take 1 to 10 ms. During the cut, those of the first are refused, its
 * view stands still, and it steps down when its lease of 2 s is overdue.
 */
export function calling(): Scenario {
  const script = new CallScript(PLAN.apps[0]);
  for (const instance of [0, 1])
    for (let i = 0; i < 1500; i++) {
      const isRefused = instance === 0 && isCut(i * 20 * MS);
      const error = i % 2 === 0 ? "timeout" : "unserved";
      script.call(i / 50, ((i % 10) + 1) / 1000, isRefused ? error : "answered", { instance });
    }
  const instances = new Map([
    ["app-n1", { lags: [CUT], isComplete: true }],
    ["app-n2", { lags: [], isComplete: true }],
  ]);
  const lease = { lease: "1", ttlMs: 2000 };
  const appRecords = [
    { kind: "tapped", atNs: 0 },
    { kind: "key-owned", key: "k", lease: "1", asked: true, atNs: SECOND },
    { kind: "acquired", atNs: SECOND },
    { kind: "released", atNs: 12 * SECOND },
    { kind: "lease-ended", ...lease, by: "owner", renewedNs: 9.5 * SECOND, earliestNs: 13 * SECOND, atNs: 13 * SECOND },
    { kind: "ended", atNs: END_NS },
  ].map((record) => ({ app: "app", instance: "app-n1", ...record }));
  return { load: { appRecords, measuredApps: [script.play(30, { changes: [CUT], instances })] } };
}

/** For ten minutes, each quantity of n2 grows by one unit a minute, and faultline's memory by two. */
export function leaking(): Scenario {
  const samplesAt = (perMinute: number) =>
    Array.from({ length: 600 }, (_, second) => {
      const units = 50 + (perMinute * second) / 60;
      const span = { startNs: second * SECOND, endNs: (second + 1) * SECOND };
      return {
        ...span,
        cpuSeconds: 0,
        residentBytes: units * 1e6,
        dbInUseBytes: units * 1e3,
        openFiles: units,
        watchers: units * 10,
      };
    });
  const members = MEMBERS.map((member) => {
    const samples = samplesAt(member === "n2" ? 1 : 0);
    return { member, process: samples, metrics: samples };
  });
  return {
    stretch: 20,
    serve: ({ member, dueNs }) => dueNs + MS + (member === "n2" ? Math.round((dueNs * MS) / (60 * SECOND)) : 0),
    load: { server: { members, harness: samplesAt(2) } },
  };
}

export const RESTORED: Scenario = {
  events: [
    {
      atNs: CUT.endNs,
      kind: "cluster-restored",
      revision: 9,
      lostWrites: 40,
      lostRevisions: 55,
      downtimeNs: 2 * SECOND,
    },
  ],
};
