/** Simulates the responses of a correct or faulty store to the requests on one lease. */
import type { LeaseRecord } from "../../../src/harness/model/history.ts";
import fc from "../../support/fast-check.ts";

const S = 1e9;

/** A record of one lease request, with times in seconds. */
export function leaseRecord(
  action: LeaseRecord["action"],
  startS: number,
  endS: number,
  ttlSeconds: number | "unknown" | "failed",
  lease = "a1",
): LeaseRecord {
  const outcome: LeaseRecord["outcome"] =
    typeof ttlSeconds === "number" ? { kind: "ok", ttlSeconds } : { kind: ttlSeconds, reason: "no answer" };
  return {
    type: "lease",
    lease,
    action,
    member: "n1",
    startNs: Math.round(startS * S),
    endNs: Math.round(endS * S),
    outcome,
  };
}

interface LeaseScene {
  readonly ttlSeconds: number;
  /** Delay between the lease's expiry and its revocation. */
  readonly lateMs: number;
  readonly requests: readonly {
    /**
     * `gapMs` is the time since the previous call, `toEffectMs` from this call until it takes effect, and `toAnswerMs`
     * from then until the response.
     */
    readonly gapMs: number;
    readonly toEffectMs: number;
    readonly toAnswerMs: number;
    /** Whether the request is a time-to-live query instead of a keepalive. */
    readonly ask: boolean;
    readonly answer: "ok" | "unknown";
  }[];
  /** The time at which a faulty store drops the lease although it is alive. */
  readonly dropMs: number;
}

const request = fc.record({
  gapMs: fc.integer({ min: 0, max: 3000 }),
  toEffectMs: fc.integer({ min: 0, max: 1500 }),
  toAnswerMs: fc.integer({ min: 0, max: 1500 }),
  ask: fc.boolean(),
  answer: fc.oneof(
    { weight: 4, arbitrary: fc.constant("ok" as const) },
    { weight: 1, arbitrary: fc.constant("unknown" as const) },
  ),
});
export const leaseScene: fc.Arbitrary<LeaseScene> = fc.record({
  ttlSeconds: fc.integer({ min: 1, max: 4 }),
  lateMs: fc.integer({ min: 0, max: 1000 }),
  requests: fc.array(request, { minLength: 1, maxLength: 20 }),
  dropMs: fc.integer({ min: 0, max: 20_000 }),
});

/**
 * The lease lives from its grant until `lateMs` after the TTL of its last renewal. Each request takes effect at one
 * instant between call and response. The store is correct if `dropMs` is infinite.
 */
export function simulateLease(
  { ttlSeconds, lateMs, requests }: LeaseScene,
  dropMs: number = Number.POSITIVE_INFINITY,
): readonly LeaseRecord[] {
  // The client learns the id from the grant, which ends at time 0.
  let callMs = 1;
  const calls = requests.map((each) => {
    callMs += each.gapMs;
    return {
      ...each,
      callMs,
      effectMs: callMs + each.toEffectMs,
      answerMs: callMs + each.toEffectMs + each.toAnswerMs,
    };
  });
  let expiresMs = ttlSeconds * 1000;
  let gone = false;
  const records = [...calls]
    .sort((a, b) => a.effectMs - b.effectMs)
    .map(({ ask, answer, callMs, effectMs, answerMs }) => {
      gone ||= effectMs >= dropMs || effectMs >= expiresMs + lateMs;
      if (!gone && !ask) expiresMs = Math.max(expiresMs, effectMs + ttlSeconds * 1000);
      const left = Math.max(0, Math.floor((expiresMs - effectMs) / 1000));
      const ttl = gone ? (ask ? -1 : 0) : ask ? left : ttlSeconds;
      const action = ask ? "time-to-live" : "keepalive";
      return leaseRecord(action, callMs / 1000, answerMs / 1000, answer === "ok" ? ttl : "unknown");
    });
  return [leaseRecord("grant", 0, 0, ttlSeconds), ...records];
}
