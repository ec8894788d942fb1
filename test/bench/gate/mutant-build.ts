/** Builds the server with mutations or a patch, in seconds: it bundles again, but does not run the compiler. */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { transform } from "esbuild";
import { runCommand } from "../../../src/harness/host/exec.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { Cleanups } from "../../support/owner.ts";
import { type Mutation, mutated } from "./mutation.ts";
import { SERVER_FOLDER } from "./server-source.ts";
import type { WorkFolder } from "./work-folder.ts";

const BUILD_TIMEOUT_MS = 300_000;
const START_TIMEOUT_MS = 30_000;

/** Leaves `work.mutant` with exactly these mutations, whatever it had before. */
export async function buildMutant(
  work: WorkFolder,
  mutations: readonly Mutation[],
  signal: AbortSignal,
): Promise<void> {
  restore(work);
  const byFile = Map.groupBy(mutations, (mutation) => mutation.file);
  for (const [file, own] of byFile)
    writeFileSync(join(work.mutant, file), mutated(readFileSync(join(work.plain, file), "utf8"), own));
  await rebuild(work, [...byFile.keys()], signal);
}

/** Leaves `work.mutant` with exactly this patch, which must be applicable. */
export async function buildPatched(work: WorkFolder, patch: string, signal: AbortSignal): Promise<void> {
  restore(work);
  gitApply(work.mutant, patch);
  const files = patchedFiles(work.plain, patch).filter((file) => existsSync(join(work.mutant, file)));
  await rebuild(work, files, signal);
}

/** Why the patch cannot be planted in the frozen build, or null if it can. */
export function whyNotApplicable(work: WorkFolder, patch: string): string | null {
  try {
    gitApply(work.plain, patch, "--check");
  } catch (error) {
    const { stderr, message } = error as Error & { readonly stderr?: string };
    return `it does not apply: ${(stderr || message).split("\n", 1)[0]}`;
  }
  const outside = patchedFiles(work.plain, patch).find((file) => !file.startsWith(`${SERVER_FOLDER}/`));
  return outside === undefined ? null : `it changes ${outside}, which is outside ${SERVER_FOLDER}`;
}

function patchedFiles(build: string, patch: string): readonly string[] {
  const rows = gitApply(build, patch, "--numstat", "-z").split("\0");
  return rows.flatMap((row) => row.split("\t").slice(2));
}

function gitApply(build: string, patch: string, ...options: readonly string[]): string {
  // Below the root of a repository, as in the default work folder, git would silently skip every file.
  const env = { PATH: process.env["PATH"], GIT_CEILING_DIRECTORIES: dirname(realpathSync(build)) };
  return execFileSync("git", ["apply", ...options, patch], { cwd: build, env, encoding: "utf8", stdio: "pipe" });
}

function restore(work: WorkFolder): void {
  for (const folder of [SERVER_FOLDER, join("dist", SERVER_FOLDER)]) {
    rmSync(join(work.mutant, folder), { recursive: true, force: true });
    cpSync(join(work.plain, folder), join(work.mutant, folder), { recursive: true });
  }
}

async function rebuild(work: WorkFolder, changed: readonly string[], signal: AbortSignal): Promise<void> {
  // The simulator's threads, and etcdctl-ts when it restores a backup, use the modules outside the bundles.
  for (const file of changed) {
    const { code } = await transform(readFileSync(join(work.mutant, file), "utf8"), { loader: "ts", target: "node26" });
    const compiled = code.replace(/((?:from |import\(?\s*)"\.[^"]*)\.ts"/g, '$1.js"');
    writeFileSync(join(work.mutant, "dist", file.replace(/\.ts$/, ".js")), compiled);
  }
  const command = [process.execPath, join(work.mutant, "dist/src/bundle/build-main.js")];
  await runCommand(command, { environment: process.env, signal, timeoutMs: BUILD_TIMEOUT_MS });
}

/** Whether a single new member of `build` becomes healthy. */
export async function canStart(build: string): Promise<boolean> {
  const owner = new Cleanups();
  try {
    const [clientPort, peerPort] = await freePorts(owner, 2);
    const server = new ServerProcess(owner, { clientPort, peerPort });
    server.start([], join(build, "dist/src/etcd/main.js"));
    return await server.ready(START_TIMEOUT_MS).then(
      () => true,
      () => false,
    );
  } finally {
    await owner.run();
  }
}
