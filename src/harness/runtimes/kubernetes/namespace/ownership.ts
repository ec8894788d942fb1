/**
 * The marks on a run's namespace, and the decision whether its run is dead. Heartbeats are written and compared in the
 * API server's time, so the clocks of the machines that run faultline do not matter.
 */
import type { ProcessIdentity } from "../../../host/pid.ts";
import type { Metadata } from "../api/objects.ts";

export const HEARTBEAT_INTERVAL_MS = 5000;
/** A run whose heartbeat is older than this is dead, wherever it was started. */
export const SILENCE_TIMEOUT_MS: number = 10 * 60_000;
/** The same for a run whose process has exited. That alone is no proof, because cloned machines look alike. */
export const EXITED_TIMEOUT_MS: number = 3 * HEARTBEAT_INTERVAL_MS;

const MANAGED_BY = "app.kubernetes.io/managed-by";
const ID = "faultline/id";
const OWNER = "faultline/owner";
const HEARTBEAT = "faultline/heartbeat";
const RESULTS = "faultline/results";
export const OWN_NAMESPACES: string = `${MANAGED_BY}=faultline`;

export interface NamespaceOwner extends ProcessIdentity {
  /** What runs in the namespace, for messages. */
  readonly run: string;
  /** Equal only for processes that can see each other by their process ID. */
  readonly machine: string;
}

/** Says that a namespace holds a run folder, or will. It is written first, because an outage may prevent that later. */
export interface Results {
  /** The run folder's name. */
  readonly run: string;
  /** The pod that has the folder, for as long as it runs. */
  readonly pod: string;
  readonly image: string;
}

/** What can be told about one namespace. `exited`: its process is gone, and it is dead in `waitMs` unless it beats. */
type NamespaceState =
  | { readonly kind: "foreign" | "alive" }
  | { readonly kind: "dead"; readonly run: string }
  | { readonly kind: "exited"; readonly run: string; readonly waitMs: number };

export interface Observer {
  readonly serverTimeMs: number;
  readonly machine: string;
  readonly isRunning: (process: ProcessIdentity) => boolean;
}

/** `id` is twelve hexadecimal digits. */
export function namespaceName(id: string): string {
  return `faultline-${id}`;
}

export function namespaceMetadata(
  id: string,
  owner: NamespaceOwner,
  serverTimeMs: number,
): Pick<Metadata, "name" | "labels" | "annotations"> {
  return {
    name: namespaceName(id),
    labels: { [MANAGED_BY]: "faultline", [ID]: id },
    annotations: ownerAnnotations(owner, serverTimeMs),
  };
}

export function ownerAnnotations(owner: NamespaceOwner, serverTimeMs: number): Readonly<Record<string, string>> {
  return { [OWNER]: JSON.stringify(owner), ...heartbeatAnnotation(serverTimeMs) };
}

export function heartbeatAnnotation(serverTimeMs: number): Readonly<Record<string, string>> {
  return { [HEARTBEAT]: new Date(serverTimeMs).toISOString() };
}

export function resultsAnnotation(results: Results): Readonly<Record<string, string>> {
  return { [RESULTS]: JSON.stringify(results) };
}

/** Null if the namespace has no results. The names become paths, so nothing but a plain name is accepted. */
export function resultsOf({ annotations = {} }: Pick<Metadata, "annotations">): Results | null {
  try {
    const { run, pod, image } = JSON.parse(annotations[RESULTS] ?? "") as Results;
    const isValid = [run, pod].every((name) => typeof name === "string" && /^\w[^/\\\p{Cc}]*$/u.test(name));
    return isValid && typeof image === "string" ? { run, pod, image } : null;
  } catch {
    return null;
  }
}

/** When the namespace's owner was last heard of, in the API server's time. NaN if it has no heartbeat. */
export function heartbeatOf({ annotations = {} }: Pick<Metadata, "annotations">): number {
  return Date.parse(annotations[HEARTBEAT] ?? "");
}

/** A namespace is `foreign` unless its name, labels and annotations are all those that `namespaceMetadata` writes. */
export function standingOf(
  namespace: Pick<Metadata, "name" | "labels" | "annotations">,
  observer: Observer,
): NamespaceState {
  const { name, labels = {}, annotations = {} } = namespace;
  const id = labels[ID] ?? "";
  const owner = parseOwner(annotations[OWNER] ?? "");
  const silentMs = observer.serverTimeMs - heartbeatOf(namespace);
  const isMarked = labels[MANAGED_BY] === "faultline" && /^[0-9a-f]{12}$/.test(id) && name === namespaceName(id);
  if (!isMarked || owner === null || Number.isNaN(silentMs)) return { kind: "foreign" };
  const { run } = owner;
  if (owner.machine !== observer.machine)
    return silentMs > SILENCE_TIMEOUT_MS ? { kind: "dead", run } : { kind: "alive" };
  if (observer.isRunning(owner)) return { kind: "alive" };
  if (silentMs > EXITED_TIMEOUT_MS) return { kind: "dead", run };
  return { kind: "exited", run, waitMs: Math.min(EXITED_TIMEOUT_MS - silentMs, EXITED_TIMEOUT_MS) };
}

function parseOwner(text: string): NamespaceOwner | null {
  try {
    const owner = JSON.parse(text) as NamespaceOwner;
    const hasTexts = [owner.run, owner.machine, owner.start].every((field) => typeof field === "string");
    return hasTexts && Number.isSafeInteger(owner.pid) && owner.pid > 0 ? owner : null;
  } catch {
    return null;
  }
}
