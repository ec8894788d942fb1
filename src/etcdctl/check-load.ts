/** The write load of `check perf` and `check datascale`, and the verdict of `check perf`. */
import type { Clock } from "../env/clock.ts";
import { errorText } from "./errors.ts";

export interface Load {
  /** One function for each client, which writes the key with this index. */
  readonly clients: readonly ((index: number) => Promise<unknown>)[];
  /** Writes per second. Default: as fast as the clients can. */
  readonly rate?: number;
  /** No write starts later than this. Default: no limit. */
  readonly durationMs?: number;
  /** Asked before each write; true ends the load. */
  isOver(started: number, failed: number): boolean;
}

/** The latencies are those of the successful writes. */
export interface LoadResult {
  readonly writes: number;
  readonly elapsedMs: number;
  readonly maxMs: number;
  readonly stddevMs: number;
  /** The number of failed writes by error message. */
  readonly errors: ReadonlyMap<string, number>;
}

const ERROR_KINDS_MAX = 20;
/** etcdctl's criteria. */
const THROUGHPUT_MIN_SHARE = 0.9;
const LATENCY_MAX_MS = 500;
const STDDEV_MAX_MS = 100;

/** Runs the load, with one write in flight per client. Resolves when no write is in flight any more. */
export async function runLoad(clock: Clock, load: Load): Promise<LoadResult> {
  const { clients, rate = Number.POSITIVE_INFINITY, durationMs = Number.POSITIVE_INFINITY } = load;
  const intervalMs = 1000 / rate;
  const startMs = clock.monotonicMs();
  const errors = new Map<string, number>();
  let [started, failed, writes, sumMs, sumOfSquares, maxMs] = [0, 0, 0, 0, 0, 0];
  let nextMs = startMs;
  const work = async (write: Load["clients"][number]): Promise<void> => {
    while (!load.isOver(started, failed)) {
      const nowMs = clock.monotonicMs();
      // As in Go's etcdctl, at most one overdue write per client is made up for, so a stall costs throughput.
      const dueMs = Math.max(nextMs, nowMs - clients.length * intervalMs);
      if (Math.max(dueMs, nowMs) >= startMs + durationMs) return;
      nextMs = dueMs + intervalMs;
      const index = started++;
      if (dueMs > nowMs) await new Promise<void>((resume) => clock.after(dueMs - nowMs, resume));
      const sentMs = clock.monotonicMs();
      try {
        await write(index);
        const ms = clock.monotonicMs() - sentMs;
        writes++;
        sumMs += ms;
        sumOfSquares += ms * ms;
        maxMs = Math.max(maxMs, ms);
      } catch (error) {
        const text = errorText(error as Error);
        const kind = errors.has(text) || errors.size < ERROR_KINDS_MAX ? text : "other errors";
        errors.set(kind, (errors.get(kind) ?? 0) + 1);
        failed++;
      }
    }
  };
  await Promise.all(clients.map(work));
  const variance = writes === 0 ? 0 : Math.max(0, sumOfSquares / writes - (sumMs / writes) ** 2);
  return { writes, elapsedMs: clock.monotonicMs() - startMs, maxMs, stddevMs: Math.sqrt(variance), errors };
}

export function errorLines({ errors }: LoadResult): readonly string[] {
  if (errors.size === 0) return [];
  return ["FAIL: too many errors", ...[...errors].map(([text, count]) => `FAIL: ERROR(${text}) -> ${count}`)];
}

/** Compares a result with etcdctl's criteria for a load of `rate` writes per second. The lines are etcdctl's. */
export function perfVerdict(result: LoadResult, rate: number): { passed: boolean; lines: readonly string[] } {
  const { writes, elapsedMs, maxMs, stddevMs } = result;
  const throughput = writes === 0 ? 0 : (writes * 1000) / elapsedMs;
  const seconds = (ms: number): string => `${(ms / 1000).toFixed(6)}s`;
  const lines = [
    ...errorLines(result),
    throughput > THROUGHPUT_MIN_SHARE * rate
      ? `PASS: Throughput is ${Math.round(throughput)} writes/s`
      : `FAIL: Throughput too low: ${Math.round(throughput)} writes/s`,
  ];
  if (writes > 0)
    lines.push(
      `${maxMs > LATENCY_MAX_MS ? "Slowest request took too long:" : "PASS: Slowest request took"} ${seconds(maxMs)}`,
      `${stddevMs > STDDEV_MAX_MS ? "Stddev too high:" : "PASS: Stddev is"} ${seconds(stddevMs)}`,
    );
  return { passed: lines.every((line) => line.startsWith("PASS")), lines };
}
