/** Lists the leases, users and roles of a restore's source, and finds which of them the restored cluster lacks. */

import { hex } from "../../../base/ids.ts";
import type { EtcdClient } from "../../../client/client.ts";
import type { MetadataLedger } from "../../cluster/metadata/ledger.ts";
import { BARRIER_KEY, readSection } from "../../cluster/metadata/read.ts";
import { RESTORE_CALL } from "../../faults/members/restored-state.ts";
import { clip } from "../../model/format.ts";
import { ABSENT } from "../../model/metadata.ts";
import type { Plan } from "../../model/plan.ts";
import type { RestoredMetadata } from "../../model/restore.ts";
import { whyUnlisted } from "./metadata.ts";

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

/** `client` must be pinned to one voter. Leaves out what the target cannot list. Rejects with `GrpcError`. */
export async function readListing(client: EtcdClient, plan: Plan): Promise<Listing> {
  const auth = new Map<string, string>();
  for (const section of AUTH_SECTIONS.filter((one) => whyUnlisted(one, plan) === null))
    for (const [entry, value] of await readSection(client, section, RESTORE_CALL)) auth.set(entry, value);
  if (whyUnlisted("leases", plan) !== null) return { leases: [], auth };
  // A member lists leases from its local state, which a linearizable read brings up to date.
  await client.kv.range({ key: BARRIER_KEY }, RESTORE_CALL);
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
  const present = new Set(restored.leases);
  // Only a missing lease can be a violation, so those come first.
  const missing = sample(
    source.leases.filter((lease) => !present.has(lease)),
    LEASES_MAX,
  );
  const leases = [
    ...missing,
    ...sample(
      source.leases.filter((lease) => present.has(lease)),
      LEASES_MAX - missing.length,
    ),
  ];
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

/** At most `count` of the leases, evenly spaced. */
function sample(leases: readonly string[], count: number): readonly string[] {
  const stride = Math.ceil(leases.length / count);
  return count === 0 ? [] : leases.filter((_, i) => i % stride === 0);
}
