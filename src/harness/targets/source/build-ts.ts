/**
 * Builds etcd-ts from a commit or a working tree into the cache. A bisection builds many commits, so this compiles only
 * the servers, checks no types, and installs the dependencies once for each lock file. The simulator is a build of its
 * own, which only `faultline sim` asks for.
 */
import { cpSync, existsSync, renameSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { runCommand } from "../../host/exec.ts";
import { commitText } from "../../model/build.ts";
import type { GitSource } from "../../model/plan.ts";
import { type CacheSection, cached, SOURCE_BUILDS } from "../cache.ts";
import { type ResolveContext, TargetError } from "../target.ts";
import { type Project, type Snapshot, type SourceIdentity, withSnapshot } from "./snapshot.ts";

const DEPENDENCIES: CacheSection = { name: "source-dependencies", entriesMax: 3 };
const SIMULATORS: CacheSection = { name: "source-simulators", entriesMax: 8 };
const STEP_TIMEOUT_MS = 20 * 60_000;
const LOCK_FILE = "package-lock.json";
const INPUTS = ["src", "package.json", LOCK_FILE, "tsconfig.json"];
/** What only the build's container image needs. A repository without it still runs as processes. */
const IMAGE_INPUT = "docker/server";
/** Native modules and V8's code cache depend on these. */
const PLATFORM = [process.version, process.platform, process.arch];
const BUNDLER = join("dist", "src", "bundle", "build-main.js");

export const TS_SOURCE: Project = {
  name: "etcd-ts",
  markers: ["src/etcd/main.ts"],
  untracked: ["src"],
  ignored: [],
  inputs: [...INPUTS, IMAGE_INPUT],
};

const SERVERS_ONLY = {
  extends: "./tsconfig.original.json",
  compilerOptions: { noCheck: true, declaration: false, isolatedDeclarations: false, sourceMap: false },
  include: ["src/etcd", "src/mutants", "src/bundle"],
};

/** The compiler follows the imports of these, and no import names the script of the simulator's threads. */
const SIMULATOR_ONLY = { ...SERVERS_ONLY, include: ["src/main.ts", "src/commands/sim"] };
/** Since 0.10.0, main.js loads its commands from a bundle, which takes longer to build than all the rest. */
const BUNDLE_LOADER = join("dist", "src", "bundle", "harness.js");
const MAIN = join("dist", "src", "main.js");
const UNBUNDLED_MAIN = `import { runProgram } from "./commands/program.js";
import { exitAfterOutput } from "./env/node/exit.js";
await exitAfterOutput(await runProgram(process.argv.slice(2)));
`;

/** Finds or builds a package with the servers. Rejects with the errors that `withBuildErrors` expects. */
export function buildTsSource(
  source: GitSource,
  context: ResolveContext,
): Promise<{ readonly root: string; readonly identity: SourceIdentity }> {
  return withSnapshot(source, TS_SOURCE, context, async (snapshot) => {
    const { identity } = snapshot;
    // A cached build needs them too, for its native modules, and they may have been evicted before it.
    const dependencies = await installDependencies(snapshot, context);
    const inputs = [await snapshot.fingerprint([...INPUTS, IMAGE_INPUT]), JSON.stringify(SERVERS_ONLY), ...PLATFORM];
    const root = await cached(SOURCE_BUILDS, inputs, context.environment, async (work) => {
      context.log(`building etcd-ts ${commitText(identity)} from ${source.repository}`);
      await snapshot.extract(work, INPUTS);
      if ((await snapshot.fingerprint([IMAGE_INPUT])) !== "") await snapshot.extract(work, [IMAGE_INPUT]);
      await compile(work, dependencies, SERVERS_ONLY, context);
      // The first releases have no bundles.
      if (existsSync(join(work, BUNDLER))) await bundle(work, context);
      rmSync(join(work, "src"), { recursive: true });
    });
    return { root, identity };
  });
}

/** Finds or builds a `faultline` that can run `sim`, and resolves with its script. Rejects as `buildTsSource` does. */
export function buildTsSimulator(
  source: GitSource,
  context: ResolveContext,
): Promise<{ readonly main: string; readonly identity: SourceIdentity }> {
  return withSnapshot(source, TS_SOURCE, context, async (snapshot) => {
    const { identity } = snapshot;
    const dependencies = await installDependencies(snapshot, context);
    const inputs = [await snapshot.fingerprint(INPUTS), JSON.stringify(SIMULATOR_ONLY), UNBUNDLED_MAIN, ...PLATFORM];
    const root = await cached(SIMULATORS, inputs, context.environment, async (work) => {
      context.log(`building the simulator of etcd-ts ${commitText(identity)}`);
      await snapshot.extract(work, INPUTS);
      await compile(work, dependencies, SIMULATOR_ONLY, context);
      if (existsSync(join(work, BUNDLE_LOADER))) writeFileSync(join(work, MAIN), UNBUNDLED_MAIN);
      rmSync(join(work, "src"), { recursive: true });
    });
    return { main: join(root, MAIN), identity };
  });
}

async function compile(
  root: string,
  dependencies: string,
  project: typeof SERVERS_ONLY,
  context: ResolveContext,
): Promise<void> {
  symlinkSync(relative(root, join(dependencies, "node_modules")), join(root, "node_modules"));
  renameSync(join(root, "tsconfig.json"), join(root, project.extends));
  writeFileSync(join(root, "tsconfig.json"), JSON.stringify(project));
  await runStep([join(root, "node_modules", ".bin", "tsc")], root, context);
}

async function bundle(root: string, context: ResolveContext): Promise<void> {
  // An older bundler ignores --servers, and expects the folders of a full build for its other bundles.
  const filter = (path: string): boolean => statSync(path).isDirectory();
  cpSync(join(root, "src"), join(root, "dist", "src"), { recursive: true, filter });
  await runStep([process.execPath, BUNDLER, "--servers"], root, context);
}

async function installDependencies(snapshot: Snapshot, context: ResolveContext): Promise<string> {
  const inputs = [await snapshot.fingerprint([LOCK_FILE]), ...PLATFORM];
  return await cached(DEPENDENCIES, inputs, context.environment, async (work) => {
    context.log(`installing the dependencies of etcd-ts ${commitText(snapshot.identity)}, once for this lock file`);
    await snapshot.extract(work, ["package.json", LOCK_FILE]);
    const flags = ["--include=dev", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund"];
    await runStep(["npm", "ci", ...flags], work, context);
  });
}

async function runStep(command: readonly string[], folder: string, context: ResolveContext): Promise<void> {
  if ((await runCommand(command, { ...context, folder, timeoutMs: STEP_TIMEOUT_MS })) === null)
    throw new TargetError(`building etcd-ts needs ${command[0]}, which is not installed`);
}
