import { mkdirSync } from "node:fs";
import { Prng } from "../../../base/prng.ts";
import { describeLogTail, logTail, ManagedProcess } from "../../host/managed-process.ts";
import { ProcessRegistry } from "../../host/pid-registry.ts";
import { Ports } from "../../host/ports.ts";
import type { LogLevel } from "../../model/plan.ts";
import { LaunchError, type LaunchedCluster } from "../cluster.ts";
import type { Logins } from "../credentials.ts";
import type { DiskNeeds } from "../disk-faults.ts";
import { MountedDisks } from "../disks/mounts.ts";
import { enableAuth } from "../enable-auth.ts";
import { memberDataDir, memberLogFile } from "../paths.ts";
import { createProxies, localUrl, type MemberAddresses, type ProxyProgram, reserveAddresses } from "../proxies.ts";
import { firstResponse, waitUntilReady } from "../ready.ts";
import { pingDialer, startDialer } from "../targets/dialer.ts";
import type { MemberFlags, Program } from "../targets/target.ts";
import { PROXY_NAME, ProcessCluster } from "./driver.ts";

const PROXY_GRACE_MS = 1000;

export interface LaunchOptions {
  readonly members: number;
  /** So many more get their ports, proxies and disks, and join when a fault adds them. Default: none. */
  readonly spares?: number;
  /** The run's own folder: gets data/, logs/ and, while it runs, processes.json. */
  readonly runDir: string;
  /** `findProgram` makes it from a plan's target. */
  readonly target: Program;
  /** What members can be started with instead, by the target as the plan writes it. Of the same kind: peers find each other alike. */
  readonly others?: ReadonlyMap<string, Program>;
  /** The server between the members, as faults/proxy-program.ts describes it. */
  readonly proxy: ProxyProgram;
  readonly seed: number;
  /** Default: info. */
  readonly logLevel?: LogLevel;
  /** Of each member, beyond those that it needs. */
  readonly flags?: MemberFlags;
  readonly disks?: DiskNeeds;
  /** For `enableAuth`. */
  readonly logins?: Logins | undefined;
  /** A later sweep leaves the data alone. */
  readonly keepData: boolean;
  /** Ends the launch; afterwards the cluster is ended by `stop` alone. */
  readonly signal?: AbortSignal;
}

/**
 * Starts the proxy with one proxy for each member's clients and one for each ordered pair of members, the peer dialer if the target
 * needs one, then the members n1 to nN, and waits until all serve through their proxies under one leader. When it rejects
 * (LaunchError, or the signal's reason), nothing is left running.
 */
export async function launchCluster(options: LaunchOptions): Promise<LaunchedCluster> {
  options.signal?.throwIfAborted();
  const { runDir, members, spares = 0 } = options;
  const registry = new ProcessRegistry(runDir, options);
  const ports = new Ports();
  const between: ManagedProcess[] = [];
  let cluster: ProcessCluster | null = null;
  try {
    const addresses = await reserveAddresses(members + spares, ports);
    for (const { name } of addresses) mkdirSync(memberDataDir(runDir, name), { recursive: true });
    const proxyPort = await ports.reserve();
    const proxyUrl = localUrl(proxyPort);
    await ports.release(proxyPort);
    const proxy = startProxy(options, registry, proxyPort);
    between.push(proxy);
    const control = options.proxy.connect(proxyUrl);
    const version = await answer(proxy, "the proxy", () => control.version(), options.signal);
    // The second hop costs time that the report's reader should know of.
    const way = options.target.peerDialing === "socks5" ? ", to peers by way of SOCKS5" : "";
    const proxyVersion = `${options.proxy.name} ${options.proxy.version ?? version}${way}`;
    await createProxies(addresses, ports, control);
    if (options.target.peerDialing === "socks5") {
      for (const { socksPort } of addresses) await ports.release(socksPort);
      const dialer = startDialer(addresses, (name) => memberLogFile(runDir, name), registry);
      between.push(dialer);
      await answer(dialer, "the peer dialer", () => pingDialer(addresses), options.signal);
    }
    const ownDisks = await mountDisks(options, addresses, registry);
    if (ownDisks !== null) between.push(ownDisks.process);
    const prng = new Prng(options.seed);
    const shared = { ownDisks, registry, ports, between, control, addresses, proxyUrl, proxyVersion, prng };
    cluster = new ProcessCluster({ ...options, ...shared });
    await cluster.startMembers();
    const lastWords = (name: string): string => describeLogTail(memberLogFile(runDir, name));
    await waitUntilReady({ cluster, prng, signal: options.signal, logTail: lastWords });
    if (options.logins !== undefined) await enableAuth(cluster, options.logins, prng);
    return cluster;
  } catch (error) {
    if (cluster !== null) await cluster.stop();
    else {
      await Promise.all(between.map((each) => each.stop(PROXY_GRACE_MS)));
      await ports.close();
      registry.close();
    }
    throw error;
  }
}

async function mountDisks(
  { disks, runDir }: LaunchOptions,
  addresses: readonly MemberAddresses[],
  registry: ProcessRegistry,
): Promise<MountedDisks | null> {
  if (disks?.megabytes === undefined && disks?.powerLoss !== true) return null;
  const folders = addresses.map(({ name }) => memberDataDir(runDir, name));
  return await MountedDisks.mount(folders, disks, { logFile: memberLogFile(runDir, "own-disks"), registry });
}

function startProxy({ proxy, runDir, seed }: LaunchOptions, registry: ProcessRegistry, port: number): ManagedProcess {
  const logFile = memberLogFile(runDir, PROXY_NAME);
  return ManagedProcess.start({ name: PROXY_NAME, command: proxy.command(port, seed), logFile, registry });
}

/** Asks until the program answers. */
async function answer<T>(
  program: ManagedProcess,
  name: string,
  ask: () => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  return await firstResponse(ask, signal, () => program.exit !== null).catch((error: Error) => {
    signal?.throwIfAborted();
    throw new LaunchError(`${name} did not come up: ${error.message}\n${logTail(program.logFile)}`);
  });
}
