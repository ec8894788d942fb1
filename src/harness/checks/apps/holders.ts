/** The checks of an application's lock or leadership: mutual exclusion, failover and fencing tokens. */

import { failoversOf, faultTimes, type Hold, holdsOf } from "../../metrics/holds.ts";
import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import { type AppRecord, type AppRecordOf, type Leads, recordsOfKind, STEP_DOWN_MS } from "../../model/app-checks.ts";
import { formatRoughDuration, formatTimestamp, plural } from "../../model/format.ts";
import type { Finding } from "../../model/verdict.ts";
import { findingOf, plainStep } from "../findings.ts";
import type { CheckKind } from "../kind.ts";
import { appCheck, exceeds, holdCount, holdDoubts, holdStep } from "./kind.ts";

const FENCING = "Guard what the holder writes with a fencing token";

/**
 * How long after `startNs` one of `instances` may act without holding the lock, in ns. That time begins when a
 * successor appears or a frozen instance resumes. A revocation extends it, because only a keepalive reveals one.
 */
function stepDownNs(
  { stepDownMs }: Leads,
  startNs: number,
  instances: readonly string[],
  revocations: readonly AppRecordOf<"lease-revoked">[],
): number {
  let untilNs = startNs + (stepDownMs ?? STEP_DOWN_MS) * 1e6;
  for (const { instance, atNs, ttlMs } of revocations)
    if (instances.includes(instance) && atNs <= untilNs)
      untilNs = Math.max(untilNs, atNs + (stepDownMs ?? ttlMs) * 1e6);
  return untilNs - startNs;
}

/** A time in which two instances acted as the holder. */
interface Overlap extends Span {
  readonly former: Hold;
  readonly next: Hold;
}

function* overlapsOf(holds: readonly Hold[]): Generator<Overlap> {
  let open: Hold[] = [];
  for (const next of holds) {
    open = open.filter(({ endNs }) => endNs > next.startNs);
    for (const former of open)
      for (const a of former.acting)
        for (const b of next.acting) {
          const [startNs, endNs] = [Math.max(a.startNs, b.startNs), Math.min(a.endNs, b.endNs)];
          if (startNs < endNs) yield { startNs, endNs, former, next };
        }
    open.push(next);
  }
}

/** Whether two instances act as the holder at `nowNs`, and one of them may yet step down in time. */
export function isSteppingDown(leads: Leads, records: readonly AppRecord[], nowNs: number): boolean {
  const revocations = recordsOfKind(records, "lease-revoked");
  const holds = holdsOf([...records, { kind: "ended", app: "", atNs: nowNs, omitted: 0 }]);
  return [...overlapsOf(holds)].some(({ former, next, startNs, endNs }) => {
    const allowedNs = stepDownNs(leads, startNs, [former.acquired.instance, next.acquired.instance], revocations);
    return endNs === nowNs && endNs - startNs <= allowedNs + leads.outputDelayMs * 1e6;
  });
}

export const APP_EXCLUSION: CheckKind = appCheck({
  name: "app-exclusion",
  label: "One holder at a time",
  description: "No two instances of an application act as the holder for longer than the time to step down.",
  requires: ["leads", ({ leads }) => leads !== undefined],
  check({ app, records, starvation }) {
    const leads = app.leads as Leads;
    const holds = holdsOf(records);
    const revocations = recordsOfKind(records, "lease-revoked");
    const doubts = holdDoubts(records, holds);
    const warnings: string[] = [];
    const findings: Finding[] = [];
    const starved: Span[] = [];
    for (const overlap of overlapsOf(holds)) {
      const { former, next, startNs, endNs } = overlap;
      if (endNs - startNs <= leads.outputDelayMs * 1e6) continue;
      const instances = [former.acquired.instance, next.acquired.instance];
      const allowedNs = stepDownNs(leads, startNs, instances, revocations);
      const both = `${instances.join(" and ")} both led for ${formatRoughDuration(endNs - startNs)} from ${formatTimestamp(startNs)}`;
      const allowed = `the ${formatRoughDuration(allowedNs)} allowed to step down`;
      const isLate = exceeds(overlap, allowedNs + leads.outputDelayMs * 1e6, starvation);
      if (isLate === "no" && endNs === records.at(-1)?.atNs) doubts.push(`${both} until the end, within ${allowed}`);
      else if (isLate === "no") warnings.push(`${both}, within ${allowed}. ${FENCING}.`);
      else if (isLate === "starved") starved.push(overlap);
      else {
        // Shrinking cuts the plan after `atNs`, so that is when the overlap became a violation.
        const atNs = startNs + allowedNs + leads.outputDelayMs * 1e6;
        const text = `${both}, beyond ${allowed}`;
        findings.push(findingOf({ class: "two holders", text, atNs }, holdStep(former), holdStep(next)));
      }
    }
    return { summary: holdCount(holds), checked: holds.length, findings, warnings, doubts, starved };
  },
});

