/** Compares the HashKV results of members. */

/** Each member's HashKV result at one revision, as "HASH, COMPACTION"; null for a member that did not respond. */
export type MemberHashes = Readonly<Record<string, string | null>>;

/**
 * The compaction part of a member's hash. Compaction does not change the revision, so members at the same revision may
 * briefly have different compact revisions, and then legitimately have different hashes.
 */
export function compactionOf(hash: string): string {
  return hash.split(", ")[1] ?? "";
}

/** Whether two members with the same compact revision have different hashes. */
export function hashesDiverge(byMember: MemberHashes): boolean {
  const hashes = new Map<string, string>();
  return Object.values(byMember).some((hash) => {
    if (hash === null) return false;
    const other = hashes.get(compactionOf(hash));
    hashes.set(compactionOf(hash), hash);
    return other !== undefined && other !== hash;
  });
}
