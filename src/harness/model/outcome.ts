/**
 * The one decision behind every exit code: what should have run, and the evidence of what did, become PASS, FAIL or
 * INCONCLUSIVE. A pass needs evidence for everything that was expected; the absence of a failure is not enough.
 */

import type { AvailabilityCoverage } from "./coverage.ts";
import type { DoubtCause } from "./doubts.ts";
import type { ErrorClass } from "./etcd-errors.ts";
import type { StopSignal } from "./events.ts";
import { EXIT, type Prerequisite, SIGNAL_EXITS } from "./exit.ts";
import { distinctFailures, type Failure, isLogged } from "./failure.ts";
import { byHarm, type Harm } from "./harm.ts";
import type { NoteKind, Qualifier } from "./qualifiers.ts";

export type Status = "PASS" | "FAIL" | "INCONCLUSIVE";

/** The store under test was shown to be wrong, dead, unavailable or too slow, or the user's own `test` has failed. */
export type FailureKind = "violation" | "crash" | "liveness" | "test" | "threshold" | "regression";
/** The causes of an inconclusive outcome: a signal, an error of faultline or its environment, or too little data. */
type InconclusiveKind = StopSignal | "bug" | "usage" | "environment" | "inconclusive";
/**
 * What a piece of evidence shows. `known` is a failure that the user has listed as expected. A `warning` is displayed,
 * but does not count as a result for its subject.
 */
export type EvidenceKind = FailureKind | InconclusiveKind | "known" | "warning" | "pass";

/**
 * The part of a run or of a conformance test that evidence comes from. `name` is the check's name, the threshold as the
 * user wrote it, the row's label, or the name of the user's test.
 */
type Source = { readonly type: "run" } | { readonly type: NamedSource; readonly name: string };
type NamedSource = "check" | "threshold" | "row" | "test";

/** The rows of the table in waivers.ts. Stored results hold these names. */
export type WaiverName =
  | "deviation"
  | "declared-deviation"
  | "failed-store"
  | "step-down"
  | "stalled-host"
  | "assumed-timing"
  | "oversized-requests"
  | "stalled-metric"
  | "race-detector"
  | "unsettled-cluster"
  | "explained-by-fault"
  | "planned-errors"
  | "damaged-member"
  | "explained-health"
  | "default-check"
  | "known-failure"
  | "known-bug"
  | "after-known-crash"
  | "after-known-failure"
  | "after-known-row"
  | "unlucky-seeds"
  | "generated-plans"
  | "replaced-runs"
  | "rate-probe"
  | "unrelated-result"
  | "discarded-run"
  | "partial-run"
  | "failed-control"
  | "killed-member"
  | "ended-early"
  | "measured-again"
  | "exempt-row"
  | "unchanged-row"
  | "different-stores"
  | "drawn-seed"
  | "outside-profile"
  | "ungated-metric"
  | "stalled-cost"
  | "changed-conditions"
  | "retried-run"
  | "optional-entry"
  | "bug-plan"
  | "unfit-entry"
  | "previous-build"
  | "noisy-node";

/** The kind of a piece of evidence. A doubt must have a cause, and keeps it when it is waived. */
export type Classification =
  | { readonly kind: "inconclusive"; readonly cause: DoubtCause }
  | { readonly kind: Exclude<EvidenceKind, "inconclusive">; readonly cause?: DoubtCause };

/** The first time in a run that one thing was stuck. */
export interface Outage {
  /** The `stuck` of its failure. */
  readonly what: string;
  /** When it began, on the run's clock. */
  readonly sinceNs: number;
  /** The end of the period that proves it. A shorter run might not show it. */
  readonly untilNs: number;
  /** The members that failed to serve it. Empty if the duty is the whole cluster's. Absent up to 0.5.0. */
  readonly members?: readonly string[] | undefined;
  /** The other members that failed to serve it later in the run, each with its own `untilNs`. */
  readonly laterMembers?: Readonly<Record<string, number>> | undefined;
  /** The class of the error that `text` quotes. Absent if there was none. */
  readonly errorClass?: ErrorClass | undefined;
  readonly text: string;
}

