/** One application: a role on a host of its own on 127.0.0.1, whose links lead to the members' client proxies. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { issue } from "../../../env/node/pki.ts";
import type { TlsSecrets } from "../../../env/node/streams-tls.ts";
import { allMemberNames, initialMemberNames, type LaunchedCluster } from "../../cluster/cluster.ts";
import type { Host } from "../../cluster/host.ts";
import { LOOPBACK_HOSTS } from "../../cluster/keys.ts";
import { RoleCluster } from "../../cluster/launched-cluster.ts";
import { memberDataDir, memberLogFile } from "../../cluster/paths.ts";
import { localUrl } from "../../cluster/proxies.ts";
import { reserveInstances } from "../../cluster/roles/layout.ts";
import type { LaunchRole } from "../../cluster/roles/role.ts";
import { appendToLog } from "../../host/log-file.ts";
import { type ProcessExit, readLogEnd } from "../../host/managed-process.ts";
import { Ports } from "../../host/ports.ts";
import { remotePortsOf } from "../../host/sockets.ts";
import { clientSchemeOf } from "../../model/security.ts";
import type { LaunchOptions, LocalNetwork } from "../../runtimes/process/local-host.ts";
import type { AppCluster, AppEvent, CommandOptions, GatewayPorts } from "../cluster/applications.ts";
import { instanceNames } from "../model/app.ts";
import { Gateway, type Listeners } from "./gateway.ts";
import { appRole, CA_FILE, commandOf, type FoundApp, type InstanceValues, STORE } from "./role.ts";
import { PLAIN, reencrypting, type Transport, terminating } from "./transport.ts";

const LOG_MAX_BYTES = 64 * 2 ** 20;

export type CreateHost = (options: LaunchOptions, network: LocalNetwork) => Host;

/** What the applications of a run share. */
interface AppSite {
  readonly store: LaunchedCluster;
  readonly options: LaunchOptions;
  readonly listeners: Listeners;
  emit(event: AppEvent): void;
  holderOf(app: string): Promise<string | null>;
  /** Returns a function that says whether the advertised URLs have had a caller of unknown origin since now. */
  watchStrays(): () => boolean;
}

interface InstanceState extends InstanceValues {
  readonly gateway: Gateway;
  /** For `verify` and its like: the same links through another gateway, so that their traffic is not the instance's. */
  readonly commandEndpoints: readonly string[];
  loggedBytes: number;
}

/** The address of a member's client proxy. */
export function clientAddressOf({ members, spares }: LaunchedCluster, member: string): { host: string; port: number } {
  const { hostname, port } = new URL([...members, ...spares].find(({ name }) => name === member)?.clientEndpoint ?? "");
  return { host: hostname.replace(/^\[|\]$/g, ""), port: Number(port) };
}

/** Reserves the application's ports and opens its endpoints. Its host is yet to be opened, and must be closed. */
export async function createAppCluster(app: FoundApp, site: AppSite, createHost: CreateHost): Promise<RunningApp> {
  const { store, options } = site;
  const states = new Map<string, InstanceState>();
  const stateOf = (instance: string): InstanceState => states.get(instance) as InstanceState;
  const role = observed(appRole(app, stateOf), app, site, stateOf);
  const members = { ...role, name: STORE, namePrefix: "", count: allMemberNames(store).length, links: [] };
  const ports = new Ports();
  try {
    const instances = (await reserveInstances([members, role], ports)).map((each) => {
      if (each.role === role) return each;
      const { host, port } = clientAddressOf(store, each.name);
      return { ...each, host, clientPort: port };
    });
    const transport = transportOf(app, options);
    for (const { name, linkPorts } of instances.filter((each) => each.role === role)) {
      const gateway = new Gateway(transport);
      const endpoints = await openEndpoints(app, site, gateway, linkPorts);
      const commandEndpoints = await openEndpoints(app, site, new Gateway(transport), linkPorts);
      const own = new Map<string, number>();
      for (const key of new Set(app.placeholders)) if (key.startsWith("port.")) own.set(key, await ports.reserve());
      for (const port of own.values()) await ports.release(port);
      states.set(name, { gateway, endpoints, commandEndpoints, ports: own, loggedBytes: 0 });
    }
    const host = createHost(options, { ports, instances, proxyPort: await ports.reserve(), failpoints: undefined });
    return new RunningApp(app, role, host, site, stateOf);
  } catch (error) {
    await ports.close();
    throw error;
  }
}

