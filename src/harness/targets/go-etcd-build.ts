/** Builds releases of Go etcd from source into the user's cache. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type CommandOptions, runCommand } from "../host/exec.ts";
import { withAttempts } from "./attempts.ts";
import { cacheRoot } from "./cache.ts";
import { copyWithFailpoints } from "./go-etcd-failpoints.ts";
import { readGoFile } from "./go-files.ts";
import { BUILD_TIMEOUT_MS, goFor, instrumentableGo, instrumentingGo, raceFlags } from "./go-toolchain.ts";
import { TargetError } from "./target.ts";

const MODULE = "go.etcd.io/etcd/server/v3";
/** Matches the versions that can be built from source. 3.4 is the first with a go.mod. */
const BUILDABLE = /^3\.([4-9]|\d\d+)\./;
/** Go cannot download 3.4 by its version, because the path of its module lacks "/v3". It is cloned from here. */
const REPOSITORY = "https://github.com/etcd-io/etcd";
const CHECKOUT = "checkout";
const BUILD_PREFIX = ".building-";
/** A build folder older than this was left by a killed process. */
const ABANDONED_MS = 60 * 60_000;

interface BuildOptions {
  readonly environment: NodeJS.ProcessEnv;
  readonly log: (text: string) => void;
  readonly signal: AbortSignal;
}

/** The cache of Go etcd releases, with a folder for each version. */
export function cacheFolder(environment: NodeJS.ProcessEnv): string {
  return join(cacheRoot(environment), "etcd");
}

export function repositoryOf(environment: NodeJS.ProcessEnv): string {
  return environment["FAULTLINE_ETCD_REPOSITORY"] || REPOSITORY;
}

/** What a build adds to a release. */
export interface BuildVariant {
  /** Whether to switch on the module's failpoints. Default: false. */
  readonly failpoints?: boolean;
  /** Whether to add the hooks of go-overlay.ts. Default: false. */
  readonly instrumented?: boolean;
  /** Whether to add Go's race detector. Default: false. */
  readonly race?: boolean;
}

export const WITH_FAILPOINTS = "+failpoints";
export const INSTRUMENTED = "+instrumented";
export const WITH_RACE_DETECTOR = "+race";

/** The suffixes of a target that ask for the variant. */
export function suffixOf({ failpoints, instrumented, race }: BuildVariant): string {
  return `${failpoints ? WITH_FAILPOINTS : ""}${instrumented ? INSTRUMENTED : ""}${race ? WITH_RACE_DETECTOR : ""}`;
}

export function isBuildable(version: string): boolean {
  return BUILDABLE.test(version);
}

/** A program in one of etcd's Go modules. */
interface GoProgram extends BuildVariant {
  /** The executable's file name. */
  readonly name: string;
  readonly module: string;
  readonly version: string;
  /** The import path of its main package, the source of one, or a Git repository with one at `path` or its root. */
  readonly main: { readonly path: string } | { readonly source: string } | { readonly repository: string };
  /** Builds with cgo and these build tags. Default: without cgo. */
  readonly cgoTags?: readonly string[];
  /** The error message if there is no Go toolchain. */
  readonly withoutGo: string;
}

/** Builds etcd `version` as `folder`/etcd. Rejects as `buildGoProgram` does. */
export async function buildEtcd(
  version: string,
  folder: string,
  options: BuildOptions,
  { failpoints = false, instrumented = false, race = false }: BuildVariant = {},
): Promise<void> {
  const advice = "install that release and name it with --target etcd=BINARY";
  if (!isBuildable(version)) throw new TargetError(`etcd ${version} is too old to be built here: ${advice}`);
  const withoutGo = `etcd ${version} is not on this machine and there is no Go toolchain to build it: install Go, or ${advice}`;
  const repository = repositoryOf(options.environment);
  const main = version.startsWith("3.4.") ? { repository } : { source: readGoFile("etcd/main.go") };
  await buildGoProgram(
    { name: "etcd", module: MODULE, version, main, failpoints, instrumented, race, withoutGo },
    folder,
    options,
  );
}

/**
 * Builds a program into `folder`. It builds in a temporary folder and renames that, so concurrent builds do not
 * interfere and the first to finish wins. Rejects with `TargetError`, or with `CommandFailure` if Go fails.
 */
export async function buildGoProgram(program: GoProgram, folder: string, options: BuildOptions): Promise<void> {
  const { name, module, version, main } = program;
  const cache = join(folder, "..");
  mkdirSync(cache, { recursive: true });
  removeAbandoned(cache);
  const work = mkdtempSync(join(cache, `${BUILD_PREFIX}${version}-`));
  const command = { ...options, folder: work, timeoutMs: BUILD_TIMEOUT_MS };
  const root = "repository" in main ? join(work, CHECKOUT) : work;
  const usesCgo = program.cgoTags !== undefined || program.race === true;
  const build = { ...options, folder: root, usesCgo, withoutGo: program.withoutGo };
  try {
    const flags = program.race === true ? [...(await raceFlags({ ...build, folder: work }))] : [];
    if ("source" in main) writeFileSync(join(work, "main.go"), main.source);
    if ("repository" in main) await clone(main.repository, `v${version}`, command);
    // `go mod init` makes the module require the Go that runs it, so that must not be newer than the compiler.
    const go = program.instrumented === true ? await instrumentableGo(build) : goFor(build);
    if (root === work) await go("mod", "init", `faultline/${name}`);
    options.log(`building ${name} ${version} from its source: this takes a minute or more, and is cached`);
    if (root === work) await go("get", `${module}@v${version}`);
    const compiler = program.instrumented === true ? await instrumentingGo(build, join(work, "overlay"), go) : go;
    const copy = program.failpoints === true ? await copyWithFailpoints(module, work, go) : null;
    if (program.cgoTags !== undefined) flags.push(`-tags=${program.cgoTags.join(",")}`);
    flags.push("-ldflags=-s -w", "-o", root === work ? name : join("..", name));
    await compiler("build", "-mod=mod", "-trimpath", ...flags, "path" in main ? main.path : ".");
    if (copy !== null) rmSync(copy, { recursive: true });
    for (const used of [CHECKOUT, "overlay"]) rmSync(join(work, used), { recursive: true, force: true });
    moveInto(work, folder, name);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

async function clone(repository: string, tag: string, options: CommandOptions & BuildOptions): Promise<void> {
  const command = ["git", "clone", "--quiet", "--depth=1", `--branch=${tag}`, "--", repository, CHECKOUT];
  if ((await withAttempts(() => runCommand(command, options), options)) === null)
    throw new TargetError(`install git to build ${tag} of ${repository}`);
}

function moveInto(work: string, folder: string, name: string): void {
  try {
    renameSync(work, folder);
  } catch (error) {
    // A concurrent build finished first, and its result will do.
    if (!existsSync(join(folder, name))) throw error;
  }
}

/** Removes the temporary folders of builds that were killed. */
function removeAbandoned(cache: string): void {
  for (const name of readdirSync(cache)) {
    if (!name.startsWith(BUILD_PREFIX)) continue;
    const path = join(cache, name);
    const age = Date.now() - (statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? Number.POSITIVE_INFINITY);
    if (age > ABANDONED_MS) rmSync(path, { recursive: true, force: true });
  }
}
