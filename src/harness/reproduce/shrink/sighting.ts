/** Reads from a run folder when a failure first showed, and what the faults chose at random. */

import { loggedFailures, type RunEvent } from "../../model/events.ts";
import type { Failure } from "../../model/failure.ts";
import { firstOutage } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import type { Verdict } from "../../model/verdict.ts";
import { loggedWith, violationOf } from "../../policy/identify.ts";
import { includesFailure } from "../../policy/match.ts";
import type { Registry } from "../../registry.ts";
import { readEvents, readVerdict } from "../../stored/run-files.ts";
import type { Followed } from "../trials/followed.ts";
import { crashOf } from "../trials/runner.ts";
import type { Moment } from "./schedule.ts";
import type { Sighting } from "./steps.ts";

/** `folder` is that of a run of `plan` with this failure. Throws `RunFileError` if its files cannot be read. */
export function readSighting(folder: string, plan: Plan, failure: Followed, { faults: kinds }: Registry): Sighting {
  const events = readEvents(folder);
  const faults = plan.faults.map((planned) => {
    const { kind, ...settings } = planned.fault;
    const own = events.filter((event) => "fault" in event && event.fault === planned.name);
    const pinned = kinds.find(({ name }) => name === kind)?.pinned?.(settings, own) ?? null;
    return pinned === null ? planned : { ...planned, fault: { kind, ...pinned } };
  });
  // A metric covers its whole interval, so a run that missed a threshold cannot be cut short.
  const moment = failure.kind === "threshold" ? null : momentOf(failure, readVerdict(folder), events);
  return { moment, pinned: { ...plan, faults } };
}

/** Null if none of the failure's findings has a time, or if it showed before the load. */
export function momentOf(
  failure: Failure,
  verdict: Pick<Verdict, "checks" | "outcome">,
  events: readonly RunEvent[],
): Moment | null {
  const atNs = provenNs(failure, verdict, events);
  const earlier = events.filter((event) => event.atNs <= atNs);
  const started = earlier.findLast((event) => event.kind === "phase-started");
  if (atNs === Infinity || started === undefined) return null;
  const faults = earlier.flatMap((event) => (event.kind === "fault-injected" ? event.fault : []));
  return { phase: started.phase, afterMs: (atNs - started.atNs) / 1e6, faults };
}

/** When the run had first proven the failure; Infinity if it does not say. */
function provenNs(
  failure: Failure,
  { checks, outcome }: Pick<Verdict, "checks" | "outcome">,
  events: readonly RunEvent[],
): number {
  // An outage must last before it fails a run, so a plan that ended where it began would pass.
  if (failure.kind === "liveness" && failure.cause === "unavailable")
    return firstOutage(outcome, failure.stuck)?.untilNs ?? Infinity;
  const findings = checks.flatMap((check) =>
    check.findings.filter((finding) => includesFailure([violationOf(check, finding)], failure)),
  );
  const crashes = events.filter((event) => includesFailure(crashOf(event), failure));
  const logged = loggedFailures(events).filter(({ signature }) => includesFailure([loggedWith(signature)], failure));
  return Math.min(...[...findings, ...crashes, ...logged].map((one) => one.atNs ?? Infinity));
}
