/** Runs one plan on one target in a child process, and turns the result, whatever it is, into an `Attempt`. */

import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { Comparison } from "../../bench/compare/comparison.ts";
import { differentialText } from "../../conformance/differential/evidence.ts";
import { countsText } from "../../conformance/matrix.ts";
import { SIGNAL_EXITS } from "../../model/exit.ts";
import { formatDuration } from "../../model/format.ts";
import {
  ABOUT_RUN,
  classified,
  type Evidence,
  evidenceOf,
  headlineOf,
  isNotable,
  kindOfExitCode,
  type Outcome,
  statusOf,
} from "../../model/outcome.ts";
import { amended, worded } from "../../model/wording.ts";
import { detailedOutcome } from "../../report/ci/run-result.ts";
import { failuresOf } from "../../reproduce/trials/problems.ts";
import type { Interruption } from "../../run/hooks.ts";
import { requireConfined } from "../../stored/confined-path.ts";
import { readEvents } from "../../stored/run-files.ts";
import { bisectEndsOf } from "../../targets/bisect-ends.ts";
import type { ResolveContext } from "../../targets/target.ts";
import type { Attempt } from "../attempt.ts";
import { trackedValues } from "../file/metrics.ts";
import { withFailoverRequired } from "../fit/failover.ts";
import { comparisonRecord } from "../kinds/comparison-record.ts";
import { briefCostAttempt } from "../kinds/cost-attempt.ts";
import { doubtsBesideCrashes } from "../kinds/crash-doubts.ts";
import { serviceLevelsOf } from "../previous/service-levels.ts";
import { expectedMs, type Job, ownBudgetMs } from "../schedule.ts";
import type { PlanSettings } from "../suite.ts";
import { type ChildEnd, type ConformanceReport, type HuntReport, type RunReport, runChild } from "./child.ts";

export interface RunRequest {
  readonly job: Job<PlanSettings>;
  readonly seed: number;
  /** faultline's arguments, without `--out`. */
  readonly args: readonly string[];
  /** The arguments as a command line that the user can paste. */
  readonly command: string;
  /** The suite run's folder. */
  readonly folder: string;
  /** Receives the run's progress. */
  readonly status: (text: string) => void;
  readonly interruption: Interruption;
}

interface Launcher {
  /** Node, its flags, and faultline's main file. */
  readonly program: readonly [string, ...string[]];
  readonly environment: NodeJS.ProcessEnv;
}

/** The child's timeout is its budget or expected duration plus this margin. Building a Go etcd takes minutes. */
const TIMEOUT_MARGIN_MS = 15 * 60_000;
/** The maximum number of details that the history keeps for each piece of evidence. The run's report has the rest. */
const DETAILS_MAX = 3;
/** Keeps a file name valid if the target is a long path. */
const HUNT_NAME_MAX = 200;

/** Runs the plan in a child process. Resolves even if the run crashes, hangs or prints no result. */
export async function runOnce(request: RunRequest, { program, environment }: Launcher): Promise<Attempt> {
  const { job, seed, args, command, folder, status, interruption } = request;
  const startedMs = performance.now();
  // A hunt's runs share one folder, and its findings outlive the suite run, so that the next one continues from them.
  const hunt = `${job.entry.name} on ${job.target}`.replace(/[^\w.@+]+/g, "-").slice(-HUNT_NAME_MAX);
  const places =
    job.part === "hunts"
      ? [requireConfined(folder, hunt), "--findings", requireConfined(dirname(folder), `${hunt}.json`)]
      : [folder];
  const end = await runChild({
    program,
    args: [...args, "--out", ...places],
    environment,
    interruption,
    timeoutMs: (ownBudgetMs(job.entry) ?? expectedMs(job.entry, job.ended)) + TIMEOUT_MARGIN_MS,
    onLine: status,
  });
  const tookMs = Math.round(performance.now() - startedMs);
  const { exitCode, report, error } = end;
  const stopped = `The run was stopped after ${formatDuration(tookMs * 1e6)}: it hung, or another process sent it a signal`;
  const base: Attempt = {
    part: job.part,
    plan: job.entry.name,
    target: job.target,
    seed,
    command,
    tookMs,
    exitCode,
    headline: error,
    version: null,
    build: null,
    folder: null,
    // A signal that only the child received does not interrupt the suite run, and must not leave it resumable.
    evidence: evidenceOfChild(end).map((one) =>
      one.kind in SIGNAL_EXITS && interruption.by === null ? { ...one, kind: "environment", summary: stopped } : one,
    ),
    broken: [],
    rules: {},
    crashes: [],
    missed: [],
    figures: [],
    ...(job.isPrevious && { isPrevious: true }),
  };
  if (report === null) return base;
  if ("samples" in report) {
    const attempt = { ...base, ...factsOf(report, request) };
    const demand = job.isPrevious ? undefined : job.entry.failoverDemands?.[job.target];
    return demand === undefined ? attempt : withFailoverRequired(attempt, demand);
  }
  if ("kinds" in report)
    return { ...base, ...findingsOf(report), folder: existsSync(join(folder, hunt)) ? hunt : null };
  if (job.part === "conformance" && "targets" in report) return { ...base, ...rowsOf(report) };
  if (!("pairs" in report)) return base;
  const context = { environment, log: status, signal: interruption.signal };
  const compared = { ...base, ...(await changesOf(report, job.entry, context)) };
  return job.entry.plan.costs === undefined ? compared : briefCostAttempt(compared, report);
}

