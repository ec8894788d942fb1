/** The interceptor behind --client-rate-limit: a token bucket for each user, or for each address without a user. */
import type { Clock } from "../../../env/clock.ts";
import { rateLimited } from "../../../env/rate-limited-trace.ts";
import type { Trace } from "../../../env/trace.ts";
import type { CallHooks, InterceptedCall, Interceptor } from "../../../grpc/interceptors.ts";
import { GrpcError, StatusCode } from "../../../grpc/status.ts";
import { Health, Lease, Maintenance } from "../../../proto/gen/rpc.ts";
import { ETCD_ERRORS } from "../../errors.ts";
import type { RateLimit } from "../../model.ts";

/** Health probes, and keepalives: a busy client must not lose its leases and locks. */
const EXEMPT: ReadonlySet<string> = new Set(
  [...Object.values(Health), Maintenance.Status, Lease.LeaseKeepAlive].map(({ path }) => path),
);
/** Go's client knows this status as `ErrTooManyRequests`. Unlike UNAVAILABLE, clients do not retry it at once. */
const REFUSAL = new GrpcError(StatusCode.RESOURCE_EXHAUSTED, ETCD_ERRORS.tooManyRequests.message);
export const CLIENTS_MAX = 20_000;
const SWEEP_EVERY_MS = 1_000;
const WARN_EVERY_MS = 10_000;

export function rateLimit(limit: RateLimit, clock: Clock, trace: Trace): Interceptor {
  const buckets = new Buckets(limit);
  const log = rateLimited(trace, clock, 1, WARN_EVERY_MS);
  const hooks: CallHooks = {
    admit(call) {
      if (buckets.take(clientOf(call), clock.monotonicMs())) return null;
      log.warn("a client exceeded --client-rate-limit", { remote: call.remote, user: call.user });
      return REFUSAL;
    },
  };
  return ({ path }) => (EXEMPT.has(path) ? null : hooks);
}

/** The port is dropped, so that more connections do not raise a client's limit. */
function clientOf({ user, remote }: InterceptedCall): string {
  return user === "" ? remote.replace(/:\d+$/, "") : `user ${user}`;
}

interface Bucket {
  tokens: number;
  /** Monotonic time at which `tokens` was last refilled. */
  atMs: number;
}

class Buckets {
  readonly #limit: RateLimit;
  readonly #byClient = new Map<string, Bucket>();
  /** Shared by new clients while the table is full. Evicting a bucket instead would reset its client's limit. */
  readonly #overflow: Bucket;
  #sweptAtMs = Number.NEGATIVE_INFINITY;

  constructor(limit: RateLimit) {
    this.#limit = limit;
    this.#overflow = { tokens: limit.burst, atMs: Number.NEGATIVE_INFINITY };
  }

  /** Takes one token. Returns false if the client has none left. */
  take(client: string, nowMs: number): boolean {
    const bucket = this.#byClient.get(client) ?? this.#add(client, nowMs);
    this.#refill(bucket, nowMs);
    if (bucket.tokens < 1) return false;
    bucket.tokens--;
    return true;
  }

  #add(client: string, nowMs: number): Bucket {
    if (nowMs - this.#sweptAtMs >= SWEEP_EVERY_MS) this.#sweep(nowMs);
    if (this.#byClient.size >= CLIENTS_MAX) return this.#overflow;
    const bucket = { tokens: this.#limit.burst, atMs: nowMs };
    this.#byClient.set(client, bucket);
    return bucket;
  }

  /** Drops the full buckets, which are the same as new ones. */
  #sweep(nowMs: number): void {
    this.#sweptAtMs = nowMs;
    for (const [client, bucket] of this.#byClient) {
      this.#refill(bucket, nowMs);
      if (bucket.tokens === this.#limit.burst) this.#byClient.delete(client);
    }
  }

  #refill(bucket: Bucket, nowMs: number): void {
    const { perSecond, burst } = this.#limit;
    bucket.tokens = Math.min(burst, bucket.tokens + ((nowMs - bucket.atMs) * perSecond) / 1000);
    bucket.atMs = nowMs;
  }
}
