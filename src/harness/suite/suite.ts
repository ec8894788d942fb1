/** The model of a parsed suite: plans that each run on several targets, within a time budget. */
import type { PlanChange } from "../model/fit.ts";
import type { Plan } from "../model/plan.ts";
import type { Acceptance, PlanFingerprint } from "../model/suite-run.ts";
import type { Registry } from "../registry.ts";

/**
 * The parts of a suite run, in execution order.
 * - `before`, `after`: runs of a fixed reference build, which detect a noisy host.
 * - `mustFail`: a server with a deliberate bug, which the checks must detect.
 * - `conformance`: `faultline conformance`, against the previous build if there is one.
 * - `upgrades`: rolling upgrades from the previous build to each target.
 * - `plans`: measured runs, whose metrics are compared with the history.
 * - `compare`: performance comparisons of each target with the previous build.
 * - `hunts`: random plans, for a budget of their own.
 * - `search`: runs with new seeds that look for consistency violations until the budget is spent.
 */
export const PARTS = [
  "before",
  "mustFail",
  "conformance",
  "upgrades",
  "plans",
  "compare",
  "hunts",
  "search",
  "after",
] as const;
export type Part = (typeof PARTS)[number];

/** The parts that check the host and the harness rather than a target. */
export const SELF_CHECKS: readonly Part[] = ["before", "mustFail", "after"];

export interface Suite {
  /** The suite's name: lower-case letters, digits and dashes, because it is used in folder names. */
  readonly name: string;
  readonly description: string;
  /** The time limit for the whole suite run, including its self-checks. */
  readonly budgetMs: number;
  /** The previous build, written as on the command line. Null if no plan needs one. */
  readonly against: string | null;
  /** A warning for each target that promises less than `against`, and may do so. Default: none. */
  readonly concessions?: readonly string[];
  /** Whether its entries have only the settings that their builds should accept (fit-settings.ts). */
  readonly fitsSettings?: true;
  /** The plans in the order of `PARTS`, except that those of the core follow the first self-checks. */
  readonly entries: readonly SuitePlan[];
  /** The comparisons that `skipWithoutAgainst` has left without targets. They are only validated. Default: none. */
  readonly leftOut?: readonly SuitePlan[];
  /** The names of `entries`, if `--only` has chosen them from the whole suite. */
  readonly only?: readonly string[];
  readonly known: readonly KnownFailure[];
  /** Whether a confirmed regression fails the suite until it is accepted; otherwise it is a warning. */
  readonly failsOnRegression: boolean;
  readonly accepted: readonly Acceptance[];
  /** The user's name for the build under test, from `--label`. */
  readonly label: string | null;
  /** The runtime of all plans and self-checks, from `--runtime`. Default: each has its own. */
  readonly runtime?: "docker" | undefined;
  /** `--plugin` and `--trust` as they were given; every run gets them. */
  readonly pluginArguments: readonly string[];
  /** A hash of each plugin file that the plans were loaded with, by its path. */
  readonly pluginHashes: ReadonlyMap<string, string>;
  readonly keep: Retention;
}

export interface SuitePlan {
  readonly part: Part;
  /** The plan's name. With a target, it is unique within the suite, except that a self-check may share it. */
  readonly name: string;
  /** The plan argument for `faultline run`: a file, or the name of a shipped plan. Empty if the entry has no plan. */
  readonly argument: string;
  readonly scale: ScaleFlags;
  /** Values of `--set`. */
  readonly set: readonly string[];
  /** The plan after scaling, as loaded for its first target. While there are `fits`, it is as it was written. */
  readonly plan: Plan;
  /** What each target gets of the plan. Present only until `withFittedEntries` has applied them. */
  readonly fits?: Readonly<Record<string, TargetFit>>;
  /** How the entry was fitted to its target, of which it then has only one. */
  readonly changes?: readonly PlanChange[];
  /** By target: the failover that its runs must check. */
  readonly failoverDemands?: Readonly<Record<string, FailoverDemand>>;
  /** Why the entry is skipped: its target would leave nothing of what it tests. */
  readonly whyUnfit?: string;
  /** What the plan measures on each target, which may decide the cluster's size. */
  readonly fingerprints: Readonly<Record<string, PlanFingerprint>>;
  /** The registry that `plan` was parsed with. */
  readonly registry: Registry;
  /** The targets, written as on the command line. */
  readonly targets: readonly string[];
  /** The thresholds that the suite adds to the plan's own. */
  readonly thresholds: readonly string[];
  /** For a comparison: how much worse a build may be, in the syntax of `faultline compare --limit`. */
  readonly limits: readonly string[];
  /** For a comparison: whether the delays that cover its phase apply. */
  readonly keepFaults?: true;
  /** For the conformance test: what it does beside the rows over gRPC. Absent if the suite only says `true`. */
  readonly conformance?: ConformanceSettings;
  /** For a hunt: whether to use the features that trigger the target's known bugs. */
  readonly includeKnownBugs?: true;
  /** For an entry of `plans`: whether it fails if it is grossly worse than on the previous build. */
  readonly comparesPrevious?: true;
  /** Whether it runs only in the time that the other entries leave. If it runs, its result counts like any other. */
  readonly isOptional?: true;
  /** Whether the suite's `core` names it. */
  readonly isCore?: true;
  /** Whether it may not fit into a reduced budget, and so runs only if time remains (budget.ts). */
  readonly isBeyondBudget?: true;
  /** For an optional entry of the search: whether it comes from the suite's `bugs` (bug-plans.ts). */
  readonly isBugPlan?: true;
  /** Whether it is skipped on a build that cannot take one of its faults. */
  readonly skipsIfUnsupported?: true;
  /** The names of the metrics that the history tracks. */
  readonly metrics: readonly string[];
}

