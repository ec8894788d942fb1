/** The builds between two targets: the releases of Go etcd, or the commits of a repository. */

import type { EtcdSource, GitSource, LaunchedTarget } from "../model/plan.ts";
import { PlanError } from "../plan/error.ts";
import { type Line, poolsOf, type Revision } from "./revision.ts";
import { isSamePath } from "./same-target.ts";
import { GO_SOURCE } from "./source/build-go.ts";
import { TS_SOURCE } from "./source/build-ts.ts";
import { CommitLines } from "./source/commit-lines.ts";
import { Repository } from "./source/repository.ts";
import type { Project } from "./source/snapshot.ts";
import type { ResolveContext } from "./target.ts";

export interface Lineage {
  readonly unit: "release" | "commit";
  /** From the older end to the newer. It passes a merge by its first parent, where that leads to the older end. */
  readonly line: Line;
  /** Whether the bad end is the older one, so that the change between the ends is a fix. */
  readonly isFix: boolean;
  /** The user's good commit, if its branch diverges from that of the bad one. The good end is then their merge base. */
  readonly divergedGood?: Revision;
  /**
   * The other lines that lead to a merge, each from where it left the history of `parent`. None for other revisions.
   */
  branchesOf(merge: Revision, parent: Revision): Promise<readonly Line[]>;
  targetOf(revision: Revision): LaunchedTarget;
}

const FINAL_RELEASE = /^3\.(\d+)\.(\d+)$/;

/** Rejects with `PlanError` if no line connects the targets, and with `TargetError` if git fails. */
export async function lineageOf(good: LaunchedTarget, bad: LaunchedTarget, context: ResolveContext): Promise<Lineage> {
  const goodSource = sourceOf(good);
  const badSource = sourceOf(bad);
  const withSource = (source: EtcdSource): LaunchedTarget => ({ ...good, source }) as LaunchedTarget;
  if (variantOf(good) === variantOf(bad)) {
    if (goodSource?.kind === "version" && badSource?.kind === "version") {
      // The releases of a line have one origin, so `+official` on either end counts for all.
      const common = badSource.official ? badSource : goodSource;
      return {
        ...releasesBetween(goodSource.version, badSource.version),
        targetOf: ({ id }) => withSource({ ...common, version: id }),
      };
    }
    if (goodSource?.kind === "git" && badSource?.kind === "git")
      return {
        ...(await commitsBetween(goodSource, badSource, good.kind === "ts" ? TS_SOURCE : GO_SOURCE, context)),
        targetOf: ({ id }) => withSource({ ...goodSource, revision: id }),
      };
  }
  throw refusal(
    "must be two releases (etcd@3.5.4) or two commits (etcd@git:DIR#main) of one store, with equal suffixes",
  );
}

/** Whether the targets are written as `lineageOf` needs them: two releases, or two commits of one repository. */
export function mayHaveLineage(good: LaunchedTarget, bad: LaunchedTarget): boolean {
  const from = sourceOf(good);
  const to = sourceOf(bad);
  if (variantOf(good) !== variantOf(bad)) return false;
  if (from?.kind === "version" && to?.kind === "version")
    return FINAL_RELEASE.test(from.version) && FINAL_RELEASE.test(to.version);
  if (from?.kind !== "git" || to?.kind !== "git") return false;
  return isSamePath(from.repository, to.repository) && from.revision !== undefined && to.revision !== undefined;
}

export function sourceOf(target: LaunchedTarget): EtcdSource | null {
  return "source" in target && typeof target.source === "object" ? target.source : null;
}

/** The store and the suffixes, which both ends of a line must share. */
export function variantOf(target: LaunchedTarget): string {
  return [target.kind, "failpoints" in target, "instrumented" in target, "race" in target].join();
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
  project: Project,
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
  const isFix = base === badCommit;
  const lines = new CommitLines(repository, project);
  const line = await lines.between(base, isFix ? goodCommit : badCommit);
  const isDiverged = !isFix && base !== goodCommit;
  const isOneBuild = poolsOf(line).length === 1;
  if (isOneBuild && isDiverged)
    throw refusal(
      `diverge at ${line[0]?.title}, whose build is that of --bad: to find the fix, make that commit --bad`,
    );
  if (isOneBuild)
    context.log(
      "warning: --good and --bad have the same build, so only chance can tell them apart: choose ends that are further apart",
    );
  return {
    unit: "commit",
    // A search needs two ends with runs of their own, which still tell whether both are good or both bad.
    line: isOneBuild ? line.map(({ id, title }) => ({ id, title })) : line,
    isFix,
    ...(isDiverged && { divergedGood: await lines.commit(goodCommit) }),
    async branchesOf(merge, parent) {
      const branches: Line[] = [];
      for (const tip of (await repository.git(["rev-parse", `${merge.id}^@`])).split("\n")) {
        const fork = await repository.query(["merge-base", parent.id, tip]);
        if (fork !== "" && fork !== tip) branches.push(await lines.between(fork, tip, merge.id));
      }
      return branches.filter((branch) => poolsOf(branch).length > 1);
    },
  };
}

function refusal(predicate: string): PlanError {
  return new PlanError(`faultline: --good and --bad ${predicate}`);
}
