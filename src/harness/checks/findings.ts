/** Collects a check's findings, and puts them into sentences. */

import { partitionPoint } from "../../base/partition-point.ts";
import type { Span } from "../metrics/intervals.ts";
import { DOUBTS, type DoubtCause } from "../model/doubts.ts";
import type { RunEvent } from "../model/events.ts";
import { formatCount, formatTimestamp, plural } from "../model/format.ts";
import { byHarm } from "../model/harm.ts";
import type { OperationRecord } from "../model/history.ts";
import { type PrecedingFault, precedingFault, precedingText } from "../model/preceding-fault.ts";
import { type Deviation, deviationHint } from "../model/store-traits.ts";
import type { CheckResult, CounterexampleStep, Finding, FindingKind } from "../model/verdict.ts";
import { harmOfAnomaly } from "../policy/anomaly-classes.ts";

export const FINDINGS_SHOWN_MAX = 20;

/** What a result takes from its `CheckKind`. */
export interface CheckLabels {
  readonly name: string;
  readonly whenEmpty?: string;
  readonly rules?: readonly string[];
}

/** Joins the faults that were active together, in a key of `byFault`. */
const FAULTS_SEPARATOR = ", ";

/** Counts all violations that a check finds, and keeps the foremost few. Those of one class become one finding. */
export class Findings {
  #kept: Finding[] = [];
  #total = 0;
  readonly #kinds: FindingKind[] = [];
  readonly #byClass = new Map<string, { first: Finding; readonly tally: AnomalyCounts }>();
  readonly #faultAt: (ns: number) => string;

  /** `events` tell which faults were active. */
  constructor(events: readonly RunEvent[] = []) {
    this.#faultAt = faultsOver(events);
  }

  /** The number of violations, counting each of a class. */
  get total(): number {
    return this.#total;
  }

  add(text: string, operations: readonly OperationRecord[], atNs: number | null): void {
    this.addFinding({ text, operations: operations.map((operation) => operation.id), atNs });
  }

