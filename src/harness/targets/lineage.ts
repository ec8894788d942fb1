/** The builds between two targets: the releases of Go etcd, or the commits of a repository. */
import type { EtcdSource, GitSource, LaunchedTarget } from "../model/plan.ts";
import { PlanError } from "../plan/error.ts";
import { Repository } from "./source/repository.ts";
import type { ResolveContext } from "./target.ts";

/** A release or a commit. */
export interface Revision {
  /** A version, or a commit's full hash. */
  readonly id: string;
  /** A version, or a commit's short hash and subject. */
  readonly title: string;
}

/** At least two revisions, each of which descends from the one before it. */
export type Line = readonly Revision[];

export interface Lineage {
  readonly unit: "release" | "commit";
  /** From the older end to the newer. It passes a merge by its first parent, where that leads to the older end. */
  readonly line: Line;
  /** Whether the bad end is the older one, so that the change between the ends is a fix. */
  readonly isFix: boolean;
  /**
   * The other lines that lead to a merge, each from where it left the history of `parent`. None for other revisions.
   */
  branchesOf(merge: Revision, parent: Revision): Promise<readonly Line[]>;
  targetOf(revision: Revision): LaunchedTarget;
}

const TITLE_HASH_DIGITS = 10;
const FINAL_RELEASE = /^3\.(\d+)\.(\d+)$/;

/** Rejects with `PlanError` if no line connects the targets, and with `TargetError` if git fails. */
export async function lineageOf(good: LaunchedTarget, bad: LaunchedTarget, context: ResolveContext): Promise<Lineage> {
  const goodSource = sourceOf(good);
  const badSource = sourceOf(bad);
  const withSource = (source: EtcdSource): LaunchedTarget => ({ ...good, source }) as LaunchedTarget;
  if (variantOf(good) === variantOf(bad)) {
    if (goodSource?.kind === "version" && badSource?.kind === "version")
      return {
        ...releasesBetween(goodSource.version, badSource.version),
        targetOf: ({ id }) => withSource({ kind: "version", version: id }),
      };
    if (goodSource?.kind === "git" && badSource?.kind === "git")
      return {
        ...(await commitsBetween(goodSource, badSource, context)),
        targetOf: ({ id }) => withSource({ ...goodSource, revision: id }),
      };
  }
  throw refusal(
    "must be two releases (etcd@3.5.4) or two commits (etcd@git:DIR#main) of one store, with equal suffixes",
  );
}

function sourceOf(target: LaunchedTarget): EtcdSource | null {
  return "source" in target && typeof target.source === "object" ? target.source : null;
}

function variantOf(target: LaunchedTarget): string {
  return [target.kind, "failpoints" in target, "instrumented" in target].join();
}

/**
 * A minor release does not descend from the later patches of the one before it. Those get fixes backported, so a line
 * through them could change from bad to good more than once.
 */
function releasesBetween(good: string, bad: string): Omit<Lineage, "targetOf"> {
  const goodRelease = parseRelease(good);
  const badRelease = parseRelease(bad);
  const order = goodRelease.minor - badRelease.minor || goodRelease.patch - badRelease.patch;
  if (order === 0) throw refusal("are the same release");
  const isFix = order > 0;
  const newest = isFix ? goodRelease : badRelease;
  let { minor, patch } = isFix ? badRelease : goodRelease;
  const versions = [`3.${minor}.${patch}`];
  while (minor < newest.minor) {
    patch = 0;
    versions.push(`3.${++minor}.0`);
  }
  while (patch < newest.patch) versions.push(`3.${minor}.${++patch}`);
  return { unit: "release", line: versions.map((id) => ({ id, title: id })), isFix, branchesOf: async () => [] };
}

function parseRelease(version: string): { readonly minor: number; readonly patch: number } {
  const [, minor, patch] = FINAL_RELEASE.exec(version) ?? [];
  if (minor === undefined) throw refusal(`must be final releases of etcd 3, or tags, as in etcd@git:DIR#v${version}`);
  return { minor: Number(minor), patch: Number(patch) };
}

async function commitsBetween(
  good: GitSource,
  bad: GitSource,
  context: ResolveContext,
): Promise<Omit<Lineage, "targetOf">> {
  if (good.revision === undefined || bad.revision === undefined)
    throw refusal("must be commits, not a working tree: commit any changes, and add #HEAD");
  const repository = await Repository.open(good.repository, context);
  if ((await Repository.open(bad.repository, context)).root !== repository.root)
    throw refusal("must be in the same repository");
  const goodCommit = await repository.commitOf(good.revision);
  const badCommit = await repository.commitOf(bad.revision);
  if (goodCommit === badCommit) throw refusal("are the same commit");
  const base = await repository.query(["merge-base", goodCommit, badCommit]);
  if (base === "") throw refusal("have no common ancestor; if the clone is shallow, run git fetch --unshallow");
  if (base !== goodCommit && base !== badCommit)
    throw refusal(
      `are on branches that diverge at ${base.slice(0, TITLE_HASH_DIGITS)}: test that, and make it one end`,
    );
  const isFix = base === badCommit;
  return {
    unit: "commit",
    line: await commitLine(repository, base, isFix ? goodCommit : badCommit),
    isFix,
    async branchesOf(merge, parent) {
      const lines: Line[] = [];
      for (const tip of (await repository.git(["rev-parse", `${merge.id}^@`])).split("\n")) {
        const fork = await repository.query(["merge-base", parent.id, tip]);
        if (fork !== "" && fork !== tip) lines.push([...(await commitLine(repository, fork, tip)), merge]);
      }
      return lines;
    },
  };
}

/** `oldest` must be an ancestor of `newest`. */
async function commitLine(repository: Repository, oldest: string, newest: string): Promise<Line> {
  const log = (...range: readonly string[]): Promise<string> =>
    repository.git(["log", "--no-show-signature", "--format=%H%x00%P%x00%s", ...range, "--"]);
  const rows = `${await log("--ancestry-path", `${oldest}..${newest}`)}\n${await log("-1", oldest)}`.split("\n");
  const commits = new Map(
    rows.map((row) => {
      const [id = "", parents = "", subject = ""] = row.split("\0");
      return [id, { id, parents: parents.split(" "), title: `${id.slice(0, TITLE_HASH_DIGITS)} ${subject}` }];
    }),
  );
  const line: Revision[] = [];
  let commit = commits.get(newest);
  while (commit !== undefined) {
    line.push({ id: commit.id, title: commit.title });
    commit = commits.get(commit.parents.find((parent) => commits.has(parent)) ?? "");
  }
  return line.reverse();
}

function refusal(predicate: string): PlanError {
  return new PlanError(`faultline: --good and --bad ${predicate}`);
}
