/** Simulated stores for the capacity search. Their runs go through the real percentiles and thresholds. */

import { Histogram } from "../../../../src/base/histogram.ts";
import { Prng } from "../../../../src/base/prng.ts";
import { conclude } from "../../../../src/harness/bench/capacity/conclude.ts";
import { type CapacityOptions, prepareCapacity } from "../../../../src/harness/bench/capacity/prepare.ts";
import { searchAll } from "../../../../src/harness/bench/capacity/series.ts";
import type { StepRun } from "../../../../src/harness/bench/capacity/step.ts";
import { saturatedPhases } from "../../../../src/harness/load/saturation.ts";
import { summaryOf } from "../../../../src/harness/metrics/percentiles.ts";
import { Tally } from "../../../../src/harness/metrics/tally.ts";
import { evaluateRunThresholds, readThresholds } from "../../../../src/harness/metrics/thresholds.ts";
import type { CapacityResult, ResourceUse } from "../../../../src/harness/model/capacity.ts";
import { DEADLINE_REASON } from "../../../../src/harness/model/history.ts";
import { STANDARD_PERCENTILES } from "../../../../src/harness/model/metric.ts";
import { OPERATION_CLASSES } from "../../../../src/harness/model/operations.ts";
import { ABOUT_RUN, decideOutcome, type Evidence, interruptEvidence } from "../../../../src/harness/model/outcome.ts";
import type { Phase, Plan } from "../../../../src/harness/model/plan.ts";
import { requalified } from "../../../../src/harness/model/qualifiers.ts";
import type { Samples } from "../../../../src/harness/model/samples.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { thresholdEvidence } from "../../../../src/harness/run/evaluate/gate.ts";
import { FakeContext } from "../../run/series/series-context.ts";

/** How a store and the load generator behave in one step. */
export interface Behaviour {
  /** The p99 of the successful requests. Their latencies are exponentially distributed. */
  readonly p99Ms: number;
  /** The shares of requests that time out, and that fail at once. */
  readonly timeouts?: number;
  readonly errors?: number;
  readonly dropped?: number;
  /** The growth of the median latency, in seconds per second. */
  readonly backlog?: number;
  /** The load generator's scheduling delay and event loop utilization. */
  readonly delayMs?: number;
  readonly busy?: number;
  readonly resources?: Partial<ResourceUse>;
  readonly usableCores?: number;
  readonly roundTrips?: Samples["environment"]["roundTrips"];
  /** The results of the checks, other than passes. */
  readonly evidence?: readonly Evidence[];
}

export interface Situation {
  readonly plan: Plan;
  readonly target: string;
  readonly prng: Prng;
  readonly context: FakeContext;
}

export type Store = (rate: number, situation: Situation) => Behaviour;

export const PLAN = `
name: simulated
seed: 1
phases:
  - { name: steady, open: { ratePerSecond: 1000 }, duration: 15s, mix: { get-linearizable: 45, get-serializable: 45, put: 10 } }
`;

export const IDLE: ResourceUse = {
  memberCores: { n1: 0.2, n2: 0.1, n3: 0.1 },
  generatorCores: 0.2,
  proxyCores: 0.1,
  hostCores: 0.8,
  stolenCores: 0,
  walFsync: { member: "n1", meanNs: 0.5e6, p99BoundNs: 2e6 },
  backendCommit: { member: "n1", meanNs: 2e6, p99BoundNs: 4e6 },
};

/** At most this many requests of a step are simulated: enough for a p99. */
const SIMULATED_MAX = 1200;

/** An M/M/1 queue that serves `capacity` requests per second, with a p99 of 5 ms when idle and 50 ms at 90% load. */
export function queue(capacity: number): (rate: number) => Behaviour {
  return (rate) =>
    rate < capacity ? { p99Ms: 5 / (1 - rate / capacity) } : { p99Ms: 2000, backlog: rate / capacity - 1 };
}

export function optionsOf(
  plan: string,
  names: readonly string[],
  more: Partial<CapacityOptions> = {},
): CapacityOptions {
  const parsed = parsePlan(plan, "plan.yaml", () => 1, BUILT_IN);
  const targets = names.map((name) => ({ name, plan: parsed, registry: BUILT_IN, access: { tls: {} } }));
  return { targets, varied: {}, thresholds: [], ...more };
}

