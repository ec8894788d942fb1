/** Checks that a lock or leadership gets a new holder in time, unless it is idle. */

import { partitionPoint } from "../../../base/partition-point.ts";
import { findingOf, plainStep } from "../../checks/findings.ts";
import type { CheckKind } from "../../checks/kind.ts";
import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { RunEvent } from "../../model/events.ts";
import { lastEffectNs } from "../../model/fault-spans.ts";
import { formatRoughDuration, formatTimestamp, plural } from "../../model/format.ts";
import type { Finding } from "../../model/verdict.ts";
import { faultEffects, holdsByLock, isOpen } from "../metrics/holds.ts";
import { failoversOf, type Lock, type LockHold, locksOf, longestTtlMs, recoveryMs } from "../metrics/locks.ts";
import type { App } from "../model/app.ts";
import { type AppRecord, fixedWithinMs, type Leads, recordsOfKind } from "../model/checks.ts";
import { whyUnobserved } from "../model/traffic.ts";
import { appCheck, endedAt, exceeds, holdDoubts, holdStep, ledText } from "./kind.ts";

/**
 * How many free locks, and how many holds of each, decide whether a run waits. That is computed while the instances
 * run, so it must be quick. A wait that ends too soon can only make the check inconclusive.
 */
const RECENT_MAX = 100;

/** A time without a holder and without a fault, in which the lock is not known to have been idle. */
interface Vacancy extends Span {
  readonly lock: Lock;
  /** The hold before it. */
  readonly last: LockHold;
  /** False if the application may have had no use for the lock. */
  readonly needsHolder: boolean;
  /** Whether it lasts to the end of the records, and a pass has to wait for its outcome. */
  readonly isPending: boolean;
}

export const APP_FAILOVER: CheckKind = appCheck({
  name: "app-failover",
  label: "A holder after faults",
  description:
    "While no fault is active, a lock that is not idle is never without a holder for longer than `leads.within`.",
  requires: ["leads", ({ leads }) => leads !== undefined],
  check({ app, records, events, hostStalls }) {
    const leads = app.leads as Leads;
    const locks = locksOf(records, events);
    const holds = locks.flatMap((lock) => lock.holds);
    const failovers = failoversOf(records, events);
    const longest = failovers.length === 0 ? "" : `, the longest in ${formatRoughDuration(Math.max(...failovers))}`;
    const arose = locks.some(hasLostHolder);
    const noun = arose && !locks.some(hasVoluntaryRelease) ? "failover" : "handover";
    const report = { summary: `${plural(failovers.length, noun)}${longest}`, checked: holds.length };
    const doubts = holdDoubts(records, holds);
    if (doubts.length > 0) return { ...report, doubts };
    // An exit on lost leadership is correct, so after the last one it is the plan that leaves no candidate.
    if (desertedNs(app, records) !== null && locks.some((lock) => !lock.holds.at(-1)?.isVoluntary))
      doubts.push("every instance exited for good");
    const findings: Finding[] = [];
    const stalled: Span[] = [];
    for (const vacancy of vacanciesOf(app, locks, records, events)) {
      const { lock, last, startNs, endNs } = vacancy;
      const allowedNs = limitNs(app, lock.ttlMs);
      const isLate = exceeds(vacancy, allowedNs, hostStalls);
      if (isLate === "no") {
        if (vacancy.isPending) doubts.push("the run ended without a holder");
        continue;
      }
      const text = `no instance ${ledText(lock)} for ${formatRoughDuration(endNs - startNs)} from ${formatTimestamp(startNs)} with no fault active (${limitText(leads, lock)})`;
      if (!vacancy.needsHolder) doubts.push(`${text}, and the records do not tell whether its work was done`);
      else if (fixedWithinMs(leads) === undefined && lock.ttlMs === null && whyUnobserved(records) !== null)
        doubts.push(`${text}, and its TTL was not seen; set \`leads.within\``);
      else if (app.probe !== undefined && hasRelease(records, vacancy))
        doubts.push(`${text}, and the probes may have missed short holds`);
      else if (isLate === "stalled") stalled.push(vacancy);
      else {
        const none = plainStep(app.name, vacancy, "holder", "none");
        findings.push(findingOf({ class: "no holder", text, atNs: startNs + allowedNs }, none, holdStep(last)));
      }
    }
    const situations = [{ tests: "failover", needs: "a holder that lost the lock", arose }];
    return { ...report, findings, doubts, stalled, situations };
  },
});

/** Whether a lock of `app` lacks a holder at `nowNs`, and may yet get one in time. That includes its first holder. */
export function isAwaitingHolder(
  app: App,
  recorded: readonly AppRecord[],
  events: readonly RunEvent[],
  nowNs: number,
): boolean {
  const records = endedAt(recorded, nowNs);
  const held = holdsByLock(records);
  if (held.size === 0) {
    const sinceNs = lastEffectNs(events) ?? records[0]?.atNs ?? 0;
    return desertedNs(app, records) === null && nowNs - sinceNs <= limitNs(app, longestTtlMs(records));
  }
  const vacant = [...held].filter(([, holds]) => !holds.some(isOpen));
  if (vacant.length === 0) return false;
  const recent = vacant.slice(-RECENT_MAX).map(([name, holds]) => [name, holds.slice(-RECENT_MAX)] as const);
  return vacanciesOf(app, locksOf(records, events, recent), records, events).some(
    ({ isPending, startNs, lock }) => isPending && nowNs - startNs <= limitNs(app, lock.ttlMs),
  );
}

