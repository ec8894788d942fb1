/** If a known failure ends a run early, keeps the run KNOWN and not INCONCLUSIVE, and warns of what was not tested. */

import type { RunEvent } from "../../model/events.ts";
import { formatDuration } from "../../model/format.ts";
import type { ComparedSection } from "../../model/metadata.ts";
import { type Evidence, failuresIn, isFailure, sourceName } from "../../model/outcome.ts";
import { loadDurationMs, type Plan } from "../../model/plan.ts";
import { matches } from "../../policy/match.ts";
import { waive } from "../../policy/waivers.ts";
import type { Attempt, EarlyEnding } from "../attempt.ts";

/** A mismatch in these sections, such as a stray alarm, can make a store reject unrelated changes too. */
const BLOCKING_SECTIONS: readonly ComparedSection[] = ["alarms", "auth status"];

type GivenUp = Extract<RunEvent, { kind: "fault-unproven" | "fault-unhealed" }>;

/** Finds where a failure has ended the run or one of its faults. crash-doubts.ts has the other effects of a crash. */
export function earlyEndsOf(events: readonly RunEvent[], plan: Plan): readonly EarlyEnding[] {
  const givenUp = events.filter((event) => event.kind === "fault-unproven" || event.kind === "fault-unhealed");
  // A repeating fault's doubts are waived together, so the failure must precede the first of them.
  const ofFaults = [...Map.groupBy(givenUp, ({ fault }) => fault)].flatMap(([fault, [first]]) => {
    const failure = first && whyGivenUp(first, events);
    return failure ? [{ failure, fault, untested: `the rest of the fault ${fault}` }] : [];
  });
  return [...stopOf(events, plan), ...ofFaults];
}

/** `evidence` is that of the attempt, with its known failures waived. */
export function afterKnownEnds(evidence: readonly Evidence[], { earlyEnds = [] }: Attempt): readonly Evidence[] {
  const known = failuresIn(evidence.filter(({ kind }) => kind === "known"));
  const open = failuresIn(evidence.filter(({ kind }) => isFailure(kind)));
  const ends = earlyEnds.filter(
    ({ failure }) => known.some((one) => matches(one, failure)) && !open.some((one) => matches(one, failure)),
  );
  if (ends.length === 0) return evidence;
  // A fault that ended early explains only the doubts about itself. A run that did explains those that name no fault.
  const isExplained = (doubt: Evidence): boolean => ends.some(({ fault }) => fault === doubt.fault);
  const judged = evidence.map((one) => (isExplained(one) ? waive("after-known-failure", one) : one));
  const thresholds = judged
    .filter(({ waived }) => waived?.by === "after-known-failure")
    .flatMap((one) => sourceName(one, "threshold") ?? []);
  const parts = [...ends.map(({ untested }) => untested), ...thresholds.map((text) => `the threshold ${text}`)];
  const summary = `Not tested because of a known failure: ${parts.join("; ")}`;
  return [{ subject: "untested", kind: "warning", summary }, ...judged];
}

function stopOf(events: readonly RunEvent[], plan: Plan): readonly EarlyEnding[] {
  const stop = events.find((event) => event.kind === "ended-early");
  if (stop?.cause !== "violation" && stop?.cause !== "crash" && stop?.cause !== "liveness") return [];
  const beganNs = events.find(({ kind }) => kind === "phase-started")?.atNs ?? stop.atNs;
  const leftNs = loadDurationMs(plan) * 1e6 - (stop.atNs - beganNs);
  const injected = new Set(events.flatMap((event) => (event.kind === "fault-injected" ? event.fault : [])));
  const parts = [
    ...(leftNs > 0 ? [`the last ${formatDuration(leftNs)} of the load`] : []),
    ...plan.faults.filter(({ name }) => !injected.has(name)).map(({ name }) => `the fault ${name}`),
    "the final reads and comparisons",
  ];
  return [{ failure: { kind: stop.cause }, untested: `${parts.join(", ")} (set \`stopEarly: []\` to run them)` }];
}

/** The failure that the fault itself had recorded before it gave up. */
function whyGivenUp(givenUp: GivenUp, events: readonly RunEvent[]): EarlyEnding["failure"] | null {
  const { fault, atNs } = givenUp;
  // A member that does not come back is a defect of its own.
  if (givenUp.kind === "fault-unproven" && givenUp.cause === "restart-timeout") return null;
  const earlier = events.filter((event) => event.atNs <= atNs);
  const request = earlier.filter((event) => event.kind === "admin-unserved").findLast((one) => one.fault === fault);
  if (request !== undefined) return { kind: "liveness", stuck: request.method };
  const injection = earlier.findLastIndex((event) => event.kind === "fault-injected" && event.fault === fault);
  const isDamaged = injection !== -1 && hasLastingDamage(earlier.slice(injection), events);
  return isDamaged ? { kind: "violation", check: "converged" } : null;
}

/**
 * Whether a mismatch in `BLOCKING_SECTIONS`, found after one of the fault's restarts, lasted until the end of the run.
 * A mismatch that was undone cannot explain why a later change failed.
 */
function hasLastingDamage(duringFault: readonly RunEvent[], events: readonly RunEvent[]): boolean {
  const final = events.filter((event) => event.kind === "metadata-compared").findLast(({ isFinal }) => isFinal);
  return duringFault
    .flatMap((event) => (event.kind === "metadata-compared" && event.restart !== undefined ? event.mismatches : []))
    .some(
      ({ section, entry }) =>
        BLOCKING_SECTIONS.includes(section) && final?.mismatches.some((last) => last.entry === entry),
    );
}
