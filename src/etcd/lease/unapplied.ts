/** Finds the leases that committed entries will grant or revoke once they are applied. */
import { CodecError } from "../../base/codec.ts";
import { InternalRaftRequest } from "../../proto/gen/etcdserverpb.ts";
import { Reader } from "../../proto/reader.ts";
import type { Entry } from "../model.ts";

const LEASE_FIELDS = InternalRaftRequest.fields()
  .filter(({ key }) => key === "leaseGrant" || key === "leaseRevoke")
  .map(({ number }) => number);

/** Examines each entry once, however many keepalives arrive while it waits. */
export class UnappliedLeases {
  /** For each lease, the index of the last entry that grants or revokes it. In index order. */
  readonly #changedAt = new Map<bigint, number>();
  #examined = 0;

  /** Returns the leases that `backlog`, the committed entries that are not applied yet, will grant or revoke. */
  of(backlog: readonly Entry[]): Pick<ReadonlySet<bigint>, "has"> {
    const first = backlog[0]?.index ?? Number.POSITIVE_INFINITY;
    for (const [id, index] of this.#changedAt) {
      if (index >= first) break;
      this.#changedAt.delete(id);
    }
    for (const { kind, data, index } of backlog.slice(Math.max(0, this.#examined + 1 - first))) {
      this.#examined = index;
      const id = kind === "normal" ? leaseOf(data) : null;
      if (id === null) continue;
      this.#changedAt.delete(id);
      this.#changedAt.set(id, index);
    }
    return this.#changedAt;
  }
}

/** Other commands, which may be large, are not decoded. */
function leaseOf(data: Uint8Array): bigint | null {
  try {
    for (const reader = new Reader(data); reader.more();) {
      const tag = reader.tag();
      if (LEASE_FIELDS.includes(tag >>> 3)) {
        const { leaseGrant, leaseRevoke } = InternalRaftRequest.decode(data);
        return (leaseGrant ?? leaseRevoke)?.id ?? null;
      }
      reader.skip(tag);
    }
  } catch (error) {
    // Apply skips an entry that cannot be decoded.
    if (!(error instanceof CodecError)) throw error;
  }
  return null;
}
