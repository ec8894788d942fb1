/** The open loop of small requests beside a job. */
import { sum } from "../../../base/sum.ts";
import { allEnded } from "../../run/launch/with-cluster.ts";

/** Far below the 5,000 unapplied entries at which Go etcd refuses writes. */
export const IN_FLIGHT_MAX = 2000;

export async function durationNs(send: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await send();
  return (performance.now() - startMs) * 1e6;
}

/**
 * Calls `send` at once and then at a fixed rate, until `job` has ended. Resolves with the mean latency. Each request
 * waits for the one `IN_FLIGHT_MAX` before it, and that wait is part of its latency: dropping it instead would leave
 * out just the requests that a long block delays.
 */
export async function meanLatencyNsBeside(
  job: Promise<unknown>,
  perSecond: number,
  send: (index: number) => Promise<unknown>,
): Promise<number> {
  const everyMs = 1000 / perSecond;
  const latencies: Promise<number>[] = [];
  let dueMs = performance.now();
  // A late timer sends all that it has missed, so that a busy host does not lower the rate.
  const sendDue = (): void => {
    for (const nowMs = performance.now(); dueMs <= nowMs; dueMs += everyMs) {
      const index = latencies.length;
      const latency = durationNs(async () => {
        await latencies[index - IN_FLIGHT_MAX];
        await send(index);
      });
      // `allEnded` reports a failure once the job has ended.
      latency.catch(() => undefined);
      latencies.push(latency);
    }
  };
  sendDue();
  const timer = setInterval(sendDue, everyMs);
  await job.finally(() => clearInterval(timer));
  return sum(await allEnded(latencies)) / latencies.length;
}
