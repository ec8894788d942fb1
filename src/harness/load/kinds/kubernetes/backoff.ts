/** The pauses that Kubernetes makes after a failed list, as of release 1.37. */
import type { Prng } from "../../../../base/prng.ts";

export const BACKOFF_NAMES = ["kube-apiserver", "client-go"] as const;
export type BackoffName = (typeof BACKOFF_NAMES)[number];

/** Returns the pause in milliseconds after a failure at `nowMs`. Each client needs its own. */
export type Backoff = (nowMs: number) => number;

/** The watch cache calls its reflector's `ListAndWatch` in a loop of its own, which bypasses client-go's back-off. */
const WATCH_CACHE_PAUSE_MS = 1000;
/** The pause doubles up to its cap, and jitter then adds up to as much again. */
const CLIENT_GO = { initialMs: 800, capMs: 30_000, resetMs: 120_000 } as const;

export function newBackoff(name: BackoffName, prng: Pick<Prng, "float">): Backoff {
  if (name === "kube-apiserver") return () => WATCH_CACHE_PAUSE_MS;
  let baseMs: number = CLIENT_GO.initialMs;
  let resetAtMs = Number.NEGATIVE_INFINITY;
  return (nowMs) => {
    // The time counts from the last reset, so the pauses also start over while the failures go on.
    if (nowMs - resetAtMs > CLIENT_GO.resetMs) {
      baseMs = CLIENT_GO.initialMs;
      resetAtMs = nowMs;
    }
    const pauseMs = baseMs * (1 + prng.float());
    baseMs = Math.min(CLIENT_GO.capMs, 2 * baseMs);
    return pauseMs;
  };
}
