import type { Prng } from "../../../base/prng.ts";
import { EtcdClient } from "../../../client/client.ts";
import type { Login } from "../../../client/login.ts";
import { compare, op } from "../../../client/txn.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { nodeStreams } from "../../../env/node/streams.ts";
import type { TxnRequest } from "../../../proto/gen/etcdserverpb.ts";

const SAMPLES = 10;
/** After that long no other question is asked. */
const ASK_MS = 500;
const PROBE = new TextEncoder().encode("faultline/probe");

/** A question whose answer takes as long as its way. None leaves a trace in the store. */
export interface Question {
  /** Who has to agree: the member that is asked alone, or a quorum. */
  readonly confirmedBy: "member" | "quorum";
  /** Bytes that it carries to them; 0: next to nothing. */
  readonly bytes: number;
  readonly timeoutMs: number;
  /** Whose it is, where members ask. */
  readonly user?: Login | undefined;
}

/** Nanoseconds; null: no answer in time. */
export type RoundTrips = Readonly<Record<string, number | null>>;

/** The round trip (`roundTripMs`) to each endpoint, name -> URL, side by side. Ends early, without answers, when the signal aborts. */
export async function measureRoundTrips(
  endpoints: ReadonlyMap<string, string>,
  question: Question,
  prng: Prng,
  signal: AbortSignal,
): Promise<RoundTrips> {
  const trips = [...endpoints].map(async ([name, url]) => {
    const options = { endpoints: [url], network: nodeStreams, clock: nodeClock, prng: prng.fork(), pinned: true };
    const client = new EtcdClient({ ...options, user: question.user });
    const close = (): void => client.close();
    signal.addEventListener("abort", close, { once: true });
    try {
      const untilMs = nodeClock.monotonicMs() + ASK_MS;
      const samplesMs = [await timed(client, question)];
      while (samplesMs.length < SAMPLES && nodeClock.monotonicMs() < untilMs)
        samplesMs.push(await timed(client, question));
      return [name, Math.round(roundTripMs(samplesMs, question.bytes) * 1e6)] as const;
    } catch {
      return [name, null] as const;
    } finally {
      signal.removeEventListener("abort", close);
      client.close();
    }
  });
  return Object.fromEntries(await Promise.all(trips));
}

/**
 * What the way takes, by questions that followed one another. For a delay it is the shortest: a busy machine only makes answers later.
 * For questions that carry `bytes` it is the mean: a bandwidth holds on average only, because Toxiproxy makes up for a late timer by
 * letting the next bytes pass at once.
 */
export function roundTripMs(samplesMs: readonly number[], bytes: number): number {
  return bytes === 0 ? Math.min(...samplesMs) : samplesMs.reduce((sum, ms) => sum + ms, 0) / samplesMs.length;
}

async function timed(client: EtcdClient, question: Question): Promise<number> {
  const startMs = nodeClock.monotonicMs();
  await ask(client, question);
  return nodeClock.monotonicMs() - startMs;
}

async function ask({ kv }: EtcdClient, { confirmedBy, bytes, timeoutMs }: Question): Promise<void> {
  const options = { timeoutMs };
  if (confirmedBy === "member")
    await kv.range({ key: new Uint8Array(Math.max(1, bytes)).fill(46), serializable: true }, options);
  else if (bytes === 0) await kv.range({ key: PROBE }, options);
  else await kv.txn(neverWritten(bytes), options);
}

/** A write that no store makes, because what it compares is never so; but the quorum gets all of it before that is known. */
export function neverWritten(bytes: number): Partial<TxnRequest> {
  return {
    compare: [compare(PROBE, { version: -1 })],
    success: [op.put({ key: PROBE, value: new Uint8Array(bytes) })],
  };
}
