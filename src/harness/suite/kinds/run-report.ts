/** Reads what `faultline run --json` prints into an `Attempt`. */

import { join } from "node:path";
import { isFailure, ofPreviousBuild } from "../../model/outcome.ts";
import { isBeforeUpgrade } from "../../plan/faults.ts";
import { failuresOf } from "../../reproduce/trials/problems.ts";
import { readEvents } from "../../stored/run-files.ts";
import type { Attempt } from "../attempt.ts";
import { comparesPrevious } from "../entry.ts";
import { withFailoverRequired } from "../fit/failover.ts";
import { serviceLevelsOf } from "../previous/service-levels.ts";
import { earlyEndsOf } from "../result/early-ends.ts";
import { trackedValues } from "../result/tracked.ts";
import { wideMisses } from "../result/wide-misses.ts";
import type { ChildReport, RunReport } from "../run/child.ts";
import { doubtsBesideCrashes } from "./crash-doubts.ts";
import type { EndedRun } from "./kind.ts";

export function readRun(report: ChildReport, base: Attempt, run: EndedRun): Attempt {
  if (!("samples" in report)) return base;
  const attempt = { ...base, ...factsOf(report, run) };
  const demand = base.isPrevious ? undefined : run.entry.failoverDemand;
  return demand === undefined ? attempt : withFailoverRequired(attempt, demand);
}

/**
 * An upgrade runs two builds, so its result has no single version. Failures before the first member is upgraded are
 * attributed to the previous build.
 */
export function readUpgrade(report: ChildReport, base: Attempt, run: EndedRun): Attempt {
  if (!("samples" in report)) return base;
  const { samples, verdict } = report;
  const { build, otherBuilds: [other] = [] } = samples.environment;
  const attempt: Attempt = {
    ...readRun(report, base, run),
    version: null,
    build: null,
    ...(build && other && { bothBuilds: [build, other] }),
  };
  if (verdict.outcome.status !== "FAIL") return attempt;
  if (!isBeforeUpgrade(run.entry.plan.faults, readEvents(join(run.folder, verdict.run)))) return attempt;
  const evidence = attempt.evidence.map((one) => (isFailure(one.kind) ? ofPreviousBuild(one) : one));
  return { ...attempt, evidence, broken: [], rules: {}, failures: [], crashes: [], missed: [], figures: [] };
}

function factsOf({ samples, verdict, figures }: RunReport, { entry, folder }: EndedRun): Partial<Attempt> {
  const { target, build = null, buildName = target } = samples.environment;
  const violated = verdict.checks.filter((one) => one.verdict === "invalid");
  const beyondTiming = (verdict.thresholds ?? []).flatMap((one) => (one.beyondTiming ? [one.text] : []));
  const widely = wideMisses(verdict.thresholds ?? [], samples, entry.plan);
  const { status, reasons } = verdict.outcome;
  const isCutShort =
    status === "FAIL" && reasons.some(({ cause }) => cause === "ended-early" || cause === "fault-unverified");
  return {
    headline: verdict.headline,

    version: buildName,
    build,
    folder: verdict.run,
    broken: violated.map(({ check }) => check),
    rules: Object.fromEntries(violated.flatMap(({ check, rules }) => (rules === undefined ? [] : [[check, rules]]))),
    failures: failuresOf(verdict),
    ...((verdict.crashed ?? []).length === 0 ? {} : crashesIn(join(folder, verdict.run))),
    ...(isCutShort && { earlyEnds: earlyEndsOf(readEvents(join(folder, verdict.run)), entry.plan) }),
    missed: (verdict.thresholds ?? []).flatMap((one) => (one.verdict === "missed" ? [one.text] : [])),
    ...(beyondTiming.length === 0 ? {} : { missedBeyondTiming: beyondTiming }),
    ...(widely.length === 0 ? {} : { missedWidely: widely }),
    figures: trackedValues(entry, { figures, samples }),
    ...(comparesPrevious(entry) && { serviceLevels: serviceLevelsOf(samples, entry.plan) }),
  };
}

/** Reads the crashes from the events, because the verdict lists each signature once and omits crashes without one. */
function crashesIn(runFolder: string): Pick<Attempt, "crashes" | "doubtsBesideCrashes"> {
  const events = readEvents(runFolder);
  const crashes = events.flatMap((event) =>
    event.kind === "member-exited" && event.crashed ? [event.reason ?? null] : [],
  );
  return { crashes, doubtsBesideCrashes: doubtsBesideCrashes(events) };
}
