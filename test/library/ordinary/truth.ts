/** What a test knows about its own calls, without faultline's measurements. */
import type { Client } from "./clients.ts";

export interface Call {
  readonly startMs: number;
  readonly endMs: number;
  readonly needsLeader: boolean;
  readonly result: "succeeded" | "failed" | "failed-without-traffic";
}

export interface Truth {
  /** The longest span in which a call was pending or failing, and none succeeded. */
  readonly outageMs: number;
  readonly failedShare: number;
  /** The same two without the failures that left no traffic, which are all that faultline can be held to. */
  readonly visibleOutageMs: number;
  readonly visibleFailedShare: number;
}

/** Returns a client that adds each of its reads and writes to `calls`. */
export function timed(client: Client, calls: Call[]): Client {
  async function time<Value>(needsLeader: boolean, send: () => Promise<Value>): Promise<Value> {
    const startMs = performance.now();
    const record = (result: Call["result"]) => calls.push({ startMs, endMs: performance.now(), needsLeader, result });
    try {
      const value = await send();
      record("succeeded");
      return value;
    } catch (error) {
      record(client.leftNoTraffic(error) ? "failed-without-traffic" : "failed");
      throw error;
    }
  }
  return {
    ...client,
    put: (key, value) => time(true, () => client.put(key, value)),
    get: (key) => time(true, () => client.get(key)),
    getSerializable: (key) => time(false, () => client.getSerializable(key)),
  };
}

/** A span begins with the first call that is pending after the previous span, and the last call ends the last one. */
function longestSpanMs(calls: readonly Call[], endsSpan: (call: Call) => boolean): number {
  let longestMs = 0;
  let previousEndMs = -Infinity;
  for (const call of calls) {
    if (!endsSpan(call) && call !== calls.at(-1)) continue;
    const starts = calls.filter(({ endMs }) => endMs > previousEndMs).map(({ startMs }) => startMs);
    longestMs = Math.max(longestMs, call.endMs - Math.max(previousEndMs, Math.min(...starts)));
    previousEndMs = call.endMs;
  }
  return longestMs;
}

/** Takes at least one call, in the order of their ends. */
export function truthOf(calls: readonly Call[]): Truth {
  // A serializable read that succeeds is no comfort to a write that waits for a leader.
  const groups = [calls, calls.filter(({ needsLeader }) => needsLeader)];
  const outageMs = (endsSpan: (call: Call) => boolean) =>
    Math.max(...groups.map((group) => longestSpanMs(group, endsSpan)));
  const shareOf = (matches: (call: Call) => boolean) => calls.filter(matches).length / calls.length;
  return {
    outageMs: outageMs(({ result }) => result === "succeeded"),
    failedShare: shareOf(({ result }) => result !== "succeeded"),
    visibleOutageMs: outageMs(({ result }) => result !== "failed"),
    visibleFailedShare: shareOf(({ result }) => result === "failed"),
  };
}
