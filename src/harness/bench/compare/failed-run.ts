/** Keeps a failed benchmark run as a run folder. Nothing is written during the load, which would disturb its disk. */

import { existsSync, renameSync } from "node:fs";
import { basename, join } from "node:path";
import type { HistoryHeader } from "../../model/history.ts";
import type { Samples } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";
import type { Recorded } from "../../run/evaluate/samples.ts";
import type { RunResult } from "../../run/options.ts";
import type { ProfiledLoad } from "../../run/start.ts";
import { atTestedCommits } from "../../run/tested-source.ts";
import { HistoryLog } from "../../run/whole/log.ts";
import type { RunWriter } from "../../run/writer.ts";
import { addSecretsOfPlan } from "../../secrets/known.ts";
import { RUN_FILES } from "../../stored/run-files.ts";

export interface EvaluatedRun extends Recorded {
  readonly load: ProfiledLoad;
  readonly header: HistoryHeader;
  readonly samples: Samples;
  readonly verdict: Verdict;
}

/**
 * Writes the run into the writer's empty folder, and moves the members' `logs` there. Rejects with `RunError`,
 * `HistoryError` and system errors.
 */
export async function keepFailedRun(writer: RunWriter, evaluated: EvaluatedRun, logs: string): Promise<RunResult> {
  const { folder } = writer;
  const { registry, load, journal, header, samples, verdict } = evaluated;
  const { plan, command } = atTestedCommits(evaluated, samples.environment.build);
  const { recorder } = load.driver;
  const run = basename(folder);
  addSecretsOfPlan(plan);
  writer.writePlan(plan, registry);
  // `end` rejects with any write error.
  await new HistoryLog(folder, { ...header, run }, recorder, () => undefined).end();
  if (existsSync(logs)) renameSync(logs, join(folder, RUN_FILES.logs));
  const finished = {
    samples: { ...samples, run, command },
    account: recorder.account.entries,
    writeErrors: [],
    check: () => ({ ...verdict, run }),
  };
  return await writer.conclude(finished, load, journal.events);
}
