/** Calibrates the pair report's noise estimate on simulated runs with autocorrelated latencies. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { busyHost } from "../../../../src/harness/metrics/indicative.ts";
import type { Metric } from "../../../../src/harness/model/metric.ts";
import { changesTable, noiseText } from "../../../../src/harness/report/pair/metrics.ts";
import { differenceOf, isTooBusyToCompare } from "../../../../src/harness/report/pair/noise.ts";
import type { PairedRun } from "../../../../src/harness/report/pair/runs.ts";
import { normal } from "../../metrics/trends/noise.ts";

const ENVIRONMENT = { proxy: "embedded toxiproxy 2" };

const BUCKETS = 80;
const BUCKET_NS = 250e6;

interface Shape {
  /** The put latency in each bucket, before noise. */
  readonly level?: (i: number) => number;
  /** The noise's deviation on the logarithmic scale, and its correlation between neighbouring buckets. */
  readonly deviation?: number;
  readonly correlation?: number;
  /** The failures among the 100 puts of each bucket. */
  readonly errors?: (i: number) => number;
  readonly lagNs?: number;
  readonly buckets?: number;
}

/** A run with one interval, and its value of each measure. */
function simulated(rng: Prng, shape: Shape): { run: PairedRun; metric: (measure: string) => Metric } {
  const { level = () => 1, deviation = 0.1, correlation = 0, errors = () => 0, lagNs = 1e6, buckets = BUCKETS } = shape;
  let noise = normal(rng);
  const latencies = Array.from({ length: buckets }, (_, i) => {
    noise = correlation * noise + Math.sqrt(1 - correlation ** 2) * normal(rng);
    return 5e6 * level(i) * Math.exp(deviation * noise);
  });
  const timeline = latencies.map((ns, i) => ({
    startNs: i * BUCKET_NS,
    endNs: (i + 1) * BUCKET_NS,
    classes: { put: { ok: 100 - errors(i), errors: errors(i), p50Ns: ns, p99Ns: 3 * ns } },
  }));
  const run = {
    samples: { environment: ENVIRONMENT, startLag: { p50Ns: lagNs / 4, p99Ns: lagNs } },
    intervals: [{ name: "steady", startNs: 0, endNs: buckets * BUCKET_NS }],
    timeline: { buckets: timeline },
    server: null,
  } as unknown as PairedRun;
  const median = latencies.toSorted((a, b) => a - b)[buckets >> 1] as number;
  const failed = latencies.reduce((sum, _, i) => sum + errors(i), 0);
  const metric = (measure: string): Metric => {
    const known = { name: `put.steady.${measure}`, samples: 100 * buckets, better: "lower" } as const;
    return measure === "errors"
      ? { ...known, value: failed / known.samples, unit: "share" }
      : { ...known, value: median, unit: "ns" };
  };
  return { run, metric };
}

/** The share of `count` simulated pairs in which the measure has each colour. */
function colours(a: Shape, b: Shape, measure = "p50", count = 1): Readonly<Record<string, number>> {
  const rng = new Prng(1);
  const kinds = Array.from({ length: count }, () => {
    const [x, y] = [simulated(rng, a), simulated(rng, b)];
    return differenceOf([x.run, y.run], x.metric(measure), y.metric(measure)).kind;
  });
  const share = (kind: string): number => kinds.filter((one) => one === kind).length / count;
  return { worse: share("worse"), better: share("better") };
}

const UNCOLOURED = { worse: 0, better: 0 };

test("runs of one build are nearly always uncoloured, even if their noise is large and lasts for seconds", () => {
  const shape = { deviation: 0.4, correlation: 0.9 };
  const { worse = 1, better = 1 } = colours(shape, shape, "p50", 300);
  assert.ok(worse + better <= 0.01, `${worse} and ${better}`);
});

test("a change well beyond the noise is nearly always coloured, also on a ramp", () => {
  const ramp = (i: number): number => 1 + i / 10;
  assert.ok((colours({}, { level: () => 1.3 }, "p50", 100)["worse"] ?? 0) >= 0.95);
  assert.ok((colours({ level: (i) => 1.3 * ramp(i) }, { level: ramp }, "p50", 100)["better"] ?? 0) >= 0.9);
  assert.deepEqual(colours({}, { errors: () => 5 }, "errors"), { worse: 1, better: 0 });
});

