/** Adds what a test records after its cluster has stopped, as a hook does after `await using`, to the finished run. */

import { dirname } from "node:path";
import { amendVerdict } from "../checks/verdict.ts";
import type { RunEvent } from "../model/events.ts";
import type { Evidence } from "../model/outcome.ts";
import { type EndedTest, testEvidence } from "../model/tests.ts";
import { readEvents, writeEvents, writeVerdict } from "../stored/run-files.ts";
import type { RunResult } from "./options.ts";
import { toWriteError } from "./write-error.ts";

/**
 * Writes the run's events, verdict and report again. `tests` replaces all of its tests' results, because a retry or a
 * failed subtest changes one. Rejects with what `toWriteError` returns.
 */
export async function withLateTestEvents(
  run: RunResult,
  late: readonly RunEvent[],
  tests: readonly EndedTest[],
): Promise<RunResult> {
  const folder = dirname(run.reportPath);
  const { outcome } = run.verdict;
  const isOfRun = ({ source }: Evidence): boolean => source?.type !== "test";
  const ofRun = { ...outcome, reasons: outcome.reasons.filter(isOfRun), notes: outcome.notes.filter(isOfRun) };
  const verdict = amendVerdict({ ...run.verdict, outcome: ofRun }, testEvidence(tests));
  try {
    const stored = readEvents(folder).filter(({ kind }) => kind !== "test-ended");
    const events = [...stored, ...late, ...tests].sort((a, b) => a.atNs - b.atNs);
    writeEvents(folder, events);
    writeVerdict(folder, verdict);
    const { writeOwnRunReport } = await import("./report.ts");
    await writeOwnRunReport(folder, undefined, run.leases);
  } catch (error) {
    throw toWriteError(error, folder, verdict);
  }
  return { ...run, verdict };
}
