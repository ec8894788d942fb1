/** Adds what a test records after its cluster has stopped, as a hook does after `await using`, to the finished run. */

import { dirname } from "node:path";
import { amendVerdict } from "../checks/verdict.ts";
import type { RunEvent } from "../model/events.ts";
import { failedTests, testEvidence } from "../model/tests.ts";
import { readEvents, writeEvents, writeVerdict } from "../stored/run-files.ts";
import type { RunResult } from "./options.ts";
import { toWriteError } from "./write-error.ts";

/** Writes the run's events, verdict and report again. Rejects with what `toWriteError` returns. */
export async function withLateTestEvents(run: RunResult, late: readonly RunEvent[]): Promise<RunResult> {
  const folder = dirname(run.reportPath);
  // `node:test` counts a failed subtest only after the hook has recorded a pass, which the failure therefore replaces.
  const failed = new Set(failedTests(late).map(({ test }) => test));
  const stands = (event: RunEvent): boolean =>
    event.kind !== "test-ended" || event.error !== undefined || !failed.has(event.test);
  const { outcome } = run.verdict;
  const notes = outcome.notes.filter(({ source }) => source?.type !== "test" || !failed.has(source.name));
  const verdict = amendVerdict({ ...run.verdict, outcome: { ...outcome, notes } }, testEvidence(late.filter(stands)));
  try {
    const events = [...readEvents(folder), ...late].filter(stands).sort((a, b) => a.atNs - b.atNs);
    writeEvents(folder, events);
    writeVerdict(folder, verdict);
    const { writeRunReport } = await import("./report.ts");
    await writeRunReport(folder, run.leases);
  } catch (error) {
    throw toWriteError(error, folder, verdict);
  }
  return { ...run, verdict };
}
