/** Generates realistic suite histories for the dashboard's tests. */
import { Prng } from "../../../../src/base/prng.ts";
import type { SuiteEntry, SuiteMetric, SuiteRun } from "../../../../src/harness/model/suite-run.ts";
import { normal } from "../../metrics/trends/noise.ts";

const PLANS = [
  "steady",
  "read-heavy",
  "writes",
  "quickstart",
  "large-values",
  "watch-fan-out",
  "bugs/etcd-15247",
  "connection-storm",
  "ranges",
  "leases",
];
const TARGETS = ["ts", "etcd@3.7.3", "etcd@3.6.5"];
const DAY_MS = 86_400_000;

export interface Shape {
  readonly length: number;
  readonly plans: number;
  readonly metrics: number;
  readonly seed: number;
  /** Probability that a run fails with an unknown failure. */
  readonly failures: number;
}

/**
 * A daily history in which `ts` has a weekly release and its puts get 20% slower 12 days before the end, the host is
 * 12% slower for a while and is replaced halfway, one target has a known bug, and one plan has failed for the last 3
 * days.
 */
export function generatedHistory({ length, plans, metrics, seed, failures }: Shape): readonly SuiteRun[] {
  const rng = new Prng(seed);
  const first = Date.UTC(2026, 11, 18, 2) - (length - 1) * DAY_MS;
  return Array.from({ length }, (_, i): SuiteRun => {
    const ago = length - 1 - i;
    const startedAt = new Date(first + i * DAY_MS).toISOString();
    const id = `${startedAt.slice(0, 10).replaceAll("-", "")}-020000-nightly`;
    const slowHost = ago >= 30 && ago < 45 ? 1.12 : 1;
    const runs = PLANS.slice(0, plans).flatMap((plan) =>
      TARGETS.map((target): SuiteEntry => {
        const isKnown = plan === "bugs/etcd-15247" && target === "etcd@3.7.3";
        const isNew = plan === "writes" && target === "ts" && ago < 3;
        const failed = isNew || (!isKnown && rng.float() < failures);
        const version =
          target === "ts" ? `etcd-ts 3.7.${Math.floor(i / 7)} (node v20.19.0)` : `etcd ${target.slice(5)} (go1.26.8)`;
        const runSeed = rng.below(2 ** 31);
        const clock = `02${String(rng.below(60)).padStart(2, "0")}${String(rng.below(60)).padStart(2, "0")}`;
        const name = plan.replace(/^.*\//, "");
        return {
          plan,
          target,
          version,
          seed: runSeed,
          outcome: isKnown ? "known" : failed ? "failed" : "passed",
          exitCode: isKnown || failed ? 2 : 0,
          headline: isKnown
            ? "etcd lost 12 leases that it had acknowledged as kept alive (known, issue 15247)"
            : failed
              ? "2 acknowledged writes were lost: n2 acknowledged put writes/017 at revision 4,212, but no member has it"
              : "All checks passed: linearizable, serializable, watch, converged",
          command: `faultline run ${plan} --target ${target} --seed ${runSeed}`,
          report: `${id}/${id.slice(0, 8)}-${clock}-${name}-${runSeed}/report.html`,
          broken: isKnown ? ["lease"] : failed ? ["acknowledged"] : [],
          figures: METRICS.slice(0, metrics).map((one, k): SuiteMetric => {
            const slower = one.name.startsWith("put") && target === "ts" && ago < 12 ? 1.2 : 1;
            const level = one.value * (1 + TARGETS.indexOf(target) * 0.7) * (k % 2 === 0 ? slower * slowHost : 1);
            return { ...one, value: level * Math.exp(0.03 * normal(rng)) };
          }),
        };
      }),
    );
    const failed = runs.filter(({ outcome }) => outcome === "failed").length;
    const probe = 8e7 * slowHost * (1 + 0.01 * normal(rng));
    return {
      format: 1,
      night: id,
      suite: "nightly",
      startedAt,
      tookMs: 1_700_000 + rng.below(200_000),
      faultlineVersion: "0.1.0",
      machine: {
        cpu: i < length / 2 ? "AMD EPYC 7B13" : "AMD EPYC 9B14",
        cores: 2,
        node: "v20.19.0",
        filesystem: "ext4",
        probes: [{ name: "cpu", beforeNs: probe, afterNs: probe, ratio: slowHost }],
      },
      exitCode: failed > 0 ? 2 : 0,
      headline: failed > 0 ? `${failed} of ${runs.length} runs failed` : `All ${runs.length} runs passed`,
      runs,
    };
  });
}

const MEASURES = ["p50", "p99", "max", "outage", "errors", "throughput"] as const;

/** 30 metrics that cover times, percentages and rates. */
const METRICS: readonly SuiteMetric[] = [
  "put.steady",
  "get-linearizable.steady",
  "get-serializable.steady",
  "put.partition-leader",
  "get-linearizable.partition-leader",
].flatMap((where, i) =>
  MEASURES.map((measure, k): SuiteMetric => {
    const name = `${where}.${measure}`;
    if (measure === "errors") return { name, value: 0.02 * (i + 1), unit: "share", better: "lower" };
    if (measure === "throughput") return { name, value: 400 * (i + 1), unit: "per-second", better: "higher" };
    return { name, value: 1.3e6 * (i + 1) * 5 ** k, unit: "ns", better: "lower" };
  }),
);
