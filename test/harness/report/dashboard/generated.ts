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
  readonly nights: number;
  readonly plans: number;
  readonly figures: number;
  readonly seed: number;
  /** Of an unknown failure in a run. */
  readonly failures: number;
}

/**
 * A made-up history with all that happens to one: `ts` gets a release every week and puts a fifth slower 12 nights before the end, the
 * machine a tenth slower for a while, another machine in the middle, a bug known in one target, and a plan that fails since 3 nights.
 */
export function generatedNights({ nights, plans, figures, seed, failures }: Shape): readonly SuiteRun[] {
  const chance = new Prng(seed);
  const first = Date.UTC(2026, 11, 18, 2) - (nights - 1) * DAY_MS;
  return Array.from({ length: nights }, (_, i): SuiteRun => {
    const ago = nights - 1 - i;
    const startedAt = new Date(first + i * DAY_MS).toISOString();
    const night = `${startedAt.slice(0, 10).replaceAll("-", "")}-020000-nightly`;
    const slowMachine = ago >= 30 && ago < 45 ? 1.12 : 1;
    const runs = PLANS.slice(0, plans).flatMap((plan) =>
      TARGETS.map((target): SuiteEntry => {
        const isKnown = plan === "bugs/etcd-15247" && target === "etcd@3.7.3";
        const isNew = plan === "writes" && target === "ts" && ago < 3;
        const failed = isNew || (!isKnown && chance.float() < failures);
        const version =
          target === "ts" ? `etcd-ts 3.7.${Math.floor(i / 7)} (node v20.19.0)` : `etcd ${target.slice(5)} (go1.26.8)`;
        const runSeed = chance.below(2 ** 31);
        const clock = `02${String(chance.below(60)).padStart(2, "0")}${String(chance.below(60)).padStart(2, "0")}`;
        const name = plan.replace(/^.*\//, "");
        return {
          plan,
          target,
          version,
          seed: runSeed,
          outcome: isKnown ? "known" : failed ? "failed" : "passed",
          exitCode: isKnown || failed ? 2 : 0,
          headline: isKnown
            ? "etcd lost 12 leases that it had acknowledged as kept alive"
            : failed
              ? "2 acknowledged writes are gone: n2 answered put writes/017 at revision 4,212, and no member has it"
              : "All checks passed: linearizable, serializable, watch, converged",
          command: `faultline run ${plan} --target ${target} --seed ${runSeed}`,
          report: `${night}/${night.slice(0, 8)}-${clock}-${name}-${runSeed}/report.html`,
          broken: isKnown ? ["lease"] : failed ? ["acknowledged"] : [],
          figures: FIGURES.slice(0, figures).map((one, k): SuiteMetric => {
            const slower = one.name.startsWith("put") && target === "ts" && ago < 12 ? 1.2 : 1;
            const level = one.value * (1 + TARGETS.indexOf(target) * 0.7) * (k % 2 === 0 ? slower * slowMachine : 1);
            return { ...one, value: level * Math.exp(0.03 * normal(chance)) };
          }),
        };
      }),
    );
    const failed = runs.filter(({ outcome }) => outcome === "failed").length;
    const probe = 8e7 * slowMachine * (1 + 0.01 * normal(chance));
    return {
      format: 1,
      night,
      suite: "nightly",
      startedAt,
      tookMs: 1_700_000 + chance.below(200_000),
      faultlineVersion: "0.1.0",
      machine: {
        cpu: i < nights / 2 ? "AMD EPYC 7B13" : "AMD EPYC 9B14",
        cores: 2,
        node: "v20.19.0",
        filesystem: "ext4",
        probes: [{ name: "cpu", beforeNs: probe, afterNs: probe, ratio: slowMachine }],
      },
      exitCode: failed > 0 ? 2 : 0,
      headline:
        failed > 0
          ? `${failed} of ${runs.length} runs broke a promise`
          : `All ${runs.length} runs kept what was promised`,
      runs,
    };
  });
}

const MEASURES = ["p50", "p99", "longest", "outage", "unanswered", "rate"] as const;

/** 30 figures of every unit. */
const FIGURES: readonly SuiteMetric[] = [
  "put.steady",
  "get-linearizable.steady",
  "get-serializable.steady",
  "put.partition-leader",
  "get-linearizable.partition-leader",
].flatMap((where, i) =>
  MEASURES.map((measure, k): SuiteMetric => {
    const name = `${where}.${measure}`;
    if (measure === "unanswered") return { name, value: 0.02 * (i + 1), unit: "share", better: "lower" };
    if (measure === "rate") return { name, value: 400 * (i + 1), unit: "per-second", better: "higher" };
    return { name, value: 1.3e6 * (i + 1) * 5 ** k, unit: "ns", better: "lower" };
  }),
);
