/**
 * Derives typed causes for the files of release 4da1c54c and earlier, which hold them only as text. The patterns are
 * those releases' wording, and do not follow today's.
 */

import type { DoubtCause } from "../../model/doubts.ts";
import type { RunEvent, Unverified } from "../../model/events.ts";
import {
  ABOUT_RUN,
  about,
  classified,
  decideOutcome,
  type Evidence,
  kindOfExitCode,
  mapEvidence,
  type Outcome,
} from "../../model/outcome.ts";
import type { PlannedFault } from "../../model/plan.ts";
import type { SuiteEntry, SuiteRun } from "../../model/suite-run.ts";
import type { CheckResult, Verdict } from "../../model/verdict.ts";
import { violationsAndCrashes, withFailures, withRules } from "../../policy/identify.ts";
import {
  withEvidenceFacts,
  withExample,
  withIssues,
  withPowerLoss,
  withSeriesFacts,
  withVerdictFacts,
} from "./facts.ts";
import { typedMetric, typedThreshold, withTypedCaveats } from "./qualifiers.ts";
import { rewordedCheck, rewordedEvidence, rewordedHeadline } from "./wording.ts";

/** Releases up to 2d1094b stored no outcome. */
export type StoredVerdict = Omit<Verdict, "outcome"> & Partial<Pick<Verdict, "outcome">>;

type Unproven = Extract<RunEvent, { kind: "fault-unproven" }>;

/**
 * Releases up to e8000bac stored no cause of an unverified fault. Up to 0.9.0, it was only a warning that `failOnLog`
 * had an empty log or a misread escape.
 */
export type StoredEvent =
  | Exclude<RunEvent, Unproven>
  | (Omit<Unproven, "cause"> & Partial<Pick<Unproven, "cause">>)
  | { readonly atNs: number; readonly kind: "log-warning"; readonly text: string };

/** The first pattern that matches the reason of an unverified fault gives its cause. Any other is "no-effect". */
const UNVERIFIED_CAUSES: readonly (readonly [RegExp, Unverified["cause"]])[] = [
  [/does not serve \d+ s after its restart$/, "restart-timeout"],
  [/ could not be \w+ within \d+ s: /, "membership-timeout"],
  [/^(it could not be injected: |the load ended before its trigger )/, "not-injected"],
  [/ keeps no file in its \{data\} directory/, "no-data"],
];

/**
 * The first pattern that matches the summary of a doubt gives its cause. Any other is "unrecorded", which no waiver
 * covers. The first three quote arbitrary text, so they must precede the causes that can be waived.
 */
const DOUBT_PATTERNS: readonly (readonly [RegExp, DoubtCause])[] = [
  [/The check itself failed: /, "check-threw"],
  [/The store failed, which may explain this\. /, "store-failed"],
  [/Liveness was not checked: |the run was killed or did not finish|Inconclusive: (check|workload) /, "harness-failed"],
  [/The host starved the run /, "host-stall"],
  [/The load generator fell behind, /, "generator-behind"],
  [/(was not healed|were still catching up), so liveness is inconclusive: /, "unsettled"],
  [/ failed with no fault active, but fewer than /, "unresponsive"],
  [/The check was planned but did not run\.$|No result for /, "no-result"],
  [/Inconclusive: fault \S+ could not be verified$/, "fault-unverified"],
  [/Threshold inconclusive: /, "too-few-samples"],
  [/: nothing to check\.$/, "nothing-to-check"],
  [/ could not be decided: the search |The search budget ran out /, "checker-budget"],
  [/ (did not report a hash|had no final read|could not catch up)\.$|The hashes are not comparable: /, "missing-data"],
];

export function typedVerdict(verdict: StoredVerdict): Verdict {
  const stored = verdict.outcome ?? outcomeOfExitCode(verdict);
  const outcome = mapEvidence(stored, typedEvidence);
  const checks = verdict.checks.map(typedCheck);
  const thresholds = verdict.thresholds && { thresholds: verdict.thresholds.map(typedThreshold) };
  const typed = withVerdictFacts({ ...verdict, ...thresholds, outcome: withFailures(outcome, verdict), checks });
  return rewordedHeadline(typed, stored.reasons);
}

/** The exit code is the only evidence, so it carries all of the run's failures. */
function outcomeOfExitCode(verdict: StoredVerdict): Outcome {
  const failures = violationsAndCrashes(verdict);
  const evidence = { ...evidenceOfExitCode(verdict), ...(failures.length > 0 && { failures }) };
  return decideOutcome([ABOUT_RUN.subject], [evidence]);
}

