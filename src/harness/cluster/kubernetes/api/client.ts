/**
 * Loads the optional dependency `@kubernetes/client-node`, and opens one named context with it. The package reads
 * kubeconfigs, runs their credential plugins, and speaks the exec protocol.
 */
import { existsSync } from "node:fs";
import type { RequestOptions } from "node:https";
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import type { Readable, Writable } from "node:stream";
import { whyNotInstalled } from "../../../host/optional-package.ts";
import { PlanError } from "../../../plan/error.ts";
import { KubernetesError } from "../error.ts";
import type { KubernetesSettings } from "../settings.ts";

/** The name is in a variable, and the types are declared here, so that the project compiles without the package. */
const PACKAGE: string = "@kubernetes/client-node";
const CONTEXTS_LISTED = 10;

interface Named {
  readonly name: string;
}

interface KubeConfig {
  readonly clusters: readonly Named[];
  readonly users: readonly Named[];
  readonly contexts: readonly Named[];
  loadFromFile(file: string, options: { readonly onInvalidEntry: "filter" }): void;
  loadFromOptions(options: Pick<KubeConfig, "clusters" | "users" | "contexts"> & { currentContext: string }): void;
  getCurrentCluster(): { readonly server: string } | null;
  applyToHTTPSOptions(options: RequestOptions): Promise<void>;
}

export interface ExecSocket {
  on(event: "close" | "error", listener: () => void): void;
  terminate(): void;
}

export type Exec = (
  namespace: string,
  pod: string,
  container: string,
  command: readonly string[],
  stdout: Writable,
  stderr: Writable,
  stdin: Readable | null,
  tty: false,
  onStatus: (status: { readonly status?: string; readonly message?: string }) => void,
) => Promise<ExecSocket>;

interface Package {
  readonly KubeConfig: new () => KubeConfig;
  readonly Exec: new (config: KubeConfig) => { readonly exec: Exec };
}

/** The API server and the credentials of one context. */
export interface Client {
  readonly context: string;
  /** The API server's URL, without a trailing slash. */
  readonly server: string;
  /** Adds TLS settings and credentials to a request. It may run a credential plugin. */
  authenticate(options: RequestOptions): Promise<void>;
  readonly exec: Exec;
}

/**
 * Opens the named context without contacting the cluster. The package's own defaults are avoided: they fall back to a
 * pod's service account and to localhost:8080. Rejects with `PlanError` or `KubernetesError`.
 */
export async function openClient(settings: KubernetesSettings, environment: NodeJS.ProcessEnv): Promise<Client> {
  const { context } = settings;
  const files = kubeconfigFiles(settings.kubeconfig, environment);
  const absent = whyNotInstalled(PACKAGE);
  if (absent !== null) throw new KubernetesError(`Kubernetes needs ${absent}`);
  const { KubeConfig, Exec } = (await import(PACKAGE)) as Package;
  const parts = files.map((file) => {
    const part = new KubeConfig();
    try {
      part.loadFromFile(file, { onInvalidEntry: "filter" });
    } catch (error) {
      // Further lines quote the file, which holds credentials.
      throw new PlanError(`cannot read the kubeconfig ${file}: ${(error as Error).message.split("\n", 1)[0]}`);
    }
    return part;
  });
  // As in kubectl, the first file that defines a name decides.
  const all = (key: "clusters" | "users" | "contexts"): readonly Named[] => parts.flatMap((part) => part[key]);
  const names = [...new Set(all("contexts").map(({ name }) => name))];
  if (!names.includes(context)) {
    const listed = `${names.slice(0, CONTEXTS_LISTED).join(", ")}${names.length > CONTEXTS_LISTED ? ", …" : ""}`;
    throw new PlanError(`there is no context "${context}" in ${files.join(", ")}; there are: ${listed || "none"}`);
  }
  const config = new KubeConfig();
  const merged = { clusters: all("clusters"), users: all("users"), contexts: all("contexts") };
  config.loadFromOptions({ ...merged, currentContext: context });
  const server = config.getCurrentCluster()?.server ?? "";
  if (!/^https?:\/\//.test(server) || !URL.canParse(server))
    throw new PlanError(`the context "${context}" in ${files.join(", ")} has no cluster with a valid server URL`);
  const executor = new Exec(config);
  return {
    context,
    server: server.replace(/\/+$/, ""),
    authenticate: (options) => config.applyToHTTPSOptions(options),
    exec: (...call) => executor.exec(...call),
  };
}

function kubeconfigFiles(named: string | undefined, environment: NodeJS.ProcessEnv): readonly string[] {
  const listed = named === undefined ? (environment["KUBECONFIG"] ?? "").split(delimiter).filter(Boolean) : [named];
  const wanted = listed.length > 0 ? listed : [join(environment["HOME"] ?? homedir(), ".kube", "config")];
  const found = wanted.filter((file) => existsSync(file));
  if (found.length === 0)
    throw new PlanError(`there is no kubeconfig at ${wanted.join(", ")}; name one with --kubeconfig`);
  return found;
}
