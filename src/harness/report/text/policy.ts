/** Puts an outcome's doubts and waivers into sentences. Every output shows them. */

import { type AvailabilityCoverage, addCoverage, coverageText, type ExcusingFaults } from "../../model/coverage.ts";
import { DOUBTS, type DoubtCause, HOST_STALLED } from "../../model/doubts.ts";
import { clip, formatCount, plural } from "../../model/format.ts";
import { ABOUT_RUN, type Evidence, evidenceOf, isFailure, type Outcome, type WaiverName } from "../../model/outcome.ts";
import { qualifiedText } from "../../model/qualifier-kinds.ts";
import { WAIVER_LIMITS, WAIVERS, type Waiver } from "../../policy/waivers.ts";
import { redact } from "../../secrets/known.ts";

const CAUSES_MAX = 2;
const NAMES_MAX = 3;
/** With one of these causes, the store did not get all of the load: the run ended early, or it refused the requests. */
const CAUSES_OF_LOST_LOAD: readonly DoubtCause[] = [
  "near-quota",
  "ended-early",
  "preload-failed",
  "flag-refused",
  "request-limit",
];
const EFFECTS_OF_LOST_LOAD: readonly DoubtCause[] = ["missing-data", "nothing-to-check", "too-few-samples"];
/** The characters for what a waiver names. A hunt has many waivers, which must leave the screen to its findings. */
const NAMES_ROOM = { alone: 160, amongOthers: 75 } as const;

/**
 * A line for each waiver, such as "Waived: a known bug of this etcd release: etcd 15220 (3 in all)". One that only
 * turns a failure into a doubt still blocks, and is called "Undecided". The lines do not repeat a stall that the text
 * `above` them mentions.
 */
export function waivedLines(outcome: Outcome, above = ""): readonly string[] {
  const counted = listedWaivers(outcome);
  const room = counted.length === 1 ? NAMES_ROOM.alone : NAMES_ROOM.amongOthers;
  const lines: string[] = [];
  for (const { by, count } of counted) {
    const waiver = WAIVERS[by];
    const evidence = evidenceOf(outcome).filter(({ waived }) => waived?.by === by);
    const names = [...new Set(evidence.map((one) => firstClauses(waivedName(one, waiver), room)))];
    const remarks = [
      ...(evidence.every(({ cause }) => cause === "too-few-samples") ? ["too few samples"] : []),
      ...(count > names.length ? [`${formatCount(count)} in all`] : []),
    ];
    const end = remarks.length === 0 ? "" : ` (${remarks.join(", ")})`;
    const label = leavesDoubt(waiver) ? "Undecided" : "Waived";
    const listed = namesText(names, room) + end;
    const isRepeated = waiver.becomes === "host-stall" && [above, ...lines].some(mentionsStall);
    if (!isRepeated) lines.push(`${label}: ${waiver.shown}: ${listed}`);
    else if (!above.includes(listed)) lines.push(`${label}: ${listed}`);
  }
  return lines;
}

function mentionsStall(line: string): boolean {
  return line.toLowerCase().includes(HOST_STALLED.toLowerCase());
}

/** The subject, unless that would not tell the waived result from the headline's. */
function waivedName(evidence: Evidence, { isQuoted }: Waiver): string {
  // The line has a count of its own.
  const summary = qualifiedText(evidence.example ?? evidence.summary, evidence.qualifiers);
  const name = isQuoted || evidence.subject === ABOUT_RUN.subject ? summary : evidence.subject;
  // A secret that was cut could no longer be redacted.
  return redact(name).replaceAll("\n", " ").replace(/\.$/, "");
}

/** Cuts a text that is too long after a clause, unless that would leave too little. */
function firstClauses(text: string, room: number): string {
  if (text.length <= room) return text;
  const end = Math.max(text.lastIndexOf(", ", room), text.lastIndexOf(": ", room));
  return end > room / 2 ? text.slice(0, end) : clip(text, room);
}

/** The first names that fit, and the number of the others. */
function namesText(names: readonly string[], room: number): string {
  const fits = (count: number): boolean => names.slice(0, count).join("").length <= room;
  const shown = names.slice(0, NAMES_MAX).filter((_, i) => i === 0 || fits(i + 1));
  const others = names.length - shown.length;
  return [...shown, ...(others === 0 ? [] : [`and ${formatCount(others)} more`])].join("; ");
}

/** The fields of a `ResultDocument` that decide where its lines go. */
interface PolicyContext {
  readonly explainsDoubts?: boolean;
  readonly isInterim?: boolean;
  readonly isAboutFaults?: boolean;
  readonly measuresAvailability?: boolean;
  readonly countsKnown?: boolean;
}

interface PolicyLines {
  /** The lines that can change the reader's next step. */
  readonly head: readonly string[];
  readonly details: readonly string[];
  /** The number of waivers that only `details` lists. */
  readonly waiversInDetails: number;
}

/** A line each for the causes of an INCONCLUSIVE outcome, the waivers, and what faults have left to check, if any. */
export function policyLines(outcome: Outcome, context: PolicyContext = {}, above = ""): PolicyLines {
  const leading = listedWaivers(outcome).filter(({ by }) => isLeading(by, outcome, context));
  const others = listedWaivers(outcome).filter((one) => !leading.includes(one));
  const causes = causeLines(outcome, context, above);
  const head = [...causes, ...waivedLines({ ...outcome, waived: leading }, above)];
  const details = [...waivedLines({ ...outcome, waived: others })];
  const coverage = coverageOf(outcome);
  if (coverage !== null) {
    // Whatever its subject, a pass must not suggest that the store served under faults that excused every error.
    const isUnchecked = coverage.checkedRequests === 0 || coverage.lacksPromise === true;
    const qualifiesPass = outcome.status === "PASS" && (context.isAboutFaults === true || isUnchecked);
    if (qualifiesPass) head.push(availabilityText(coverage));
    else if (isUnchecked || context.measuresAvailability !== true) details.push(availabilityText(coverage));
  }
  return { head, details, waiversInDetails: others.length };
}

