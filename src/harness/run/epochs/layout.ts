/** A run in epochs, each of which is stored, checked on another thread and freed while the load goes on. */
import { nodeClock } from "../../../env/node/clock.ts";
import { DEFAULT_EPOCHS } from "../../model/plan.ts";
import { measurementsOf } from "../evaluate/samples.ts";
import type { HistoryLayout, Recording, RecordingOptions } from "../layout.ts";
import { LiveEpochs } from "./live.ts";
import { checkRunInEpochs } from "./stored.ts";
import { CheckerThread } from "./thread.ts";

export const IN_EPOCHS: HistoryLayout = {
  record,
  check: (folder, registry, onProgress) => checkRunInEpochs(folder, registry, { onProgress }),
  checkKilled: (folder, registry) => checkRunInEpochs(folder, registry, { repeats: false }),
};

function record(options: RecordingOptions): Recording {
  const { folder, plan, header, journal, noPage, invocation } = options;
  const { everyMs, keepMegabytes } = plan.epochs ?? DEFAULT_EPOCHS;
  journal.note(`checking in epochs of ${everyMs / 1000} s`);
  const checker = new CheckerThread({ folder, header, keepMegabytes, noPage, invocation });
  let epochs: LiveEpochs;
  try {
    epochs = new LiveEpochs({ ...options, everyMs, clock: nodeClock, checker });
  } catch (error) {
    void checker.close();
    throw error;
  }
  return {
    healthyPeriod: () => epochs.healthyPeriod,
    endLoad: () => epochs.endLoad(),
    async finish(recorded) {
      const { samples, verdict } = await epochs.finish(() => measurementsOf(header.run, recorded));
      return { samples, writeErrors: [], check: () => verdict };
    },
    abandon: () => epochs.abandon(),
    close: () => checker.close(),
  };
}