/** Runs a whole benchmark in logical time. */
export async function simulate(
  store: Store,
  { seed = 1, names = ["ts"], ...more }: Partial<CapacityOptions> & { seed?: number; names?: readonly string[] } = {},
): Promise<CapacityResult> {
  const [context, prng] = [new FakeContext(), new Prng(seed)];
  const prepared = prepareCapacity(optionsOf(PLAN, names, more));
  const searched = await searchAll(
    prepared,
    async ({ target }, plan) => {
      context.clockMs += plan.phases.reduce((sum, { durationMs }) => sum + durationMs, 3000);
      const { loop } = plan.phases.at(-1) as Phase;
      const rate = loop.kind === "open" ? loop.ratePerSecond : 0;
      return runOf(plan, rate, store(rate, { plan, target: target.name, prng, context }), context);
    },
    context,
  );
  return {
    command: "faultline bench capacity",
    plan: "simulated",
    phase: prepared.phase,
    thresholds: prepared.subjects[0]?.design.thresholds ?? [],
    leftOut: [],
    varied: prepared.varied,
    startedAt: "2026-01-01T00:00:00.000Z",
    tookMs: context.clockMs,
    ...conclude(searched, context.interruption.by),
  };
}

/** One step at `rate` requests per second. */
export function runOf(plan: Plan, rate: number, behaviour: Behaviour, { interruption }: FakeContext): StepRun {
  const samples = samplesOf(plan, rate, behaviour);
  const thresholds = evaluateRunThresholds(readThresholds(plan).thresholds, samples, { staleness: [] });
  const evidence = [
    ...thresholds.map(thresholdEvidence),
    ...(behaviour.evidence ?? []),
    ...interruptEvidence("run", interruption.by),
  ];
  const verdict = {
    outcome: decideOutcome(["run"], [PASS, ...evidence]),
    thresholds,
    interrupted: interruption.by !== null,
  };
  return { samples, verdict, resources: { ...IDLE, ...behaviour.resources } };
}

const PASS: Evidence = { ...ABOUT_RUN, kind: "pass", summary: "No member crashed" };

function samplesOf(plan: Plan, rate: number, behaviour: Behaviour): Samples {
  const { p99Ms, timeouts = 0, errors = 0, dropped = 0, backlog = 0, delayMs = 0.5, busy = 0.3 } = behaviour;
  const phase = plan.phases.at(-1) as Phase;
  const durationNs = phase.durationMs * 1e6;
  const count = Math.min(SIMULATED_MAX, Math.round((rate * phase.durationMs) / 1000));
  const [timedOut, failed] = [Math.round(count * timeouts), Math.round(count * errors)];
  const [tally, delay] = [new Tally(), new Histogram()];
  for (let i = 0, ok = count - timedOut - failed; i < count; i++) {
    const latencyNs = (p99Ms * 1e6 * Math.log(1 - (i + 0.5) / ok)) / Math.log(0.01);
    tally.add(i < ok ? "ok" : "failed", i >= count - timedOut ? DEADLINE_REASON : "", latencyNs);
    delay.record(delayMs * 1e6);
  }
  tally.completed = tally.ok / (1 + backlog);
  const requests = tally.summary((count / rate) * 1e9, STANDARD_PERCENTILES);
  const classes = OPERATION_CLASSES.flatMap((name) => (phase.mix[name] ? { class: name, ...requests } : []));
  const none = summaryOf(new Histogram());
  const cpu = { serverCpuMicrosPerOperation: null, clientCpuMicrosPerOperation: null };
  const total = { durationNs, classes, requests, watchDelivery: none, outagesNs: {}, ...cpu };
  const series = classes.flatMap((one) =>
    [0, 0.5, 1].map((part) => {
      const atNs = part * durationNs;
      return { atNs, class: one.class, ok: 1, failed: 0, unknown: 0, p50Ns: 1e6 + backlog * atNs, p99Ns: null };
    }),
  );
  const machine = {
    node: "v20",
    platform: "linux x64",
    cpu: "simulated",
    cores: 8,
    ...(behaviour.usableCores && { usableCores: behaviour.usableCores }),
    filesystem: "ext4",
    fsyncP99Ns: 1e6,
  };
  const saturated = saturatedPhases(plan.phases, [{ phase: phase.name, busy }]);
  return {
    run: `run-${plan.seed}`,
    command: `faultline run run-${plan.seed}`,
    startedAt: "2026-01-01T00:00:00.000Z",
    durationNs,
    environment: {
      ...machine,
      ...requalified({}, saturated),
      faultlineVersion: "0",
      target: "a simulated store",
      build: { version: "0.1.0", commit: "f09421d0123", dirty: false },
      proxy: "none",
      path: "direct",
      ...(behaviour.roundTrips && { roundTrips: behaviour.roundTrips }),
    },
    stretches: [{ ...total, name: "steady", phase: phase.name, loop: "open", faults: [], startNs: 0 }],
    total,
    capacity: [],
    windows: [],
    bucketNs: 250e6,
    series,
    distributions: [],
    outage: null,
    startLag: summaryOf(delay),
    unsent: dropped,
  };
}
