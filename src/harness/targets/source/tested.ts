/**
 * Ties a source target to the build that a run tested. A revision becomes its commit, because a branch moves. A working
 * tree stays one, since the user repeats a run there to try an edit, but a change of it is reported.
 */
import { shellWord } from "../../../base/shell-word.ts";
import { type BuildIdentity, commitText } from "../../model/build.ts";
import { BUILD_SUFFIXES, type GitSource, SUFFIXES_PATTERN, type Target } from "../../model/plan.ts";
import { isSourceTarget, parseSource } from "./spec.ts";

/** The revision of a source target, up to its suffixes. */
const REVISION = new RegExp(`#.+?(?=${SUFFIXES_PATTERN}$)`);
const SUFFIXES = new RegExp(`${SUFFIXES_PATTERN}$`);

/** Null unless the target is built from a repository. */
export function gitSourceOf(target: Target): GitSource | null {
  return "source" in target && typeof target.source === "object" && target.source?.kind === "git"
    ? target.source
    : null;
}

/** Like `gitSourceOf`, for a target as it is written. */
export function sourceInText(text: string): GitSource | null {
  return parseSource(text.replace(SUFFIXES, ""));
}

/** The text of a source target at another revision, even if it names a working tree. */
export function targetAtRevision(text: string, revision: string): string {
  return text.replace(REVISION, "").replace(SUFFIXES, (suffixes) => `#${revision}${suffixes}`);
}

/** The text of a target, with the commit of `build` in place of its revision if it has one. */
export function targetAtCommit(text: string, build: BuildIdentity | undefined): string {
  return isSourceTarget(text) && build?.commit != null ? text.replace(REVISION, `#${build.commit}`) : text;
}

/** Applies `targetAtCommit` to each word of a command line that is `target`, with whichever suffixes. */
export function commandAtCommit(command: string, target: string, build: BuildIdentity | undefined): string {
  // A word with a revision is always quoted, because of its "#".
  const start = (text: string): string => shellWord(text).replace(new RegExp(`${SUFFIXES_PATTERN}'$`), "");
  const pinned = start(targetAtCommit(target, build));
  return ["'", ...BUILD_SUFFIXES].reduce(
    (line, next) => line.replaceAll(`${start(target)}${next}`, () => `${pinned}${next}`),
    command,
  );
}

/** Says how the source differs from what the run that is being repeated tested. Null if it does not. */
export function changeSinceTested(
  { repository, revision, tested }: GitSource,
  now: Pick<BuildIdentity, "commit" | "dirty" | "tree">,
): string | null {
  if (tested?.tree === undefined || tested.tree === now.tree) return null;
  const subject = revision === undefined ? `the working tree of ${repository}` : `${repository}#${revision}`;
  const change = `${subject} has changed since the original run`;
  if (tested.dirty) return `${change}, whose uncommitted changes (${commitText(tested)}) were not stored`;
  return `${change}, and is now ${commitText(now)}; to test the same code, name #${commitText(tested)} in the target`;
}
