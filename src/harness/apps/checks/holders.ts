/** Checks that each lock or leadership of an application has one holder at a time. */

import { findingOf } from "../../checks/findings.ts";
import type { CheckKind } from "../../checks/kind.ts";
import { lengthOf, type Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import { formatCount, formatRoughDuration, formatTimestamp, plural } from "../../model/format.ts";
import type { Finding } from "../../model/verdict.ts";
import { type ClaimedHold, Claims, lossNs } from "../metrics/claims.ts";
import { endsUnseen, holdsByLock, isOpen } from "../metrics/holds.ts";
import { type Lock, type LockHold, locksOf } from "../metrics/locks.ts";
import type { AppRecord, Leads } from "../model/checks.ts";
import { whyUnobserved } from "../model/traffic.ts";
import { hasLost, Interruptions } from "./interruptions.ts";
import { appCheck, endedAt, exceeds, holdCount, holdDoubts, holdStep, ledText, type NeededSituation } from "./kind.ts";
import { REASON_TEXTS, type Reason, StepDownReasons, stepDownNs } from "./step-down.ts";

const FENCING = "Guard what the holder writes with a fencing token";

/** A time in which two instances acted as the holder. */
interface Overlap extends Span {
  readonly former: ClaimedHold;
  readonly next: ClaimedHold;
  /** When the time to step down began. A holder that has lost the lock does not get it anew for each successor. */
  readonly sinceNs: number;
}

export const APP_EXCLUSION: CheckKind = appCheck({
  name: "app-exclusion",
  label: "One holder at a time",
  description: "No two instances of an application act as the holder for longer than the time to step down.",
  requires: ["leads", ({ leads }) => leads !== undefined],
  check(history) {
    const { app, records, events, hostStalls } = history;
    const leads = app.leads as Leads;
    const delayNs = leads.outputDelayMs * 1e6;
    const reasons = new StepDownReasons(history);
    const interruptions = new Interruptions(history);
    const locks = locksOf(records, events);
    const holds = locks.flatMap((lock) => lock.holds);
    const doubts = holdDoubts(records, holds);
    const hint = patternHint(leads, holds);
    const stepDowns: string[] = [];
    const findings: Finding[] = [];
    const stalled: Span[] = [];
    for (const lock of locks) {
      const unexplained: Overlap[] = [];
      for (const overlap of overlapsOf(lock.holds)) {
        const { former, next, sinceNs, startNs, endNs } = overlap;
        const reason = reasons.find(lock, { startNs: former.startNs, endNs: startNs }, former, next);
        const whyUnknown = reasons.whyUnknown(startNs);
        const isOwedTime = reason !== null || whyUnknown !== null;
        const allowedNs = isOwedTime ? stepDownNs(leads, sinceNs, [former, next]) : 0;
        if (!isExplained(overlap, reason, allowedNs, lock)) unexplained.push(overlap);
        const isShort = endNs - startNs <= delayNs;
        const isLate = exceeds({ startNs: sinceNs, endNs }, allowedNs + delayNs, hostStalls);
        // Without a loss, a short overlap is only late output, which any fault on a busy lock may meet.
        const isHandover = isShort && !hasLost(former, startNs) && !hasLost(next, startNs);
        const fault = isHandover ? null : interruptions.find(overlap, former, next, sinceNs + allowedNs + delayNs);
        if (isShort && isLate === "no" && fault === null) continue;
        const both = `${former.acquired.instance} and ${next.acquired.instance} both ${ledText(lock)} for ${formatRoughDuration(endNs - startNs)} from ${formatTimestamp(startNs)}`;
        const since = sinceNs < startNs ? ` from ${formatTimestamp(sinceNs)}` : "";
        const allowed = `the ${formatRoughDuration(allowedNs)} allowed to step down${since}`;
        if (isLate === "stalled") stalled.push(overlap);
        else if (isLate === "no" && fault !== null)
          doubts.push(`${both}, until fault ${fault} ended that within ${allowed}: start that fault later`);
        else if (isShort) doubts.push(`${both}, beyond ${allowed}, although no longer than \`leads.outputDelay\``);
        else if (isLate === "yes") {
          const text = `${both}, ${isOwedTime ? `beyond ${allowed}` : `although no fault, lost lease or lost key called for a new holder${hint}`}`;
          // Shrinking cuts the plan after `atNs`, so that is when the overlap became a violation.
          const atNs = Math.max(startNs, sinceNs + allowedNs) + delayNs;
          findings.push(findingOf({ class: "two holders", text, atNs }, holdStep(former), holdStep(next)));
        } else if (reason === null) doubts.push(`${both}, and whether a lease had ended is unknown: ${whyUnknown}`);
        else if (isOpen(former) && isOpen(next)) doubts.push(`${both} until the end, within ${allowed}`);
        else stepDowns.push(`${both}, within ${allowed} ${REASON_TEXTS[reason]}. ${FENCING}.`);
      }
      doubts.push(...sharingDoubts(lock, unexplained));
    }
    const situations = situationsOf(locks, records);
    return { summary: holdCount(holds), checked: holds.length, findings, stepDowns, doubts, stalled, situations };
  },
});

/**
 * Whether two instances act as the holder at `nowNs`, and one of them may yet step down in time. Overlaps that began
 * after `latestNs` are ignored. A reason to step down is assumed, since its record may still be to come.
 */
export function isSteppingDown(
  leads: Leads,
  records: readonly AppRecord[],
  nowNs: number,
  latestNs: number = nowNs,
): boolean {
  const ended = endedAt(records, nowNs);
  const contested = [...holdsByLock(ended).values()].filter((holds) => holds.filter(isOpen).length > 1);
  if (contested.length === 0) return false;
  const claims = new Claims(ended);
  return contested
    .flatMap((holds) => [...overlapsOf(claims.attachTo(holds.filter(isOpen)))])
    .filter(({ startNs, endNs }) => startNs <= latestNs && endNs === nowNs)
    .some(
      ({ former, next, startNs }) =>
        nowNs - startNs <= stepDownNs(leads, startNs, [former, next]) + leads.outputDelayMs * 1e6,
    );
}

/** Names a key of `leads` that had no effect. A mistake in it makes a correct program seem to have two holders. */
function patternHint({ lock, until }: Leads, holds: readonly ClaimedHold[]): string {
  if (lock !== undefined && holds.every(({ acquired }) => acquired.lock === undefined))
    return ` (no line had the "${lock}" that \`leads.lock\` names)`;
  const hasUnlocked = holds.some(({ claim }) => claim?.removed?.by === "owner");
  if (until !== undefined && hasUnlocked && holds.every(({ end }) => end.kind !== "released"))
    return " (a holder removed its key, but `leads.until` never ended a hold)";
  return "";
}

function* overlapsOf(holds: readonly ClaimedHold[]): Generator<Overlap> {
  let open: ClaimedHold[] = [];
  /** For each time in which a holder acted, when it first met a successor after losing the lock. */
  const succeeded = new Map<Span, number>();
  for (const next of holds) {
    open = open.filter(({ endNs }) => endNs > next.startNs);
    for (const former of open)
      for (const a of former.acting)
        for (const b of next.acting) {
          const startNs = Math.max(a.startNs, b.startNs);
          const endNs = Math.min(a.endNs, b.endNs);
          if (startNs >= endNs) continue;
          const sinceNs = Math.min(startNs, succeeded.get(a) ?? startNs);
          if (hasLost(former, startNs)) succeeded.set(a, sinceNs);
          yield { startNs, endNs, sinceNs, former, next };
        }
    open.push(next);
  }
}

/**
 * Whether an overlap is no sign of a broken lock. A broken lock also runs under faults, and its holders may remove each
 * other's keys, so those reasons do not suffice where the records would show a lease that ended.
 */
function isExplained(overlap: Overlap, reason: Reason | null, allowedNs: number, { isObserved }: Lock): boolean {
  const { former, next, startNs, endNs } = overlap;
  if (unlockedBefore(former, next) || unlockedBefore(next, former)) return true;
  if (reason === "plan") return endNs - startNs <= allowedNs || former.losses.length > 0;
  return reason === "lease" || (reason !== null && !isObserved);
}

/** Whether the store's order has `first` give up its key before `second`, which has a key too, announced its hold. */
function unlockedBefore(first: ClaimedHold, second: ClaimedHold): boolean {
  const removed = first.claim?.removed;
  return removed?.by === "owner" && removed.earliestNs <= second.startNs && second.claim !== undefined;
}

/**
 * Late output can account for any one short overlap, so even many of them prove nothing. But a lock with short holds
 * that excludes no instance looks the same, so overlaps that fill most of the time of most holds prevent a pass.
 */
function sharingDoubts(lock: Lock, overlaps: readonly Overlap[]): readonly string[] {
  const parts = overlaps.flatMap(({ former, next, ...span }) => [former, next].map((hold) => ({ ...span, hold })));
  const filled = [...Map.groupBy(parts, ({ hold }) => hold)].filter(
    ([{ acting }, spans]) => lengthOf(new SpanSet(spans).spans) > lengthOf(acting) / 2,
  );
  if (filled.length <= lock.holds.length / 2) return [];
  return [
    `two instances ${ledText(lock)} for most of ${formatCount(filled.length)} of ${plural(lock.holds.length, "hold")}, in short overlaps that the store's order does not explain`,
  ];
}

/** Only the traffic shows that these situations did not arise, so they are left out where it may be incomplete. */
function situationsOf(locks: readonly Lock[], records: readonly AppRecord[]): readonly NeededSituation[] {
  const wasContended = locks.some(({ contenders }) => contenders.size > 1);
  const wasLost = locks.some(({ holds }) => holds.some((hold) => hadToStepDown(hold) && !endsUnseen(hold)));
  return [
    { tests: "exclusion", needs: "a second instance that asked for the lock", arose: wasContended },
    { tests: "stepping down", needs: "a running holder whose lease ended", arose: wasLost },
  ].filter(({ arose }) => arose || whyUnobserved(records) === null);
}

/**
 * A holder that a fault ended before its lease did had no decision to make. One that steps down because it could not
 * renew its lease has made it, even if a new leader had extended that lease.
 */
function hadToStepDown({ losses, end, isVoluntary, lostNs }: LockHold): boolean {
  const gaveUp = end.kind === "released" && lostNs !== null;
  const wasEnded = end.kind === "exited" && end.planned;
  return !isVoluntary && (gaveUp || losses.some((loss) => !wasEnded || lossNs(loss) < end.atNs));
}