/** Resolves with a URL for each member, which leads through the gateway to the proxy of the link to that member. */
async function openEndpoints(
  { tls }: FoundApp,
  { store, listeners }: AppSite,
  gateway: Gateway,
  linkPorts: ReadonlyMap<string, number>,
): Promise<readonly string[]> {
  const endpoints: string[] = [];
  for (const { name } of store.members) {
    const port = await listeners.add((socket) => gateway.serve(socket, name, linkPorts.get(name) as number));
    endpoints.push(localUrl(port, tls || store.tls !== undefined ? "https" : "http"));
  }
  return endpoints;
}

function transportOf(app: FoundApp, { clusterKeys, runDir }: LaunchOptions): Transport {
  if (clusterKeys?.tls === undefined) return app.tls ? terminating(certify(app, runDir)) : PLAIN;
  const { cert, key } = clusterKeys.server;
  return reencrypting({ cert, key }, clusterKeys.tls);
}

/** Makes the endpoints' certificate. Each instance gets it in its data directory, which its user and image can read. */
function certify(app: FoundApp, runDir: string): TlsSecrets {
  const { cert, key } = issue("", { hosts: LOOPBACK_HOSTS });
  for (const dataDir of instanceNames(app).map((name) => memberDataDir(runDir, name))) {
    mkdirSync(dataDir, { recursive: true });
    writeFileSync(join(dataDir, CA_FILE), cert);
  }
  return { cert, key };
}

/** Adds what reports the instances' starts and output, and decides on their restarts. */
function observed(
  role: LaunchRole,
  app: FoundApp,
  site: AppSite,
  stateOf: (name: string) => InstanceState,
): LaunchRole {
  const output = (instance: string, bytes: Buffer): void => {
    const state = stateOf(instance);
    const room = LOG_MAX_BYTES - state.loggedBytes;
    state.loggedBytes += bytes.length;
    try {
      const logged = bytes.length < room ? bytes : "\nfaultline: this log has reached its limit\n";
      if (room > 0) appendToLog(memberLogFile(site.options.runDir, instance), logged);
    } catch {
      // The disk is full. The run reports that when its own writes fail.
    }
    site.emit({ app: app.name, instance, kind: "output", bytes });
  };
  const outputLost = (instance: string): void => site.emit({ app: app.name, instance, kind: "output-lost" });
  const restarts = ({ code }: ProcessExit): boolean =>
    app.restart === "on-failure" ? code !== 0 : app.restart === "always";
  return {
    ...role,
    described: role,
    application: { dir: app.dir, output, outputLost, restarts },
    command(member) {
      const { name: instance } = member.instance;
      stateOf(instance).gateway.leases.clear();
      site.emit({ app: app.name, instance, kind: "started" });
      return role.command(member);
    },
  };
}

export class RunningApp extends RoleCluster<Host> implements AppCluster {
  readonly app: FoundApp;
  readonly stateOf: (instance: string) => InstanceState;
  readonly #site: AppSite;

  constructor(app: FoundApp, role: LaunchRole, host: Host, site: AppSite, stateOf: RunningApp["stateOf"]) {
    const stop = (): Promise<void> => this.stopMembers();
    const killAll = (): void => {
      host.events.isStopping = true;
      this.abandonMembers();
      host.killAll();
    };
    super(role, site.options, { host, roles: new Map(), proxyVersion: site.store.proxyVersion, stop, killAll });
    this.app = app;
    this.stateOf = stateOf;
    this.#site = site;
    this.onExit(({ member: instance, code, signal, planned }) => {
      if (instanceNames(app).includes(instance))
        site.emit({ app: app.name, instance, kind: "exited", code, signal, planned });
    });
  }

