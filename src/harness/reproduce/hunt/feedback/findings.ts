/**
 * The feedback from a hunt's runs: their coverage, their failures, and the features of the plans that failed. Plans
 * whose features keep causing a known failure run less often. `hunt --findings` carries this to the next hunt.
 */

import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import { z } from "zod";
import { replaceFile } from "../../../../env/node/replace-file.ts";
import type { Diagnosis } from "../../../diagnosis/diagnosis.ts";
import { lockSite } from "../../../faults/members/instrumented.ts";
import { isSystemError } from "../../../model/exit.ts";
import { ANY_OUTAGE, failureKey, stuckOf } from "../../../model/failure.ts";
import type { Plan } from "../../../model/plan.ts";
import type { Registry } from "../../../registry.ts";
import { RunError } from "../../../run/error.ts";
import { redact } from "../../../secrets/known.ts";
import { stuckInFormerCause } from "../../../stored/upgrade/facts.ts";
import { disturbances } from "../../trials/coverage.ts";
import { problemKey, type TrialProblem } from "../../trials/problems.ts";
import { type Pair, pairKey } from "../generate/directed/pairs.ts";
import type { RunPairs } from "./pair-coverage.ts";
import type { Surveys } from "./site-surveys.ts";
import {
  afterRun,
  fileSweepProgress,
  type RunSites,
  type SiteRecord,
  type SweepProgress,
  sweepProgress,
} from "./site-sweep.ts";

/** A plan is run with at least this probability, since a frequent bug's features may also cause a rare one. */
const ACCEPTANCE_MIN = 0.1;
/** The oldest failures beyond this number are forgotten. */
const FAILURES_MAX = 1000;
/** The oldest pairs beyond this number are forgotten. */
const PAIRS_MAX = 10_000;
/** How often a covered pair is drawn, relative to one that no plan has had. */
const COVERED_WEIGHT = 0.05;

/** A number of runs, and how many of them had each feature. The file calls features "ingredients". */
interface Counts {
  readonly runs: number;
  readonly ingredients: Readonly<Record<string, number>>;
}

/** The file's content. */
export interface StoredFindings extends Counts {
  readonly format: 1;
  /** By `problemKey`. */
  readonly failures: Readonly<Record<string, Counts>>;
  /** The causes of the hunts' groups. Absent in the files of releases up to 4da1c54c. */
  readonly causes?: readonly string[] | undefined;
  /** The keys of the failures that releases up to 4da1c54c recorded without their causes. */
  readonly undiagnosed?: readonly string[] | undefined;
  /** Absent until a fault has acted at a site. It has the file sites too. */
  readonly lockSites?: SiteRecord | undefined;
  /** Which activities reach each site. Absent up to 0.4.0, and for a build without sites. */
  readonly surveys?: Surveys | undefined;
  /** By `pairKey`: the number of plans with a pair as their goal, and of runs that covered it. Absent up to 0.4.0. */
  readonly pairs?: Readonly<Record<string, { readonly tried: number; readonly met: number }>> | undefined;
}

const counts = { runs: z.int().nonnegative(), ingredients: z.record(z.string(), z.int().nonnegative()) };
const stored = z.object({
  format: z.literal(1),
  ...counts,
  failures: z.record(z.string(), z.object(counts)),
  causes: z.array(z.string()).optional(),
  undiagnosed: z.array(z.string()).optional(),
  lockSites: z.record(lockSite, z.array(z.string())).optional(),
  surveys: z
    .object({
      activities: z.record(
        z.string(),
        z.object({
          surveys: z.int().nonnegative(),
          misses: z.int().nonnegative(),
          deferred: z.array(lockSite).optional(),
        }),
      ),
      sites: z.record(lockSite, z.record(z.string(), z.number().nonnegative())),
    })
    .optional(),
  pairs: z.record(z.string(), z.object({ tried: z.int().nonnegative(), met: z.int().nonnegative() })).optional(),
});
const NO_RUNS: Counts = { runs: 0, ingredients: {} };
const NO_FINDINGS: StoredFindings = { format: 1, ...NO_RUNS, failures: {} };