/** The evidence of a run of release 2d1094b or earlier, which stored none. */
export function evidenceOfExitCode({
  exitCode,
  headline,
  crashed = [],
}: Pick<Verdict, "exitCode" | "headline" | "crashed">): Evidence {
  const kind = kindOfExitCode(exitCode);
  return {
    ...ABOUT_RUN,
    ...classified(kind === "crash" && crashed.length === 0 ? "threshold" : kind, "unrecorded"),
    summary: headline,
  };
}

/** The evidence of one run, with the source that its subject names and, for a doubt, its cause. */
export function typedEvidence(evidence: Evidence): Evidence {
  return withCauseAndCaveats(withEvidenceFacts(withSource(evidence)));
}

/** A suite run with the causes of its doubts, and the qualifiers of its values. */
export function typedSuiteRun(suiteRun: SuiteRun): SuiteRun {
  const { outcome, runs } = suiteRun;
  const typed = (evidence: Evidence): Evidence => withCauseAndCaveats(withSeriesFacts(evidence, runs));
  return {
    ...rewordedHeadline(suiteRun, outcome?.reasons),
    ...(outcome === undefined ? {} : { outcome: mapEvidence(outcome, typed) }),
    runs: runs.map(typedEntry),
  };
}

function typedEntry(entry: SuiteEntry): SuiteEntry {
  const { evidence, figures, noisyFigures, superseded, previous } = entry;
  return {
    ...rewordedHeadline(withIssues(entry), evidence),
    figures: figures.map(typedMetric),
    ...(noisyFigures && { noisyFigures: noisyFigures.map(typedMetric) }),
    ...(evidence && { evidence: evidence.map(withCauseAndCaveats) }),
    ...(superseded && { superseded: superseded.map((run) => rewordedHeadline(run, evidence)) }),
    ...(previous && { previous: { ...previous, runs: previous.runs.map((run) => rewordedHeadline(run)) } }),
  };
}

/** This ends every upgrade of evidence, because it replaces the old sentences. */
function withCauseAndCaveats(evidence: Evidence): Evidence {
  return withExample(rewordedEvidence(withTypedCaveats(withCause(evidence))));
}

function withCause(evidence: Evidence): Evidence {
  if (evidence.kind !== "inconclusive") return evidence;
  const { summary, cause = causeOfSummary(summary) } = evidence;
  return { ...evidence, cause };
}

function causeOfSummary(summary: string): DoubtCause {
  return DOUBT_PATTERNS.find(([pattern]) => pattern.test(summary))?.[1] ?? "unrecorded";
}

function withSource(evidence: Evidence): Evidence {
  if (evidence.source !== undefined) return evidence;
  if (evidence.subject === ABOUT_RUN.subject) return { ...evidence, ...ABOUT_RUN };
  const [, type, name = ""] = /^(check|threshold) (.+)$/s.exec(evidence.subject) ?? [];
  return type === "check" || type === "threshold" ? { ...evidence, ...about(type, name) } : evidence;
}

function typedCheck(result: CheckResult): CheckResult {
  const doubt = result.verdict === "unknown" ? { cause: causeOfSummary(result.summary) } : {};
  return { ...doubt, ...withRules(rewordedCheck(result)) };
}

export function typedEvent(event: StoredEvent): RunEvent {
  if (event.kind === "note") return { ...event, text: textOf(event.text) };
  if (event.kind === "log-warning") return { atNs: event.atNs, kind: "log-unchecked", reason: event.text };
  if (event.kind === "fault-injected") return withPowerLoss(event);
  if (event.kind === "fault-measured")
    return { ...event, figures: event.figures.map((metric) => ({ ...metric, value: Number(textOf(metric.value)) })) };
  if (event.kind !== "fault-unproven") return event;
  const cause = event.cause ?? UNVERIFIED_CAUSES.find(([pattern]) => pattern.test(event.reason))?.[1] ?? "no-effect";
  return { ...event, cause };
}

/** The faults of those releases that only delayed messages. Later runs record this, so the list never grows. */
const DELAYING_KINDS: readonly string[] = ["latency", "packet-loss"];

/** Adds `onlyDelays` to the injections that lack it. */
export function withFaultEffects(events: readonly RunEvent[], planned: readonly PlannedFault[]): readonly RunEvent[] {
  const delaying = planned.filter(({ fault }) => DELAYING_KINDS.includes(fault.kind)).map(({ name }) => name);
  return events.map((event) =>
    event.kind === "fault-injected" ? { onlyDelays: delaying.includes(event.fault), ...event } : event,
  );
}

function textOf(value: unknown): string {
  return typeof value === "object" ? JSON.stringify(value) : String(value);
}
