/** The history entries of the workload `recipes`. Each is the `data` of a custom record named `RECIPES_ENTRY`. */

export const RECIPES_ENTRY = "recipes";

/** From the acquisition of a lock or a leadership until its signal aborted. */
interface HoldEntry {
  readonly kind: "hold";
  readonly client: number;
  /** Such as "locks/0" or "elections/0". */
  readonly name: string;
  readonly fence: number;
  /** It ended without the client having released it. */
  readonly isLost: boolean;
}

/** A transaction, guarded by a lock or a leadership, that replaced the stored fencing token with its own. */
interface FencedWriteEntry {
  readonly kind: "fenced-write";
  readonly client: number;
  readonly name: string;
  readonly fence: number;
  /** The token that it replaced; null if the guard refused it. */
  readonly replaced: number | null;
}

/** A transaction that added 1 to the shared counter and to the client's own. Definite failures are not recorded. */
export interface IncrementEntry {
  readonly kind: "increment";
  readonly client: number;
  readonly outcome: "ok" | "unknown";
  /** The two counters as it read them. */
  readonly total: number;
  readonly own: number;
}

/** An observer was told of this leader. */
interface LeaderEntry {
  readonly kind: "leader";
  readonly client: number;
  readonly name: string;
  readonly fence: number;
}

/** From the registration of an address until its signal aborted. No address is registered twice. */
interface RegistrationEntry {
  readonly kind: "registration";
  readonly client: number;
  readonly address: string;
}

/** A client's view of the service dropped this address. */
interface RemovalEntry {
  readonly kind: "removal";
  readonly client: number;
  readonly address: string;
}

/** What a client found after the faults, once all was as it should be or the time for that had passed. */
export interface FinalEntry {
  readonly kind: "final";
  readonly client: number;
  readonly total: number;
  /** Each client's own counter, read at the same revision as `total`. */
  readonly counters: readonly number[];
  /** Keys of locks, elections and services that are in the store although no client holds them. */
  readonly orphans: readonly string[];
  /** The addresses and elections in which the client's views differ from the store. */
  readonly diverged: readonly string[];
}

export type RecipeEntry =
  HoldEntry | FencedWriteEntry | IncrementEntry | LeaderEntry | RegistrationEntry | RemovalEntry | FinalEntry;

/** Whether the client with this index knows all members. The others know one each. */
export function canFailOver(client: number): boolean {
  return client % 2 === 0;
}
