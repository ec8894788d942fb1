/** Compares the HashKV results of members. */

/** Each member's HashKV result at one revision, as "HASH, COMPACTION"; null for a member that did not respond. */
export type MemberHashes = Readonly<Record<string, string | null>>;

/** The name of the custom entry for a comparison during the load that showed no divergence. */
export const HASH_AUDIT_ENTRY = "faultline/hash-audit";

export interface HashAudit {
  /** Whether every responsive member, and two of several, returned a hash, all with the same compact revision. */
  readonly isComplete: boolean;
}

export interface RevisionOptions {
  /** Do not wait for a member that has been silent since an earlier query, so that a repeated task keeps its pace. */
  readonly skipsSilent?: boolean;
}

export interface HashedMembers {
  revisions(options?: RevisionOptions): Promise<Readonly<Record<string, number | null>>>;
  hashes(revision: number, only?: readonly string[]): Promise<MemberHashes>;
}

/**
 * Asks for the hashes at the newest revision that all `responsive` members have, which also works under load. With
 * `onlyResponsive` it asks no other member, because a paused one would take up the long timeout of a hash.
 */
export async function readHashes(
  cluster: HashedMembers,
  { onlyResponsive = false, ...options }: RevisionOptions & { readonly onlyResponsive?: boolean } = {},
): Promise<{ members: MemberHashes; text: string; responsive: readonly string[] }> {
  const revisions = await cluster.revisions(options);
  const responsive = Object.keys(revisions).filter((name) => revisions[name] !== null);
  if (responsive.length === 0)
    return { members: {}, text: "no member reported a revision at which to compare hashes", responsive };
  const revision = Math.min(...responsive.map((name) => revisions[name] as number));
  const members = await cluster.hashes(revision, onlyResponsive ? responsive : undefined);
  const texts = Object.entries(members).map(([name, hash]) => `${name} ${hash ?? "no response"}`);
  return { members, text: `hashes at revision ${revision}: ${texts.join("; ")}`, responsive };
}

/**
 * The compaction part of a member's hash. Compaction does not change the revision, so members at the same revision may
 * briefly have different compact revisions, and then legitimately have different hashes.
 */
export function compactionOf(hash: string): string {
  return hash.split(", ")[1] ?? "";
}

/** Whether the hash is 0, which is what a response without that field decodes to. */
export function isBlank(hash: string): boolean {
  return /^0+, /.test(hash);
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
