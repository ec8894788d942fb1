/** Runs one plan on one target in a child process, and turns the result, whatever it is, into an `Attempt`. */

import { lastDetails } from "../../conformance/differential/evidence.ts";
import { SIGNAL_EXITS } from "../../model/exit.ts";
import { formatDuration } from "../../model/format.ts";
import {
  ABOUT_RUN,
  classified,
  type Evidence,
  evidenceOf,
  isNotable,
  kindOfExitCode,
  type Outcome,
  statusOf,
} from "../../model/outcome.ts";
import { detailedOutcome } from "../../report/ci/run-result.ts";
import type { Interruption } from "../../run/hooks.ts";
import type { Attempt } from "../attempt.ts";
import { ownBudgetMs, type PortableEntry } from "../entry.ts";
import { entryKind } from "../kinds/catalogue.ts";
import { environmentFor } from "../reference.ts";
import { expectedMs, type Job } from "../schedule.ts";
import { type ChildEnd, runChild } from "./child.ts";

export interface RunRequest {
  readonly job: Job<PortableEntry>;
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
/** The maximum number of details that the history keeps for most evidence. The run's report has the rest. */
const DETAILS_MAX = 3;

/** Runs the plan in a child process. Resolves even if the run crashes, hangs or prints no result. */
export async function runOnce(request: RunRequest, { program, environment }: Launcher): Promise<Attempt> {
  const { job, seed, args, command, folder, status, interruption } = request;
  const startedMs = performance.now();
  const { entry } = job;
  const kind = entryKind(entry);
  const end = await runChild({
    program,
    args: [...args, ...(kind.outArguments?.(entry, folder) ?? ["--out", folder])],
    environment: environmentFor(job, environment),
    interruption,
    timeoutMs: (ownBudgetMs(entry) ?? expectedMs(entry, job.ended)) + TIMEOUT_MARGIN_MS,
    onLine: status,
  });
  const tookMs = Math.round(performance.now() - startedMs);
  const { exitCode, report, error } = end;
  const stopped = `The run was stopped after ${formatDuration(tookMs * 1e6)}: it hung, or another process sent it a signal`;
  const base: Attempt = {
    part: job.part,
    plan: entry.name,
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
  const context = { environment, log: status, signal: interruption.signal };
  return await kind.read(report, base, { entry, folder, context });
}

/** The child's notable evidence. Its exit code counts even where its JSON is missing or says less. */
export function evidenceOfChild({ exitCode, report, error }: ChildEnd): readonly Evidence[] {
  const outcome = outcomeIn(report);
  const evidence = (outcome === undefined ? [] : evidenceOf(outcome))
    .filter(isNotable)
    .map(({ durationMs: _, details = [], ...kept }) => ({
      ...kept,
      details: kept.difference ? lastDetails(details) : details.slice(0, DETAILS_MAX),
    }));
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
