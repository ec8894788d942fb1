/** Keeps a failed benchmark run as a run folder. Nothing is written during the load, which would disturb its disk. */

import { existsSync, renameSync } from "node:fs";
import { basename, join } from "node:path";
import type { HistoryHeader } from "../../model/history.ts";
import type { Samples } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";
import { planText } from "../../plan/plan.ts";
import type { Recorded } from "../../run/evaluate/samples.ts";
import { writePack } from "../../run/pack/file.ts";
import { atTestedCommits } from "../../run/tested-source.ts";
import { HistoryLog } from "../../run/whole/log.ts";
import { addSecretsOfPlan } from "../../secrets/known.ts";
import { QuotedSecrets } from "../../stored/quoted-secrets.ts";
import {
  RUN_FILES,
  writeAccount,
  writeEvents,
  writePlan,
  writePlanText,
  writeSamples,
  writeServer,
  writeVerdict,
} from "../../stored/run-files.ts";

export interface EvaluatedRun extends Recorded {
  readonly header: HistoryHeader;
  readonly samples: Samples;
  readonly verdict: Verdict;
}

/**
 * Writes the run into the empty `folder`, and moves the members' `logs` there. Resolves with the path of its report.
 * Rejects with `HistoryError` and system errors.
 */
export async function keepFailedRun(folder: string, evaluated: EvaluatedRun, logs: string): Promise<string> {
  const { registry, load, journal, header, samples, verdict } = evaluated;
  const { plan, command } = atTestedCommits(evaluated, samples.environment.build);
  const { recorder } = load.driver;
  const run = basename(folder);
  addSecretsOfPlan(plan);
  writePlan(folder, plan);
  writePlanText(folder, planText(plan, registry));
  // `end` rejects with any write error.
  await new HistoryLog(folder, { ...header, run }, recorder, () => undefined).end();
  writeEvents(folder, journal.events);
  writeAccount(folder, recorder.account.entries);
  writeSamples(folder, { ...samples, run, command });
  writeServer(folder, load.server);
  if (existsSync(logs)) renameSync(logs, join(folder, RUN_FILES.logs));
  await new QuotedSecrets().finish(folder, [recorder.lists().custom, journal.events, samples, verdict]);
  writeVerdict(folder, { ...verdict, run });
  await writePack(folder, (text) => journal.note(text));
  const { writeReport } = await import("../../report/run/write.ts");
  return await writeReport(folder);
}