/** The sentence on availability stands for the errors that faults explain. */
function listedWaivers({ waived = [] }: Outcome): NonNullable<Outcome["waived"]> {
  return waived.filter(({ by }) => by !== "explained-by-fault");
}

function leavesDoubt({ becomes }: Waiver): boolean {
  return Object.hasOwn(DOUBTS, becomes);
}

/**
 * Whether a waiver belongs in the head: it still prevents a pass, or a pass depends on it and it is not routine. The
 * reader of any other result has that result's reasons to deal with first.
 */
function isLeading(name: WaiverName, outcome: Outcome, { countsKnown }: PolicyContext): boolean {
  const waiver = WAIVERS[name];
  if (leavesDoubt(waiver)) return true;
  if (outcome.status !== "PASS") return false;
  if (countsKnown && waiver.becomes === "known") return false;
  return !waiver.isRoutine || outcome.notes.some(({ waived }) => waived?.by === name && isFailure(waived.kind));
}

/** The evidence that gets a line of its own. `policyLines` sums up the rest. */
export function itemized(evidence: readonly Evidence[]): readonly Evidence[] {
  return evidence.filter(({ coverage }) => coverage === undefined);
}

/** Null beside a violation or a crash, which is a failure however much else was checked. */
function coverageOf({ notes, reasons }: Outcome): AvailabilityCoverage | null {
  const all = notes.flatMap(({ coverage }) => coverage ?? []);
  if (all.length === 0 || reasons.some(({ kind }) => kind === "violation" || kind === "crash")) return null;
  return all.reduce(addCoverage);
}

function availabilityText(total: AvailabilityCoverage): string {
  const checked = coverageText(total);
  const excused = total.checkedRequests === 0 ? "every request was" : "the other requests were";
  if (total.lacksPromise === true)
    return `${checked}; the faults were allowed to cause any error, because the target file has no \`availability.mayLose\``;
  if (total.excusedBy !== undefined && total.checkedRequests < total.requests)
    return `${checked}; ${excusedText(total.excusedBy, excused)}`;
  if (total.checkedRequests === 0)
    return `${checked}; ${excused} allowed to fail because of a fault, its recovery time or the plan`;
  const isShort = total.runs === 1 && total.runsWithFailover + total.runsWithLoadAfterFaults === 0;
  if (!isShort) return checked;
  const { elections, whileAway } = WAIVER_LIMITS.recovery;
  // Where the two rules for the recovery time meet. With a shorter election timeout, neither gives more than this.
  const seconds = Math.ceil((whileAway.seconds * elections) / (elections - whileAway.elections));
  return `${checked}; each must last over ${elections} election timeouts and over ${seconds} s`;
}

function excusedText({ fault, otherFaults, isFloorChecked }: ExcusingFaults, requests: string): string {
  const faults = otherFaults === 0 ? fault : `${fault} and ${plural(otherFaults, "other fault")}`;
  return `${requests} allowed to fail because of ${faults}${isFloorChecked ? ", but a connected majority had to commit some write" : ""}`;
}

/**
 * The causes of an INCONCLUSIVE outcome. Doubts beside a failure, an error or a signal usually follow from it, so their
 * causes would only distract. So would what a lost load has left unchecked.
 */
function allCausesOf({ reasons }: Outcome): readonly DoubtCause[] {
  if (reasons.some(({ kind }) => kind !== "inconclusive")) return [];
  const causes = [...new Set(reasons.flatMap(({ cause }) => cause ?? []))];
  const effects = causes.some((cause) => CAUSES_OF_LOST_LOAD.includes(cause)) ? EFFECTS_OF_LOST_LOAD : [];
  return causes.filter((cause) => !effects.includes(cause));
}

/** The first causes, which are those that a result explains and gives advice for. */
export function causesOf(outcome: Outcome): readonly DoubtCause[] {
  return allCausesOf(outcome).slice(0, CAUSES_MAX);
}

/** For example "Cause: lower-bound". docs/reference/causes.md lists the causes by these names. */
export function causeNames(causes: readonly DoubtCause[]): string {
  return `${causes.length === 1 ? "Cause" : "Causes"}: ${causes.join(", ")}`;
}

function causeLines(outcome: Outcome, { explainsDoubts, isInterim }: PolicyContext, above: string): readonly string[] {
  const causes = causesOf(outcome);
  if (causes.length === 0 || isInterim) return [];
  const names = `${causeNames(allCausesOf(outcome))}.`;
  if (explainsDoubts) return [names];
  // If a waiver has made the doubt, its line gives the cause.
  const unsaid = causes
    .filter((cause) => !outcome.reasons.some((one) => one.cause === cause && one.waived))
    .filter((cause) => cause !== "host-stall" || !mentionsStall(above));
  const meanings = unsaid.map((cause) => DOUBTS[cause].meaning.replaceAll("`", ""));
  return [["This is neither a pass nor a failure.", names, ...meanings].join(" ")];
}
