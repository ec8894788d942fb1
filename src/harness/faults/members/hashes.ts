/** Compares the members' KV hashes in the middle of a run. */
import { hashesDiverge, readHashes } from "../../model/hashes.ts";
import type { FaultContext } from "../fault.ts";

/** Compares all members at one revision while the load continues, and records a divergence for the `hashes` check. */
export async function compareHashes({ cluster, recordDivergence }: FaultContext): Promise<void> {
  const { members, text } = await readHashes(cluster);
  if (hashesDiverge(members)) recordDivergence(members, text);
}
