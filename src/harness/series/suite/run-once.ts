/** Runs one plan on one target in a child process, and turns whatever became of it into an `Attempt`. */
import { join } from "node:path";
import { readEvents } from "../../history/run-files.ts";
import { SIGNAL_EXITS } from "../../model/exit.ts";
import { type Evidence, evidenceOf, kindOfExitCode, type Outcome, statusOf } from "../../model/outcome.ts";
import { RUN_SUBJECT } from "../../model/verdict.ts";
import { formatDuration } from "../../report/format.ts";
import { detailedOutcome } from "../../report/run-result.ts";
import type { Interruption } from "../../run/hooks.ts";
import type { Attempt } from "./attempt.ts";
import { type ChildEnd, type RunReport, runChild } from "./child.ts";
import { trackedFigures } from "./metrics.ts";
import { expectedMs, type Pair } from "./schedule.ts";

export interface RunWanted {
  readonly pair: Pair;
  readonly seed: number;
  /** faultline's arguments, without `--out`. */
  readonly words: readonly string[];
  /** The same as a command line. */
  readonly command: string;
  /** The suite run's folder. */
  readonly folder: string;
  /** Receives the run's progress. */
  readonly show: (text: string) => void;
  readonly interruption: Interruption;
}

export interface Here {
  /** Node, its flags, and faultline's main file. */
  readonly program: readonly [string, ...string[]];
  readonly environment: NodeJS.ProcessEnv;
}

/** Beyond the plan's own duration. A Go etcd that has to be built first takes minutes. */
const LATE_MS = 15 * 60_000;
/** Findings per piece of evidence that go into the history; the run's report has the rest. */
const DETAILS_MAX = 3;

/** Never rejects for anything that the run does. */
export async function runOnce(wanted: RunWanted, { program, environment }: Here): Promise<Attempt> {
  const { pair, seed, words, command, folder, show, interruption } = wanted;
  const startedMs = performance.now();
  const end = await runChild({
    program,
    words: [...words, "--out", folder],
    environment,
    interruption,
    limitMs: expectedMs(pair.entry, pair.ended) + LATE_MS,
    onLine: show,
  });
  const tookMs = Math.round(performance.now() - startedMs);
  const { exitCode, report, error } = end;
  const stopped = `The run was stopped after ${formatDuration(tookMs * 1e6)}: it hung, or something else signalled it`;
  const bare: Attempt = {
    part: pair.part,
    plan: pair.entry.name,
    target: pair.target,
    seed,
    command,
    tookMs,
    exitCode,
    headline: error,
    version: null,
    build: null,
    folder: null,
    // A signal that the suite did not get is no interruption of the suite, and must not leave it resumable.
    evidence: evidenceOfChild(end).map((one) =>
      one.kind in SIGNAL_EXITS && interruption.by === null ? { ...one, kind: "environment", summary: stopped } : one,
    ),
    broken: [],
    rules: {},
    crashes: [],
    missed: [],
    figures: [],
  };
  if (report === null) return bare;
  if ("samples" in report) return { ...bare, ...factsOf(report, wanted) };
  if (!("pairs" in report)) return bare;
  return { ...bare, headline: report.headline, version: report.b.label, build: report.b.build, folder: report.run };
}

/** The child's evidence other than passes. Its exit code counts even where its JSON is missing or says less. */
export function evidenceOfChild({ exitCode, report, error }: ChildEnd): readonly Evidence[] {
  const outcome = outcomeIn(report);
  const evidence = (outcome === undefined ? [] : evidenceOf(outcome))
    .filter(({ kind }) => kind !== "pass")
    .map(({ subject, kind, summary, details = [] }) => ({
      subject,
      kind,
      summary,
      details: details.slice(0, DETAILS_MAX),
    }));
  if (outcome?.exitCode === exitCode) return evidence;
  // Exit code 0 without an outcome proves nothing, and 1 without one is Node's own, not a missed threshold.
  const kind = kindOfExitCode(exitCode);
  const isBug = kind === "pass" || (kind !== "violation" && statusOf(kind) === "FAIL");
  const summary = error === "" ? `The run ended with exit code ${exitCode} and no result` : error;
  return [...evidence, { subject: RUN_SUBJECT, kind: isBug ? "bug" : kind, summary }];
}

function outcomeIn(report: ChildEnd["report"]): Outcome | undefined {
  if (report === null) return undefined;
  return "samples" in report ? detailedOutcome(report.verdict, report.samples) : report.outcome;
}

function factsOf({ samples, verdict, figures }: RunReport, { pair, folder }: RunWanted): Partial<Attempt> {
  const { target, build = null } = samples.environment;
  const violated = verdict.checks.filter((one) => one.verdict === "invalid");
  // An upgrade runs two builds.
  const isOneBuild = pair.part !== "upgrades";
  return {
    headline: verdict.headline,
    version: isOneBuild ? versionOf(target) : null,
    build: isOneBuild ? build : null,
    folder: verdict.run,
    broken: violated.map(({ check }) => check),
    rules: Object.fromEntries(violated.flatMap(({ check, rules }) => (rules === undefined ? [] : [[check, rules]]))),
    crashes: (verdict.crashed ?? []).length === 0 ? [] : crashesIn(join(folder, verdict.run)),
    missed: (verdict.thresholds ?? []).flatMap((one) => (one.verdict === "missed" ? [one.text] : [])),
    figures: trackedFigures(pair.entry, { figures, samples }),
  };
}

/** From the events: the verdict lists each signature once, and does not show a crash without one. */
function crashesIn(runFolder: string): Attempt["crashes"] {
  return readEvents(runFolder).flatMap((event) =>
    event.kind === "member-exited" && event.crashed ? [event.reason ?? null] : [],
  );
}

/** "etcd 3.7.3 (go1.26.8)" of "etcd 3.7.3 (go1.26.8), 3 members, processes". */
function versionOf(target: string): string {
  return target.replace(/, \d+ members.*$/, "");
}
