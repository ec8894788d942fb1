/** Runs the checks over a run's history and combines their results into a verdict. */

import { Operations } from "../history/operations.ts";
import type { RunHistory, RunRecords } from "../history/run-history.ts";
import { WatchEvents } from "../history/watch-events.ts";
import { HealthyTime } from "../metrics/healthy.ts";
import type { TimedPhase } from "../metrics/intervals.ts";
import { type Doubt, slowPatternText } from "../model/doubts.ts";
import { deniedChecks, loggedFailures, type RunEvent, whyUnverified } from "../model/events.ts";
import { type FaultSpan, faultSpans } from "../model/fault-spans.ts";
import { formatCount, plural } from "../model/format.ts";
import { outsideKills } from "../model/outside-kills.ts";
import type { WindowSummary } from "../model/samples.ts";
import { testEvidence } from "../model/tests.ts";
import type { Checked, CheckResult, Verdict, VerdictKind } from "../model/verdict.ts";
import { Analysis, type AnalysisOptions, compareWithModel } from "./analysis.ts";
import { type Budget, DEFAULT_STEPS } from "./budget.ts";
import { CHECK_KINDS, STORE_CHECKS } from "./catalogue.ts";
import { withinTraits } from "./deviations.ts";
import { divergenceOf } from "./divergence.ts";
import type { Epoch } from "./epochs/epoch.ts";
import { mergeEpochs } from "./epochs/merge.ts";
import { Findings, isUndecided, withPrecedingFaults } from "./findings.ts";
import type { Continuation } from "./index/past.ts";
import type { AppEvidence, CheckKind, CheckReport, RestoreEvidence } from "./kind.ts";
import { disruptionsOf } from "./liveness/disruptions.ts";
import { checkLiveness, type LivenessOptions, RECOVERY_ELECTIONS, stallsOf } from "./liveness/liveness.ts";
import type { Stalls } from "./liveness/stalls.ts";
import { uncheckedLogDoubt } from "./logs.ts";
import { CheckProgress, type OnProgress } from "./progress.ts";
import { MODEL_CHECKS } from "./replay/anomaly.ts";
import { type Fork, forkOf } from "./restore/fork.ts";
import { RESTORED } from "./restore/restore.ts";
import { type StalenessWindow, sideStalenessIn, staleness, stalenessIn } from "./staleness.ts";
import { unresponsivePhases } from "./unresponsive.ts";
import { combine, guarded, type VerdictInput } from "./verdict.ts";

export interface RunChecksOptions {
  /** The deadline of lists, if they have their own. Epochs allow for a response that takes this long. */
  readonly listDeadlineMs?: number | undefined;
  /** Default: the built-in checks. */
  readonly kinds?: readonly CheckKind[];
  /** Names of the checks to run. An unknown name gets no result, which is inconclusive. */
  readonly checks: readonly string[];
  /**
   * True if no plan asked for these checks; those with nothing to check are then omitted. By default every check needs
   * a result.
   */
  readonly unplanned?: boolean;
  readonly windows: readonly StalenessWindow<WindowSummary["name"]>[];
  /** The named intervals for which staleness is reported. Default: none. */
  readonly intervals?: readonly StalenessWindow[];
  /** The phases whose time outside faults is the interval `healthy`. It needs `liveness`. Default: none. */
  readonly healthyPhases?: readonly TimedPhase[];
  readonly interruptedBy: VerdictInput["interruptedBy"];
  /** Failures of the harness that the events do not record, such as a truncated history. */
  readonly doubts?: readonly string[];
  /** A monotonic clock in milliseconds. */
  readonly nowMs: () => number;
  /** Timeout of each check's search, after which it is inconclusive. */
  readonly timeoutMs?: number;
  readonly steps?: number;
  /** Replaces `timeoutMs` and `steps`. */
  readonly budget?: Budget;
  /** Number of leases that the plan holds. */
  readonly leases?: number;
  /** Whether the store may be compacted at any time without a history record. Default: true if a run recorded it. */
  readonly hasUnrecordedCompactions?: boolean;
  /** The names of the faults that compact the store until they are healed. Default: none. */
  readonly compactingFaults?: readonly string[];
  /** Whether the store has other clients, which may compact it. Default: no. */
  readonly isShared?: boolean;
  /** The phases that are not meant to send requests. Default: none. */
  readonly idlePhases?: readonly string[];
  /** Absent if the plan has no applications. */
  readonly apps?: AppEvidence | undefined;
  /** Absent for a standalone history, which does not record when faults were active. */
  readonly liveness?: LivenessOptions;
}