export const APP_FAILOVER: CheckKind = appCheck({
  name: "app-failover",
  label: "A holder after faults",
  description: "While no fault is active, an application is never without a holder for longer than `leads.within`.",
  requires: ["leads", ({ leads }) => leads !== undefined],
  check({ app, records, events, starvation }) {
    const { withinMs, outputDelayMs } = app.leads as Leads;
    const holds = holdsOf(records);
    const failovers = failoversOf(records, events);
    const longest = failovers.length === 0 ? "" : `, the longest in ${formatRoughDuration(Math.max(...failovers))}`;
    const report = { summary: `${plural(failovers.length, "failover")}${longest}`, checked: holds.length };
    const doubts = holdDoubts(records, holds);
    if (doubts.length > 0) return { ...report, doubts };
    // An exit on lost leadership is correct, so after the last one it is the plan that leaves no candidate.
    const exits = recordsOfKind(records, "exited");
    const isDeserted = app.restart !== "always" && exits.length >= recordsOfKind(records, "started").length;
    if (isDeserted) doubts.push("every instance exited for good");
    // The time before the first holder is the application's startup.
    const run = { startNs: holds[0]?.startNs ?? 0, endNs: (isDeserted ? exits : records).at(-1)?.atNs ?? 0 };
    const covered = new SpanSet([...holds.flatMap(({ acting }) => acting), ...faultTimes(events)]);
    const findings: Finding[] = [];
    const starved: Span[] = [];
    for (const gap of covered.gapsIn(run)) {
      const limitNs = (withinMs + outputDelayMs) * 1e6;
      const isLate = exceeds(gap, limitNs, starvation);
      if (isLate === "starved") starved.push(gap);
      else if (isLate === "yes") {
        const text = `no instance led for ${formatRoughDuration(gap.endNs - gap.startNs)} from ${formatTimestamp(gap.startNs)} with no fault active (limit ${formatRoughDuration(withinMs * 1e6)})`;
        const last = holdStep(holds.findLast(({ startNs }) => startNs <= gap.startNs) as Hold);
        const none = plainStep(app.name, gap, "holder", "none");
        findings.push(findingOf({ class: "no holder", text, atNs: gap.startNs + limitNs }, none, last));
      }
    }
    if (!holds.some(({ end }) => end.kind === "ended")) doubts.push("the run ended without a holder");
    return { ...report, findings, doubts, starved };
  },
});

export const APP_FENCING: CheckKind = appCheck({
  name: "app-fencing",
  label: "Fencing tokens",
  description: "The fencing tokens of an application's holders grow in the order of acquisition.",
  requires: ["leads.token", ({ leads }) => leads?.token !== undefined],
  check({ app, records, starvation }) {
    const leads = app.leads as Leads;
    const holds = holdsOf(records);
    const revocations = recordsOfKind(records, "lease-revoked");
    const doubts = holdDoubts(records, holds);
    const warnings: string[] = [];
    const findings: Finding[] = [];
    const starved: Span[] = [];
    const owners = new Map<bigint, Hold>();
    let highest: bigint | null = null;
    for (const hold of holds) {
      const { instance, token: printed = "", text: line, atNs } = hold.acquired;
      if (!/^(\d+|0x[0-9a-f]+)$/i.test(printed)) {
        doubts.push(`${instance} printed no exact integer as its token in "${line}"`);
        continue;
      }
      const token = BigInt(printed);
      const owner = owners.get(token) ?? hold;
      owners.set(token, owner);
      if (highest === null || token > highest) highest = token;
      const isShared = owner.acquired.instance !== instance;
      if (token === highest && !isShared) continue;
      const other = isShared ? owner : (owners.get(highest) as Hold);
      const text = `${instance} led with token ${token} at ${formatTimestamp(atNs)}, after ${other.acquired.instance} with token ${other.acquired.token}`;
      // A pause or a delayed response can make a correct instance announce a hold that is already over.
      const lateness = hold.acting.map((span) =>
        exceeds(span, stepDownNs(leads, span.startNs, [instance], revocations) + leads.outputDelayMs * 1e6, starvation),
      );
      const found = { class: isShared ? "reused token" : "token regression", text, atNs };
      if (isShared || lateness.includes("yes")) findings.push(findingOf(found, holdStep(hold), holdStep(other)));
      else if (lateness.includes("starved")) starved.push(hold);
      else warnings.push(`${text}, for no longer than the time allowed to step down.`);
    }
    return { summary: plural(owners.size, "token"), checked: owners.size, findings, warnings, doubts, starved };
  },
});
