/** The namespace that one command creates, keeps alive and deletes. Everything else that it creates is inside. */
import { randomBytes } from "node:crypto";
import { nodeClock } from "../../../../env/node/clock.ts";
import { pause } from "../../../../env/poll.ts";
import { PlanError } from "../../../plan/error.ts";
import { KubernetesApi, type RetryLimits } from "../api/api.ts";
import { type ApiObject, type Explained, type List, type Metadata, type Pod, selecting } from "../api/objects.ts";
import { BASE_PERMISSIONS, type Permission, PULL_SECRET_PERMISSION, requirePermissions } from "../api/permissions.ts";
import { hasStatus, isTransient, KubernetesError, PodGoneError } from "../error.ts";
import { hasEnded, whyLost } from "../pods/status.ts";
import { type ConnectionSettings, type KubernetesSettings, kubernetesSettings } from "../settings.ts";
import {
  EXITED_TIMEOUT_MS,
  HEARTBEAT_INTERVAL_MS,
  heartbeatAnnotation,
  heartbeatOf,
  namespaceMetadata,
  namespaceName,
  ownerAnnotations,
  type Results,
  resultsAnnotation,
  resultsOf,
  standingOf,
} from "./ownership.ts";
import { pullSecretOf } from "./pull-secret.ts";
import { NAMESPACES, observerOf, ownerOf, serverTime, sweepNamespaces } from "./sweep.ts";

const DELETE_TIMEOUT_MS = 20_000;
/** The statuses with which authorization and admission refuse an object. */
const REFUSED = [400, 403, 422];

/** The API group and version of each resource that faultline uses. */
const API_PATHS = {
  pods: "/api/v1",
  services: "/api/v1",
  secrets: "/api/v1",
  events: "/api/v1",
  jobs: "/apis/batch/v1",
  networkpolicies: "/apis/networking.k8s.io/v1",
} as const;

type ApiResource = keyof typeof API_PATHS;

/** Stores have no authentication, so only the run's own pods may connect to them. */
const OWN_PODS_ONLY = {
  metadata: { name: "own-pods-only" },
  spec: { podSelector: {}, policyTypes: ["Ingress"], ingress: [{ from: [{ podSelector: {} }] }] },
};

/** docker/kubernetes-rbac.yaml requires this label, which makes the API server refuse privileged pods. */
const RESTRICTED = { "pod-security.kubernetes.io/enforce": "restricted" };

interface NamespaceOptions {
  readonly settings: KubernetesSettings;
  /** Names what runs in the namespace, such as "quickstart", in the message of the run that cleans up after a kill. */
  readonly run: string;
  /** The images that its pods run besides faultline's own. Default: none. */
  readonly otherImages?: readonly string[];
  /** What the caller needs besides `BASE_PERMISSIONS`. */
  readonly permissions: readonly Permission[];
  readonly environment: NodeJS.ProcessEnv;
  readonly log: (text: string) => void;
  /** Aborts `open`. It has no effect afterwards. */
  readonly signal: AbortSignal;
}

/** Its methods reject with `KubernetesError`, or with the reason of the signal that they are given. */
export class RunNamespace {
  readonly api: KubernetesApi;
  readonly name: string;
  readonly settings: KubernetesSettings;
  readonly log: (text: string) => void;
  /** The API server's version, such as "v1.34.3". */
  readonly version: string;
  readonly #closed = new AbortController();
  #heartbeat: NodeJS.Timeout | undefined;
  #closing: Promise<void> | null = null;

  private constructor(
    api: KubernetesApi,
    name: string,
    version: string,
    { settings, log }: Pick<NamespaceOptions, "settings" | "log">,
  ) {
    this.api = api;
    this.name = name;
    this.version = version;
    this.settings = settings;
    this.log = log;
  }

  /**
   * Connects, checks the permissions, cleans up after killed runs, and creates the namespace. If it rejects, with
   * `PlanError`, `KubernetesError` or the signal's reason, nothing is left in the cluster.
   */
  static async open(options: NamespaceOptions): Promise<RunNamespace> {
    const { settings, environment, log, signal } = options;
    const images = [settings.image, ...(options.otherImages ?? [])];
    const secret = settings.pullSecret === undefined ? null : pullSecretOf(settings.pullSecret, images, log);
    const api = new KubernetesApi(settings, environment, log);
    let namespace: RunNamespace | undefined;
    try {
      const version = await api.version(signal);
      const id = randomBytes(6).toString("hex");
      const needed = [...BASE_PERMISSIONS, ...options.permissions, ...(secret ? [PULL_SECRET_PERMISSION] : [])];
      await requirePermissions(api, needed, namespaceName(id), signal);
      await sweepNamespaces(api, log, signal);
      const metadata = namespaceMetadata(id, ownerOf(options.run), serverTime(api));
      namespace = new RunNamespace(api, metadata.name, version, options);
      await createNamespace(api, metadata, signal).catch((error: unknown) => {
        // After a definite refusal there is nothing to delete.
        if (hasStatus(error, ...REFUSED)) namespace = undefined;
        throw error;
      });
      namespace.#scheduleHeartbeat();
      await namespace.create("networkpolicies", OWN_PODS_ONLY, signal);
      if (secret !== null) await namespace.create("secrets", secret, signal);
      return namespace;
    } catch (error) {
      await namespace?.close();
      api.client.close();
      throw error;
    }
  }

