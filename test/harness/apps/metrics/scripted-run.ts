/** Evaluates a script of calls as a run of 60 s with one fault does. */
import { deepEqual } from "node:assert/strict";
import { AppIntervals } from "../../../../src/harness/apps/metrics/intervals.ts";
import type { MeasuredViews } from "../../../../src/harness/apps/metrics/summary.ts";
import { runSoFar, summarizeApps } from "../../../../src/harness/apps/run/summaries.ts";
import { metricsOf } from "../../../../src/harness/metrics/metrics.ts";
import { evaluateRunThresholds, readThresholds } from "../../../../src/harness/metrics/thresholds.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { impactFacts } from "../../../../src/harness/report/text/impact/impacts.ts";
import { measuredText } from "../../../../src/harness/report/text/threshold.ts";
import { SAMPLES } from "../../../../src/harness/stored/formats/samples.ts";
import { simulate, UNIFORM } from "../../metrics/simulated-store.ts";
import { CallScript, ns } from "./script.ts";

export const VIEW = { prefix: "k/", put: "(?<key>k.*)" };
export const NO_STALENESS = { staleness: [] };

export function planOf(name: string, app: object = { view: VIEW }, fault: object = { pause: { member: "n2" } }) {
  const plan = {
    name: "p",
    apps: [{ name, command: ["a"], count: 2, ...app }],
    phases: [{ name: "steady", duration: "60s", open: { ratePerSecond: 300 }, mix: { put: 1 } }],
    faults: [{ name: "cut", ...fault, phase: "steady", at: "10s", duration: "20s" }],
  };
  return parsePlan(JSON.stringify(plan), "p.yaml", () => 1, BUILT_IN);
}

interface Options {
  readonly name?: string;
  /** Replaces fields of the events of the fault `cut`, which lasts from 10 s to 30 s of 60 s. */
  readonly injected?: object;
  /** Replaces its kind and settings in the plan. */
  readonly fault?: object;
  readonly healed?: object;
  readonly events?: readonly RunEvent[];
  readonly views?: MeasuredViews;
  readonly records?: readonly object[];
  /** Makes the instances the clients of a test. */
  readonly isOfTest?: true;
}

/** Evaluates the script as a run does, from samples that have been stored and read again. */
export function run(
  write: (script: CallScript) => unknown,
  { name = "w", views, records = [], ...changes }: Options = {},
) {
  const plan = { ...planOf(name, undefined, changes.fault), isOfTest: changes.isOfTest };
  const hit = { members: ["n2"], consequence: { members: ["n2"] } };
  const events = [
    { atNs: 0, kind: "phase-started", phase: "steady" },
    { atNs: 0, kind: "leader", member: "n1", term: 2 },
    { atNs: ns(10), kind: "fault-injected", fault: "cut", description: "", ...hit, ...changes.injected },
    { atNs: ns(30), kind: "fault-healed", fault: "cut", ...changes.healed },
    { atNs: ns(60), kind: "phase-ended", phase: "steady" },
    ...(changes.events ?? []),
  ].sort((a, b) => a.atNs - b.atNs);
  const facts = { plan, members: ["n1", "n2", "n3"], electionTimeoutMs: 1000 };
  const script = new CallScript(
    plan.apps[0],
    (durationNs) => {
      const known = events.filter(({ atNs }) => atNs <= durationNs);
      return new AppIntervals(runSoFar({ ...facts, events: known, durationNs }));
    },
    plan.isOfTest,
  );
  write(script);
  const measured = script.play(62, views);
  const applications = summarizeApps([measured], records, { ...facts, events, durationNs: ns(62) }, []);
  const store = simulate(UNIFORM).samples;
  const stretches = store.stretches.map((one) => (one.name === "cut" ? { ...one, durationNs: ns(20) } : one));
  const samples = SAMPLES.parse(JSON.parse(JSON.stringify({ ...store, ...HOST, stretches, applications })));
  const metrics = new Map(metricsOf(samples, NO_STALENESS).map((metric) => [metric.name, metric.value]));
  const decide = (text: string) => {
    const { thresholds, errors } = readThresholds({ ...plan, thresholds: [`${name}.${text}`] });
    deepEqual(errors, []);
    return evaluateRunThresholds(thresholds, samples, NO_STALENESS)[0];
  };
  return {
    samples,
    value: (metric: string) => metrics.get(`${name}.${metric}`),
    seconds: (metric: string) => Number(((metrics.get(`${name}.${metric}`) ?? Number.NaN) / 1e9).toFixed(2)),
    decide,
    threshold(text: string): string {
      const result = decide(text);
      return `${result.verdict}: ${measuredText(result)}`;
    },
    lines: () => impactFacts(samples).map((fact) => fact.join(": ")),
    symptoms: () =>
      applications[0].intervals.flatMap(({ name: where, instances }) =>
        instances.flatMap(({ instance, symptoms = [] }) => symptoms.map((one) => `${where} ${instance} ${one}`)),
      ),
  };
}

export const HOST = {
  run: "r",
  command: "c",
  unsent: 0,
  realTimeNs: 0,
  environment: { node: "", platform: "", cpu: "", cores: 1, filesystem: "", fsyncP99Ns: null },
};
Object.assign(HOST.environment, { faultlineVersion: "", target: "", proxy: "" });
