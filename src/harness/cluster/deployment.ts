/** The order in which a host and its roles are started and stopped. */
import { setTimeout as delay } from "node:timers/promises";
import type { LaunchedCluster } from "./cluster.ts";
import { type Host, throwIfExited } from "./host.ts";
import { ClusterKeys } from "./keys.ts";
import { type ClusterOwner, RoleCluster } from "./launched-cluster.ts";
import type { ClusterOptions } from "./options.ts";

const HEAL_TIMEOUT_MS = 2000;

/**
 * Starts the proxy and then one role after the other, and waits until each is up. Resolves with the cluster of the role
 * that serves the clients, whose `stop` ends everything. Takes ownership of `host`: if it rejects, usually with
 * `LaunchError` or the signal's reason, nothing is left running.
 */
export async function launchOn<H extends Host>(host: H, options: ClusterOptions): Promise<RoleCluster<H>> {
  const deployment = new Deployment(host, options);
  await deployment.launch();
  return deployment.serving;
}

class Deployment<H extends Host> implements ClusterOwner<H> {
  readonly host: H;
  readonly roles: ReadonlyMap<string, LaunchedCluster>;
  readonly serving: RoleCluster<H>;
  proxyVersion = "";
  readonly #clusters: readonly RoleCluster<H>[];
  readonly #signal: AbortSignal | undefined;
  readonly #runDir: string;
  readonly #keys: ClusterKeys | undefined;
  #stopping: Promise<void> | null = null;

  constructor(host: H, options: ClusterOptions) {
    this.host = host;
    this.#runDir = options.runDir;
    this.#signal = options.signal;
    const { security = [] } = options;
    const addresses = host.instances.flatMap((instance) => [instance.host, instance.proxyHost]);
    this.#keys = security.length === 0 ? undefined : new ClusterKeys(security, addresses);
    const serving = { ...options, clusterKeys: this.#keys };
    // The plan's flags, users and TLS are meant for the processes that its clients talk to. Tokens may be issued by a
    // store behind those.
    const behind = { ...serving, flags: {}, logins: undefined, security: security.filter((each) => each === "jwt") };
    this.#clusters = [...new Set(host.instances.map(({ role }) => role))].map(
      (role) => new RoleCluster(role, role.namePrefix === "" ? serving : behind, this),
    );
    this.roles = new Map(this.#clusters.map((cluster) => [cluster.roleName, cluster]));
    this.serving = this.#clusters.find(({ namePrefix }) => namePrefix === "") as RoleCluster<H>;
  }

  async launch(): Promise<void> {
    const { host } = this;
    try {
      this.proxyVersion = await this.#unlessFailed(host.open());
      for (const cluster of this.#clusters) {
        await this.#unlessFailed(cluster.startMembers());
        await cluster.waitForElection();
      }
      // A role's `leader` may ask about something that a later role creates.
      for (const cluster of this.#clusters) await cluster.waitUntilServing();
    } catch (error) {
      if (host.discard !== undefined) {
        this.#abandon();
        for (const cluster of this.#clusters) cluster.closeProbes();
        this.#stopping = host.discard();
      }
      await this.stop();
      throw error;
    }
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop().finally(() => this.#keys?.close());
    return this.#stopping;
  }

  killAll(): void {
    this.#abandon();
    this.host.killAll();
  }

  async #stop(): Promise<void> {
    this.host.events.isStopping = true;
    // A proxy that hangs must not keep the members alive. Stopping the proxy ends the request.
    const healed = this.host.control?.reset().catch(() => undefined);
    await Promise.race([healed, delay(HEAL_TIMEOUT_MS, undefined, { ref: false })]);
    for (const cluster of this.#clusters.toReversed()) await cluster.stopMembers();
    await this.host.close();
  }

  #abandon(): void {
    this.host.events.isStopping = true;
    for (const cluster of this.#clusters) cluster.abandonMembers();
    this.#keys?.close();
  }

  /** On a host that can discard requests in flight, rejects as soon as the signal aborts or a process exits. */
  async #unlessFailed<T>(step: Promise<T>): Promise<T> {
    if (this.host.discard === undefined) return await step;
    const signal = this.#signal;
    const done = new AbortController();
    const failed = new Promise<never>((_, reject) => {
      signal?.throwIfAborted();
      signal?.addEventListener("abort", () => reject(signal.reason), { signal: done.signal });
      this.host.events.exitListeners.push(
        () => void (done.signal.aborted || throwIfExited(this.host, this.#runDir).catch(reject)),
      );
    });
    return await Promise.race([step, failed]).finally(() => done.abort());
  }
}