export interface ConformanceSettings {
  readonly gateway: boolean;
  readonly differential: boolean;
  /** The milliseconds of load for each guarantee. Default: that of the command. */
  readonly duration?: number | undefined;
}

/** Whether the suite cannot pass if the entry had no time to run. */
export function isRequired({ isOptional, isBeyondBudget }: PlanSettings): boolean {
  return !isOptional && !isBeyondBudget;
}

/** Stands for all bug plans in `--list` and `--only`. */
export const ALL_BUG_PLANS = "bugs";

/** Whether the entry needs the previous build. */
export function usesPrevious({ part, comparesPrevious }: Pick<SuitePlan, "part" | "comparesPrevious">): boolean {
  return part === "upgrades" || part === "compare" || comparesPrevious === true;
}

/** An entry's plan on one of its targets. */
export interface TargetFit {
  /** The plan that runs. If none does, the one that was written. */
  readonly plan: Plan;
  /** Those of the entry's own values of `--set` that the target does not get. Default: none. */
  readonly dropped?: readonly string[];
  /** Values of `--set`, after the entry's own. */
  readonly settings: readonly string[];
  readonly changes: readonly PlanChange[];
  readonly whyUnfit: string | null;
  readonly failoverDemand?: FailoverDemand | undefined;
}

/** A target file's promise to survive a loss, which an entry is there to test (failover.ts). */
export interface FailoverDemand {
  readonly recoveryMs: number;
  /** Whether the floor is evidence enough. It is all that applies while a file's command isolates the leader. */
  readonly acceptsFloor: boolean;
}

export function isChanged({ dropped = [], settings, whyUnfit }: TargetFit): boolean {
  return dropped.length + settings.length > 0 || whyUnfit !== null;
}

/** The entry's plan as it was written, and as it was fitted. A threshold or a metric may refer to any of them. */
export function plansOf({ plan, fits = {} }: SuitePlan): readonly Plan[] {
  return [plan, ...Object.values(fits).flatMap((fit) => (isChanged(fit) ? [fit.plan] : []))];
}

/** What a run needs to know of its plan. Unlike a registry, it can be sent to another process. */
export type PlanSettings = Omit<SuitePlan, "registry">;

/** Options that are passed on as flags: `budget` to `compare` and `hunt`, the others to `faultline run`. */
interface ScaleFlags {
  readonly rate?: number;
  readonly duration?: string;
  readonly members?: number;
  readonly budget?: string;
}

/** A failure that is shown, but does not fail the suite. Exactly one of `check` and `crash` is set. */
export interface KnownFailure {
  readonly target: string;
  /** The plan's name in the suite (`SuitePlan.name`). */
  readonly plan: string;
  readonly check: string | null;
  /** The violated rules, for a check that has several. If empty, `issue` may imply them. */
  readonly rules: readonly string[];
  /** The classes of anomaly that the entry covers. Absent: all. */
  readonly class?: readonly string[] | undefined;
  /** For the check `liveness`: what may be stuck. Absent: anything. */
  readonly stuck?: readonly string[] | undefined;
  /** A substring of the signature of a crash or a logged failure. */
  readonly crash: string | null;
  /** A reference to the bug report: an issue number, or any text. */
  readonly issue: string | null;
}

export interface Retention {
  /** The number of suite runs whose folders are kept. Older ones remain in the history. */
  readonly suiteRuns: number;
  /** The number of folders kept for failed runs with the same plan, target, exit code and failures. */
  readonly failuresPerKind: number;
  /** The limit on the space that is allocated to the run folders of all suite runs together. */
  readonly totalBytes: number;
}

/** Command-line options that override the suite file. Null leaves the file's value. */
export interface SuiteOverrides {
  readonly targets: readonly string[] | null;
  readonly against: string | null;
}
