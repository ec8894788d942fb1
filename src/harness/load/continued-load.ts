/** Continues the load after the history has ended, to see whether the store's latency recovers. */

import type { Operations } from "../history/operations.ts";
import { Recorder } from "../history/recorder.ts";
import type { Phase } from "../model/plan.ts";
import type { Senders } from "./senders.ts";
import { Values } from "./values.ts";

/**
 * Sends the operation mix of `phase` outside the history and the metrics, until `watch` resolves or the phase ends.
 * `watch` gets the growing table of these operations. With workers, this thread sends the share of one of them.
 */
export async function continueLoad(
  senders: Senders,
  phase: Phase,
  watch: (operations: Operations) => Promise<void>,
): Promise<void> {
  const { keys, clients } = senders.options.plan;
  const { workers = 1 } = clients;
  const loop =
    phase.loop.kind === "open"
      ? { ...phase.loop, ratePerSecond: phase.loop.ratePerSecond / workers }
      : { ...phase.loop, concurrency: Math.ceil(phase.loop.concurrency / workers) };
  const ended = new AbortController();
  const recorder = new Recorder(senders.names, { onLimit: () => ended.abort() });
  const workload = senders.newWorkload(new Values(keys.valueBytes), recorder);
  await Promise.all([
    senders.mix.runApart({ ...phase, loop }, { workload, recorder, account: recorder.account }, ended.signal),
    watch(recorder.operations).finally(() => ended.abort()),
  ]);
}
