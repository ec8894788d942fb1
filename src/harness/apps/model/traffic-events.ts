/** What the requests and responses on an instance's connections show. apps/history/traffic.ts makes records of it. */
import type { TrafficKind } from "./traffic.ts";

/** As in etcd's API. Keys have one character for each byte (latin1), so that they compare as the store's do. */
export interface KeyRange {
  readonly key: string;
  readonly rangeEnd: string;
}

/** A put that a member has confirmed. `lease` is 0 for none. */
export interface ConfirmedPut {
  readonly key: string;
  readonly lease: bigint;
  readonly revision: number | null;
  /** It was an attempt to get a lock. */
  readonly asked: boolean;
  /** Its condition proves that the key was absent. */
  readonly wasAbsent: boolean;
}

export type TrafficEvent =
  | { readonly kind: "connected"; readonly member: string }
  | { readonly kind: "unreadable"; readonly reason: string }
  /** A request succeeded. */
  | { readonly kind: "answered"; readonly traffic: TrafficKind }
  /** A put, a delete or a transaction has changed the store. */
  | { readonly kind: "wrote" }
  /** A lease was granted or renewed. */
  | { readonly kind: "leased"; readonly lease: bigint; readonly ttlMs: number }
  /** A keepalive was sent. */
  | { readonly kind: "renewing"; readonly lease: bigint }
  /** A revocation was sent, and was confirmed. */
  | { readonly kind: "revoking" | "revoked"; readonly lease: bigint }
  | { readonly kind: "asked"; readonly key: string }
  /** A Lock or Campaign was sent, for which the member puts this key long before it responds. */
  | { readonly kind: "queuing"; readonly key: string; readonly lease: bigint }
  | ({ readonly kind: "put" } & ConfirmedPut)
  /** A request that may delete these keys was sent, and got its response. */
  | ({ readonly kind: "deleting" | "delete-settled" } & KeyRange)
  | ({ readonly kind: "deleted"; readonly revision: number | null } & KeyRange)
  /** Both events of one watch have the same object. */
  | { readonly kind: "watch-opened" | "watch-closed"; readonly watch: KeyRange };

export type TrafficListener = (event: TrafficEvent) => void;