/** The result for one subject: a check, a threshold, a run, a shard or a compared metric. */
export type Evidence = Classification & {
  /** A label that is never parsed: "check linearizable", "reads on ts", "shard 2/3". Becomes the JUnit test name. */
  readonly subject: string;
  /** Absent if the subject is anything else, such as liveness, a shard, or one run of a series. */
  readonly source?: Source;
  /** One line that names the cause and can be read without `subject`. */
  readonly summary: string;
  /** Further lines: findings, or the command that reproduces it. */
  readonly details?: readonly string[];
  readonly durationMs?: number;
  /**
   * The identities of the violations, crashes or liveness failures that a run or a hunt has found. For an untested
   * conformance row, those that its setup has met.
   */
  readonly failures?: readonly Failure[];
  /** For a violation: how harmful its worst finding is. Default: `data`. */
  readonly harm?: Harm;
  /** For a violation: the classes of finding, or the row, that a deviation would cover. */
  readonly declarable?: readonly { readonly finding: string; readonly deviation: string }[];
  /** For a wrong conformance row: it stopped at a difference. */
  readonly isCutShort?: true;
  /**
   * For a finding of the differential test; see `BuildDifference`. `isOfExtraSeed` says that `--extra-seed` found it.
   */
  readonly difference?: { readonly rules: readonly string[]; readonly isVarying?: true; readonly isOfExtraSeed?: true };
  /** For a conformance row or a difference: the method that the JSON gateway does not serve. */
  readonly missingInGateway?: string;
  /** For a run's liveness failure: everything that was stuck, the main symptom first. Absent up to 0.4.0. */
  readonly outages?: readonly Outage[];
  /** For the doubt about an unverified fault: its name. */
  readonly fault?: string;
  /** For an error of the environment: what the host lacks, if a suite can do without it. */
  readonly missing?: Prerequisite;
  /** For an error of the environment: the disk is full, which also ends the suite that started the command. */
  readonly isDiskFull?: true;
  /** Set if the evidence is from a cluster that has run only the previous build, or the baseline of a comparison. */
  readonly isOfPreviousBuild?: true;
  /** The issues that a known failure is listed with, or the id of the bug of Go etcd that it matches. */
  readonly issues?: readonly string[];
  /** For a regression or a missed baseline threshold: the suite's entry whose metric it is. */
  readonly entry?: { readonly plan: string; readonly target: string };
  /** For the warning of a suspected regression: the suite's entries whose metrics it is about. */
  readonly suspected?: readonly { readonly plan: string; readonly target: string }[];
  /** For the note that a series continues: the targets that were replaced, which are none if a plan was renamed. */
  readonly replacedTargets?: readonly string[];
  /** If the summary counts the runs of a series: the summary of one such run, without the count. */
  readonly example?: string;
  /** For a liveness failure: the period of its main symptom, on the run's clock. Absent up to 0.3.0. */
  readonly window?: { readonly startNs: number; readonly endNs: number };
  /** For the note of the waiver `explained-by-fault`: how much was left to check. */
  readonly coverage?: AvailabilityCoverage;
  /** For a doubt or an error of the environment: what to do about it, as Markdown, in place of the general advice. */
  readonly advice?: string;
  /** What qualifies the value of a threshold, or makes a warning a caveat or a remark. */
  readonly qualifiers?: readonly Qualifier[];
  /** For a warning that is displayed as a caveat: its qualifier, repeated for scripts. */
  readonly asCaveat?: Exclude<NoteKind, "limited-by-cpu"> | "cpu-limit";
  /** Set by `waive`: the waiver, the kind that it lowered, and the number of occurrences (default: 1). */
  readonly waived?: { readonly by: WaiverName; readonly kind: EvidenceKind; readonly count?: number };
};

/** Classifies evidence whose kind is computed. `cause` applies only if that kind is `inconclusive`. */
export function classified(kind: EvidenceKind, cause: DoubtCause): Classification {
  return kind === "inconclusive" ? { kind, cause } : { kind };
}

type Topic = Pick<Evidence, "subject" | "source">;

