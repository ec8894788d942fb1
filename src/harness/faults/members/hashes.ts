import { hashesDiverge } from "../../model/hashes.ts";
import type { FaultContext } from "../fault.ts";

/** Compares the data of all members at one revision while the load goes on. What differs is kept for the check of hashes, and told. */
export async function compareHashes({ cluster, recordDivergence: differ }: FaultContext): Promise<void> {
  const revisions = Object.values(await cluster.revisions()).filter((revision) => revision !== null);
  if (revisions.length < 2) return;
  const revision = Math.min(...revisions);
  const members = await cluster.hashes(revision);
  if (!hashesDiverge(members)) return;
  const said = Object.entries(members).map(([name, hash]) => `${name} ${hash ?? "does not say"}`);
  differ(members, `hashes at revision ${revision}: ${said.join("; ")}`);
}
