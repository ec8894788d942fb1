/** Finds the leases that committed entries will grant or revoke once they are applied. */
import { CodecError } from "../../base/codec.ts";
import { InternalRaftRequest } from "../../proto/gen/etcdserverpb.ts";
import { Reader } from "../../proto/reader.ts";
import type { Entry } from "../model.ts";

const LEASE_FIELDS = InternalRaftRequest.fields()
  .filter(({ key }) => key === "leaseGrant" || key === "leaseRevoke")
  .map(({ number }) => number);

/** Each entry is examined once, however many keepalives arrive while it waits. */
const known = new WeakMap<Entry, bigint | null>();

/** The ids of the leases that these entries grant or revoke. Other commands, which may be large, are not decoded. */
export function leasesChangedBy(entries: readonly Entry[]): ReadonlySet<bigint> {
  const ids = new Set<bigint>();
  for (const entry of entries) {
    if (!known.has(entry)) known.set(entry, entry.kind === "normal" ? leaseOf(entry.data) : null);
    const id = known.get(entry) ?? null;
    if (id !== null) ids.add(id);
  }
  return ids;
}

function leaseOf(data: Uint8Array): bigint | null {
  try {
    for (const reader = new Reader(data); reader.more(); ) {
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
