/**
 * A suite run as the suite history stores it. Optional fields may also be absent because an earlier release wrote the
 * line.
 */
import { type BuildIdentity, type BuildOrigin, buildText } from "./build.ts";
import type { RatioBound } from "./costs.ts";
import type { PlanChange } from "./fit.ts";
import type { MetricUnit } from "./metric.ts";
import type { BisectCommands, CommitLog, Onset, SlowerFunction, SuiteBisection } from "./onset.ts";
import { type Evidence, leadingReason, type Outcome } from "./outcome.ts";
import type { NetworkPath } from "./proxies.ts";
import type { Qualifier } from "./qualifiers.ts";
import type { Threshold } from "./threshold.ts";

/**
 * One execution of a suite: a line of `history.jsonl`, format 1. Later releases may add fields, but never remove or
 * rename any.
 */
export interface SuiteRun {
  readonly format: 1;
  /** The unique id, which also names the folder of its runs next to history.jsonl: "20261218-020000-nightly". */
  readonly night: string;
  /** The name of the suite. */
  readonly suite: string;
  /** The seed from which the seeds of its runs are derived. */
  readonly seed?: number;
  /** When the suite run started, as ISO 8601 in UTC. */
  readonly startedAt: string;
  readonly tookMs: number;
  readonly faultlineVersion: string;
  readonly machine: SuiteHost;
  readonly exitCode: number;
  /** A one-sentence summary of the outcome. */
  readonly headline: string;
  readonly runs: readonly SuiteEntry[];
  /** The full outcome, from which `exitCode` and `headline` are derived. */
  readonly outcome?: Outcome;
  /** When the suite run ended, as ISO 8601 in UTC. Later than `startedAt` plus `tookMs` if it was resumed. */
  readonly endedAt?: string;
  /** The shard that this machine ran: 1/1 without `--shard`, and absent in the result of a merge. */
  readonly shard?: Shard;
  /** The entries that `--only` chose. Such a run is partial, and cannot pass. */
  readonly only?: readonly string[];
  /** A hash of the suite's plans, targets, thresholds and lists: equal in all shards of one suite run. */
  readonly digest?: string;
  /** The user's name for the build under test, from `--label`. */
  readonly label?: string;
  /**
   * The suite's rules for regressions. They are recorded because `merge` applies them without reading the suite file.
   */
  readonly gate?: HistoryGate;
  /** The limits that were applied to its reports folder, recorded for the same reason. Absent up to 0.10.0. */
  readonly keep?: Retention;
  /**
   * The commit of each target that is built from git, unless one of its entries has a `build`. Absent up to 0.9.0, like
   * `commitLogs`, `bisect`, and an entry's `bisect`, `planDigest`, `onsets` and `slowerFunction`. The builds of such a
   * history still count as the last that passed, and as the first that failed.
   */
  readonly commits?: Readonly<Record<string, string>>;
  /** Only in a shard: the commits from which `merge` takes those behind a failure. */
  readonly commitLogs?: readonly CommitLog[];
  /** Absent unless a failure is new, and `bisect` can follow it. */
  readonly bisect?: SuiteBisection;
}

/** A suite's `keep` limits. */
export interface Retention {
  /** The number of suite runs whose folders are kept. Older ones remain in the history. */
  readonly suiteRuns: number;
  /** The number of folders kept for failed runs with the same plan, target, exit code and failures. */
  readonly failuresPerKind: number;
  /** The limit on the space that is allocated to the run folders of all suite runs together. */
  readonly totalBytes: number;
}

/** One of `of` machines that share a suite run; `index` starts at 1. */
export interface Shard {
  readonly index: number;
  readonly of: number;
}

/** A suite's rules for comparing its metrics with their history. */
export interface HistoryGate {
  /** If false, a regression is only a warning. */
  readonly failsOnRegression: boolean;
  readonly accepted: readonly Acceptance[];
  readonly thresholds: readonly BaselineThreshold[];
  /** Whether a renamed entry of `plans` continues its series. Absent up to 0.7.0, where a rename ended the series. */
  readonly followsRenames?: true;
  /** The user's thresholds and metrics for the whole suite. Absent if there are none, and up to 0.9.0. */
  readonly expected?: readonly ExpectedResult[];
}

