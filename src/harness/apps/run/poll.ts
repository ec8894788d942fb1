/** Polls a condition on an application's records, which lag while its lines are being searched. */
import { type PollOptions, pollUntil } from "../../../env/poll.ts";
import type { AppRecorder } from "../history/recorder.ts";

/** Resolves with whether the condition came true. It gives up only after it has seen all that arrived in time. */
export async function pollRecords(
  recorder: Pick<AppRecorder, "caughtUp">,
  condition: () => boolean | Promise<boolean>,
  options: PollOptions,
): Promise<boolean> {
  const attempt = async (): Promise<boolean> => {
    await recorder.caughtUp();
    return await condition();
  };
  return (await pollUntil(attempt, options)) ?? (options.signal?.aborted !== true && (await attempt()));
}