async function changesOf(
  report: Comparison,
  { plan }: PlanSettings,
  context: ResolveContext,
): Promise<Partial<Attempt>> {
  const hasRegressed = report.judged.some(({ decision }) => decision === "fail");
  const bisectEnds = hasRegressed ? await bisectEndsOf(report.a, report.b, context) : null;
  return {
    comparison: comparisonRecord(report, plan.costs),
    ...(bisectEnds !== null && { bisectEnds }),
    headline: report.headline,
    ...(report.shown && { shown: report.shown }),
    version: report.b.label,
    build: report.b.build,
    folder: report.run,
  };
}

/** The child's notable evidence. Its exit code counts even where its JSON is missing or says less. */
export function evidenceOfChild({ exitCode, report, error }: ChildEnd): readonly Evidence[] {
  const outcome = outcomeIn(report);
  const evidence = (outcome === undefined ? [] : evidenceOf(outcome))
    .filter(isNotable)
    .map(({ durationMs: _, ...kept }) =>
      amended(kept, ({ details = [] }) => ({ details: details.slice(0, DETAILS_MAX) })),
    );
  if (outcome?.exitCode === exitCode) return evidence;
  // Without an outcome, exit code 0 proves nothing, and 1 is an uncaught error in Node rather than a missed threshold.
  const kind = kindOfExitCode(exitCode);
  const isBug = kind === "pass" || (kind !== "violation" && statusOf(kind) === "FAIL");
  const summary = error === "" ? `The run ended with exit code ${exitCode} and no result` : error;
  return [...evidence, { ...ABOUT_RUN, ...classified(isBug ? "bug" : kind, "no-result"), summary }];
}

function outcomeIn(report: ChildEnd["report"]): Outcome | undefined {
  if (report === null) return undefined;
  return "samples" in report ? detailedOutcome(report.verdict, report.samples) : report.outcome;
}

function factsOf({ samples, verdict, figures }: RunReport, { job, folder }: RunRequest): Partial<Attempt> {
  const { target, build = null, buildName = target } = samples.environment;
  const violated = verdict.checks.filter((one) => one.verdict === "invalid");
  const beyondTiming = (verdict.thresholds ?? []).flatMap((one) => (one.beyondTiming ? [one.text] : []));
  // An upgrade runs two builds.
  const isOneBuild = job.part !== "upgrades";
  return {
    headline: verdict.headline,
    ...(verdict.shown && { shown: verdict.shown }),
    version: isOneBuild ? buildName : null,
    build: isOneBuild ? build : null,
    folder: verdict.run,
    broken: violated.map(({ check }) => check),
    rules: Object.fromEntries(violated.flatMap(({ check, rules }) => (rules === undefined ? [] : [[check, rules]]))),
    failures: failuresOf(verdict),
    ...(job.entry.isBugPlan && {
      knownBugs: (verdict.knownBugs ?? []).map(({ bug, symptoms }) => ({ bug, symptoms })),
    }),
    ...((verdict.crashed ?? []).length === 0 ? {} : crashesIn(join(folder, verdict.run))),
    missed: (verdict.thresholds ?? []).flatMap((one) => (one.verdict === "missed" ? [one.text] : [])),
    ...(beyondTiming.length === 0 ? {} : { missedBeyondTiming: beyondTiming }),
    figures: trackedValues(job.entry, { figures, samples }),
    ...(job.entry.comparesPrevious && {
      serviceLevels: serviceLevelsOf(samples, job.entry.plan),
    }),
  };
}

function findingsOf({ outcome, kinds, groups }: HuntReport): Partial<Attempt> {
  const causes = groups.map(({ cause, symptoms }) => [
    cause,
    symptoms.flatMap(({ failure, isWaived }) => (isWaived ? [] : failure)),
  ]);
  return {
    ...worded((wording) => ({ headline: headlineOf(outcome, "Nothing found", wording) })),
    broken: [...new Set(kinds.flatMap(({ cause }) => (cause.kind === "violation" ? [cause.check] : [])))],
    causes: Object.fromEntries(causes),
  };
}

function rowsOf({ outcome, report, targets }: ConformanceReport): Partial<Attempt> {
  const compared = targets.flatMap(({ differential }) => (differential ? differentialText(differential) : []));
  return {
    headline: headlineOf(outcome, `Rows: ${[...targets.map(countsText), ...compared].join("; ")}`, "stored"),
    folder: report === null ? null : basename(dirname(report)),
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