/** A threshold or a metric that at least one entry of a suite run must decide, in any of its shards. */
export interface ExpectedResult {
  /** For example "threshold put.run.p99 < 1s". */
  readonly subject: string;
  /** The entries that can decide it. `metric` is the name under which an entry must have measured a metric. */
  readonly entries: readonly { readonly plan: string; readonly target: string; readonly metric?: string | undefined }[];
}

/** An accepted regression: from `since` on, the matching metrics have a new baseline. An absent field matches all. */
export interface Acceptance {
  /** An ISO 8601 date, or a time with its zone. */
  readonly since: string;
  readonly plan?: string | undefined;
  readonly target?: string | undefined;
  readonly metric?: string | undefined;
}

/** A threshold such as `put.steady.p99 < baseline + 10%`, applied to one plan on each of its targets. */
export interface BaselineThreshold extends Pick<Threshold, "text" | "comparison"> {
  readonly plan: string;
  readonly metric: string;
  /** The limit is the baseline times this. */
  readonly factor: number;
}

/** The subject of a baseline threshold's evidence. */
export function baselineSubject(run: SuiteEntry, { text }: BaselineThreshold): string {
  return `${runSubject(run)}: ${text}`;
}

/**
 * The host of a suite run, and probes that detect a noisy host. A change to any of the first five fields starts a new
 * series.
 */
export interface SuiteHost {
  readonly cpu: string;
  readonly cores: number;
  readonly node: string;
  readonly filesystem: string;
  /** What the cpuset and the CPU quota leave of `cores`. Absent in records of earlier versions. */
  readonly usableCores?: number | undefined;
  /**
   * Benchmarks run before and after the suite: a fixed CPU loop, synced writes, and a short run of a reference build.
   * Unmeasured probes are omitted.
   */
  readonly probes: readonly MachineProbe[];
}

export interface MachineProbe {
  /** Which benchmark of the host this is: "cpu", "sync", "reference", "official reference" or "mirror reference". */
  readonly name: string;
  readonly beforeNs: number;
  readonly afterNs: number;
  /**
   * Ratio to the median of earlier suite runs on this host (1.12 is 12% slower); null while there are too few of them.
   */
  readonly ratio: number | null;
}

/** The result of one plan on one target within a suite run. */
export interface SuiteEntry {
  /** The plan as the suite names it. */
  readonly plan: string;
  /** The target as written on the command line, such as "etcd@3.7.3". */
  readonly target: string;
  /** The version that the target reported: "etcd 3.7.3 (go1.26.8)". Null if the target was not found. */
  readonly version: string | null;
  readonly seed: number;
  /**
   * How the entry ended. `known` means that it failed with one of the suite's known failures, `skipped` that the time
   * budget ran out or that it `isUnfit`.
   */
  readonly outcome: "passed" | "failed" | "known" | "inconclusive" | "skipped";
  readonly exitCode: number;
  readonly headline: string;
  /** The command that reproduces this run. */
  readonly command: string;
  /** Path of the HTML report, relative to history.jsonl; null if it was not kept. */
  readonly report: string | null;
  /** How the plan was fitted to the target. Absent if it ran as it was written. */
  readonly changes?: readonly PlanChange[];
  /** Set if the entry was skipped because the target would leave nothing of what it tests. */
  readonly isUnfit?: true;
  /** Set if it comes from the suite's `bugs`. */
  readonly isBugPlan?: true;
  /** The narrowest entries for `known` that would accept its failures. Absent if there are none. */
  readonly acceptedBy?: readonly AcceptingEntry[];
  /** The `issues` of the evidence that the headline quotes. */
  readonly issues?: readonly string[];
  /** Number of runs that this entry covers: repeats of a plan, or runs of a search with the same result. Default: 1. */
  readonly times?: number;
  /** The attempts that were retried because the host stalled, in order. `times` leaves them out. */
  readonly superseded?: readonly SupersededRun[];
  /** Present if the entry has `comparePrevious`, and ran. */
  readonly previous?: PreviousBuild;
  /** Present for an entry of `compare` that has a result, unless it ran on a shared node. */
  readonly comparison?: EntryComparison;
  /** Names of the checks that found a violation. */
  readonly broken: readonly string[];
  /** The metrics that the suite tracks, at most 30. */
  readonly figures: readonly SuiteMetric[];
  /**
   * Replaces `figures` if the plan was timed on a shared node, so that no baseline or trend includes the values. It is
   * present, though empty, if that plan has only thresholds.
   */
  readonly noisyFigures?: readonly SuiteMetric[];
  /**
   * The metrics that only runs with a stall of the host have measured. They are shown as doubtful, and are not among
   * `figures`, so that they enter no baseline. Absent up to 0.9.0, which dropped them.
   */
  readonly stalledFigures?: readonly SuiteMetric[];
  /** Metrics that the suite names, but that `figures` lacks, such as for too few samples. */
  readonly unmeasured?: readonly string[];
  /** The suite's list that the plan is in: "plans", "search", "mustFail". */
  readonly part?: string;
  /** What the plan measured. Absent if the suite neither tracks nor compares any of its metrics. */
  readonly fingerprint?: PlanFingerprint;
  /** The build that was tested. Absent if the run did not start, or had two builds. */
  readonly build?: BuildIdentity;
  /** Total duration of the runs that the entry covers. */
  readonly tookMs?: number;
  /**
   * All evidence except passes, after applying known failures and re-measuring thresholds. Absent in a skipped entry.
   */
  readonly evidence?: readonly Evidence[];
  /**
   * Set on an inconclusive run from the suite's `search` list, which is tolerated if enough runs of the same plan are
   * conclusive.
   */
  readonly isTolerable?: true;
  /** For a simulation that has failed: the command that shrinks its first failing seed. */
  readonly shrinkCommand?: string;
  /** Set for a path or checkout that ran. Absent in the releases that kept a separate series for each such target. */
  readonly isReplaceable?: true;
  /** For a target that is built from git, if the entry has failed or tracks metrics. */
  readonly bisect?: BisectCommands;
  /** For every entry of such a target: a hash of what it ran and checked. A pass vouches only for the same hash. */
  readonly planDigest?: string;
  /** For such a target: when the entry's failures began, the gravest first. Absent in a shard. */
  readonly onsets?: readonly Onset[];
}

