/**
 * What a scenario needs of the cluster that `npm run program -- system/kubernetes` runs it in: kubectl, images and
 * namespaces.
 */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { Owner } from "../../support/owner.ts";
import { loadImages } from "./local/images.ts";

/** The name of the cluster's context in the file that KUBECONFIG names. */
export const CONTEXT = "local";

const TIMEOUT_MS = 600_000;

function setting(name: string): string {
  const value = process.env[name];
  if (value === undefined)
    throw new Error(`${name} is not set: start scenarios with npm run program -- system/kubernetes`);
  return value;
}

// Read on import, so that a scenario that is started any other way never reaches a cluster of the user's.
const STATE = setting("KUBERNETES_STATE");
const TAG = setting("IMAGE_TAG");

/** Returns the reference of an image on the nodes: etcd-ts, toxiproxy, etcd-ts-mutant or faultline. */
export function image(name: string): string {
  return `${name}:${TAG}`;
}

/** Gives the nodes an image that has `binary` as `etcd` on its PATH, and returns its reference. */
export function serverImage(name: string, binary: string, tag: string = TAG): string {
  loadImages(STATE, tag, [`${name}=${binary}`]);
  return `${name}:${tag}`;
}

/** Runs kubectl with `input` on its standard input, and returns its output. Rejects unless it exits with 0. */
export async function kubectl(args: readonly string[], input = ""): Promise<string> {
  const options = { timeout: TIMEOUT_MS, maxBuffer: 64 << 20 };
  const running = promisify(execFile)("kubectl", ["--context", CONTEXT, ...args], options);
  running.child.stdin?.on("error", () => undefined).end(input);
  return (await running).stdout;
}

/** Creates a namespace whose name starts with `prefix`, deletes it when the owner finishes, and returns its name. */
export async function createNamespace(owner: Owner, prefix: string): Promise<string> {
  const manifest = { apiVersion: "v1", kind: "Namespace", metadata: { generateName: `${prefix}-` } };
  const name = await kubectl(["create", "-f", "-", "-o", "jsonpath={.metadata.name}"], JSON.stringify(manifest));
  owner.after(async () => void (await kubectl(["delete", "namespace", name])));
  return name;
}
