/** Names two builds that have run as the releases or commits that `bisect` accepts, however they were written. */
import { dirname } from "node:path";
import type { BuildIdentity } from "../model/build.ts";
import { type LaunchedTarget, SUFFIXES_PATTERN } from "../model/plan.ts";
import { parseTarget } from "../plan/target.ts";
import { ETCD_TS } from "./etcd-ts.ts";
import { GO_ETCD } from "./go-etcd.ts";
import { mayHaveLineage, sourceOf, variantOf } from "./lineage.ts";
import { Repository } from "./source/repository.ts";
import { formatSource } from "./source/spec.ts";
import { type ResolveContext, TargetError } from "./target.ts";

/** The values of `--good` and `--bad`. */
export interface BisectEnds {
  readonly good: string;
  readonly bad: string;
}

interface TestedBuild {
  /** As written on the command line. */
  readonly target: string;
  readonly build: BuildIdentity;
}

const SUFFIXES = new RegExp(`${SUFFIXES_PATTERN}$`);

/** Returns releases that are not consecutive patches, or else commits of a local repository, or else null. */
export async function bisectEndsOf(
  good: TestedBuild,
  bad: TestedBuild,
  context: ResolveContext,
): Promise<BisectEnds | null> {
  const from = parseTarget(good.target, [ETCD_TS, GO_ETCD]) as LaunchedTarget | null;
  const to = parseTarget(bad.target, [ETCD_TS, GO_ETCD]) as LaunchedTarget | null;
  if (from === null || to === null || variantOf(from) !== variantOf(to)) return null;
  const areConsecutive = isNextPatch(from, to) || isNextPatch(to, from);
  if (sourceOf(from)?.kind === "version" && mayHaveLineage(from, to) && !areConsecutive)
    return good.target === bad.target ? null : { good: good.target, bad: bad.target };
  const goodRevision = revisionOf(from, good.build);
  const badRevision = revisionOf(to, bad.build);
  if (goodRevision === null || badRevision === null) return null;
  for (const repository of new Set([...foldersOf(to), ...foldersOf(from), "."])) {
    if (!(await hasLine(repository, goodRevision, badRevision, context))) continue;
    const at = (revision: string): string =>
      formatSource(to.kind, { kind: "git", repository, revision }) + (SUFFIXES.exec(bad.target)?.[0] ?? "");
    return { good: at(goodRevision), bad: at(badRevision) };
  }
  return null;
}

/** Whether `to` is the patch release right after `from`, so that only commits are left to bisect. */
function isNextPatch(from: LaunchedTarget, to: LaunchedTarget): boolean {
  const [earlier, later] = [sourceOf(from), sourceOf(to)];
  if (earlier?.kind !== "version" || later?.kind !== "version") return false;
  return earlier.version.replace(/\d+$/, (patch) => String(Number(patch) + 1)) === later.version;
}

/** Uncommitted changes are in no commit. A release that faultline has built knows only its tag. */
function revisionOf(target: LaunchedTarget, { commit, dirty }: BuildIdentity): string | null {
  const source = sourceOf(target);
  if (source?.kind === "version") return `v${source.version}`;
  return dirty ? null : commit;
}

/** Where the target's repository may be. etcd's Makefile writes its binary to bin/. */
function foldersOf(target: LaunchedTarget): readonly string[] {
  const source = sourceOf(target);
  if (source?.kind === "git") return [source.repository];
  if (source?.kind === "binary") return [dirname(dirname(source.binary))];
  return "directory" in target && target.directory !== undefined ? [target.directory] : [];
}

/** Whether `folder` is a repository in which commits lead to `bad` from `good`, or from where `good` branched off. */
async function hasLine(folder: string, good: string, bad: string, context: ResolveContext): Promise<boolean> {
  try {
    const repository = await Repository.open(folder, context);
    const badCommit = await repository.commitOf(bad);
    const base = await repository.query(["merge-base", await repository.commitOf(good), badCommit]);
    return base !== "" && base !== badCommit;
  } catch (error) {
    if (error instanceof TargetError || context.signal.aborted) return false;
    throw error;
  }
}
