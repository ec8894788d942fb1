/** Puts an outcome's doubts and waivers into sentences. Every output shows them. */

import { addCoverage, type ExcusingFaults, shownCoverage } from "../../model/coverage.ts";
import { DOUBTS, type DoubtCause } from "../../model/doubts.ts";
import { clip, formatCount, plural } from "../../model/format.ts";
import { ABOUT_RUN, type Evidence, evidenceOf, type Outcome } from "../../model/outcome.ts";
import { PHRASES, qualifiedText } from "../../model/released.ts";
import { asShown } from "../../model/wording.ts";
import { WAIVERS, type Waiver } from "../../policy/waivers.ts";
import { redact } from "../../secrets/known.ts";

const CAUSES_MAX = 2;
const NAMES_MAX = 3;
/** A run that ends for one of these causes skips its remaining load and its final reads. */
const EARLY_ENDS: readonly DoubtCause[] = ["near-quota", "ended-early", "preload-failed"];
const EFFECTS_OF_EARLY_END: readonly DoubtCause[] = ["missing-data", "nothing-to-check", "too-few-samples"];
/** The characters for what a waiver names. A hunt has many waivers, which must leave the screen to its findings. */
const NAMES_ROOM = { alone: 160, amongOthers: 75 } as const;

/**
 * A line for each waiver, such as "Waived: a known bug of this etcd release: etcd 15220 (3 in all)". One that only
 * turns a failure into a doubt still blocks, and is called "Undecided". The lines do not repeat a stall that the text
 * `above` them mentions.
 */
export function waivedLines(outcome: Outcome, above = ""): readonly string[] {
  // What faults explain is shown as a share.
  const counted = (outcome.waived ?? []).filter(({ by }) => by !== "explained-by-fault");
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
    const label = Object.hasOwn(DOUBTS, waiver.becomes) ? "Undecided" : "Waived";
    const listed = namesText(names, room) + end;
    const isRepeated = waiver.becomes === "host-stall" && [above, ...lines].some(mentionsStall);
    if (!isRepeated) lines.push(`${label}: ${waiver.shown}: ${listed}`);
    else if (!above.includes(listed)) lines.push(`${label}: ${listed}`);
  }
  return lines;
}

function mentionsStall(shown: string): boolean {
  return shown.toLowerCase().includes(PHRASES.hostStalled.shown.toLowerCase());
}

/** The subject, unless that would not tell the waived result from the headline's. */
function waivedName(evidence: Evidence, { isQuoted }: Waiver): string {
  // The line has a count of its own.
  const summary = qualifiedText(evidence.example ?? asShown(evidence).summary, evidence.qualifiers);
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

/** A line each for the causes of an INCONCLUSIVE outcome, the waivers, and what faults have left to check, if any. */
export function policyLines(outcome: Outcome, areDoubtsExplained = false, above = ""): readonly string[] {
  return [
    causesText(outcome, areDoubtsExplained, above),
    ...waivedLines(outcome, above),
    availabilityText(outcome),
  ].filter((line) => line !== null);
}

/** The evidence that gets a line of its own. `policyLines` sums up the rest. */
export function itemized(evidence: readonly Evidence[]): readonly Evidence[] {
  return evidence.filter(({ coverage }) => coverage === undefined);
}

/** Null beside a violation or a crash, which is a failure however much else was checked. */
function availabilityText({ notes, reasons }: Outcome): string | null {
  const all = notes.flatMap(({ coverage }) => coverage ?? []);
  if (all.length === 0 || reasons.some(({ kind }) => kind === "violation" || kind === "crash")) return null;
  const total = all.reduce(addCoverage);
  const checked = shownCoverage(total);
  const excused = total.checkedRequests === 0 ? "every request" : "the rest";
  if (total.lacksPromise === true)
    return `${checked}; faults excused every error, because the target file has no \`availability.mayLose\``;
  if (total.excusedBy !== undefined && total.checkedRequests < total.requests)
    return `${checked}; ${excusedText(total.excusedBy, excused)}`;
  if (total.checkedRequests === 0) return `${checked}; faults, their recovery time or the plan excused ${excused}`;
  const isShort = total.runs === 1 && total.runsWithFailover + total.runsWithLoadAfterFaults === 0;
  return checked + (isShort ? "; that needs a long leader fault and a longer load" : "");
}

function excusedText({ fault, otherFaults, isFloorChecked }: ExcusingFaults, requests: string): string {
  const faults = otherFaults === 0 ? fault : `${fault} and ${plural(otherFaults, "other fault")}`;
  return `${faults} excused ${requests}${isFloorChecked ? ", but a connected majority had to commit" : ""}`;
}

/**
 * The first causes of an INCONCLUSIVE outcome. Doubts beside a failure, an error or a signal usually follow from it, so
 * their causes would only distract. So would what an early end has left undone.
 */
export function causesOf({ reasons }: Outcome): readonly DoubtCause[] {
  if (reasons.some(({ kind }) => kind !== "inconclusive")) return [];
  const causes = [...new Set(reasons.flatMap(({ cause }) => cause ?? []))];
  const effects = causes.some((cause) => EARLY_ENDS.includes(cause)) ? EFFECTS_OF_EARLY_END : [];
  return causes.filter((cause) => !effects.includes(cause)).slice(0, CAUSES_MAX);
}

function causesText(outcome: Outcome, isExplained: boolean, above: string): string | null {
  const causes = causesOf(outcome);
  if (causes.length === 0) return null;
  // If a waiver has made the doubt, its line gives the cause.
  const unsaid = causes
    .filter((cause) => !outcome.reasons.some((one) => one.cause === cause && one.waived))
    .filter((cause) => cause !== "host-stall" || !mentionsStall(above));
  const meanings = isExplained ? [] : unsaid.map((cause) => DOUBTS[cause].meaning.replaceAll("`", ""));
  return ["This is neither a pass nor a failure.", ...meanings].join(" ");
}