  /**
   * Takes over the namespace of a run that has left its results. It waits up to 15 s to be sure that no other command
   * attends to it. Rejects with `PlanError`, `KubernetesError` or the signal's reason, and then has changed nothing.
   */
  static async adopt(
    name: string,
    connection: ConnectionSettings,
    { environment, log, signal }: Pick<NamespaceOptions, "environment" | "log" | "signal">,
  ): Promise<{ readonly namespace: RunNamespace; readonly results: Results }> {
    const api = new KubernetesApi(connection, environment, log);
    try {
      const version = await api.version(signal);
      const found = await readMetadata(api, name, signal);
      if (found === undefined || found.deletionTimestamp !== undefined)
        throw new KubernetesError(
          `context ${connection.context} has no namespace ${name}: its results were fetched or have expired`,
        );
      const results = standingOf(found, observerOf(api)).kind === "foreign" ? null : resultsOf(found);
      if (results === null) throw new PlanError(`the namespace ${name} holds no results of faultline run`);
      const waitMs = Math.min(EXITED_TIMEOUT_MS - (serverTime(api) - heartbeatOf(found)), EXITED_TIMEOUT_MS);
      if (waitMs > 0) {
        log(`waiting ${Math.ceil(waitMs / 1000)} s to be sure that no other command attends to ${results.run}`);
        await pause(nodeClock, waitMs, signal);
        if (heartbeatOf((await readMetadata(api, name, signal)) ?? {}) !== heartbeatOf(found))
          throw new PlanError(`another command still attends to ${results.run}, and will fetch its results`);
      }
      const settings = kubernetesSettings({ ...connection, image: results.image }, environment);
      const namespace = new RunNamespace(api, name, version, { settings, log });
      await namespace.#annotate(ownerAnnotations(ownerOf(results.run), serverTime(api)), { signal });
      namespace.#scheduleHeartbeat();
      return { namespace, results };
    } catch (error) {
      api.client.close();
      throw error;
    }
  }

  /** Aborts when `close` or `leave` is called, which ends every wait in the namespace. */
  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  /** The path of a resource in this namespace, for `api`. */
  path(resource: ApiResource): string {
    return `${API_PATHS[resource]}/namespaces/${this.name}/${resource}`;
  }

  /** `signal` and `closed` in one. */
  until(signal: AbortSignal | undefined): AbortSignal {
    return signal === undefined ? this.closed : AbortSignal.any([signal, this.closed]);
  }

  /** Resolves with null if an earlier attempt, whose response was lost, has created the object. */
  async create<Created = ApiObject>(
    resource: ApiResource,
    body: object,
    signal?: AbortSignal,
  ): Promise<Created | null> {
    const creating = this.api.call<Created>("POST", this.path(resource), { body, signal: this.until(signal) });
    return await creating.catch(nullIfExists);
  }

  /** The namespace's own metadata. Resolves with undefined if it is gone. */
  metadata(signal?: AbortSignal): Promise<Metadata | undefined> {
    return readMetadata(this.api, this.name, this.until(signal));
  }

  /** From now on, sweeps spare the namespace while the pod with the results runs. */
  async announce(results: Results, signal: AbortSignal): Promise<void> {
    await this.#annotate(resultsAnnotation(results), { signal });
  }

  /**
   * Runs `attempt`, which connects to a pod through its kubelet, under the retry policy. Rejects with `PodGoneError` as
   * soon as the pod's state explains a failure.
   */
  reach<T>(name: string, attempt: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    const until = this.until(signal);
    const explained = async (error: unknown): Promise<never> => {
      // A kubelet that does not know the pod or its container yet responds with 400 or 404.
      if (!isTransient(error) && !hasStatus(error, 400, 404)) throw error;
      const path = selecting(this.path("pods"), `metadata.name=${name}`);
      const list = await this.api.callOnce<List<Pod>>("GET", path, { signal: until }).catch(() => null);
      const pod = list?.items[0];
      if (list !== null && (pod === undefined || hasEnded(pod)))
        throw new PodGoneError(whyLost(name, pod) ?? `pod ${name} has ended`);
      throw new KubernetesError(error.message, { ...error, isTransient: true });
    };
    return this.api.retry(() => attempt().catch(explained), { signal: until });
  }

