/** Finds the commits between two builds in a log. It needs no git, so that `merge` can use the log of a shard. */
import type { CommitLog, CommitRange } from "../../model/onset.ts";

const LISTED_MAX = 10;

type Commits = ReadonlyMap<string, CommitLog["commits"][number]>;

/**
 * `goods` are the commits of the builds that passed, the latest first. A force push can remove the latest, and a
 * rollback can go behind it, so the range starts at the first of them that still precedes `bad`.
 */
export function commitRange(log: CommitLog, goods: readonly [string, ...string[]], bad: string): CommitRange {
  const commits: Commits = new Map(log.commits.map((commit) => [commit.id, commit]));
  const ofBad = ancestorsOf(bad, commits);
  const isShallow = (ids: Iterable<string>): boolean => [...ids].some((id) => log.shallow.includes(id));
  const isCut = (ids: Iterable<string>): boolean =>
    [...ids].some((id) => commits.get(id)?.parents.some((parent) => !commits.has(parent)));
  if (ofBad.size === 0) return { kind: "distant" };
  for (const from of goods) {
    const ofGood = ancestorsOf(from, commits);
    const since = ofBad.difference(ofGood);
    if (since.size === 0 || since.size === ofBad.size) continue;
    if (isShallow(since)) return { kind: "shallow" };
    const listed = log.commits.filter(({ id }) => since.has(id)).slice(0, LISTED_MAX);
    return {
      kind: ofBad.has(from) ? "ancestor" : "diverged",
      from,
      count: since.size,
      // The log may end before the start of a branch that was merged.
      ...(isCut(since) && { isCut: true }),
      commits: listed.map(({ id, subject, author }) => ({ id, subject, author })),
    };
  }
  if (ancestorsOf(goods[0], commits).has(bad)) return { kind: "older" };
  if (isShallow(ofBad)) return { kind: "shallow" };
  return { kind: isCut(ofBad) ? "distant" : "gone" };
}

/** The commit itself and its ancestors, as far as `commits` has them. */
function ancestorsOf(id: string, commits: Commits): ReadonlySet<string> {
  const found = new Set(commits.has(id) ? [id] : []);
  for (const child of found)
    for (const parent of commits.get(child)?.parents ?? []) if (commits.has(parent)) found.add(parent);
  return found;
}
