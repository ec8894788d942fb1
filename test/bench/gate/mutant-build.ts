/** Builds the server with a set of mutations, in seconds: it bundles again, but does not run the compiler. */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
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
  for (const folder of [SERVER_FOLDER, join("dist", SERVER_FOLDER)])
    cpSync(join(work.plain, folder), join(work.mutant, folder), { recursive: true });
  for (const [file, own] of Map.groupBy(mutations, (mutation) => mutation.file)) {
    const text = mutated(readFileSync(join(work.plain, file), "utf8"), own);
    writeFileSync(join(work.mutant, file), text);
    // etcdctl-ts restores a backup with the modules outside the bundle.
    const { code } = await transform(text, { loader: "ts", target: "node26" });
    const compiled = code.replace(/((?:from |import\(?\s*)"\.[^"]*)\.ts"/g, '$1.js"');
    writeFileSync(join(work.mutant, "dist", file.replace(/\.ts$/, ".js")), compiled);
  }
  const bundler = join(work.mutant, "dist/src/bundle/build-main.js");
  await runCommand([process.execPath, bundler], { environment: process.env, signal, timeoutMs: BUILD_TIMEOUT_MS });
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
