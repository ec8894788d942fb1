/**
 * Checks that a pod's image holds the same build as this process. With any other, the target `ts` would be another
 * server than the one that the report names, and the two sides could misread each other's files.
 */
import * as crypto from "node:crypto";
import * as fs from "node:fs";
import { PACKAGE_FOLDER } from "../../../host/package.ts";
import { KubernetesError } from "../error.ts";
import type { RunNamespace } from "../namespace/run-namespace.ts";
import { execInPod } from "./exec.ts";
import { IMAGE_ROOT } from "./spec.ts";

/**
 * A package's version and a hash of its code, such as "0.2.0 (build 1a2b3c4d5e6f)". It must use nothing but its
 * arguments, because its source is sent to the pod, whose image may be too old to have it.
 */
export function buildOf(files: typeof fs, { createHash }: typeof crypto, root: string): string {
  const { version } = JSON.parse(files.readFileSync(`${root}/package.json`, "utf8")) as { readonly version: string };
  const hash = createHash("sha256");
  // The tar of macOS adds a file "._NAME" for each file with extended attributes.
  for (const name of files.readdirSync(`${root}/dist/src`, { recursive: true, encoding: "utf8" }).sort())
    if (name.endsWith(".js") && !/(^|\/)\._/.test(name))
      hash.update(name).update(files.readFileSync(`${root}/dist/src/${name}`));
  return `${version} (build ${hash.digest("hex").slice(0, 12)})`;
}

/** What to do about an image that is not this build. */
export const IMAGE_ADVICE = "build the image from this package, and push it under a new tag";

/** Hashed once, because a fan-out checks each of its pods. */
let ours: string | undefined;

/** Rejects with `KubernetesError` unless the running pod has this build, or with the signal's reason. */
export async function requireSameBuild(namespace: RunNamespace, pod: string, signal?: AbortSignal): Promise<void> {
  const call = `(${buildOf.toString()})(require("node:fs"), require("node:crypto"), "${IMAGE_ROOT}")`;
  const program = `try { console.log("faultline " + ${call}) } catch { console.log("no faultline") }`;
  const theirs = (await execInPod(namespace, pod, ["node", "-e", program], { signal })).trim();
  ours ??= `faultline ${buildOf(fs, crypto, PACKAGE_FOLDER)}`;
  if (theirs !== ours)
    throw new KubernetesError(
      `the image ${namespace.settings.image} has ${theirs}, but this is ${ours}: ${IMAGE_ADVICE}`,
    );
}