interface OptionsWithProgress extends RunChecksOptions {
  readonly progress?: CheckProgress | undefined;
  /** @internal */
  readonly restore?: RestoreEvidence;
}

const SEARCH_TIMEOUT_MS = 20_000;
/** Extra search time per operation, so that a history does not time out merely for being long. */
const TIMEOUT_PER_OPERATION_MS = 0.01;

/** Runs the named checks over a run's records and returns the verdict, before thresholds. */
export function runChecks(all: RunRecords | RunHistory, given: RunChecksOptions, onProgress?: OnProgress): Verdict {
  const operations = Operations.of(all.operations);
  // Staleness is a step too.
  const steps = 1 + kindsToRun(given).length + (given.liveness === undefined ? 0 : 1);
  const options = { ...given, progress: onProgress && new CheckProgress(onProgress, operations.length, steps) };
  const watchEvents = WatchEvents.of(all.watchEvents, operations.texts);
  const records = { ...all, operations, watchEvents, events: usableEvents(all.events) };
  const fork = forkOf(records);
  const checked =
    fork === null ? checkRecords(records, options, lazyAnalysis(records, options)) : checkFork(records, fork, options);
  return verdictOf(checked, records, options);
}

function lazyAnalysis(history: RunHistory, options: OptionsWithProgress, start?: Continuation): () => Analysis {
  let analysed: Analysis | null = null;
  return () => {
    analysed ??= new Analysis(
      compareWithModel(withinTraits(history), analysisOptionsOf(history, options), start),
      options.checks,
    );
    return analysed;
  };
}

/** The store's checks see each history of a restored cluster separately. Liveness and all others see the whole run. */
function checkFork(whole: RunHistory, fork: Fork, options: OptionsWithProgress): Checked {
  const { liveness, progress, ...common } = options;
  const split = kindsToRun(options).flatMap((kind) =>
    STORE_CHECKS.includes(kind) && kind !== RESTORED ? kind.name : [],
  );
  const intervals = [...(options.intervals ?? []), ...healthyIntervals(whole, options)];
  const ofPart = { ...common, checks: split, intervals };
  const analysisBefore = lazyAnalysis(fork.before, ofPart);
  const analysisAfter = lazyAnalysis(fork.after, ofPart, fork.start);
  const before = checkRecords(fork.before, ofPart, analysisBefore);
  // The plan's leases were granted in the first history.
  const after = checkRecords(fork.after, { ...ofPart, leases: 0, progress }, analysisAfter);
  const merged = mergeEpochs(before, after);
  const analyse = (history: RunHistory): Analysis => lazyAnalysis(history, { ...ofPart, checks: MODEL_CHECKS })();
  const others = options.checks.filter((name) => !split.includes(name));
  return {
    ...merged,
    checks: [
      ...merged.checks.map((result, i) =>
        ofBothHistories(result, before.checks[i] as CheckResult, after.checks[i] as CheckResult),
      ),
      ...resultsOf(whole, { ...options, checks: others, restore: { fork, analysisBefore, analyse } }, analysisAfter),
    ],
    silentPhases: silentPhasesOf(whole, options),
    liveness: liveness === undefined ? [] : checkLiveness(whole, liveness),
  };
}

/**
 * Combines the results from before and after a restore. The first history has no final state, so its summary is omitted
 * if it only reports missing data.
 */
function ofBothHistories(merged: CheckResult, before: CheckResult, after: CheckResult): CheckResult {
  const isLacking = before.cause === "missing-data" || before.cause === "nothing-to-check";
  const unchecked = [...new Set([...(before.unchecked ?? []), ...(after.unchecked ?? [])])];
  const undecided = (before.undecided ?? 0) + (after.undecided ?? 0);
  const start = isLacking ? "" : `Before the restore: ${before.summary} `;
  return {
    ...merged,
    summary: `${start}After the restore: ${after.summary}`,
    judged: (before.judged ?? 0) + (after.judged ?? 0),
    ...(undecided > 0 && { undecided }),
    ...(unchecked.length > 0 && { unchecked }),
  };
}

function silentPhasesOf(
  { operations, events }: RunHistory,
  { idlePhases }: RunChecksOptions,
  epoch?: Epoch,
): Checked["silentPhases"] {
  return unresponsivePhases(operations, events, epoch).filter(({ phase }) => !idlePhases?.includes(phase));
}