  /** Lists objects, all of them unless `fieldSelector` is given. */
  async list<Item>(resource: ApiResource, signal?: AbortSignal, fieldSelector = ""): Promise<readonly Item[]> {
    const path = selecting(this.path(resource), fieldSelector);
    return (await this.api.call<List<Item>>("GET", path, { signal: this.until(signal) })).items;
  }

  /** Resolves with undefined if there is no such pod. */
  async pod(name: string, signal?: AbortSignal): Promise<Pod | undefined> {
    return (await this.list<Pod>("pods", signal, `metadata.name=${name}`))[0];
  }

  /** The message of the latest warning event about an object, such as a failed mount, or null if there is none. */
  async lastWarning(object: string, signal?: AbortSignal): Promise<string | null> {
    const events = await this.list<Explained>("events", signal, `involvedObject.name=${object},type=Warning`);
    return events.at(-1)?.message ?? null;
  }

  /** Has the namespace deleted, without waiting until it is gone. Never rejects, and may be called more than once. */
  close(): Promise<void> {
    this.#closing ??= this.#delete();
    return this.#closing;
  }

  /** Leaves the namespace to `faultline fetch` and to later sweeps. `close` then does nothing. */
  leave(): void {
    if (this.#closing !== null) return;
    this.#closing = Promise.resolve();
    this.#stop(`the namespace ${this.name} was left`);
    this.api.client.close();
  }

  async #delete(): Promise<void> {
    this.#stop(`the namespace ${this.name} is being deleted`);
    const limits = { signal: AbortSignal.timeout(DELETE_TIMEOUT_MS), retryMs: DELETE_TIMEOUT_MS / 2 };
    await this.api.call("DELETE", `${NAMESPACES}/${this.name}`, limits).catch((error: Error) => {
      if (!hasStatus(error, 404, 409))
        this.log(
          `cannot delete the namespace ${this.name}; delete it with kubectl, or it may stay for a day: ${error.message}`,
        );
    });
    this.api.client.close();
  }

  #stop(reason: string): void {
    clearTimeout(this.#heartbeat);
    this.#closed.abort(new KubernetesError(reason));
  }

  async #annotate(annotations: Readonly<Record<string, string>>, limits: RetryLimits): Promise<void> {
    const options = { ...limits, body: { metadata: { annotations } }, signal: this.until(limits.signal) };
    await this.api.call("PATCH", `${NAMESPACES}/${this.name}`, options);
  }

  #scheduleHeartbeat(): void {
    const beat = async (): Promise<void> => {
      // The next heartbeat makes up for one that fails, and the caller's own requests report a lasting outage.
      await this.#annotate(heartbeatAnnotation(serverTime(this.api)), { retryMs: 0 }).catch(() => undefined);
      if (!this.closed.aborted) this.#scheduleHeartbeat();
    };
    this.#heartbeat = setTimeout(beat, HEARTBEAT_INTERVAL_MS).unref();
  }
}

async function createNamespace(
  api: KubernetesApi,
  metadata: Pick<Metadata, "name" | "labels" | "annotations">,
  signal: AbortSignal,
): Promise<void> {
  const create = (labels: object): Promise<unknown> => {
    const body = { metadata: { ...metadata, labels: { ...metadata.labels, ...labels } } };
    // The signal ends only the pauses: an aborted request could create the namespace after its deletion.
    return api.retry(() => api.callOnce("POST", NAMESPACES, { body }), { signal }).catch(nullIfExists);
  };
  await create(RESTRICTED).catch(async (error: unknown) => {
    if (!hasStatus(error, ...REFUSED)) throw error;
    // Some platforms reserve the Pod Security labels for their administrators.
    await create({}).catch((again: unknown) => Promise.reject(hasStatus(again, ...REFUSED) ? error : again));
  });
}

/** It lists, because the shipped role has no permission to get. */
async function readMetadata(api: KubernetesApi, name: string, signal: AbortSignal): Promise<Metadata | undefined> {
  const path = selecting(NAMESPACES, `metadata.name=${name}`);
  return (await api.call<List<ApiObject>>("GET", path, { signal })).items[0]?.metadata;
}

/** The namespace's name is random, so whatever exists under a name that this run creates is this run's. */
function nullIfExists(error: unknown): null {
  if (hasStatus(error, 409) && error.reason === "AlreadyExists") return null;
  throw error;
}
