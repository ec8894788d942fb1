/**
 * Faults that overlap may want the same thing: a member down or frozen, a proxy closed. It lasts until the last of them lets go, so that
 * healing one never heals another.
 */
import type { LaunchedCluster } from "../cluster/cluster.ts";

/** What a member is held in; "closed" is of a proxy. */
export type State = "down" | "paused" | "full" | "slow" | "forgetful" | "closed";

/** Lets go. May be called more than once, and tries again where it has failed. */
export type Release = () => Promise<void>;

interface Held {
  readonly holders: Set<symbol>;
  /** Settles when the last holder has ended the state; null while nobody is at that. */
  ending: Promise<void> | null;
}

/** By cluster, then by name and state. */
const HELD = new WeakMap<LaunchedCluster, Map<string, Held>>();

/**
 * Holds members or proxies in a state, which the caller then brings about. The release calls `end` for each that nobody else holds, and
 * rejects as that does. Waits for ends that are under way: they would take back what the caller does.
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

/** Also while the last holder is ending it. */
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
