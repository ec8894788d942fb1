/**
 * What a run records about an instance's dealings with the store, as seen on its connections and confirmed by reads.
 * Each record is a positive observation. The absence of one means something only if `whyUnobserved` returns null.
 */

/** `lock` is what `asked` describes, and `other` is any other request to the API except a login or a status request. */
export const TRAFFIC_KINDS = ["read", "write", "lease", "watch", "lock", "other"] as const;
export type TrafficKind = (typeof TRAFFIC_KINDS)[number];

/**
 * What ended a lease or removed a key: a request of its `owner`, one of an `other` instance, the `fault` revoke-lease,
 * or the lease's `expiry`. It is `unknown` if none of these was seen, as with a client that is not an instance.
 */
export const END_CAUSES = ["owner", "other", "fault", "expiry", "unknown"] as const;
export type EndCause = (typeof END_CAUSES)[number];

/** The end happened between `earliestNs` and the time of its record, which is when it was noticed. */
export interface Ending {
  readonly by: EndCause;
  readonly earliestNs: number;
}

/** Leases are ids in hexadecimal. Keys and leases outlive a restart of their instance. */
export type TrafficRecord = { readonly instance: string } & (
  | /** Follows each `started`. Runs of earlier releases lack it, and all of these records. */
  { readonly kind: "tapped" }
  /** Some of the instance's traffic, at any time of the run, is missing from the records. */
  | { readonly kind: "unobserved"; readonly reason: string }
  /** The instance's first connection for this member since its start, whether or not it got through. */
  | { readonly kind: "connected"; readonly member: string }
  /** The first successful response to this kind of request since the instance's start. */
  | { readonly kind: "contact"; readonly traffic: TrafficKind }
  /** The first response that grants or renews this lease for the instance. */
  | { readonly kind: "lease-granted"; readonly lease: string; readonly ttlMs: number }
  /** `renewedNs` is the time of the last response that granted or renewed it. */
  | ({
      readonly kind: "lease-ended";
      readonly lease: string;
      readonly ttlMs: number;
      readonly renewedNs: number;
      /** When the instance last sent a keepalive. Absent if it sent none or let the lease go, and up to 0.8.0. */
      readonly keepaliveNs?: number;
    } & Ending)
  /**
   * The instance sent a Lock, a Campaign, or a transaction that puts `key` if it is absent or puts it with a lease on
   * a condition on that key. Repeated attempts are recorded once a second.
   */
  | { readonly kind: "asked"; readonly key: string }
  /**
   * The store has a key that the instance has `asked` for, or else has put with a lease. In a wait queue, that is true
   * of the holder and of all who wait. `revision` is that of the write, or null if the response does not tell.
   */
  | {
      readonly kind: "key-owned";
      readonly key: string;
      readonly lease: string | null;
      readonly asked: boolean;
      readonly revision: number | null;
    }
  /** An owned key was deleted, not just overwritten. `revision` is null unless a response told it. */
  | ({ readonly kind: "key-removed"; readonly key: string; readonly revision: number | null } & Ending)
  /** A member confirmed a watch. `watch` is unique for the instance, and `rangeEnd` is as in etcd's API. */
  | { readonly kind: "watch-opened"; readonly watch: number; readonly key: string; readonly rangeEnd: string }
  /** The watch was cancelled by either side, or its stream or connection ended. */
  | { readonly kind: "watch-closed"; readonly watch: number }
);

/** Why one application's records may lack some of its traffic, or null if they have all of it. */
export function whyUnobserved(records: readonly { readonly kind: string; readonly reason?: string }[]): string | null {
  if (!records.some(({ kind }) => kind === "tapped")) return "the run did not record its traffic";
  return records.find(({ kind }) => kind === "unobserved")?.reason ?? null;
}
