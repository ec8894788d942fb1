/** The releases and commits that a bisection searches, and which of them have the same build. */

/** A release or a commit. */
export interface Revision {
  /** A version, or a commit's full hash. */
  readonly id: string;
  /** A version, or a commit's short hash and subject. */
  readonly title: string;
  /** The commit that is built and run in place of this one, because they differ in nothing that a build reads. */
  readonly sameBuildAs?: Revision;
}

/** At least two revisions, each of which descends from the one before it. */
export type Line = readonly Revision[];

/** The revision whose runs count for this one. */
export function testedAs(revision: Revision): Revision {
  return revision.sameBuildAs ?? revision;
}

/** Splits a line into groups of consecutive revisions that have the same build. */
export function poolsOf(line: Line): readonly (readonly Revision[])[] {
  const pools: Revision[][] = [];
  for (const revision of line) {
    const pool = pools.at(-1) ?? [];
    if (pool[0] !== undefined && testedAs(pool[0]).id === testedAs(revision).id) pool.push(revision);
    else pools.push([revision]);
  }
  return pools;
}
