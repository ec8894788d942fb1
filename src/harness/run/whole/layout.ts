/** A run with one whole history, which stays in memory and is checked when the load has ended. */
import { checkRecorded } from "../evaluate/evaluate.ts";
import { samplesOfRun } from "../evaluate/samples.ts";
import type { HistoryLayout, Recording, RecordingOptions } from "../layout.ts";
import { checkKilledRun } from "./killed-run.ts";
import { HistoryLog } from "./log.ts";
import { checkWholeRun } from "./stored.ts";

export const WHOLE: HistoryLayout = { record, check: checkWholeRun, checkKilled: checkKilledRun };

function record({ folder, plan, registry, header, recorder, journal, onProgress }: RecordingOptions): Recording {
  const log = new HistoryLog(folder, header, recorder, ({ message }) =>
    journal.note(`cannot write the history (${message}); the run continues and will be checked from memory`),
  );
  return {
    healthyPeriod: () => undefined,
    endLoad() {},
    async finish(recorded) {
      const writeErrors: unknown[] = [];
      await log.end().catch((error: unknown) => writeErrors.push(error));
      const samples = samplesOfRun(header.run, recorded);
      const facts = { plan, registry, events: journal.events, samples, appRecords: recorded.load.appRecords };
      return {
        samples,
        account: recorder.account.entries,
        records: { ...header, ...recorder.lists() },
        writeErrors,
        check: () => checkRecorded({ ...facts, onProgress }, header, recorder),
      };
    },
    abandon: () => log.end(),
    async close() {},
  };
}