/** Checks a whole history or, with `epochOf`, one segment. `epochOf` gives each name a state of its own. */
export function checkRecords(
  history: RunHistory,
  options: OptionsWithProgress,
  analysis: () => Analysis,
  epochOf?: (name: string) => Epoch,
): Checked {
  const { operations } = history;
  options.progress?.startStep("staleness");
  const reads = staleness(operations, epochOf?.("staleness"));
  const hasSerializableReads = reads.revisions.length > 0;
  const checks = resultsOf(history, options, analysis, epochOf);
  if (options.liveness !== undefined) options.progress?.startStep("liveness");
  return {
    checks,
    silentPhases: silentPhasesOf(history, options, epochOf?.("phases")),
    staleness: stalenessIn(reads, options.windows),
    stretchStaleness: stalenessIn(reads, [...(options.intervals ?? []), ...healthyIntervals(history, options)]),
    sideStaleness: sideStalenessIn(reads, options.intervals ?? []),
    afterStartNs: options.windows.find(({ name }) => name === "after")?.startNs ?? null,
    hasSerializableReads,
    readsVerdict:
      hasSerializableReads || epochOf !== undefined ? serializableAsLinearizable(reads.revisions, analysis) : "unknown",
    liveness: options.liveness === undefined ? [] : checkLiveness(history, options.liveness, epochOf?.("liveness")),
  };
}

function healthyIntervals({ header, events }: RunHistory, options: RunChecksOptions): readonly StalenessWindow[] {
  const { liveness, healthyPhases = [] } = options;
  if (liveness === undefined) return [];
  const recoveryNs = RECOVERY_ELECTIONS * liveness.electionTimeoutMs * 1e6;
  return new HealthyTime(healthyPhases, disruptionsOf(events, header.members, liveness.faults, recoveryNs).spans)
    .intervals;
}

/** The verdict before thresholds. Before a run's last epoch, the evidence that is still to come counts as missing. */
export function verdictOf(
  checked: Checked,
  records: Pick<RunHistory, "header" | "events">,
  options: RunChecksOptions,
): Verdict {
  const checks = checked.checks.filter(
    ({ judged, verdict, cause }) =>
      !(options.unplanned && judged === 0 && verdict === "unknown" && !isUndecided(cause)),
  );
  const crashes = records.events.flatMap((event) => (event.kind === "member-exited" && event.crashed ? [event] : []));
  return combine({
    ...checked,
    run: records.header.run,
    traits: records.header.traits,
    denied: deniedChecks(records.events),
    planned: options.unplanned ? [] : options.checks,
    checks: checks.map((result) => withPrecedingFaults(result, records.events)),
    divergence: divergenceOf(checks, records.events) ?? undefined,
    serializableAsLinearizable: checked.hasSerializableReads ? checked.readsVerdict : "unknown",
    interruptedBy: options.interruptedBy,
    crashed: crashes.map(({ member }) => member),
    crashReasons: crashes.flatMap(({ reason }) => reason ?? []),
    outsideKills: outsideKills(records.events),
    logged: loggedFailures(records.events),
    doubts: [
      ...(options.doubts ?? []).map((text): Doubt => ({ cause: "harness-failed", text })),
      ...doubtsOf(records.events, options.liveness),
    ],
    tests: testEvidence(records.events),
    isUnobserved: checks.length === 0 && (options.apps?.planned.length ?? 0) > 0,
  });
}

export function analysisOptionsOf({ header }: RunHistory, options: OptionsWithProgress): AnalysisOptions {
  // Only the plan tells whether faultline recorded every compaction of a run.
  const { checks, hasUnrecordedCompactions = header.run !== "", compactingFaults = [], isShared = false } = options;
  const unrecorded = { anyTime: hasUnrecordedCompactions, faults: compactingFaults, isShared };
  return { checks, budgetFor: (operations) => budgetOf(options, operations), unrecorded, progress: options.progress };
}

function resultsOf(
  history: RunHistory,
  options: OptionsWithProgress,
  analysis: () => Analysis,
  epochOf?: (check: string) => Epoch,
): CheckResult[] {
  const { leases = 1, apps, restore } = options;
  const run = (kind: CheckKind): CheckResult => {
    options.progress?.startStep(kind.name);
    const budget = budgetOf(options, history.operations.length);
    return resultOf(
      kind,
      kind.check(history, { budget, leases, analysis, apps, restore, epoch: epochOf?.(kind.name) }),
    );
  };
  return kindsToRun(options).map((kind) => ({
    ...guarded(kind.name, options.nowMs, () => run(kind)),
    ...(CHECK_KINDS.includes(kind) ? {} : { label: kind.label }),
    ...(kind.subject === undefined ? {} : { subject: kind.subject }),
  }));
}