  holder(): Promise<string | null> {
    return this.#site.holderOf(this.app.name);
  }

  trafficOf(instance: string): Gateway {
    return this.stateOf(instance).gateway;
  }

  linkUrlsOf(instance: string): ReadonlyMap<string, string> {
    const { linkPorts } = this.member(instance).instance;
    const scheme = clientSchemeOf(this.#site.options.security);
    return new Map(this.#site.store.members.map(({ name }) => [name, localUrl(linkPorts.get(name) as number, scheme)]));
  }

  gatewayOf(instance: string, member: string): GatewayPorts {
    const { gateway, endpoints } = this.stateOf(instance);
    const endpoint = endpoints[initialMemberNames(this.#site.store).indexOf(member)];
    const port = endpoint === undefined ? undefined : Number(new URL(endpoint).port);
    return { port, connections: gateway.connectionsTo(member) };
  }

  get storeProxyUrl(): string {
    return this.#site.store.proxyUrl;
  }

  /** The instance's own process, or with it all that stem from it. */
  pidsOf(instance: string, scope: "own" | "family"): readonly number[] {
    const { supervisor } = this.member(instance);
    if (scope === "family") return supervisor.localPids;
    return supervisor.localPid === null ? [] : [supervisor.localPid];
  }

  watchBypass(instance: string): () => Promise<string | null> {
    const hadStrays = this.#site.watchStrays();
    // A target file's members advertise addresses of their own, which cannot be routed.
    const dialledDirectly = async (): Promise<string | undefined> => {
      const ports = (await remotePortsOf(this.pidsOf(instance, "family"))).map(String);
      const urls = this.#site.store.members.flatMap((each) => [each.clientEndpoint, each.directClientEndpoint]);
      return urls.find((url) => ports.includes(new URL(url).port));
    };
    const before = dialledDirectly();
    return async () => {
      const url = (await before) ?? (await dialledDirectly());
      if (url !== undefined) return `${instance} is connected to ${url}`;
      return hadStrays() ? "a process that may belong to it has dialled a member's advertised URL" : null;
    };
  }

  announceRevocation(instance: string, lease: bigint, ttlMs: number): void {
    this.#site.emit({ app: this.app.name, instance, kind: "lease-revoked", lease: lease.toString(16), ttlMs });
  }

  announceCompaction(instance: string, fault: string): void {
    this.#site.emit({ app: this.app.name, instance, kind: "watch-compacted", fault });
  }

  override async pause(instance: string): Promise<void> {
    await super.pause(instance);
    if (this.member(instance).supervisor.pid !== null)
      this.#site.emit({ app: this.app.name, instance, kind: "paused" });
  }

  override async resume(instance: string): Promise<void> {
    if (await this.isPaused(instance)) this.#site.emit({ app: this.app.name, instance, kind: "resumed" });
    await super.resume(instance);
  }

  /** See `Applications.run`. */
  async run(
    argv: readonly string[],
    signal: AbortSignal,
    { instance, purpose, environment }: CommandOptions,
  ): Promise<ProcessExit & { readonly output: string }> {
    const member = this.member(instance);
    const logFile = this.logFile(`${instance}-${purpose}`);
    signal.throwIfAborted();
    rmSync(logFile, { force: true });
    const { commandEndpoints: endpoints, ports } = this.stateOf(member.name);
    const command = commandOf(this.app, argv, member, { endpoints, ports });
    const exit = await member.run(
      { ...command, environment: { ...command.environment, ...environment } },
      signal,
      true,
      logFile,
    );
    return { ...exit, output: readLogEnd(logFile) };
  }
}