/** The findings in `file`, or none if it does not exist. Throws `RunError` if it holds anything else. */
export function readFindings(file: string): StoredFindings {
  try {
    return existsSync(file) ? stored.parse(JSON.parse(readFileSync(file, "utf8"))) : NO_FINDINGS;
  } catch (error) {
    const reason = isSystemError(error) ? error.message : "it does not hold a hunt's findings";
    throw new RunError(`--findings ${file}: ${reason}`, "usage");
  }
}

/** Whether an existing file is one that `readFindings` accepts. */
export function holdsFindings(file: string): boolean {
  try {
    readFindings(file);
    return true;
  } catch {
    return false;
  }
}

/** Replaces the file atomically. Throws `RunError`. */
export function writeFindings(file: string, findings: StoredFindings): void {
  try {
    mkdirSync(dirname(file), { recursive: true });
    replaceFile(file, `${JSON.stringify(redact(findings))}\n`);
  } catch (error) {
    throw new RunError(`cannot write ${file}: ${(error as Error).message}`, "environment", { cause: error });
  }
}

/** The keys under which a file may have the problem. Releases up to 0.4.0 had one key for all outages. */
function keysOf(problem: TrialProblem): readonly string[] {
  // Up to 0.6.0, a key had no variant.
  if (problem.kind === "violation" && problem.variant !== undefined)
    return [problemKey(problem), problemKey({ ...problem, variant: undefined })];
  const isOutage = problem.kind === "liveness" && problem.cause === "unavailable";
  return isOutage ? [problemKey(problem), failureKey(ANY_OUTAGE)] : [problemKey(problem)];
}

/** Whether a release up to 0.4.0 has recorded this outage as a cause. */
function hasOutageByFormerName({ failures, causes = [] }: StoredFindings, { match, symptoms }: Diagnosis): boolean {
  const [root] = symptoms;
  const isUnknownOutage = match === null && root !== undefined && stuckOf(root) !== undefined;
  if (!isUnknownOutage || !Object.hasOwn(failures, failureKey(ANY_OUTAGE))) return false;
  const recorded = causes.flatMap(stuckInFormerCause);
  return symptoms.some((symptom) => recorded.some((stuck) => stuck === stuckOf(symptom)));
}

export class HuntFeedback {
  readonly #registry: Pick<Registry, "faults" | "workloads">;
  readonly #earlier: StoredFindings;
  readonly #undiagnosed: readonly string[];
  #now: StoredFindings;

  constructor(registry: Pick<Registry, "faults" | "workloads">, earlier: StoredFindings = NO_FINDINGS) {
    this.#registry = registry;
    this.#earlier = earlier;
    this.#now = earlier;
    this.#undiagnosed = earlier.undiagnosed ?? Object.keys(earlier.failures);
  }

  get stored(): StoredFindings {
    return this.#now;
  }