/** The subject and source of evidence about a run as a whole: crashes, signals, faults without effect. */
export const ABOUT_RUN: Topic = { subject: "run", source: { type: "run" } };

/** Whether the evidence is of a failure that a member has logged. Its kind is `crash`, so that it is treated as one. */
export function isOfLogs({ failures = [] }: Evidence): boolean {
  return failures.length > 0 && failures.every(isLogged);
}

/** The subject and source of evidence from one check, threshold, conformance row or test. */
export function about(type: NamedSource, name: string): Topic {
  return { subject: type === "row" ? name : `${type} ${name}`, source: { type, name } };
}

/** The name of the evidence's source; null if that is not of this type. */
export function sourceName({ source }: Topic, type: NamedSource): string | null {
  return source?.type === type ? source.name : null;
}

/** The single result that the terminal, HTML report, JSON, JUnit, Markdown and CI annotations all render. */
export interface Outcome {
  readonly status: Status;
  readonly exitCode: number;
  /** The evidence that prevents a pass, the most harmful failure first; empty for a pass. */
  readonly reasons: readonly Evidence[];
  /** The remaining evidence: known failures, warnings and passes. */
  readonly notes: readonly Evidence[];
  /** How often each waiver was applied, in order of their names. Absent if none was. */
  readonly waived?: readonly WaiverCount[];
}

interface WaiverCount {
  readonly by: WaiverName;
  readonly count: number;
}

/**
 * The status and exit code of each kind of evidence, most severe first: the first kind that is present sets the exit
 * code. A signal outranks everything but a violation, so that a calling script stops too, and a proven failure outranks
 * anything inconclusive.
 */
const KINDS: Readonly<Record<EvidenceKind, { readonly status: Status; readonly exitCode: number }>> = {
  violation: { status: "FAIL", exitCode: EXIT.safety },
  SIGHUP: { status: "INCONCLUSIVE", exitCode: SIGNAL_EXITS.SIGHUP },
  SIGINT: { status: "INCONCLUSIVE", exitCode: SIGNAL_EXITS.SIGINT },
  SIGTERM: { status: "INCONCLUSIVE", exitCode: SIGNAL_EXITS.SIGTERM },
  crash: { status: "FAIL", exitCode: EXIT.gate },
  liveness: { status: "FAIL", exitCode: EXIT.gate },
  test: { status: "FAIL", exitCode: EXIT.gate },
  threshold: { status: "FAIL", exitCode: EXIT.gate },
  regression: { status: "FAIL", exitCode: EXIT.gate },
  bug: { status: "INCONCLUSIVE", exitCode: EXIT.bug },
  usage: { status: "INCONCLUSIVE", exitCode: EXIT.usage },
  environment: { status: "INCONCLUSIVE", exitCode: EXIT.environment },
  inconclusive: { status: "INCONCLUSIVE", exitCode: EXIT.inconclusive },
  known: { status: "PASS", exitCode: EXIT.pass },
  warning: { status: "PASS", exitCode: EXIT.pass },
  pass: { status: "PASS", exitCode: EXIT.pass },
};

/** Every kind of evidence, most severe first. */
export const EVIDENCE_KINDS: readonly EvidenceKind[] = Object.keys(KINDS) as EvidenceKind[];

/** The status of one piece of evidence on its own. */
export function statusOf(kind: EvidenceKind): Status {
  return KINDS[kind].status;
}

export function isFailure(kind: EvidenceKind): kind is FailureKind {
  return statusOf(kind) === "FAIL";
}

/** Null for anything but a violation, a crash or a liveness failure. */
export function harmOf({ kind, harm = "data" }: Evidence): Harm | null {
  if (kind === "violation") return harm;
  return kind === "crash" || kind === "liveness" ? "availability" : null;
}

/**
 * Decides the outcome. `expected` lists the subjects that need evidence; one that has none is inconclusive, and so is
 * an empty list. All evidence counts, expected or not, so a later attempt cannot erase an earlier failure.
 */
