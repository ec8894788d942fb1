/** Runs a paired suite for many nights. Real statistics decide pairs of runs in which every metric is noisy. */
import { Prng } from "../../../../src/base/prng.ts";
import { conclude } from "../../../../src/harness/bench/compare/conclude.ts";
import { evidenceOf, isNotable } from "../../../../src/harness/model/outcome.ts";
import type { Qualifier } from "../../../../src/harness/model/qualifiers.ts";
import { comparisonRecord } from "../../../../src/harness/suite/kinds/comparison-record.ts";
import type { DecidedSuiteRun } from "../../../../src/harness/suite/result/outcome.ts";
import { CAPACITY, CPU, findingsOf, normal, pairOf } from "../../bench/compare/simulated.ts";
import { type FakeSuiteRunner, suiteOf } from "../../suite/fake-runner.ts";

export interface Night {
  /** The ratios to the previous build. */
  readonly cpu?: number;
  readonly capacity?: number;
  readonly pairs?: number;
  readonly noise?: number;
  readonly pin?: string;
  readonly limits?: readonly string[];
  /** Further lines of the suite file. An entry under `plans` measures `p99Ms`. */
  readonly more?: string;
  readonly p99Ms?: number;
  readonly qualifiers?: readonly Qualifier[];
}

export function times(count: number, night: Night): Night[] {
  return new Array<Night>(count).fill(night);
}

/** Each night builds into a new folder. Returns the last suite run. */
export async function runPaired(fake: FakeSuiteRunner, nights: readonly Night[]): Promise<DecidedSuiteRun> {
  let last: DecidedSuiteRun | undefined;
  for (const {
    cpu = 1,
    capacity = 1,
    pairs = 12,
    noise = 0.01,
    pin = "1.0",
    limits = [],
    more = "",
    p99Ms = 5,
    qualifiers = [],
  } of nights) {
    const number = fake.ran.length + 1;
    const prng = new Prng(number);
    const ratioOf = (name: string): number =>
      (({ [CPU]: cpu, [CAPACITY]: capacity })[name] ?? 1) * Math.exp(noise * normal(prng));
    const measured = Array.from({ length: pairs }, () => pairOf(ratioOf));
    const { judged, outcome, headline, exitCode } = conclude(findingsOf(measured, limits));
    const a = { target: `ts=/srv/releases/v${pin}`, build: { version: pin, commit: null, dirty: false } };
    const build = { version: "2.0", commit: `c${number}`, dirty: false };
    const suite = await suiteOf(`name: own
budget: 30m
mustFail: null
regressions: fail
targets: [ts=/srv/builds/b${number}]
against: ${a.target}
compare: [{ name: paired, plan: steady, limits: ${JSON.stringify(limits)} }]
${more}`);
    const evidence = evidenceOf(outcome).filter(isNotable);
    last = await fake.run(suite, (run) =>
      run.startsWith("paired")
        ? { build, exitCode, headline, evidence, comparison: comparisonRecord({ a, judged }) }
        : { build, figures: [{ name: "put.steady.p99", value: p99Ms * 1e6, unit: "ns", better: "lower", qualifiers }] },
    );
  }
  return last as DecidedSuiteRun;
}
