/** Runs git in a user's repository, without its hooks and without the variables that would select another one. */

import { existsSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { CommandFailure, runCommand } from "../../host/exec.ts";
import { type ResolveContext, TargetError } from "../target.ts";
import { resolveUserPath } from "../user-path.ts";

const GIT_TIMEOUT_MS = 5 * 60_000;
const OUTPUT_MAX_CHARACTERS = 32 * 2 ** 20;
/** git sets these for its hooks, from which faultline may be run. */
const SELECTING_VARIABLE = /^GIT_(DIR|COMMON_DIR|WORK_TREE|INDEX_FILE|PREFIX|\w*OBJECT_DIRECTOR\w+|\w+_PATHSPECS)$/;
/** Each of these features would run a program, write into the repository, leave files out, or garble text. */
const SETTINGS = [
  "core.hooksPath=/dev/null",
  "core.fsmonitor=false",
  "core.splitIndex=false",
  "core.sparseCheckout=false",
  "i18n.logOutputEncoding=UTF-8",
  "submodule.recurse=false",
].flatMap((setting) => ["-c", setting]);

/** Every method rejects with `TargetError`, or with the signal's reason. */
export class Repository {
  readonly root: string;
  readonly #context: ResolveContext;

  private constructor(root: string, context: ResolveContext) {
    this.root = root;
    this.#context = context;
  }

  /** Opens a checkout or a bare repository. A relative path starts at the working directory. */
  static async open(path: string, context: ResolveContext): Promise<Repository> {
    const root = resolveUserPath(path, context.environment);
    if (!existsSync(root)) throw new TargetError(`${root} does not exist: expected a git repository`);
    const repository = new Repository(root, context);
    const toTop = await repository.git(["rev-parse", "--show-cdup"]);
    if (toTop !== "") throw new TargetError(`${root} is not a repository, but a folder of ${resolve(root, toTop)}`);
    return repository;
  }

  /** Resolves with git's output. That is empty if git fails without a message, which is how its queries say "none". */
  async query(args: readonly string[]): Promise<string> {
    return await this.git(args).catch((error: Error) => {
      const { cause } = error;
      if (cause instanceof CommandFailure && cause.stderr === "") return "";
      throw error;
    });
  }

  /** Resolves with git's output, without the final newline. */
  async git(args: readonly string[], variables: NodeJS.ProcessEnv = {}): Promise<string> {
    const { environment, signal } = this.#context;
    const inherited = Object.entries(environment).filter(([name]) => !SELECTING_VARIABLE.test(name));
    try {
      const output = await runCommand(["git", "-C", this.root, ...SETTINGS, ...args], {
        environment: { ...Object.fromEntries(inherited), ...variables },
        signal,
        timeoutMs: GIT_TIMEOUT_MS,
        keptCharacters: OUTPUT_MAX_CHARACTERS,
      });
      if (output === null) throw new TargetError(`install git to build from ${this.root}`);
      if (output.length === OUTPUT_MAX_CHARACTERS) throw new TargetError(`${this.root}: git's output is too long`);
      return output.replace(/\n$/, "");
    } catch (cause) {
      signal.throwIfAborted();
      if (!(cause instanceof CommandFailure)) throw cause;
      const reason = /^(?:fatal|error): (.*)/m.exec(cause.stderr)?.[1] ?? cause.message;
      throw new TargetError(`${this.root}: ${reason}`, { cause });
    }
  }

  /**
   * The full hash of the commit that a branch, a tag or any other revision names. A fresh clone has only one branch of
   * its own, so an unknown name is also looked for on origin, or else on the only remote that has it.
   */
  async commitOf(revision: string): Promise<string> {
    const commit = (await this.#find(revision)) ?? (await this.#findOnRemote(revision));
    if (commit !== null) return commit;
    const isShallow = (await this.shallowCommits()).length > 0;
    const advice = isShallow ? "; the clone is shallow, so run git fetch --unshallow --tags in it" : "";
    throw new TargetError(`${this.root} has no commit "${revision}"${advice}`);
  }

  /** The commits whose parents a shallow clone lacks. None in a whole clone. */
  async shallowCommits(): Promise<readonly string[]> {
    const file = await this.pathOf("shallow");
    return existsSync(file) ? (readFileSync(file, "utf8").match(/\w+/g) ?? []) : [];
  }

  async #findOnRemote(revision: string): Promise<string | null> {
    // If `main` exists but `main~9` does not, the remote's branch is not what the user meant.
    if ((await this.#find(revision.replace(/[~^].*/, ""))) !== null) return null;
    const commits = new Map<string, string>();
    for (const remote of (await this.git(["remote"])).split("\n")) {
      const commit = await this.#find(`refs/remotes/${remote}/${revision}`);
      if (commit !== null) commits.set(remote, commit);
    }
    if (commits.size <= 1 || commits.has("origin")) return commits.get("origin") ?? [...commits.values()][0] ?? null;
    const names = [...commits.keys()].map((remote) => `#${remote}/${revision}`);
    throw new TargetError(`${this.root} has "${revision}" on several remotes: write ${names.join(" or ")}`);
  }

  async #find(revision: string): Promise<string | null> {
    const commit = await this.query(["rev-parse", "--quiet", "--verify", `${revision}^{commit}`]);
    return /^[0-9a-f]+$/.test(commit) ? commit : null;
  }

  /** Whether the working tree is a sparse checkout. */
  async isSparse(): Promise<boolean> {
    const values = await this.git(["config", "--bool", "--get-all", "core.sparseCheckout"]);
    // The last value is that of `SETTINGS`.
    return values.split("\n").at(-2) === "true";
  }

  /** The absolute path of one of git's own files, such as "index". */
  async pathOf(name: string): Promise<string> {
    return resolve(this.root, await this.git(["rev-parse", "--git-path", name]));
  }
}