export function decideOutcome(expected: readonly string[], evidence: readonly Evidence[]): Outcome {
  const covered = new Set(evidence.filter(({ kind }) => kind !== "warning").map(({ subject }) => subject));
  const missing = [...new Set(expected)]
    .filter((subject) => !covered.has(subject))
    .map(
      (subject): Evidence => ({
        subject,
        kind: "inconclusive",
        cause: "no-result",
        summary: `No result for ${subject}`,
      }),
    );
  if (expected.length === 0 && evidence.every(({ kind }) => statusOf(kind) === "PASS"))
    missing.push({ subject: "checks", kind: "inconclusive", cause: "no-result", summary: "Nothing was checked" });
  const all = [...evidence, ...missing].sort((a, b) => EVIDENCE_KINDS.indexOf(a.kind) - EVIDENCE_KINDS.indexOf(b.kind));
  const having = (status: Status): readonly Evidence[] => all.filter(({ kind }) => statusOf(kind) === status);
  const reasons = [...byHarm(having("FAIL"), harmOf), ...having("INCONCLUSIVE")];
  const waived = countWaivers(all);
  return {
    status: statusOf(reasons[0]?.kind ?? "pass"),
    exitCode: KINDS[all[0]?.kind ?? "pass"].exitCode,
    reasons,
    notes: having("PASS"),
    ...(waived.length === 0 ? {} : { waived }),
  };
}

function countWaivers(evidence: readonly Evidence[]): readonly WaiverCount[] {
  const counts = new Map<WaiverName, number>();
  for (const { by, count = 1 } of evidence.flatMap(({ waived }) => waived ?? []))
    counts.set(by, (counts.get(by) ?? 0) + count);
  return [...counts].map(([by, count]) => ({ by, count })).sort((a, b) => a.by.localeCompare(b.by, "en"));
}

/** All evidence of an outcome, reasons first. */
export function evidenceOf({ reasons, notes }: Outcome): readonly Evidence[] {
  return [...reasons, ...notes];
}

/** The distinct failures that the evidence carries, in its order. */
export function failuresIn(evidence: readonly Evidence[]): readonly Failure[] {
  return distinctFailures(evidence.flatMap(({ failures = [] }) => failures));
}

/** The earliest outage of a run in which `stuck` was stuck, or without that, of all. */
export function firstOutage({ reasons }: Outcome, stuck: string | undefined): Outage | undefined {
  const [first, ...later] = reasons
    .flatMap(({ outages = [] }) => outages)
    .filter(({ what }) => stuck === undefined || what === stuck)
    .sort((a, b) => a.sinceNs - b.sinceNs);
  return first && withLaterMembers(first, later);
}

/** Each member that failed to serve, with the time by which that was proven. */
export function failingMembersOf({ members = [], laterMembers = {}, untilNs }: Outage): ReadonlyMap<string, number> {
  return new Map([...members.map((member) => [member, untilNs] as const), ...Object.entries(laterMembers)]);
}

/** Lets `first` stand for the `later` outages of the same thing, without hiding their members behind its own. */
export function withLaterMembers(first: Outage, later: readonly Outage[]): Outage {
  const laterMembers = new Map<string, number>();
  for (const outage of [first, ...later].filter(({ what }) => what === first.what))
    for (const [member, untilNs] of failingMembersOf(outage))
      if (!first.members?.includes(member))
        laterMembers.set(member, Math.min(untilNs, laterMembers.get(member) ?? Infinity));
  return laterMembers.size === 0 ? first : { ...first, laterMembers: Object.fromEntries(laterMembers) };
}

/** Whether a series must keep this evidence of one of its runs: anything but a pass that waived nothing. */
export function isNotable({ kind, waived }: Evidence): boolean {
  return kind !== "pass" || waived !== undefined;
}

/** Adds evidence to an outcome. A subject that had no evidence before remains inconclusive. */
export function withEvidence(outcome: Outcome, more: readonly Evidence[]): Outcome {
  const all = [...evidenceOf(outcome), ...more];
  return decideOutcome(
    all.filter(({ kind }) => kind !== "warning").map(({ subject }) => subject),
    all,
  );
}

/** The same outcome with details or durations added to its evidence; `describe` must keep each entry's kind. */
export function mapEvidence(outcome: Outcome, describe: (evidence: Evidence) => Evidence): Outcome {
  return { ...outcome, reasons: outcome.reasons.map(describe), notes: outcome.notes.map(describe) };
}

