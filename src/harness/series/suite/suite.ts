import type { Plan } from "../../model/plan.ts";
import type { Acceptance } from "../../model/suite-run.ts";
import type { Registry } from "../../registry.ts";

/**
 * What a run is there for, in the order of a night. `before` and `after`: the machine's own check, with one fixed build. `mustFail`: a
 * server that is broken on purpose. `upgrades`: from the build before to the one that is asked about. `plans` are measured and compared
 * from night to night, `compare` holds two builds against each other, and `search` looks for broken promises while there is time.
 */
export const PARTS = ["before", "mustFail", "upgrades", "plans", "compare", "search", "after"] as const;
export type Part = (typeof PARTS)[number];

/** The parts that check the host and the harness, not a target. */
export const OWN_CHECKS: readonly Part[] = ["before", "mustFail", "after"];

/** What a file of `faultline suite` says: plans, each on several targets, within a time. */
export interface Suite {
  /** Lower-case letters, digits and dashes: part of the names of its nights. */
  readonly name: string;
  readonly description: string;
  /** For everything, its own checks included. */
  readonly budgetMs: number;
  /** The build before, as on the command line; null where no plan needs one. */
  readonly against: string | null;
  /** In the order of their parts. */
  readonly entries: readonly SuitePlan[];
  readonly known: readonly KnownFailure[];
  /** Whether a confirmed regression fails the suite until it is accepted; otherwise it is a warning. */
  readonly failsOnRegression: boolean;
  readonly accepted: readonly Acceptance[];
  /** From `--label`. */
  readonly label: string | null;
  /** `--plugin` and `--trust` as they were given; every run gets them. */
  readonly pluginArguments: readonly string[];
  /** A hash of each plugin file that the plans were loaded with, by its path. */
  readonly pluginHashes: ReadonlyMap<string, string>;
  readonly keep: Keep;
}

export interface SuitePlan {
  readonly part: Part;
  /** Unique in the suite, but for those of its own checks. */
  readonly name: string;
  /** As `faultline run` takes it: a file, or the name of a plan that ships. */
  readonly argument: string;
  readonly scale: PlanScale;
  /** As it will run on any target, with the suite's thresholds. */
  readonly plan: Plan;
  /** The registry that `plan` was parsed with. */
  readonly registry: Registry;
  /** As on the command line. */
  readonly targets: readonly string[];
  /** The suite's, beside the plan's own. */
  readonly thresholds: readonly string[];
  /** Of a comparison: how much worse a build may be, as `faultline compare --limit` takes it. */
  readonly limits: readonly string[];
  /** Names of those that the history keeps. */
  readonly figures: readonly string[];
}

/** How much of a plan, as the options of `faultline run` have it, and for a comparison its time. */
export interface PlanScale {
  readonly rate?: number;
  readonly duration?: string;
  readonly members?: number;
  readonly budget?: string;
}

/** A violation or a crash that is shown, but does not fail the suite. Exactly one of `check` and `crash` is set. */
export interface KnownFailure {
  readonly target: string;
  /** `SuitePlan.name`. */
  readonly plan: string;
  readonly check: string | null;
  /** Of a check that has several. None: those that `issue` implies. */
  readonly rules: readonly string[];
  /** A part of the crash signature. */
  readonly crash: string | null;
  /** Where it is written about: a number, or any text. */
  readonly issue: string | null;
}

export interface Keep {
  /** Folders of so many nights; their lines stay in the history. */
  readonly suiteRuns: number;
  /** Failed runs of one plan on one target with the same broken checks. */
  readonly failuresPerKind: number;
  /** Of all nights together. */
  readonly totalBytes: number;
}

/** What a command line says; it wins over all that stands in the suite. */
export interface SuiteOverrides {
  readonly targets: readonly string[] | null;
  readonly against: string | null;
}
