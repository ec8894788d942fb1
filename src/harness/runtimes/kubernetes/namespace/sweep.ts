/** Deletes the namespaces that killed runs left behind, except those whose results can still be fetched. */

import { setTimeout as delay } from "node:timers/promises";
import { thisProcess } from "../../../host/owner.ts";
import { isRunning } from "../../../host/pid.ts";
import { BY_NAME, commandText } from "../../../invocation.ts";
import type { KubernetesApi } from "../api/api.ts";
import { type ApiObject, type List, type Metadata, type Pod, selecting } from "../api/objects.ts";
import { hasStatus, KubernetesError } from "../error.ts";
import { hasEnded, whyLost } from "../pods/status.ts";
import { type NamespaceOwner, type Observer, OWN_NAMESPACES, resultsOf, standingOf } from "./ownership.ts";

export const NAMESPACES = "/api/v1/namespaces";
/** The Date header has whole seconds, so two readings of the API server's clock may be this far apart. */
const CLOCK_ERROR_MS = 2000;

/** This process as the owner of `run`. */
export function ownerOf(run: string): NamespaceOwner {
  const { pid, start } = thisProcess();
  return { run, machine: thisMachine(), pid, start };
}

/** Deletes the namespaces of dead runs, and logs each. It waits up to 17 s for a run that was just killed. */
export async function sweepNamespaces(
  api: KubernetesApi,
  log: (text: string) => void,
  signal: AbortSignal,
): Promise<void> {
  const spared = new Set<string>();
  const waitMs = await sweepOnce(api, spared, log, signal);
  if (waitMs === null) return;
  log(`an earlier run was killed: waiting ${Math.ceil(waitMs / 1000)} s to be sure that its namespace is abandoned`);
  await delay(waitMs, undefined, { signal }).catch(() => signal.throwIfAborted());
  await sweepOnce(api, spared, log, signal);
}

/** Resolves with the time after which the runs that have just exited can be swept, or with null if there are none. */
async function sweepOnce(
  api: KubernetesApi,
  spared: Set<string>,
  log: (text: string) => void,
  signal: AbortSignal,
): Promise<number | null> {
  const path = `${NAMESPACES}?labelSelector=${encodeURIComponent(OWN_NAMESPACES)}`;
  const { items } = await api.call<List<ApiObject>>("GET", path, { signal });
  const observer = observerOf(api);
  let waitMs: number | null = null;
  for (const { metadata } of items) {
    const { name, uid, resourceVersion } = metadata;
    const standing = standingOf(metadata, observer);
    if (metadata.deletionTimestamp !== undefined || spared.has(name) || !("run" in standing)) continue;
    try {
      if (await holdsResults(api, metadata, signal)) {
        spared.add(name);
        log(`${standing.run} has left its results in the cluster: ${fetchCommand(api, name)}`);
        continue;
      }
      if (standing.kind === "exited") {
        waitMs = Math.max(waitMs ?? 0, standing.waitMs + CLOCK_ERROR_MS);
        continue;
      }
      // A heartbeat since the list changes the resource version, and the deletion then fails.
      await api.call("DELETE", `${NAMESPACES}/${name}`, { body: { preconditions: { uid, resourceVersion } }, signal });
      log(`cleaned up: ${standing.run} was killed: deleted the namespace ${name}`);
    } catch (error) {
      signal.throwIfAborted();
      if (!hasStatus(error, 404, 409))
        log(`cannot delete the abandoned namespace ${name}: ${(error as Error).message}`);
    }
  }
  return waitMs;
}

async function holdsResults(api: KubernetesApi, namespace: Metadata, signal: AbortSignal): Promise<boolean> {
  const name = resultsOf(namespace)?.pod;
  if (name === undefined) return false;
  const path = selecting(`${NAMESPACES}/${namespace.name}/pods`, `metadata.name=${name}`);
  const [pod] = (await api.call<List<Pod>>("GET", path, { signal })).items;
  return pod !== undefined && !hasEnded(pod) && whyLost(name, pod) === null;
}

/** The command that fetches the results in a namespace and then deletes it. */
export function fetchCommand({ client }: KubernetesApi, namespace: string): string {
  const { context, kubeconfig } = client.settings;
  const file = kubeconfig === undefined ? [] : ["--kubeconfig", kubeconfig];
  return commandText(BY_NAME, ["fetch", namespace, "--kube-context", context, ...file]);
}

/** This process as the observer of namespaces, now. */
export function observerOf(api: KubernetesApi): Observer {
  return { serverTimeMs: serverTime(api), machine: thisMachine(), isRunning };
}

/** The API server's time. Throws `KubernetesError` if no response has told it. */
export function serverTime(api: KubernetesApi): number {
  const { serverTimeMs, client } = api;
  if (serverTimeMs !== null) return serverTimeMs;
  throw new KubernetesError(`${client.server} sends no Date header, which is needed to tell live runs from dead ones`);
}

/** Includes the user, because /proc may hide the processes of others. */
function thisMachine(): string {
  return `${thisProcess().scope}-${process.getuid?.()}`;
}
