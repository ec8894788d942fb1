/**
 * Finds the simulator of a build of etcd-ts. A simulator imports the server's classes, so only the build's own
 * `faultline sim` can test that build.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { assert } from "../../base/assert.ts";
import { nodeCommand } from "../../base/node-options.ts";
import type { BuildIdentity } from "../model/build.ts";
import { withBuildErrors } from "./build-errors.ts";
import { ETCD_TS, findInPackage } from "./etcd-ts.ts";
import { buildTsSimulator } from "./source/build-ts.ts";
import { type ResolveContext, TargetError } from "./target.ts";

export const SIMULATED_FORMS = "ts, ts=DIR or ts@git:DIR[#REVISION]";

interface Simulator {
  /** Node and the script that takes `sim` and its options. Null for this package's own simulator. */
  readonly program: readonly [string, ...string[]] | null;
  /** The same as in a real run on that target. */
  readonly build: BuildIdentity;
}

/** Whether the target is a build of etcd-ts on this machine. It looks only at the text. */
export function hasSimulator(text: string): boolean {
  const target = ETCD_TS.parse?.(text) ?? null;
  return target !== null && target.source?.kind !== "image";
}

/** `text` must be a target that `hasSimulator`. Rejects with `TargetError`, or with the signal's reason. */
export async function findSimulator(text: string, context: ResolveContext): Promise<Simulator> {
  const target = ETCD_TS.parse?.(text) ?? null;
  assert(target !== null && target.source?.kind !== "image", "the target has a simulator", { text });
  const { directory, source } = target;
  if (directory !== undefined) {
    const { root, identity } = await findInPackage(directory, context);
    const main = join(root, "dist", "src", "main.js");
    if (!existsSync(main)) throw new TargetError(`${root} has only a server: run npm ci && npm run build there`);
    return { program: nodeCommand(process.execPath, [], main), build: identity };
  }
  const { identity: build } = await ETCD_TS.resolve(target, context);
  assert(build !== undefined, "every build of etcd-ts has an identity");
  if (source === undefined) return { program: null, build };
  const { main, identity } = await withBuildErrors(buildTsSimulator(source, context), context.signal);
  if (identity.tree !== build.tree) throw new TargetError(`${text} changed while it was being built: run again`);
  return { program: nodeCommand(process.execPath, [], main), build };
}
