/**
 * Reads the lines of commits that a bisection searches. Consecutive commits that have the same build are pooled: no run
 * can tell them apart, so chance could otherwise blame one that only edits the docs.
 */
import { stripVTControlCharacters } from "node:util";
import { plainLine } from "../../model/format.ts";
import type { Line, Revision } from "../revision.ts";
import type { Repository } from "./repository.ts";
import type { Project } from "./snapshot.ts";

const TITLE_HASH_DIGITS = 10;

interface Commit {
  readonly revision: Revision;
  readonly parents: readonly string[];
}

/** Commits are named by their full hashes. Every method rejects as `Repository` does. */
export class CommitLines {
  readonly #repository: Repository;
  readonly #inputs: readonly string[];
  /** The commit that is tested for each one so far, so that the line of a branch shares the runs of the main line. */
  readonly #tested = new Map<string, Revision>();

  constructor(repository: Repository, { inputs }: Project) {
    this.#repository = repository;
    this.#inputs = inputs;
  }

  async commit(id: string): Promise<Revision> {
    const [commit] = await this.#log("-1", id);
    return (commit as Commit).revision;
  }

  /** The line from `oldest` to its descendant `newest`, and on to `merge`, which must be a child of that. */
  async between(oldest: string, newest: string, merge?: string): Promise<Line> {
    const listed = [
      ...(await this.#log("--ancestry-path", `${oldest}..${newest}`)),
      ...(await this.#log("-1", oldest)),
    ];
    const commits = new Map(listed.map((commit) => [commit.revision.id, commit]));
    const newestFirst = merge === undefined ? [] : await this.#log("-1", merge);
    let commit = commits.get(newest);
    while (commit !== undefined) {
      newestFirst.push(commit);
      commit = commits.get(commit.parents.find((parent) => commits.has(parent)) ?? "");
    }
    const pools = await this.#pools(newestFirst, oldest);
    // The ends are built anyway, so each is tested for its pool.
    return pools.flatMap((pool, index) => this.#share(pool, pool.at(index === pools.length - 1 ? -1 : 0) as Revision));
  }

  /** Splits a line before each commit that changes the build. The pools and their commits are oldest first. */
  async #pools(newestFirst: readonly Commit[], oldest: string): Promise<readonly (readonly Revision[])[]> {
    const select = (...args: readonly string[]): Promise<string> =>
      this.#repository.git([...args, "--", ...this.#inputs]);
    const pools: Revision[][] = [[]];
    // One command answers for as long as the line follows first parents.
    let changing: ReadonlySet<string> | null = null;
    for (const [index, { revision, parents }] of newestFirst.entries()) {
      pools.at(-1)?.push(revision);
      const parent = newestFirst[index + 1]?.revision.id;
      if (parent === undefined) break;
      if (parent === parents[0]) {
        changing ??= new Set((await select("rev-list", "--first-parent", `${oldest}..${revision.id}`)).split("\n"));
        if (changing.has(revision.id)) pools.push([]);
      } else {
        changing = null;
        if ((await select("diff-tree", "-r", "--name-only", parent, revision.id)) !== "") pools.push([]);
      }
    }
    return pools.map((pool) => pool.reverse()).reverse();
  }

  #share(pool: readonly Revision[], preferred: Revision): readonly Revision[] {
    const tested = pool.flatMap(({ id }) => this.#tested.get(id) ?? [])[0] ?? preferred;
    for (const { id } of pool) this.#tested.set(id, tested);
    return pool.map((revision) => (revision.id === tested.id ? revision : { ...revision, sameBuildAs: tested }));
  }

  async #log(...range: readonly string[]): Promise<Commit[]> {
    const rows = await this.#repository.git(["log", "--no-show-signature", "--format=%H%x00%P%x00%s", ...range, "--"]);
    return rows.split("\n").map((row) => {
      const [id = "", parents = "", subject = ""] = row.split("\0");
      const title = `${id.slice(0, TITLE_HASH_DIGITS)} ${plainLine(stripVTControlCharacters(subject))}`;
      return { revision: { id, title }, parents: parents.split(" ") };
    });
  }
}
