/** The open loop of small requests beside a job. */
import { sum } from "../../../base/sum.ts";
import { allEnded } from "../../run/launch/with-cluster.ts";

/** Far below the 5,000 unapplied entries at which Go etcd refuses writes. Further requests are dropped. */
const IN_FLIGHT_MAX = 2000;

export async function durationNs(send: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await send();
  return (performance.now() - startMs) * 1e6;
}

/** Calls `send` at once and then at a fixed rate, until `job` has ended. Resolves with the mean latency. */
export async function meanLatencyNsBeside(
  job: Promise<unknown>,
  perSecond: number,
  send: (index: number) => Promise<unknown>,
): Promise<number> {
  const everyMs = 1000 / perSecond;
  const latencies: Promise<number>[] = [];
  let dueMs = performance.now();
  let inFlight = 0;
  const end = (): void => void inFlight--;
  // A late timer sends all that it has missed, so that a busy host does not lower the rate.
  const sendDue = (): void => {
    for (const nowMs = performance.now(); dueMs <= nowMs; dueMs += everyMs) {
      if (inFlight === IN_FLIGHT_MAX) continue;
      inFlight++;
      const latency = durationNs(() => send(latencies.length));
      latency.then(end, end);
      latencies.push(latency);
    }
  };
  sendDue();
  const timer = setInterval(sendDue, everyMs);
  await job.finally(() => clearInterval(timer));
  return sum(await allEnded(latencies)) / latencies.length;
}