/** The evidence with `prefix` and a colon before its summary. */
export function withPrefix(prefix: string, evidence: Evidence): Evidence {
  return {
    ...evidence,
    summary: `${prefix}: ${evidence.summary}`,
    ...(evidence.example !== undefined && { example: `${prefix}: ${evidence.example}` }),
  };
}

/** The evidence with `suffix` at the end of its summary. */
export function withSuffix(evidence: Evidence, suffix: string): Evidence {
  return { ...evidence, summary: evidence.summary + suffix };
}

/** Attributes evidence that prevents a pass to the previous build. Returns any other evidence unchanged. */
export function ofPreviousBuild(evidence: Evidence): Evidence {
  return statusOf(evidence.kind) === "PASS" ? evidence : { ...evidence, isOfPreviousBuild: true };
}

/** The evidence with `more` after its own details. */
export function withDetails(evidence: Evidence, more: readonly string[]): Evidence {
  return { ...evidence, details: [...(evidence.details ?? []), ...more] };
}

/** Evidence that a signal cut `subject` short; none if `signal` is null. */
export function interruptEvidence(subject: string | Topic, signal: StopSignal | null): readonly Evidence[] {
  const topic = typeof subject === "string" ? { subject } : subject;
  return signal === null ? [] : [{ ...topic, kind: signal, summary: `Interrupted by ${signal}` }];
}

/** Evidence that a search has ended early, or none if `message`, the error of its full disk, is null. */
export function fullDiskEvidence(message: string | null): readonly Evidence[] {
  if (message === null) return [];
  const summary = `The search ended because the disk is full: ${message}`;
  return [{ subject: "output", kind: "environment", summary, isDiskFull: true, advice: "Free space on the disk." }];
}

/** The reason that people read first. A failure that a stall left undecided precedes the doubts that it may cause. */
export function leadingReason({ reasons }: Outcome): Evidence | undefined {
  const [first] = reasons;
  if (first?.kind !== "inconclusive") return first;
  const symptoms = reasons
    .filter(({ cause, waived }) => cause === "host-stall" && waived?.kind !== "inconclusive")
    // A series, such as a hunt, leads with its own conclusion.
    .filter(({ example }) => example === undefined);
  return symptoms.find(({ waived }) => waived?.kind === "liveness") ?? symptoms[0] ?? first;
}

/** A one-line summary of an outcome: one reason and the number of further ones, or `ifPassed` for a pass. */
export function headlineOf(outcome: Outcome, ifPassed: string): string {
  const { reasons } = outcome;
  const first = leadingReason(outcome);
  if (first === undefined) return ifPassed;
  return reasons.length === 1 ? first.summary : `${first.summary} (and ${reasons.length - 1} more)`;
}

/**
 * A part's outcome (one run of a series) as evidence for the whole, under the part's name. Every reason, warning and
 * waiver is kept; a pass becomes one entry with `summary`. The first entry carries the part's duration.
 */
export function evidenceOfPart(
  part: Pick<Evidence, "subject" | "summary" | "details" | "durationMs">,
  { reasons, notes }: Outcome,
): readonly Evidence[] {
  const { subject, details = [], durationMs } = part;
  const kept = [...reasons, ...notes.filter(isNotable)].map(
    ({ source: _source, durationMs: _durationMs, ...evidence }) =>
      withDetails(withPrefix(subject, { ...evidence, subject }), details),
  );
  const all: Evidence[] = reasons.length === 0 ? [{ subject, kind: "pass", summary: part.summary }, ...kept] : kept;
  return all.map((one, i) => (i === 0 && durationMs !== undefined ? { ...one, durationMs } : one));
}

/** The kind of evidence that a bare exit code implies, for a child process without a result or for a stored result. */
export function kindOfExitCode(exitCode: number): EvidenceKind {
  if (exitCode === EXIT.pass) return "pass";
  return EVIDENCE_KINDS.find((kind) => KINDS[kind].exitCode === exitCode) ?? "bug";
}