/** How long a lock whose leases have this TTL may appear to have no holder, in ns. */
export function limitNs({ leads, probe }: App, ttlMs: number | null): number {
  const { outputDelayMs } = leads as Leads;
  // A new holder may wait for a whole pause until a probe finds it.
  return ((fixedWithinMs(leads) ?? recoveryMs(ttlMs)) + outputDelayMs + (probe?.everyMs ?? 0)) * 1e6;
}

function limitText(leads: Leads, { ttlMs }: Lock): string {
  const withinMs = fixedWithinMs(leads);
  const basis = withinMs === undefined && ttlMs !== null ? ` for a TTL of ${formatRoughDuration(ttlMs * 1e6)}` : "";
  return `limit ${formatRoughDuration((withinMs ?? recoveryMs(ttlMs)) * 1e6)}${basis}`;
}

function vacanciesOf(
  app: App,
  locks: readonly Lock[],
  records: readonly AppRecord[],
  events: readonly RunEvent[],
): readonly Vacancy[] {
  const endNs = records.at(-1)?.atNs ?? 0;
  const untilNs = desertedNs(app, records) ?? endNs;
  const loadEndNs = events.findLast(({ kind }) => kind === "phase-ended")?.atNs ?? endNs;
  // A new leader of the store renews every lease, so a limit that follows the TTL starts again.
  const renewals = fixedWithinMs(app.leads) === undefined ? events.filter(({ kind }) => kind === "leader") : [];
  const excused = [...faultEffects(events), ...renewals.map(({ atNs }) => ({ startNs: atNs, endNs: atNs }))];
  // An application that never releases voluntarily holds a leadership, which always needs a holder.
  const isLeadership = !locks.some(hasVoluntaryRelease);
  return locks.flatMap((lock) => {
    const { holds, demand, isObserved } = lock;
    // The time before the first holder is the application's startup.
    const gaps = new SpanSet([...holds, ...excused]).gapsIn({ startNs: holds[0]?.startNs ?? 0, endNs: untilNs });
    return gaps.flatMap((gap) => {
      const last = holds[partitionPoint(holds, ({ startNs }) => startNs <= gap.startNs) - 1] as LockHold;
      const vacancy = (span: Span, needsHolder: boolean): Vacancy => {
        // A busy lock is between two holds at many a moment, and the run has to end at some moment.
        const isRoutine = last.isVoluntary && span.startNs > loadEndNs;
        return { ...span, lock, last, needsHolder, isPending: span.endNs === endNs && !isRoutine };
      };
      if (isLeadership) return vacancy(gap, true);
      const wanted = new SpanSet(demand.gapsIn(gap)).gapsIn(gap).map((span) => vacancy(span, true));
      return last.isVoluntary && isObserved ? wanted : [...wanted, vacancy(gap, false)];
    });
  });
}

/** Whether an instance both got a key that it had asked for and gave it up within `span`. */
function hasRelease(records: readonly AppRecord[], { startNs, endNs }: Span): boolean {
  const within = records.filter(({ atNs }) => startNs < atNs && atNs < endNs);
  const taken = new Set(recordsOfKind(within, "key-owned").flatMap(({ key, asked }) => (asked ? key : [])));
  return recordsOfKind(within, "key-removed").some(({ key, by }) => by === "owner" && taken.has(key));
}

function hasVoluntaryRelease({ holds }: Lock): boolean {
  return holds.some(({ isVoluntary }) => isVoluntary);
}

/** A short lock is also released during faults that cost its holder nothing, so its releases prove no loss. */
function hasLostHolder(lock: Lock): boolean {
  const endings = hasVoluntaryRelease(lock) ? ["exited"] : ["exited", "released"];
  // Without the traffic, only a successor shows the loss of a holder that never stepped down.
  const wasSucceeded = (hold: LockHold, i: number): boolean =>
    !lock.isObserved && isOpen(hold) && i + 1 < lock.holds.length;
  return lock.holds.some(
    (hold, i) =>
      !hold.isVoluntary && (hold.losses.length > 0 || endings.includes(hold.end.kind) || wasSucceeded(hold, i)),
  );
}

/** When the last instance exited, if none is going to be restarted. Otherwise null. */
function desertedNs({ restart }: App, records: readonly AppRecord[]): number | null {
  const running = new Set<string>();
  let lastExitNs: number | null = null;
  for (const record of records) {
    if (record.kind === "started") running.add(record.instance);
    if (record.kind !== "exited" || record.planned) continue;
    if (restart === "never" || (restart === "on-failure" && record.code === 0)) running.delete(record.instance);
    lastExitNs = record.atNs;
  }
  return running.size === 0 ? lastExitNs : null;
}
