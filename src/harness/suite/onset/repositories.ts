/** Reads what a suite run needs to know from the repositories of its targets. Only this part of onsets runs git. */
import { stripVTControlCharacters } from "node:util";
import { clip } from "../../model/format.ts";
import type { CommitLog } from "../../model/onset.ts";
import type { SuiteRun } from "../../model/suite-run.ts";
import { Repository } from "../../targets/source/repository.ts";
import { sourceInText } from "../../targets/source/tested.ts";
import { type ResolveContext, TargetError } from "../../targets/target.ts";
import { testedCommit } from "./suspects.ts";

/** A shard stores its log in its history, so that one is shorter. */
const COMMITS_MAX = { read: 5000, stored: 300 } as const;
/** The builds of this many suite runs are looked up, because they may be on no branch any more. */
const RECENT_RUNS = 100;
const TEXT_MAX_CHARACTERS = 120;
const COMMIT_ID = /^[0-9a-f]{40,64}$/;

/** Both methods resolve with null if git fails, because a suite's verdict must not depend on them. */
export interface Repositories {
  /** The commit that a target names now. */
  commitOf(target: string): Promise<string | null>;
  /** The newest commits that lead to `tips`. Tips that the repository lacks are ignored. */
  log(target: string, tips: readonly string[], countMax: number): Promise<Omit<CommitLog, "target"> | null>;
}

export function gitRepositories(context: ResolveContext): Repositories {
  async function read<Result>(target: string, use: (repository: Repository, revision: string) => Promise<Result>) {
    const source = sourceInText(target);
    if (source === null) return null;
    try {
      return await use(await Repository.open(source.repository, context), source.revision ?? "HEAD");
    } catch (error) {
      if (context.signal.aborted) return null;
      if (!(error instanceof TargetError)) throw error;
      context.log(`warning: cannot read the commits of ${target}: ${error.message}`);
      return null;
    }
  }
  return {
    commitOf: (target) => read(target, (repository, revision) => repository.commitOf(revision)),
    log: (target, tips, countMax) => read(target, (repository) => logOf(repository, tips, countMax)),
  };
}

async function logOf(repository: Repository, tips: readonly string[], countMax: number) {
  const options = ["--no-show-signature", "--ignore-missing", "--date-order", `--max-count=${countMax}`, "-z"];
  // The history is input, so only hashes may reach git's command line.
  const ids = tips.filter((id) => COMMIT_ID.test(id));
  if (ids.length === 0) return null;
  const output = await repository.git(["log", ...options, "--format=%H%n%P%n%aN%n%s", ...ids, "--"]);
  const commits = output
    .split("\0")
    .filter((row) => row !== "")
    .map((row) => {
      const [id = "", parents = "", author = "", subject = ""] = row.split("\n");
      const texts = { subject: shortened(subject), author: shortened(author) };
      return { id, parents: parents === "" ? [] : parents.split(" "), ...texts };
    });
  const boundary = await repository.shallowCommits();
  return { commits, shallow: commits.map(({ id }) => id).filter((id) => boundary.includes(id)) };
}

function shortened(text: string): string {
  return clip(stripVTControlCharacters(text), TEXT_MAX_CHARACTERS);
}

/** The field `commits` of a suite run, for the targets whose runs have not reported a build. */
export async function unreportedCommits(
  { runs }: Pick<SuiteRun, "runs">,
  repositories: Repositories,
): Promise<Pick<SuiteRun, "commits">> {
  const commits = new Map<string, string>();
  for (const [target, own] of Map.groupBy(runs, (run) => run.target)) {
    const hasResult = own.some(({ outcome }) => outcome !== "skipped" && outcome !== "inconclusive");
    const commit = hasResult && own.every(({ build }) => !build) ? await repositories.commitOf(target) : null;
    if (commit !== null) commits.set(target, commit);
  }
  return commits.size === 0 ? {} : { commits: Object.fromEntries(commits) };
}

/** The logs of the targets that have failed. A shard cannot tell that, because `merge` compares it with the history. */
export async function commitLogs(
  suiteRun: SuiteRun,
  history: readonly SuiteRun[],
  repositories: Repositories,
): Promise<readonly CommitLog[]> {
  const isShard = (suiteRun.shard?.of ?? 1) > 1;
  if (!isShard && suiteRun.outcome?.status !== "FAIL") return [];
  const recent = [...history.slice(-RECENT_RUNS), suiteRun].flatMap((one) =>
    one.runs.flatMap((run) => [testedCommit({ suiteRun: one, run })?.commit, run.comparison?.pinned.build.commit]),
  );
  const tips = [...new Set(recent.flatMap((commit) => commit ?? []))];
  const suspects = suiteRun.runs.filter((run) => !isShard || run.bisect !== undefined || run.part === "compare");
  const logs: CommitLog[] = [];
  for (const target of new Set(suspects.map((run) => run.target))) {
    const log = await repositories.log(target, tips, isShard ? COMMITS_MAX.stored : COMMITS_MAX.read);
    if (log !== null) logs.push({ target, ...log });
  }
  return logs;
}
