/** Lists the leases, users and roles of a restore's source, and finds which of them the restored cluster lacks. */

import { hex } from "../../../base/ids.ts";
import type { EtcdClient } from "../../../client/client.ts";
import type { MetadataLedger } from "../../cluster/metadata/ledger.ts";
import { readSection } from "../../cluster/metadata/read.ts";
import { RESTORE_CALL } from "../../faults/members/restored-state.ts";
import { clip } from "../../model/format.ts";
import { ABSENT } from "../../model/metadata.ts";
import type { RestoredMetadata } from "../../model/restore.ts";

const AUTH_SECTIONS = ["users", "roles"] as const;
/** These limits keep the restore's record within the size of one history entry. */
const LEASES_MAX = 500;
const CHANGED_MAX = 20;
const ENTRY_LENGTH_MAX = 200;

export interface Listing {
  /** The IDs in hex. */
  readonly leases: readonly string[];
  /** The value of each entry of `AUTH_SECTIONS`. */
  readonly auth: ReadonlyMap<string, string>;
}

/** `client` must be pinned to one voter. Rejects with `GrpcError`. */
export async function readListing(client: EtcdClient): Promise<Listing> {
  const auth = new Map<string, string>();
  for (const section of AUTH_SECTIONS)
    for (const [entry, value] of await readSection(client, section, RESTORE_CALL)) auth.set(entry, value);
  // A member lists leases from its local state, which the linearizable read of `readSection` has brought up to date.
  const { leases } = await client.lease.list(RESTORE_CALL);
  return { leases: leases.map(({ id }) => hex(id)), auth };
}

/**
 * Whether an entry of the users and roles must have kept its value since the ledger's time `since`. The ledger does not
 * know those of `api.permissions`, which change at any time.
 */
export function settledSince(ledger: MetadataLedger, since: number): (entry: string) => boolean {
  const expected = new Map(AUTH_SECTIONS.flatMap((section) => [...ledger.expected(section)]));
  return (entry) => expected.get(entry)?.values.length === 1 && !ledger.hasChanged(entry, since);
}

/** Whether a missing lease may have ended is left to the check, which has the whole history. */
export function compareListings(
  source: Listing,
  restored: Listing,
  isSettled: (entry: string) => boolean,
): Omit<RestoredMetadata, "listedNs" | "savedNs"> {
  const stride = Math.ceil(source.leases.length / LEASES_MAX);
  const leases = source.leases.filter((_, i) => i % stride === 0);
  const present = new Set(restored.leases);
  const settled = [...source.auth].filter(([entry]) => isSettled(entry));
  const changed = settled.flatMap(([entry, listed]) => {
    const found = restored.auth.get(entry) ?? ABSENT;
    return found === listed ? [] : [{ entry: clip(entry, ENTRY_LENGTH_MAX), listed, restored: found }];
  });
  return {
    leases: leases.map((lease) => ({ lease, isRestored: present.has(lease) })),
    authEntries: settled.length,
    changedAuth: changed.slice(0, CHANGED_MAX),
  };
}
