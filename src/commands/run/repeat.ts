/** `faultline run --repeat N`: the same plan with consecutive seeds, and one outcome for all of the runs. */
import { EXIT } from "../../harness/model/exit.ts";
import {
  decideOutcome,
  type Evidence,
  evidenceOfPart,
  headlineOf,
  interruptEvidence,
  kindOfExitCode,
} from "../../harness/model/outcome.ts";
import type { CheckName } from "../../harness/model/plan.ts";
import type { Verdict } from "../../harness/model/verdict.ts";
import { formatCount, formatDuration } from "../../harness/report/format.ts";
import type { LeaseEvidence } from "../../harness/report/lease-evidence.ts";
import type { RunResult } from "../../harness/run/run.ts";
import { exitCodeOf } from "../shared/exit.ts";
import type { Interrupt } from "../shared/interrupt.ts";
import { statusLine } from "../shared/outcome-text.ts";
import type { CommandResult } from "../shared/outputs.ts";
import { paint } from "../shared/table.ts";
import { leaseLines } from "./lease-text.ts";

/** A run that can be started once. `run` rejects as a single run does. */
export interface RepeatableRun {
  readonly seed: number;
  /** Repeats this one run. */
  readonly command: string;
  run(): Promise<RunResult>;
}

export interface RepeatOptions {
  /** The plan's. */
  readonly name: string;
  readonly times: number;
  /** The `index`th run, from 0. */
  readonly make: (index: number) => RepeatableRun;
  readonly interrupt: Pick<Interrupt, "by">;
  /** Takes the lines about each run as it ends. */
  readonly say: (text: string) => Promise<void>;
}

/** What became of one run; its samples are in its folder. */
interface Repeated {
  readonly seed: number;
  readonly command: string;
  readonly exitCode: number;
  readonly tookMs: number;
  /** Why there is no verdict; null when there is one. */
  readonly error: string | null;
  readonly report: string | null;
  readonly verdict: Verdict | null;
  readonly leases: LeaseEvidence | null;
}

/**
 * Runs one after the other and returns the outcome of all, with the failure rate. A first run that cannot start ends
 * the series, because no other would start either; so does a signal, once the current run has been written.
 */
export async function repeatRuns({ name, times, make, interrupt, say }: RepeatOptions): Promise<CommandResult> {
  const runs: Repeated[] = [];
  while (runs.length < times && interrupt.by === null) {
    const one = await runOne(make(runs.length));
    runs.push(one);
    await say(runLines(one, runs.length, times).join("\n"));
    if (runs.length === 1 && one.error !== null) break;
  }
  const expected = Array.from({ length: times }, (_, index) => subjectOf(index));
  const outcome = decideOutcome(expected, [
    ...interruptEvidence("repeat", interrupt.by),
    ...runs.flatMap(evidenceOfRun),
  ]);
  const headline = headlineOf(outcome, `All ${formatCount(times)} runs passed`);
  const broken = countBroken(runs);
  const rate = rateText(runs, broken);
  return {
    name,
    outcome,
    headline,
    markdown: rate,
    text: ["", statusLine(outcome, headline), rate].join("\n"),
    json: { planned: times, exitCode: outcome.exitCode, broken, runs },
  };
}

function subjectOf(index: number): string {
  return `run ${index + 1}`;
}

function evidenceOfRun({ verdict, error, exitCode, command, tookMs }: Repeated, index: number): readonly Evidence[] {
  const part = { subject: subjectOf(index), details: [`repeat: ${command}`], durationMs: tookMs };
  if (verdict !== null) return evidenceOfPart({ ...part, summary: verdict.headline }, verdict.outcome);
  return [{ ...part, kind: kindOfExitCode(exitCode), summary: `${part.subject}: ${error?.split("\n")[0]}` }];
}

async function runOne(one: RepeatableRun): Promise<Repeated> {
  const { seed, command } = one;
  const startMs = performance.now();
  const took = (): number => Math.round(performance.now() - startMs);
  try {
    const { verdict, leases, reportPath: report } = await one.run();
    return { seed, command, exitCode: verdict.exitCode, tookMs: took(), error: null, report, verdict, leases };
  } catch (error) {
    // A bug keeps its whole stack, which nothing else would print.
    const known = exitCodeOf(error);
    const { message, stack } = error as Error;
    const [exitCode, text] = known === null ? [EXIT.bug, String(stack)] : [known, message];
    return { seed, command, exitCode, tookMs: took(), error: text, report: null, verdict: null, leases: null };
  }
}

/** In how many runs each check found a violation. */
function countBroken(runs: readonly Repeated[]): Partial<Record<CheckName, number>> {
  const broken: Partial<Record<CheckName, number>> = {};
  for (const { verdict } of runs)
    for (const { check, verdict: kind } of verdict?.checks ?? [])
      if (kind === "invalid") broken[check] = (broken[check] ?? 0) + 1;
  return broken;
}

function runLines(one: Repeated, number: number, times: number): string[] {
  const { seed, verdict, error, tookMs, report, leases, command } = one;
  const title = `run ${number} of ${times}  seed ${seed}  ${formatDuration(tookMs * 1e6)}`;
  if (verdict === null) return [`${title}  ${paint(`NO VERDICT (${one.exitCode})`, "yellow")}  ${error ?? ""}`];
  const line = `${title}  ${statusLine(verdict.outcome, verdict.headline)}`;
  if (verdict.outcome.status !== "FAIL") return [line];
  const broken = verdict.checks.filter((check) => check.verdict === "invalid");
  const shown = [
    ...broken.map((check) => `${check.check.padEnd(8)} ${check.summary}`),
    ...(leases === null ? [] : leaseLines(leases)),
    `report   ${report}`,
    `repeat   ${command}`,
  ];
  return [line, ...shown.flatMap((text) => text.split("\n")).map((text) => `  ${text}`)];
}

function rateText(runs: readonly Repeated[], broken: Partial<Record<CheckName, number>>): string {
  const times = (wanted: number): number => runs.filter(({ exitCode }) => exitCode === wanted).length;
  const which = Object.entries(broken).map(([check, count]) => `${check} in ${count}`);
  const rest = [
    [times(EXIT.pass), "passed"],
    [times(EXIT.inconclusive), "inconclusive"],
    [times(EXIT.gate), "failed on a crash, liveness or a threshold"],
    [runs.filter(({ verdict }) => verdict === null).length, "without a verdict"],
  ] as const;
  const others = rest.flatMap(([count, what]) => (count > 0 ? [`${formatCount(count)} ${what}`] : []));
  const rate = `${times(EXIT.safety)} of ${runs.length} runs broke a promise${which.length > 0 ? `: ${which.join(", ")}` : ""}`;
  return [rate, ...others].join("; ");
}