/** An attempt that a retry has replaced. Its evidence is among that of its entry. */
export interface SupersededRun extends Pick<SuiteEntry, "seed" | "headline" | "report"> {
  readonly tookMs: number;
}

/** The comparison of an entry with the previous build. Its verdict is among the entry's evidence. */
export interface PreviousBuild {
  /** The previous build as written on the command line. */
  readonly target: string;
  /** Its runs of the plan, which the entry's `times` and `tookMs` leave out. Empty if it did not need to run. */
  readonly runs: readonly SupersededRun[];
  /** For each pair of runs, the few metrics that were furthest above their limits, or else closest to them. */
  readonly pairs: readonly (readonly PairedMetric[])[];
}

/** One metric in a run of the target and in one of the previous build. A `value` above `limit` is grossly worse. */
export interface PairedMetric {
  readonly name: string;
  readonly value: number;
  readonly previous: number;
  readonly limit: number;
}

/** What an entry of `compare` measured beside the previous build, which is the suite's `against`. */
export interface EntryComparison {
  readonly pinned: { readonly target: string; readonly build: BuildIdentity };
  /** One for each limit, so a metric may have two: a percentage and a factor. Empty if no pair was measured. */
  readonly changes: readonly PairedChange[];
  /**
   * For a plan with `costs`: each of its cases, by name. `changes` then has only the costs that have moved, are
   * undecided, or have a limit of the user's.
   */
  readonly costs?: Readonly<Record<string, CaseRatios>>;
  /** The revision of the method of those cases that have none of their own. Absent for the first. */
  readonly costsRevision?: number;
  /** The command that bisects the two builds, without its `--limit`. Only if the target is surely worse. */
  readonly bisect?: string;
  /**
   * The value of `--against` that makes the tested build the previous build. Only beside `bisect`, and for a commit or
   * a release.
   */
  readonly newPin?: string;
  /** Set if the comparison's report shows a profiled pair of runs. */
  readonly isProfiled?: true;
  /** The function that grew the most in that pair. Absent if none grew by more than the sampling error. */
  readonly slowerFunction?: SlowerFunction;
  /** The budget that `PAIRS_MAX` pairs would need on this host. Absent for costs. */
  readonly fullBudgetMs?: number;
}

/** No comparison runs more pairs, whatever its budget. */
export const PAIRS_MAX = 40;

