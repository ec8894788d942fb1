/** The way to the API server of one context: its proxy, its TLS settings, and credentials that are renewed. */
import type { RequestOptions } from "node:https";
import { connectionOptions } from "../../../host/connect.ts";
import { hostOf } from "../../../host/proxy.ts";
import type { ConnectionSettings } from "../settings.ts";
import { runPlugin } from "./credential-plugin.ts";
import { type Credentials, credentialsOf } from "./credentials.ts";
import { type ClusterConfig, readContext, type UserConfig } from "./kubeconfig.ts";
import { proxyOf } from "./proxy.ts";

/** Owns the process of a credential plugin, which `close` ends. */
export class Client {
  readonly settings: ConnectionSettings;
  readonly context: string;
  /** The API server's URL, without a trailing slash. */
  readonly server: string;
  /** Names the API server and its proxy, for messages. */
  readonly description: string;
  readonly #environment: NodeJS.ProcessEnv;
  readonly #cluster: ClusterConfig;
  readonly #proxy: URL | null;
  readonly #closed = new AbortController();
  #user: UserConfig;
  #credentials: Credentials | null = null;
  #login: Promise<Credentials> | null = null;

  /** Does not contact the cluster. Throws `PlanError`. */
  constructor(settings: ConnectionSettings, environment: NodeJS.ProcessEnv) {
    const { cluster, user } = readContext(settings.context, settings.kubeconfig, environment);
    this.context = settings.context;
    this.server = cluster.server;
    this.settings = settings;
    this.#environment = environment;
    this.#cluster = cluster;
    this.#user = user;
    this.#proxy = proxyOf(cluster, environment);
    const through = this.#proxy === null ? "" : ` through the proxy ${this.#proxy.host}`;
    this.description = `the API server of context ${this.context} at ${this.server.replace(/\/\/[^/]*@/, "//")}${through}`;
  }

  /** The current credentials. Concurrent callers share one login, which may take minutes. Rejects if that fails. */
  async credentials(): Promise<Credentials> {
    if (this.#credentials !== null && Date.now() < this.#credentials.expiresMs) return this.#credentials;
    const cluster = this.#cluster;
    // As with kubectl, secrets are not sent in plain text, except to a cluster that is marked as insecure.
    const isTrusted = this.server.startsWith("https:") || cluster["insecure-skip-tls-verify"] === true;
    const { as, "as-uid": uid, "as-groups": groups, "as-user-extra": extra } = this.#user;
    const user = isTrusted
      ? this.#user
      : ({ as, "as-uid": uid, "as-groups": groups, "as-user-extra": extra } as UserConfig);
    this.#login ??= credentialsOf(user, (plugin) => runPlugin(plugin, cluster, this.#environment, this.#closed.signal))
      .then((credentials) => (this.#credentials = credentials))
      .finally(() => (this.#login = null));
    return await this.#login;
  }

  /** Drops credentials that got a 401. The kubeconfig is read again, in case the user has logged in meanwhile. */
  reject(credentials: Credentials): void {
    if (credentials !== this.#credentials) return;
    this.#credentials = null;
    try {
      const { cluster, user } = readContext(this.context, this.settings.kubeconfig, this.#environment);
      if (cluster.server === this.server) this.#user = user;
    } catch {
      // The file is being rewritten, or was temporary.
    }
  }

  /** The options of one request or WebSocket. `timeoutMs` and `signal` limit the wait for its connection. */
  optionsFor({ headers, cert, key }: Credentials, timeoutMs: number, signal: AbortSignal): RequestOptions {
    const server = new URL(this.server);
    const { "certificate-authority-data": ca, "tls-server-name": host = hostOf(server) } = this.#cluster;
    const rejectUnauthorized = this.#cluster["insecure-skip-tls-verify"] !== true;
    const tls = { host, cert, key, ca: ca && Buffer.from(ca, "base64"), rejectUnauthorized };
    return {
      headers: { ...headers, "user-agent": "faultline" },
      ...connectionOptions(server, { proxy: this.#proxy, tls, timeoutMs, signal }),
    };
  }

  close(): void {
    this.#closed.abort();
  }
}
