/** The namespace that one command creates, keeps alive and deletes. Everything else that it creates is inside. */
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { PlanError } from "../../../plan/error.ts";
import { KubernetesApi } from "../api/api.ts";
import { openClient } from "../api/client.ts";
import type { ApiObject, Explained, List, Pod } from "../api/objects.ts";
import { BASE_PERMISSIONS, type Permission, PULL_SECRET_PERMISSION, requirePermissions } from "../api/permissions.ts";
import { hasStatus, KubernetesError } from "../error.ts";
import { PULL_SECRET } from "../pods/spec.ts";
import type { KubernetesSettings } from "../settings.ts";
import { HEARTBEAT_INTERVAL_MS, heartbeatAnnotation, namespaceMetadata, namespaceName } from "./ownership.ts";
import { NAMESPACES, ownerOf, serverTime, sweepNamespaces } from "./sweep.ts";

const DELETE_TIMEOUT_MS = 20_000;

/** The API group and version of each resource that faultline uses. */
const API_PATHS = {
  pods: "/api/v1",
  services: "/api/v1",
  secrets: "/api/v1",
  events: "/api/v1",
  jobs: "/apis/batch/v1",
  networkpolicies: "/apis/networking.k8s.io/v1",
} as const;

export type Resource = keyof typeof API_PATHS;

/** Proxies and stores have no authentication, so only the run's own pods may connect to them. */
const OWN_PODS_ONLY = {
  metadata: { name: "own-pods-only" },
  spec: { podSelector: {}, policyTypes: ["Ingress"], ingress: [{ from: [{ podSelector: {} }] }] },
};

export interface NamespaceOptions {
  readonly settings: KubernetesSettings;
  /** Names what runs in the namespace, such as "quickstart", in the message of the run that cleans up after a kill. */
  readonly run: string;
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

  private constructor(api: KubernetesApi, name: string, version: string, { settings, log }: NamespaceOptions) {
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
    const secret = settings.pullSecret === undefined ? null : pullSecretOf(settings.pullSecret);
    const api = new KubernetesApi(await openClient(settings, environment));
    const { gitVersion } = await api.call<{ readonly gitVersion: string }>("GET", "/version", { signal, retryMs: 0 });
    const id = randomBytes(6).toString("hex");
    const needed = [...BASE_PERMISSIONS, ...options.permissions, ...(secret === null ? [] : [PULL_SECRET_PERMISSION])];
    await requirePermissions(api, needed, namespaceName(id), signal);
    await sweepNamespaces(api, log, signal);
    const metadata = namespaceMetadata(id, ownerOf(options.run), serverTime(api));
    // Without the signal: an aborted request could create a namespace that this process never learns of.
    await api.call("POST", NAMESPACES, { body: { metadata } });
    const namespace = new RunNamespace(api, metadata.name, gitVersion, options);
    namespace.#scheduleHeartbeat();
    try {
      await namespace.create("networkpolicies", OWN_PODS_ONLY, signal);
      if (secret !== null) await namespace.create("secrets", secret, signal);
    } catch (error) {
      await namespace.close();
      throw error;
    }
    return namespace;
  }

  /** Aborts when `close` is called, which ends every wait in the namespace. */
  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  /** The path of a resource in this namespace, for `api`. */
  path(resource: Resource): string {
    return `${API_PATHS[resource]}/namespaces/${this.name}/${resource}`;
  }

  /** `signal` and `closed` in one. */
  until(signal: AbortSignal | undefined): AbortSignal {
    return signal === undefined ? this.closed : AbortSignal.any([signal, this.closed]);
  }

  async create<Created = ApiObject>(resource: Resource, body: object, signal?: AbortSignal): Promise<Created> {
    return await this.api.call<Created>("POST", this.path(resource), { body, signal: this.until(signal) });
  }

  /** Lists objects, all of them unless `fieldSelector` is given. */
  async list<Item>(resource: Resource, signal?: AbortSignal, fieldSelector = ""): Promise<readonly Item[]> {
    const path = `${this.path(resource)}?${new URLSearchParams({ fieldSelector })}`;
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

  async #delete(): Promise<void> {
    clearTimeout(this.#heartbeat);
    this.#closed.abort(new KubernetesError(`the namespace ${this.name} is being deleted`));
    const limits = { signal: AbortSignal.timeout(DELETE_TIMEOUT_MS), retryMs: DELETE_TIMEOUT_MS / 2 };
    await this.api.call("DELETE", `${NAMESPACES}/${this.name}`, limits).catch((error: Error) => {
      if (!hasStatus(error, 404, 409))
        this.log(`cannot delete the namespace ${this.name}; the next run tries again: ${error.message}`);
    });
  }

  #scheduleHeartbeat(): void {
    const beat = async (): Promise<void> => {
      const body = { metadata: { annotations: heartbeatAnnotation(serverTime(this.api)) } };
      // The next heartbeat makes up for one that fails, and the caller's own requests report a lasting outage.
      await this.api
        .call("PATCH", `${NAMESPACES}/${this.name}`, { body, signal: this.closed, retryMs: 0 })
        .catch(() => undefined);
      if (!this.closed.aborted) this.#scheduleHeartbeat();
    };
    this.#heartbeat = setTimeout(beat, HEARTBEAT_INTERVAL_MS).unref();
  }
}

/** Only the file's `auths` are sent: nodes cannot run the credential helpers that it may also name. */
function pullSecretOf(file: string): object {
  let auths: Readonly<Record<string, object | null>>;
  try {
    auths = JSON.parse(readFileSync(file, "utf8"))?.auths ?? {};
  } catch (error) {
    const reason = error instanceof SyntaxError ? "it is not JSON" : (error as Error).message;
    throw new PlanError(`--kube-pull-secret: cannot read ${file}: ${reason}`);
  }
  if (!Object.values(auths).some((entry) => Object.keys(entry ?? {}).length > 0))
    throw new PlanError(`--kube-pull-secret: ${file} has no credentials under "auths"`);
  const stringData = { ".dockerconfigjson": JSON.stringify({ auths }) };
  return { metadata: { name: PULL_SECRET }, type: "kubernetes.io/dockerconfigjson", stringData };
}
