/**
 * Captures a commit or a working tree as a git tree, whose hash identifies the content. git gets an index and an object
 * store of its own for that, so the user's files, index, objects and refs stay as they are.
 */

import { cpSync, existsSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { BuildIdentity } from "../../model/build.ts";
import type { GitSource } from "../../model/plan.ts";
import { makeWorkFolder, SOURCE_BUILDS } from "../cache.ts";
import { type ResolveContext, TargetError } from "../target.ts";
import { Repository } from "./repository.ts";
import { changeSinceTested } from "./tested.ts";

/** Keeps a command line well below the system's limit. */
const PATHS_PER_COMMAND = 500;

/** The part of a build's identity that its source decides. */
export type SourceIdentity = Required<Pick<BuildIdentity, "commit" | "dirty" | "tree">>;

export interface Snapshot {
  /** The absolute path of the repository. */
  readonly root: string;
  readonly identity: SourceIdentity;
  /** A text that changes exactly if the content of one of these files or folders does. */
  fingerprint(paths: readonly string[]): Promise<string>;
  /** Writes these files and folders, or else all, into `folder`. */
  extract(folder: string, paths?: readonly string[]): Promise<void>;
}

/** What a repository is expected to hold. */
export interface Project {
  readonly name: string;
  /** Every commit that can be built has one of these paths. */
  readonly markers: readonly string[];
  /** Pathspecs of the untracked files that count. Others, such as faultline's reports, must not cause a rebuild. */
  readonly untracked: readonly string[];
  /** The files and folders that count even if git ignores them. */
  readonly ignored: readonly string[];
  /** Pathspecs of all files that can affect a build. */
  readonly inputs: readonly string[];
}

/** Calls `use` with a snapshot that is valid until it settles. Rejects as `Repository` and `use` do. */
export async function withSnapshot<Result>(
  source: GitSource,
  project: Project,
  context: ResolveContext,
  use: (snapshot: Snapshot) => Promise<Result>,
): Promise<Result> {
  const repository = await Repository.open(source.repository, context);
  const commit = await repository.commitOf(source.revision ?? "HEAD");
  if ((await repository.git(["ls-tree", commit, "--", ...project.markers])) === "")
    throw new TargetError(`${repository.root} does not hold ${project.name}: it has no ${project.markers[0]}`);
  const committed = await repository.git(["rev-parse", `${commit}^{tree}`]);
  const scratch = makeWorkFolder(SOURCE_BUILDS, context.environment);
  try {
    const index = join(scratch, "index");
    const variables = {
      GIT_INDEX_FILE: index,
      GIT_OBJECT_DIRECTORY: scratch,
      // The quotes allow a colon in the path.
      GIT_ALTERNATE_OBJECT_DIRECTORIES: JSON.stringify(await repository.pathOf("objects")),
    };
    const git = (...args: readonly string[]): Promise<string> => repository.git(args, variables);
    let tree = committed;
    if (source.revision === undefined) {
      const original = await repository.pathOf("index");
      if (!existsSync(original)) throw new TargetError(`${repository.root} has no working tree: add #REVISION`);
      // git trusts a file's recorded size and time only if the index is newer than the file.
      cpSync(original, index, { preserveTimestamps: true });
      await clearIndexFlags(repository, variables);
      await git("add", "--update");
      await addUntracked(repository, variables, project);
      tree = await git("write-tree");
    }
    const identity = { commit, dirty: tree !== committed, tree };
    const change = changeSinceTested(source, identity);
    if (change !== null) context.log(`warning: ${change}`);
    return await use({
      root: repository.root,
      identity,
      fingerprint: (paths) => git("ls-tree", tree, "--", ...paths),
      async extract(folder, paths = ["."]) {
        mkdirSync(folder, { recursive: true });
        rmSync(index, { force: true });
        await git(`--work-tree=${folder}`, "restore", `--source=${tree}`, "--", ...paths);
      },
    });
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/**
 * Clears assume-unchanged and skip-worktree in the index that `variables` select, because `add` overlooks the changes
 * of such files. A file that a sparse checkout leaves out keeps its flag, since it has not been deleted.
 */
async function clearIndexFlags(repository: Repository, variables: NodeJS.ProcessEnv): Promise<void> {
  const isSparse = await repository.isSparse();
  const entries = await repository.git(["ls-files", "-v", "-z"], variables);
  const flagged = entries.split("\0").flatMap((entry) => {
    // The tag is S for skip-worktree and otherwise H, in lower case for assume-unchanged.
    const [, tag, path] = /^([hsS]) (.+)$/s.exec(entry) ?? [];
    if (path === undefined) return [];
    const isLeftOut = isSparse && tag !== "h" && !existsSync(join(repository.root, path));
    return isLeftOut ? [] : [path];
  });
  // git applies only one of these options per command.
  for (const option of ["--no-assume-unchanged", "--no-skip-worktree"])
    await updateIndex(repository, variables, option, flagged);
}

/** Adds the project's new files. `git add` would fail for a pathspec that matches none. */
async function addUntracked(repository: Repository, variables: NodeJS.ProcessEnv, project: Project): Promise<void> {
  const add = async (...selection: readonly string[]): Promise<void> => {
    const listed = await repository.git(["ls-files", "--others", "-z", ...selection], variables);
    await updateIndex(repository, variables, "--add", listed.split("\0").slice(0, -1));
  };
  await add("--exclude-standard", "--", ...project.untracked);
  if (project.ignored.length > 0) await add("--", ...project.ignored);
}

async function updateIndex(
  repository: Repository,
  variables: NodeJS.ProcessEnv,
  option: string,
  paths: readonly string[],
): Promise<void> {
  for (let i = 0; i < paths.length; i += PATHS_PER_COMMAND)
    await repository.git(["update-index", option, "--", ...paths.slice(i, i + PATHS_PER_COMMAND)], variables);
}
