/**
 * Reference counts for states that overlapping faults share, such as a member being down or a proxy being closed. A
 * state lasts until its last holder releases it, so healing one fault never heals another.
 */
import type { LaunchedCluster } from "../cluster/cluster.ts";

/** A state of a member or, for "closed", of a proxy. */
type State = "down" | "paused" | "full" | "slow" | "lossy" | "closed";

/** Releases a hold. May be called more than once; a call after a failure retries. */
export type Release = () => Promise<void>;

interface Held {
  readonly holders: Set<symbol>;
  /** The pending reversal of the state, started by its last holder. Null if none is in progress. */
  ending: Promise<void> | null;
}

/** The holds of each cluster, keyed by name and state. */
const HELD = new WeakMap<LaunchedCluster, Map<string, Held>>();

/**
 * Takes a hold on a state of these members or proxies; the caller then puts them into that state. The returned release
 * calls `end` for each name that has no other holder, and rejects if `end` does. Waits for a reversal in progress
 * first, which would otherwise undo the caller's change.
 */
export async function hold(
  cluster: LaunchedCluster,
  names: readonly string[],
  state: State,
  end: (name: string) => Promise<void>,
): Promise<Release> {
  const releases = await Promise.all(names.map((name) => holdOne(heldOf(cluster, name, state), () => end(name))));
  return async () => void (await Promise.all(releases.map((release) => release())));
}

/** Whether the state has a holder or is still being reversed. */
export function isHeld(cluster: LaunchedCluster, name: string, state: State): boolean {
  const { holders, ending } = heldOf(cluster, name, state);
  return holders.size > 0 || ending !== null;
}

async function holdOne(held: Held, end: () => Promise<void>): Promise<Release> {
  const holder = Symbol();
  held.holders.add(holder);
  await held.ending?.catch(() => undefined);
  let isReleased = false;
  return async () => {
    held.holders.delete(holder);
    if (!isReleased && held.holders.size === 0) {
      held.ending ??= end().finally(() => (held.ending = null));
      await held.ending;
    }
    isReleased = true;
  };
}

function heldOf(cluster: LaunchedCluster, name: string, state: State): Held {
  const all = HELD.get(cluster) ?? new Map<string, Held>();
  const key = `${name} ${state}`;
  const held = all.get(key) ?? { holders: new Set(), ending: null };
  HELD.set(cluster, all.set(key, held));
  return held;
}
