/** Measures round-trip times to members with requests that change nothing. */

import type { Prng } from "../../../base/prng.ts";
import { mean } from "../../../base/sum.ts";
import type { EtcdClient } from "../../../client/client.ts";
import type { Login } from "../../../client/login.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import type { TlsOptions } from "../../../env/node/streams-tls.ts";
import { clientOf } from "../../cluster/client.ts";
import { noOpTxn } from "../../cluster/probe.ts";
import type { Profile } from "../../model/store-traits.ts";

const SAMPLES = 10;
/** No further sample is started after this time. */
const SAMPLING_MS = 500;
/** The attempts for one sample, within one timeout. A change of leader fails the requests that are under way. */
const ATTEMPTS = 10;
const PROBE_KEY = new TextEncoder().encode("faultline/probe");

/** A request whose latency is dominated by the network. It never changes the store. */
export interface RoundTripProbe {
  /** Whether the member responds on its own or needs a quorum. */
  readonly confirmedBy: "member" | "quorum";
  /** The payload size. 0 sends a minimal request. */
  readonly bytes: number;
  readonly timeoutMs: number;
  /** With `kubernetes`, which has no serializable reads, every probe is linearizable. Default: etcd. */
  readonly profile?: Profile;
  /** The credentials, if authentication is on. */
  readonly user?: Login | undefined;
  readonly tls: TlsOptions | undefined;
}

/** Round-trip times by member, in nanoseconds. Null if the member did not respond in time. */
export type RoundTrips = Readonly<Record<string, number | null>>;

/** Measures all endpoints (member name to URL) concurrently. An abort ends the measurement early, with null results. */
export async function measureRoundTrips(
  endpoints: ReadonlyMap<string, string>,
  probe: RoundTripProbe,
  prng: Prng,
  signal: AbortSignal,
): Promise<RoundTrips> {
  const trips = [...endpoints].map(async ([name, url]) => {
    const { user, tls, timeoutMs } = probe;
    const client = clientOf([url], { prng: prng.fork(), pinned: true, user, tls, dialTimeoutMs: timeoutMs });
    const close = (): void => client.close();
    signal.addEventListener("abort", close, { once: true });
    try {
      // The handshakes of HTTP/2 and TLS, and a login, take round trips of their own, which must not count as the
      // link's. A probe of the quorum connects past the delayed links, so there a plain handshake costs nothing.
      if (probe.confirmedBy === "member" || tls !== undefined || user !== undefined)
        await timeProbe(client, { ...probe, bytes: 0 });
      const untilMs = nodeClock.monotonicMs() + SAMPLING_MS;
      const samplesMs = [await timeProbe(client, probe)];
      while (samplesMs.length < SAMPLES && nodeClock.monotonicMs() < untilMs)
        samplesMs.push(await timeProbe(client, probe));
      return [name, Math.round(roundTripMs(samplesMs, probe.bytes) * 1e6)] as const;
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
 * Reduces consecutive samples to one round-trip time. For a delay this is the minimum, since a busy host only adds
 * latency. For probes with a payload it is the mean: Toxiproxy enforces a bandwidth only on average, and compensates
 * for a late timer with a burst.
 */
export function roundTripMs(samplesMs: readonly number[], bytes: number): number {
  return bytes === 0 ? Math.min(...samplesMs) : mean(samplesMs);
}

/** Resolves with the latency of one probe in milliseconds. Rejects if no attempt succeeds. */
export async function timeProbe(client: EtcdClient, probe: RoundTripProbe): Promise<number> {
  const deadlineMs = nodeClock.monotonicMs() + probe.timeoutMs;
  for (let attempt = 1; ; attempt++) {
    const startMs = nodeClock.monotonicMs();
    try {
      await send(client, { ...probe, timeoutMs: Math.max(1, deadlineMs - startMs) });
      return nodeClock.monotonicMs() - startMs;
    } catch (error) {
      if (attempt === ATTEMPTS || nodeClock.monotonicMs() >= deadlineMs) throw error;
    }
  }
}

async function send({ kv }: EtcdClient, { confirmedBy, bytes, timeoutMs, profile }: RoundTripProbe): Promise<void> {
  const options = { timeoutMs };
  const serializable = profile !== "kubernetes";
  if (confirmedBy === "member")
    await kv.range({ key: new Uint8Array(Math.max(1, bytes)).fill(46), serializable }, options);
  else if (bytes === 0) await kv.range({ key: PROBE_KEY }, options);
  else await kv.txn(noOpTxn(bytes), options);
}