test("a change is uncoloured if it is small, if the host was that much busier, or if there is no estimate", () => {
  const exact = { deviation: 0 };
  const doubled = { ...exact, level: () => 2 };
  assert.deepEqual(colours(exact, doubled), { worse: 1, better: 0 });
  assert.deepEqual(colours(exact, { ...exact, level: () => 1.09 }), UNCOLOURED);
  assert.deepEqual(colours(exact, { ...doubled, lagNs: 6e6 }), UNCOLOURED);
  assert.deepEqual(colours(exact, { ...doubled, buckets: 3 }), UNCOLOURED);
  for (const measure of ["max", "p99.9", "outage", "cpu"])
    assert.deepEqual(colours(exact, doubled, measure), UNCOLOURED);
});

test("a difference that rests on a few requests is not rated, however well the batches agree", () => {
  const { run, metric } = simulated(new Prng(1), {});
  type Reading = readonly [value: number, samples: number];
  const isRated = (measure: string, a: Reading, b: Reading): boolean => {
    const metricOf = ([value, samples]: Reading): Metric => ({
      ...metric(measure),
      ...(measure === "throughput" && { unit: "per-second" }),
      value,
      samples,
    });
    return differenceOf([run, run], metricOf(a), metricOf(b)).kind !== "";
  };
  assert.equal(isRated("throughput", [0.9, 1], [0, 0]), false);
  assert.equal(isRated("throughput", [90, 100], [0, 0]), true);
  assert.equal(isRated("p50", [1e6, 100], [9e6, 20]), false);
  assert.equal(isRated("p50", [1e6, 100], [9e6, 100]), true);
  assert.equal(isRated("errors", [0, 100], [0.01, 100]), false);
  assert.equal(isRated("errors", [0, 1], [0.5, 100]), false);
  assert.equal(isRated("errors", [0, 20], [1, 20]), true);
});

/** The text of the summary of one measure. */
function summaryOf(a: Shape, b: Shape, measure: string): string {
  const rng = new Prng(1);
  const [x, y] = [simulated(rng, a), simulated(rng, b)];
  const [pair, both] = [[x.run, y.run] as const, [x.metric(measure), y.metric(measure)] as const];
  const cells = new Map([[measure, { both, difference: differenceOf(pair, ...both) }]]);
  const table = changesTable([{ what: "put", where: "steady", unlike: null, cells }], isTooBusyToCompare(pair));
  return table?.markup.replace(/(<.*?>|\s)+/g, " ") ?? "";
}

test("failures in part of a run are worse, also on a busy host, unless they are few or much like the other run's", () => {
  const outage = (buckets: number): Shape => ({ errors: (i) => (i < buckets ? 100 : 0) });
  assert.match(summaryOf({}, outage(44), "errors"), /B is worse in 1 .* put.steady.errors 0 % 55 %/);
  assert.match(summaryOf({ lagNs: 2e9 }, outage(2), "errors"), /not comparable.* B is worse in 1 /);
  assert.deepEqual(colours(outage(60), outage(20), "errors"), { worse: 0, better: 1 });
  assert.deepEqual(colours(outage(20), outage(30), "errors"), UNCOLOURED);
  assert.deepEqual(colours({ buckets: 3 }, { buckets: 3, errors: () => 2 }, "errors"), UNCOLOURED);
});

test("a large difference without a usable noise estimate is listed", () => {
  const listed = /1 metric differs by a factor of 2 or more.* put\.steady\./;
  assert.match(summaryOf({}, { level: () => 9 }, "max"), listed);
  assert.match(summaryOf({}, { level: (i) => (i < 50 ? 1000 : 1) }, "p50"), listed);
  assert.doesNotMatch(summaryOf({}, { level: () => 1.5 }, "max"), listed);
});

test("a busy host is measured at a percentile that both runs have, and can make them not comparable", () => {
  const lag = (p50Ns: number | null, p99Ns: number | null) =>
    ({ environment: ENVIRONMENT, startLag: { p50Ns, p99Ns } }) as PairedRun["samples"];
  assert.deepEqual(busyHost(lag(30e6, 200e6), lag(3e6, 40e6)), { ratio: 10, percentile: "p50", lagsNs: [30e6, 3e6] });
  assert.equal(busyHost(lag(30e6, 820e6), lag(30e6, null))?.ratio, 1);
  assert.equal(busyHost(lag(30e6, 820e6), lag(null, null)), null);
  assert.match(summaryOf({}, { lagNs: 20e6 }, "p50"), /^ The runs are not comparable: [^.]*\. The noise is/);
  assert.match(summaryOf({}, { lagNs: 3e6 }, "p50"), /^ None of 1 /);
});

test("a noise below a factor of 2 is shown with both of its bounds", () => {
  assert.equal(noiseText({ noise: 1.83 }), "-45 % to +83 %");
});