  get sweeps(): readonly SweepProgress[] {
    return sweepProgress(this.#now, this.#registry.faults);
  }

  get fileSweeps(): readonly SweepProgress[] {
    return fileSweepProgress(this.#now, this.#registry.faults);
  }

  /** `isConclusive` says that the run would have shown any damage that its crashes did. */
  addSites(sites: RunSites, isConclusive: boolean): void {
    this.#now = { ...this.#now, ...afterRun(this.#now, sites, isConclusive) };
  }

  addPairs({ tried, met }: RunPairs): void {
    const pairs = new Map(Object.entries(this.#now.pairs ?? {}));
    const count = (pair: Pair, what: "tried" | "met"): void => {
      const counts = pairs.get(pairKey(pair)) ?? { tried: 0, met: 0 };
      pairs.set(pairKey(pair), { ...counts, [what]: counts[what] + 1 });
    };
    if (tried !== undefined) count(tried, "tried");
    for (const pair of met) count(pair, "met");
    if (pairs.size > 0) this.#now = { ...this.#now, pairs: Object.fromEntries([...pairs].slice(-PAIRS_MAX)) };
  }

  isCovered(pair: Pair): boolean {
    return (this.#now.pairs?.[pairKey(pair)]?.met ?? 0) > 0;
  }

  /** 1 for a pair that no plan has had. It falls with each attempt, since the pair may be unreachable. */
  weightOf(pair: Pair): number {
    const tried = this.#now.pairs?.[pairKey(pair)]?.tried ?? 0;
    return (this.isCovered(pair) ? COVERED_WEIGHT : 1) / (1 + tried);
  }

  /** Whether no earlier hunt had this failure or doubt. */
  isNew(problem: TrialProblem): boolean {
    return !keysOf(problem).some((key) => Object.hasOwn(this.#earlier.failures, key));
  }

  /** Whether no earlier hunt had this cause or, if it recorded no causes, its earliest symptom. */
  isNewCause(diagnosis: Diagnosis): boolean {
    const { causes = [] } = this.#earlier;
    if (causes.includes(diagnosis.cause) || hasOutageByFormerName(this.#earlier, diagnosis)) return false;
    const [earliest] = diagnosis.symptoms;
    return earliest === undefined || !keysOf(earliest).some((key) => this.#undiagnosed.includes(key));
  }

  addCause(cause: string): void {
    const causes = new Set(this.#now.causes).add(cause);
    this.#now = { ...this.#now, causes: [...causes].slice(-FAILURES_MAX), undiagnosed: this.#undiagnosed };
  }

  add(plan: Plan, found: readonly TrialProblem[]): void {
    const features = this.#featuresOf(plan);
    const counted = ({ runs, ingredients }: Counts = NO_RUNS): Counts => ({
      runs: runs + 1,
      ingredients: { ...ingredients, ...Object.fromEntries(features.map((one) => [one, (ingredients[one] ?? 0) + 1])) },
    });
    const failures = { ...this.#now.failures };
    for (const key of found.map(problemKey)) failures[key] = counted(failures[key]);
    const kept = Object.fromEntries(Object.entries(failures).slice(-FAILURES_MAX));
    this.#now = { ...this.#now, ...counted(this.#now), failures: kept };
  }

  /** The probability of running this plan rather than another. It falls as a known failure gets likelier. */
  acceptanceOf(plan: Plan): number {
    const features = this.#featuresOf(plan);
    let risk = 0;
    for (const failed of Object.values(this.#now.failures)) {
      const top = Math.max(0, ...Object.keys(failed.ingredients).map((one) => this.#effectOf(one, failed)));
      // Features with a much weaker effect than the failure's main one are treated as noise.
      const blamed = features.map((one) => this.#effectOf(one, failed)).filter((effect) => effect >= top * 0.75);
      risk = Math.max(risk, ...blamed);
    }
    return Math.max(ACCEPTANCE_MIN, 1 / (1 + 10 * risk));
  }

  /** How much more often runs with this feature had the failure than runs without. Few runs count for less. */
  #effectOf(feature: string, failed: Counts): number {
    const { runs, ingredients } = this.#now;
    const [having, failedHaving] = [ingredients[feature] ?? 0, failed.ingredients[feature] ?? 0];
    return failedHaving / (having + 3) - (failed.runs - failedHaving) / (runs - having + 1);
  }

  #featuresOf(plan: Plan): readonly string[] {
    const { phases, clients } = plan;
    const { watchFrom = "next", progressEveryMs = null, users = 0 } = clients;
    const all = [
      ...disturbances(plan, this.#registry).flatMap(({ fault, until }) => [
        `fault ${fault.kind}`,
        ...(until === undefined ? [] : [`until ${until}`]),
      ]),
      ...this.#registry.workloads.flatMap(({ name }) => ((plan[name] ?? null) === null ? [] : [`workload ${name}`])),
      ...phases.flatMap(({ mix }) => Object.keys(mix).map((name) => `operation ${name}`)),
      ...(watchFrom === "next" ? [] : [`watch from ${watchFrom === "oldest" ? watchFrom : "future"}`]),
      ...(progressEveryMs === null ? [] : ["progress requests"]),
      ...(users === 0 ? [] : ["users"]),
    ];
    return [...new Set(all)];
  }
}
