/** The safety run: a build must pass the consistency and liveness checks under a fault before its speed counts. */

import { type Evidence, evidenceOfPart, withSuffix } from "../../model/outcome.ts";
import type { Verdict } from "../../model/verdict.ts";
import { evaluateSeries } from "../../policy/series.ts";
import { detailedOutcome } from "../../report/ci/run-result.ts";
import { knownBugLines } from "../../report/run/verdict-head.ts";
import type { Progress } from "../../run/hooks.ts";
import type { RunResult } from "../../run/options.ts";
import { resultOf, Series, type SeriesContext } from "../../run/series/series.ts";
import type { SafetyResult, SyncProbe } from "./comparison.ts";

/**
 * The maximum number of safety runs per build. An inconclusive one, whose fault had no effect for example, is repeated
 * once.
 */
const ATTEMPTS_MAX = 2;

export function safetySubject(name: string): string {
  return `safety run of ${name}`;
}

/**
 * Runs `attempt` (numbered from 1) and returns the last verdict, with evidence of every attempt. An attempt is repeated
 * only if all of its doubts can be waived. Rejects as `attempt` does.
 */
export async function runSafety(
  name: string,
  attempt: (number: number, progress: Progress) => Promise<RunResult>,
  context: SeriesContext,
): Promise<{ readonly verdict: Verdict; readonly evidence: readonly Evidence[] }> {
  const series = new Series(context);
  const earlier: Evidence[] = [];
  for (let number = 1; ; number++) {
    const end = await series.run(name, (progress) => attempt(number, progress));
    const { verdict, samples, reportPath } = resultOf(end);
    const subject = safetySubject(name);
    const part = {
      subject,
      summary: `${subject}: ${verdict.headline}`,
      details: [...knownBugLines(verdict), `report: ${reportPath}`, `repeat this run: ${samples.command}`],
      durationMs: end.tookMs,
    };
    const evidence = evidenceOfPart(part, detailedOutcome(verdict, samples));
    const replaced = evaluateSeries("replaced-runs", [{ evidence }]);
    if (number === ATTEMPTS_MAX || !mayRepeat(verdict) || !replaced.isConclusive)
      return { verdict, evidence: [...earlier, ...evidence] };
    for (const found of replaced.runs.flatMap((run) => run.evidence))
      earlier.push(withSuffix(found, " (the run was repeated)"));
  }
}

/**
 * Whether the safety run may be repeated. Not after a phase without responses: that may have been a hang, which a
 * second attempt must not hide.
 */
function mayRepeat({ outcome, silentPhases = [] }: Verdict): boolean {
  return outcome.status === "INCONCLUSIVE" && silentPhases.length === 0;
}

/** The safety run's result as comparison.json records it. */
export function safetyResultOf({ outcome, headline, run }: Verdict, syncs: SyncProbe): SafetyResult {
  const isBroken = outcome.reasons.some(({ kind }) => kind === "violation");
  const verdict = outcome.status === "PASS" ? "kept" : isBroken ? "broken" : "unknown";
  return { run, ...syncs, headline, verdict };
}
