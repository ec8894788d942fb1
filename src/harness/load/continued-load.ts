/** Continues the load after the history has ended, to see whether the store's latency recovers. */

import type { Operations } from "../history/operations.ts";
import { Recorder } from "../history/recorder.ts";
import type { Delivery } from "../history/watch-events.ts";
import type { Phase } from "../model/plan.ts";
import type { Senders } from "./senders.ts";
import { Values } from "./values.ts";
import type { WatcherGroup } from "./watcher-group.ts";

/** Gets the load's operations and the kept watchers' events, both of which keep growing. */
export type LoadObserver = (operations: Operations, deliveries: readonly Delivery[]) => Promise<void>;

/**
 * Sends the operation mix of `phase` outside the history and the metrics, until `observe` resolves or the phase ends.
 * With workers, this thread sends the share of one of them.
 */
export async function continueLoad(
  senders: Senders,
  watchers: WatcherGroup,
  phase: Phase,
  observe: LoadObserver,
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
  const deliveries: Delivery[] = [];
  watchers.onDelivery = (delivery) => {
    recorder.usage.add("events");
    deliveries.push(delivery);
  };
  try {
    await Promise.all([
      senders.mix.runApart({ ...phase, loop }, { workload, recorder, account: recorder.account }, ended.signal),
      observe(recorder.operations, deliveries).finally(() => ended.abort()),
    ]);
  } finally {
    watchers.onDelivery = null;
  }
}
