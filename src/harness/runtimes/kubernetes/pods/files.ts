/** Sends files to a pod that runs faultline's image, and fetches a folder from it. */
import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { makeSparse } from "../../../host/sparse.ts";
import { KubernetesError, PodGoneError } from "../error.ts";
import type { RunNamespace } from "../namespace/run-namespace.ts";
import { packFiles, Unpacker } from "./archive.ts";
import { execInPod, execOnce } from "./exec.ts";
import { imageCommand } from "./spec.ts";

const SEND_MAX_BYTES = 64 * 2 ** 20;
export const FETCH_MAX_BYTES: number = 16 * 2 ** 30;
const PROGRAM = imageCommand(new URL("./files-main.js", import.meta.url));

/**
 * Puts up to 64 MiB of files, keyed by relative path, into `folder` in the pod. Each top-level name appears complete or
 * not at all, and one that exists is left as it is. Rejects with `KubernetesError`, or with the signal's reason.
 */
export async function sendFiles(
  namespace: RunNamespace,
  pod: string,
  folder: string,
  files: ReadonlyMap<string, string | Uint8Array>,
  signal?: AbortSignal,
): Promise<void> {
  const input = packFiles(files);
  if (input.length > SEND_MAX_BYTES)
    throw new KubernetesError(`the files for pod ${pod} exceed the limit of ${SEND_MAX_BYTES / 2 ** 20} MiB`);
  await execInPod(namespace, pod, [...PROGRAM, "unpack", folder], { input, signal });
}

interface TransferOptions {
  /** The limit on the sum of the files' sizes. Default: 16 GiB. */
  readonly bytesMax?: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Copies the regular files under `from` in a running pod into the local folder `to`, which gets all of them or none. An
 * interrupted transfer starts over. Rejects as `RunNamespace.reach` does.
 */
export async function fetchFolder(
  namespace: RunNamespace,
  pod: string,
  from: string,
  to: string,
  { bytesMax = FETCH_MAX_BYTES, signal }: TransferOptions = {},
): Promise<void> {
  const attempt = async (): Promise<void> => {
    mkdirSync(to, { recursive: true });
    const staging = mkdtempSync(join(to, ".incoming-"));
    const unpacker = new Unpacker(staging, bytesMax);
    try {
      await execOnce(namespace, pod, [...PROGRAM, "pack", from], {
        onOutput: (chunk) => unpacker.write(chunk),
        signal,
      });
      if (!unpacker.isComplete) throw new KubernetesError("the transfer was cut off", { isTransient: true });
      // The archive has no holes, so members' data arrives with all its preallocated space.
      await makeSparse(staging);
      for (const name of readdirSync(staging)) renameSync(join(staging, name), join(to, name));
    } finally {
      unpacker.close();
      rmSync(staging, { recursive: true, force: true });
    }
  };
  await namespace.reach(pod, attempt, signal).catch((error: Error) => {
    namespace.until(signal).throwIfAborted();
    const line = `cannot fetch the results of pod ${pod} into ${to}: ${error.message}`;
    throw error instanceof PodGoneError ? new PodGoneError(line) : new KubernetesError(line);
  });
}
