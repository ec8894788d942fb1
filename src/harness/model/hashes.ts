/** Compares the HashKV results of members. */

/** Each member's HashKV result at one revision, as "HASH, COMPACTION"; null for a member that did not respond. */
export type MemberHashes = Readonly<Record<string, string | null>>;

/** Stands for the hash of a compacted store without a key. */
export const NO_KEYS = "no keys";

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
): Promise<{ members: MemberHashes; text: string; responsive: readonly string[]; revision?: number }> {
  const revisions = await cluster.revisions(options);
  const responsive = Object.keys(revisions).filter((name) => revisions[name] !== null);
  if (responsive.length === 0)
    return { members: {}, text: "no member reported a revision at which to compare hashes", responsive };
  const revision = Math.min(...responsive.map((name) => revisions[name] as number));
  const members = await cluster.hashes(revision, onlyResponsive ? responsive : undefined);
  const texts = Object.entries(members).map(([name, hash]) => `${name} ${hash ?? "no response"}`);
  return { members, text: `hashes at revision ${revision}: ${texts.join("; ")}`, responsive, revision };
}

/**
 * Whether a member has the same hash one revision before `revision`, at which it has `hashes`. Every revision has a
 * write, so such a hash does not depend on the data. False if the earlier revision has been compacted.
 */
export async function ignoresLastWrite(
  cluster: HashedMembers,
  revision: number,
  hashes: MemberHashes,
): Promise<boolean> {
  const [member, hash] = Object.entries(hashes).find(([, one]) => one !== null && digestOf(one) !== NO_KEYS) ?? [];
  // Revision 1 is the empty store's, and HashKV takes 0 for the newest revision.
  if (member === undefined || revision <= 1) return false;
  const earlier = (await cluster.hashes(revision - 1, [member]))[member] ?? null;
  return earlier !== null && digestOf(earlier) === digestOf(hash as string);
}

function digestOf(hash: string): string {
  return hash.split(", ")[0] as string;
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