function kindsToRun({ checks, kinds = CHECK_KINDS }: RunChecksOptions): readonly CheckKind[] {
  return checks.flatMap((name) => kinds.filter((kind) => kind.name === name));
}

/** Expands the short form of a result, and gives a cause to a plugin's `unknown`. */
function resultOf(kind: CheckKind, report: CheckResult | CheckReport): CheckResult {
  if ("verdict" in report) {
    if (report.verdict !== "unknown") return report;
    return { ...report, cause: report.cause ?? (report.judged === 0 ? "nothing-to-check" : "missing-data") };
  }
  const findings = new Findings();
  for (const { text, operations = [], atNs = null } of report.findings) findings.addFinding({ text, operations, atNs });
  const counts = `${plural(findings.total, "violation")} in ${formatCount(report.checked)} checked.`;
  // A plugin that computes its count from missing data may arrive at NaN or a negative number.
  const checked = report.checked > 0 ? report.checked : 0;
  return findings.result(kind, checked, "valid", report.summary ?? counts);
}

/**
 * Drops the convergence events if the harness itself failed (its proxy died, for example): members that could not catch
 * up then say nothing about the store.
 */
export function usableEvents(events: readonly RunEvent[]): readonly RunEvent[] {
  if (!events.some((event) => event.kind === "harness-broke")) return events;
  return events.filter((event) => event.kind !== "converged" && event.kind !== "watchers-waited");
}

function doubtsOf(events: readonly RunEvent[], liveness: LivenessOptions | undefined): Doubt[] {
  const stalls = liveness && stallsOf(liveness);
  const spans = Map.groupBy(faultSpans(events), ({ name }) => name);
  return events.flatMap((event) => doubtOf(event, spans, stalls));
}

function doubtOf(
  event: RunEvent,
  spans: ReadonlyMap<string, readonly FaultSpan[]>,
  stalls: Stalls | undefined,
): Doubt[] {
  if (event.kind === "harness-broke") return [{ cause: "harness-failed", text: event.reason }];
  if (event.kind === "log-unchecked") return [uncheckedLogDoubt(event.reason)];
  if (event.kind === "pattern-timed-out") return [{ cause: "slow-pattern", text: slowPatternText(event) }];
  // The timeout of the pattern is a doubt already.
  if (event.kind === "ended-early" && event.cause === "pattern") return [];
  if (event.kind === "ended-early" && event.cause === "flag") return [{ cause: "flag-refused", text: event.reason }];
  if (event.kind === "ended-early")
    return [
      { cause: event.cause === "quota" ? "near-quota" : "ended-early", text: `the run ended early: ${event.reason}` },
    ];
  if (event.kind === "fault-unhealed")
    return [
      {
        cause: "fault-unhealed",
        fault: event.fault,
        text: `fault ${event.fault} could not be healed: ${event.reason}`,
      },
    ];
  if (event.kind !== "fault-unproven") return [];
  const { fault } = event;
  const symptom = whyUnverified(event);
  if (!stalls?.explainsUnverified(event, spans.get(fault) ?? []))
    return [{ cause: "fault-unverified", fault, text: `fault ${fault} could not be verified`, details: [symptom] }];
  const text = `${symptom}. ${stalls.excuse.fact}, so the fault could not be verified`;
  return [{ cause: "host-stall", fault, text }];
}

/** `lags` has each serializable read's distance from the newest acknowledged revision. */
function serializableAsLinearizable(lags: Float64Array, analysis: () => Analysis): VerdictKind {
  if (lags.some((behind) => behind > 0)) return "invalid";
  try {
    return analysis().verdictOn(["linearizable", "serializable"]);
  } catch {
    // The checks that use the analysis report its error.
    return "unknown";
  }
}

function budgetOf(options: OptionsWithProgress, operations: number): Budget {
  if (options.budget !== undefined) return options.budget;
  const {
    nowMs,
    timeoutMs = SEARCH_TIMEOUT_MS + operations * TIMEOUT_PER_OPERATION_MS,
    steps = DEFAULT_STEPS,
  } = options;
  // The timeout starts at the first poll, so that indexing a long history does not count against the search.
  let startedMs: number | null = null;
  const expired = (): boolean => {
    startedMs ??= nowMs();
    const atMs = nowMs();
    options.progress?.tick(atMs);
    return atMs - startedMs > timeoutMs;
  };
  return { steps, expired };
}