  addFinding(finding: Finding): void {
    this.#total++;
    this.addKind(finding);
    if (finding.class !== undefined && finding.count === undefined) {
      const group = this.#byClass.get(mergeKey(finding)) ?? { first: finding, tally: new AnomalyCounts() };
      this.#byClass.set(mergeKey(finding), group);
      if (timeOf(finding) < timeOf(group.first)) group.first = finding;
      group.tally.add(responderOf(finding) ?? "all", this.#faultAt(finding.atNs ?? 0));
      return;
    }
    this.#kept.push(finding);
    if (this.#kept.length >= 50 * FINDINGS_SHOWN_MAX) this.#kept = foremostOf(this.#kept);
  }

  /** Records that a violation of this rule and class occurred, even if another finding stands for it. */
  addKind({ rule, class: name, variant }: FindingKind): void {
    if (this.#kinds.some((kind) => kind.rule === rule && kind.class === name && kind.variant === variant)) return;
    this.#kinds.push({
      ...(rule === undefined ? {} : { rule }),
      ...(name === undefined ? {} : { class: name }),
      ...(variant === undefined ? {} : { variant }),
    });
  }

  /** The findings to show, in the order of `foremostOf`. */
  foremost(): Finding[] {
    const classes = [...this.#byClass.values()].map(({ first, tally }) => ({ ...first, ...tally.counts() }));
    return foremostOf([...this.#kept, ...classes]);
  }

  /**
   * The check's result: `invalid` if there is a finding; `unknown` if no operation of the load was `checked` (the
   * harness's final reads do not count); in any other case `valid`, or `unknown` if `otherwise` is the cause of a
   * doubt. A result with findings keeps that cause as its `doubt`. The caller fills in `tookMs`.
   */
  result(check: CheckLabels, checked: number, otherwise: "valid" | DoubtCause, summary: string): CheckResult {
    const hasNothing = checked === 0 && this.#total === 0 && !isUndecided(otherwise);
    const rules = (check.rules ?? []).filter((rule) => this.#kinds.some((kind) => kind.rule === rule));
    const findings = this.foremost();
    const unlisted = this.#kinds.filter(
      (kind) =>
        !findings.some(
          (listed) =>
            listed.class === kind.class &&
            listed.variant === kind.variant &&
            (rules.length === 0 || listed.rule === kind.rule),
        ),
    );
    return {
      check: check.name,
      ...verdictOf(this.#total > 0 ? "invalid" : hasNothing ? "nothing-to-check" : otherwise),
      ...(this.#total > 0 && otherwise !== "valid" && { doubt: { cause: otherwise, text: DOUBTS[otherwise].meaning } }),
      summary: hasNothing ? `${check.whenEmpty ?? "No matching entry was recorded"}: nothing to check.` : summary,
      findings,
      findingsTotal: [...this.#byClass.values()].reduce((total, { tally }) => total - tally.count + 1, this.#total),
      ...(unlisted.length === 0 ? {} : { unlisted }),
      judged: checked,
      tookMs: 0,
      ...(rules.length === 0 ? {} : { rules }),
    };
  }
}

function verdictOf(result: "valid" | "invalid" | DoubtCause): Pick<CheckResult, "verdict" | "cause"> {
  return result === "valid" || result === "invalid" ? { verdict: result } : { verdict: "unknown", cause: result };
}

/** A finding whose counterexample has the step that is `wrong`, the one that it contradicts, and any others. */
export function findingOf(
  { text, ...rest }: Pick<Finding, "text" | "rule" | "class"> & { readonly atNs?: number },
  wrong: CounterexampleStep,
  against?: CounterexampleStep,
  ...context: readonly CounterexampleStep[]
): Finding {
  const steps = [...context, ...(against ? [against] : []), wrong].sort((a, b) => a.startNs - b.startNs);
  const conflict = { wrong: steps.indexOf(wrong), against: against ? steps.indexOf(against) : null, reason: text };
  return { text, operations: [], atNs: wrong.endNs, ...rest, counterexample: { steps, conflict } };
}

/** A step that succeeded, and that is no request to one member. */
export function plainStep(
  actor: string,
  { startNs, endNs }: Span,
  request: string,
  response: string,
): CounterexampleStep {
  return { actor, member: "", startNs, endNs, outcome: "ok", request, response, revision: null, entries: [] };
}

function timeOf(finding: Finding): number {
  return finding.atNs ?? Number.MAX_SAFE_INTEGER;
}

/** As many findings as are shown: the most harmful first, and of those the earliest. Those without a time come last. */
export function foremostOf(findings: readonly Finding[]): Finding[] {
  const inTime = findings.toSorted((a, b) => timeOf(a) - timeOf(b));
  return byHarm(inTime, harmOfAnomaly).slice(0, FINDINGS_SHOWN_MAX);
}

/** Anomalies with the same key become one finding. What a deviation covers must not hide the rest of its class. */
export function mergeKey(anomaly: FindingKind & { readonly deviation?: Deviation | undefined }): string {
  return `${anomaly.class}/${anomaly.variant}/${anomaly.deviation}`;
}

/** Counts anomalies by member and by fault. */
export class AnomalyCounts {
  count = 0;
  readonly #byMember = new Map<string, number>();
  readonly #byFault = new Map<string, number>();

  add(member: string, fault: string): void {
    this.count++;
    increase(this.#byMember, member, 1);
    increase(this.#byFault, fault, 1);
  }

  merge(other: AnomalyCounts): void {
    this.count += other.count;
    for (const [member, times] of other.#byMember) increase(this.#byMember, member, times);
    for (const [fault, times] of other.#byFault) increase(this.#byFault, fault, times);
  }

  counts(): Required<Pick<Finding, "count" | "byMember" | "byFault">> {
    return {
      count: this.count,
      byMember: Object.fromEntries(this.#byMember),
      byFault: Object.fromEntries(this.#byFault),
    };
  }
}

export function increase(counts: Map<string, number>, name: string, times: number): void {
  counts.set(name, (counts.get(name) ?? 0) + times);
}

/** Returns a function that names the faults that were active at a time: "partition, pause", or "none". */
export function faultsOver(events: readonly RunEvent[]): (ns: number) => string {
  const active = new Set<string>();
  const changes = [...events]
    .sort((a, b) => a.atNs - b.atNs)
    .flatMap((event) => {
      if (event.kind === "fault-injected") active.add(event.fault);
      else if (event.kind === "fault-healed") active.delete(event.fault);
      else return [];
      return { atNs: event.atNs, faults: [...active].join(FAULTS_SEPARATOR) };
    });
  return (ns) => changes[partitionPoint(changes, ({ atNs }) => atNs <= ns) - 1]?.faults || "none";
}

/** The member whose response the counterexample marks, or the application's instance that took that step. */
function responderOf({ counterexample }: Finding): string | undefined {
  const wrong = counterexample?.steps[counterexample.conflict.wrong];
  return wrong && (wrong.member || wrong.actor);
}

/** The fault that bore most on the member when the anomaly that the finding describes occurred. */
export function faultBeforeExample(finding: Finding, events: readonly RunEvent[]): PrecedingFault | null {
  const atNs = finding.shownNs ?? finding.atNs;
  return atNs === null ? null : precedingFault(events, atNs, responderOf(finding));
}

/** Adds `after` and `shownAfter` to each finding. */
export function withPrecedingFaults(result: CheckResult, events: readonly RunEvent[]): CheckResult {
  const findings = result.findings.map((finding) => {
    const { atNs, shownNs, byMember = {} } = finding;
    const ofExample = faultBeforeExample(finding, events);
    if (ofExample === null || atNs === null) return finding;
    if (shownNs == null) return { ...finding, after: ofExample };
    // The counterexample is that of a later anomaly, so the member of the first is known only if all had the same.
    const members = Object.keys(byMember);
    const after = precedingFault(events, atNs, members.length === 1 ? members[0] : undefined);
    return { ...finding, ...(after !== null && { after }), shownAfter: ofExample };
  });
  return { ...result, findings };
}

/**
 * A finding in plain sentences: the anomaly, the other steps of its proof, and how often, where and when it occurred.
 */
export function findingLines(finding: Finding): string[] {
  const { text, count: times = 1, byMember = {}, after, shownAfter, counterexample, deviation } = finding;
  const listed = (counts: Readonly<Record<string, number>>): string =>
    Object.entries(counts)
      .map(([name, number]) => `${name} (${formatCount(number)})`)
      .join(", ");
  const { steps = [], conflict } = counterexample ?? {};
  const context = steps.filter((_, at) => at !== conflict?.wrong && at !== conflict?.against);
  const howOften = gapsText(finding) ?? plural(times, "time");
  const preceding = shownAfter ?? after;
  const subject = shownAfter !== undefined ? "This one" : times > 1 ? "The first" : "It";
  const circumstances = [
    ...(Object.keys(byMember).length === 0 ? [] : [`${howOften}. Members: ${listed(byMember)}.`]),
    ...(preceding === undefined ? [] : [`${subject} came ${precedingText(preceding)}.`]),
    ...duringFault(finding),
    ...[relatedText(finding) ?? []].flat(),
    ...(deviation === undefined ? [] : [deviationHint(deviation)]),
  ];
  return [
    text,
    ...context.map((step) => `  Also: ${sentenceOf(step)}.`),
    ...(circumstances.length === 0 ? [] : [`  ${circumstances.join(" ")}`]),
  ];
}

/** For example "221 missed events in 3 gaps". Null for a finding of any other class. */
export function gapsText({ count = 1, gaps }: Finding): string | null {
  return gaps === undefined ? null : `${plural(count, "missed event")} in ${plural(gaps, "gap")}`;
}

/** Accounts for the anomalies that the check's summary counts, but the finding's `count` does not. */
export function relatedText({ related }: Finding): string | null {
  if (related === undefined) return null;
  return `The same responses or keys have ${plural(related, "more anomaly", "more anomalies")}.`;
}

/** For anomalies that began without a fault and went on during some, names the fault with the most. */
function duringFault({ count = 1, byFault = {}, after, atNs }: Finding): readonly string[] {
  const [most] = Object.entries(byFault)
    .filter(([name]) => name !== "none")
    .sort((a, b) => b[1] - a[1]);
  if (most === undefined || after !== undefined || atNs === null || !("none" in byFault)) return [];
  // Further faults may have overlapped these for a while, and those anomalies are under other keys.
  const faults = most[0].split(FAULTS_SEPARATOR);
  const during = Object.entries(byFault)
    .filter(([key]) => faults.every((fault) => key.split(FAULTS_SEPARATOR).includes(fault)))
    .reduce((total, [, times]) => total + times, 0);
  return [
    `The first came at ${formatTimestamp(atNs)}.`,
    `Of the ${formatCount(count)}, ${formatCount(during)} came during ${faults.join(" and ")}.`,
  ];
}

/** For example: "client 7's get k12 (n1, 14.203 s) returned k12 = 9 (mod revision 812, version 3) at revision 815". */
export function sentenceOf({ actor, request, member, startNs, outcome, response }: CounterexampleStep): string {
  if (request === "watch") return `${actor} (${member}, ${formatTimestamp(startNs)}) received ${response}`;
  const result = outcome === "ok" ? "returned" : outcome === "failed" ? "failed with" : "had an unknown outcome after";
  return `${actor}'s ${request} (${member}, ${formatTimestamp(startNs)}) ${result} ${outcome === "ok" ? response : `"${response}"`}`;
}

/** The summary of a check of the final state when faults permitted a majority of the members to refuse to start. */
export const NO_QUORUM = "Not required: the cluster has no quorum without the members that refused to start.";

/**
 * Whether the cause means that a response went unchecked. Such a result must not count as "nothing to check", which a
 * later epoch clears, and which a history without a plan leaves out.
 */
export function isUndecided(cause: string | undefined): boolean {
  return cause === "history-released" || cause === "checker-budget" || cause === "other-clients";
}