/** The costs of one case that have passed their default limits without moving. */
export interface CaseRatios {
  /** The target's value over the previous build's, by measure. */
  readonly ratios: Readonly<Record<string, number>>;
  /** The pairs that ran the case. Default: 1. */
  readonly pairs?: number;
  /** The revision of the case's method. Default: the comparison's `costsRevision`. */
  readonly revision?: number;
}

/** How one metric differs from that of the previous build. Changes are relative: 0.1 means 10 % more. */
export interface PairedChange {
  readonly metric: string;
  readonly unit: MetricUnit;
  /** The number of pairs of runs that have the metric. If it is 0, the values and the change mean nothing. */
  readonly pairs: number;
  /** The medians of the previous build's runs and of the target's. Absent if the change was read from `CaseRatios`. */
  readonly pinnedValue?: number;
  readonly value?: number;
  /** It is estimated within pairs, so it need not match the two medians. */
  readonly change: number;
  /** The confidence interval of the change. An end is null if there are too few pairs to bound it. */
  readonly low: number | null;
  readonly high: number | null;
  /** The standard deviation of the pairs' log ratios. Only for an undecided limit with several pairs. */
  readonly spread?: number;
  readonly limit: PairedLimit;
  readonly status: "PASS" | "FAIL" | "INCONCLUSIVE";
  /** For a cost of which one build's value was too small to measure, so that `change` is only a bound. */
  readonly bound?: RatioBound;
  /** For a cost that repeated pairs have found lower by more than its limit. */
  readonly isImprovement?: true;
}

export interface PairedLimit {
  /** As `--limit` takes it: "put.steady.p99 +10%". */
  readonly text: string;
  /** The allowed change. Negative for metrics where lower is worse. */
  readonly share: number;
  /** Set for a limit such as "put.steady.p99 3x", which `share` repeats. */
  readonly factor?: number;
  /** False for a default limit that may stay undecided in a pass. */
  readonly required: boolean;
}

/** The subject of a limit's evidence. */
export function limitSubject({ text }: PairedLimit): string {
  return `limit ${text}`;
}

/** Hashes of the settings that decide what a plan measures. */
export interface PlanFingerprint {
  /** The hash of all of them. Values are compared only with those of the same id. */
  readonly id: string;
  /** A hash for each top-level key that is not at its default, to tell what an edit changed. */
  readonly keys: Readonly<Record<string, string>>;
  /** Set for a plan that measures something else than it did in the releases that recorded no fingerprint. */
  readonly isRevised?: true;
}

/** The build that an entry tested: its version and commit if they were recorded, and the suite run's label. */
export function testedBuild({ build, version }: SuiteEntry, { label }: Pick<SuiteRun, "label">): string | null {
  const text = build === undefined ? version : buildText(build);
  return text === null || label === undefined ? text : `${text} [${label}]`;
}

/** The subject of an entry's evidence, such as "reads on ts". */
export function runSubject({ plan, target }: Pick<SuiteEntry, "plan" | "target">): string {
  return `${plan} on ${target}`;
}

export interface SuiteMetric {
  /** The metric's name, such as `put.steady.p99`. */
  readonly name: string;
  readonly value: number;
  readonly unit: MetricUnit;
  readonly better: "lower" | "higher";
  /** The revision of the measure's definition; absent for the first. Each revision has a series of its own. */
  readonly revision?: number;
  /** The run's path, if it affects the value and may differ from that of release 0.4.0. It too has its own series. */
  readonly path?: NetworkPath;
  /** The origin of the tested release, unless it was built from source or is an image. It too has its own series. */
  readonly origin?: BuildOrigin;
  /** These two are as in `Metric`. */
  readonly qualifiers?: readonly Qualifier[];
  readonly caveat?: string;
}

/** An entry of `known` for a single failure, as a suite file has it. */
export interface AcceptingEntry {
  readonly target: string;
  readonly plan: string;
  readonly check?: string;
  readonly rule?: string;
  readonly class?: string;
  readonly stuck?: string;
  readonly crash?: string;
  readonly limit?: string;
}

/** The run that the leading reason against a pass comes from. Undefined if that reason is about the suite itself. */
export function leadingRun({ runs, outcome }: SuiteRun): SuiteEntry | undefined {
  if (outcome === undefined) return undefined;
  const subject = leadingReason(outcome)?.subject;
  const wanted = outcome.status === "FAIL" ? "failed" : "inconclusive";
  return runs.find((run) => runSubject(run) === subject && run.outcome === wanted);
}
