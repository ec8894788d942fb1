/** Compares the members' KV hashes in the middle of a run. */
import {
  compactionOf,
  hashesDiverge,
  type MemberHashes,
  type RevisionOptions,
  readHashes,
} from "../../model/hashes.ts";
import type { FaultContext } from "../fault.ts";

/** A compaction that overlaps a comparison makes the hashes incomparable, but only for a moment. */
const COMPARISONS_MAX = 3;

/** Compares all members at one revision while the load continues, and records a divergence for the `hashes` check. */
export async function compareHashes(
  { cluster, recordDivergence }: FaultContext,
  options?: RevisionOptions,
): ReturnType<typeof readHashes> {
  const reading = await readHashes(cluster, { ...options, onlyResponsive: true });
  if (hashesDiverge(reading.members)) recordDivergence(reading.members, reading.text);
  return reading;
}

/**
 * Compares the hashes before members leave, since the run's final comparison will miss their data. Each one whose hash
 * could not be compared with that of a remaining member gets a note in the run's events.
 */
export async function compareBeforeRemoval(leaving: readonly string[], context: FaultContext): Promise<void> {
  let uncompared = leaving;
  for (let attempt = 1; ; attempt++) {
    const { members, text, responsive } = await compareHashes(context);
    uncompared = uncompared.filter((member) => !isCompared(member, members, leaving));
    if (attempt < COMPARISONS_MAX && uncompared.some((member) => responsive.includes(member))) continue;
    for (const member of uncompared) context.log(`${member} is removed without a comparison of its hash (${text})`);
    return;
  }
}

function isCompared(member: string, hashes: MemberHashes, leaving: readonly string[]): boolean {
  const own = hashes[member] ?? null;
  if (own === null) return false;
  return Object.entries(hashes).some(
    ([name, hash]) => !leaving.includes(name) && hash !== null && compactionOf(hash) === compactionOf(own),
  );
}
