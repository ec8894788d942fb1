/** The model of a parsed suite: plans that each run on several targets, within a time budget. */
import type { ProxyChoice } from "../model/plan.ts";
import type { Acceptance, Retention, SuiteRun } from "../model/suite-run.ts";
import type { Entry, ListedEntry } from "./entry.ts";

export interface Suite<Item = Entry> {
  /** The suite's name: lower-case letters, digits and dashes, because it is used in folder names. */
  readonly name: string;
  readonly description: string;
  /** Set for a suite that comes with faultline. It may go without what a store lacks. */
  readonly isShipped?: true;
  /** The thresholds and metrics that the user has written for the whole suite. One entry must decide each. */
  readonly requests: readonly SuiteRequest[];
  /** The time limit for the whole suite run, including its self-checks. */
  readonly budgetMs: number;
  /** The previous build, written as on the command line. Null if no plan needs one. */
  readonly against: string | null;
  /** A warning for each target that promises less than `against`, and may do so. Default: none. */
  readonly concessions?: readonly string[];
  /** Whether its entries have only the settings that their builds should accept (fit-settings.ts). */
  readonly fitsSettings?: true;
  /**
   * A record for each entry and target, in the order of `PARTS`, except that the core follows the first self-checks. An
   * entry's targets are in a row, so that they see similar host conditions.
   */
  readonly entries: readonly Item[];
  /**
   * The entries without targets, which are only validated: comparisons with `skipWithoutAgainst`, and a simulation if
   * no target has a simulator.
   */
  readonly leftOut: readonly Item[];
  /** The bug plans that a target cannot run whole. They have no record in `entries`. */
  readonly leftOutBugPlans: readonly LeftOutPlan[];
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
  /** The proxy of all plans and self-checks, from `--proxy`. Default: each has its own. */
  readonly proxy?: ProxyChoice | undefined;
  /** `--plugin` and `--trust` as they were given; every run gets them. */
  readonly pluginArguments: readonly string[];
  /** Absent unless the command line has options for a running cluster. */
  readonly access?: SuiteAccess | undefined;
  /** A hash of each plugin file that the plans were loaded with, by its path. */
  readonly pluginHashes: ReadonlyMap<string, string>;
  readonly keep: Retention;
}

export interface SuiteRequest {
  readonly kind: "threshold" | "metric";
  /** As the user wrote it. */
  readonly name: string;
}

/** How the runs on a running cluster reach it. The password is not part of it. */
export interface SuiteAccess {
  /** The cluster, as `--target` names it. */
  readonly target: string;
  /** The options that those runs get. */
  readonly arguments: readonly string[];
  /** Whether `--yes` is among them. */
  readonly isConfirmed: boolean;
}

export interface LeftOutPlan {
  readonly name: string;
  readonly target: string;
  readonly reason: string;
}

/** A suite whose entries still have all of their targets. */
export type ListedSuite = Suite<ListedEntry>;

/** Stands for all bug plans in `--list` and `--only`. */
export const ALL_BUG_PLANS = "bugs";

/** A failure that is shown, but does not fail the suite. Exactly one of `check`, `crash` and `limit` is set. */
export interface KnownFailure {
  readonly target: string;
  /** The entry's name. */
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
  /** For a comparison of costs: the limit up to which one cost is accepted. */
  readonly limit?: string | undefined;
  /** A reference to the bug report: an issue number, or any text. */
  readonly issue: string | null;
  /** Why the failure is accepted, on one line. */
  readonly reason?: string | undefined;
  /** The keys among `rule`, `class` and `stuck` that are written without a value, and so narrow nothing. */
  readonly blankKeys?: readonly string[];
}

/** Command-line options that override the suite file. Null leaves the file's value. */
export interface SuiteOverrides {
  readonly targets: readonly string[] | null;
  readonly against: string | null;
  /**
   * Reads the suite runs that know the earlier names of entries, which `accepted` may use. Null for a shard, because
   * only `merge` needs to have the history. Default: there are none.
   */
  readonly history?: (() => readonly SuiteRun[]) | null | undefined;
}
