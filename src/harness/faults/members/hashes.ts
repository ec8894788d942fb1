/** Compares the members' KV hashes in the middle of a run. */
import { hashesDiverge } from "../../model/hashes.ts";
import type { FaultContext } from "../fault.ts";

/** Compares all members at one revision while the load continues, and records a divergence for the `hashes` check. */
export async function compareHashes({ cluster, recordDivergence }: FaultContext): Promise<void> {
  const revisions = Object.values(await cluster.revisions()).filter((revision) => revision !== null);
  if (revisions.length < 2) return;
  const revision = Math.min(...revisions);
  const members = await cluster.hashes(revision);
  if (!hashesDiverge(members)) return;
  const hashes = Object.entries(members).map(([name, hash]) => `${name} ${hash ?? "unknown"}`);
  recordDivergence(members, `hashes at revision ${revision}: ${hashes.join("; ")}`);
}
