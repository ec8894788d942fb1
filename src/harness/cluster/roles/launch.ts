/** Launches the roles of a target file on 127.0.0.1, one role after the other. */
import { Prng } from "../../../base/prng.ts";
import { describeLogTail } from "../../host/managed-process.ts";
import { Ports } from "../../host/ports.ts";
import { LaunchError, type LaunchedCluster, type MemberExit } from "../cluster.ts";
import type { MemberConfig } from "../driver.ts";
import { ClusterEvents } from "../launched-cluster.ts";
import { memberLogFile } from "../paths.ts";
import { MemberProbe } from "../probe.ts";
import { type HostPorts, type LaunchOptions, ProcessHost } from "../process/host.ts";
import { exitText, NOT_READY, pollStartup } from "../ready.ts";
import type { FoundRole } from "../targets/file/programs.ts";
import type { Program } from "../targets/target.ts";
import { RoleCluster, type RoleDriver } from "./cluster.ts";
import { type Instance, namePrefixOf, reserveInstances, routesOf } from "./layout.ts";
import type { RoleMember, RoleRuntime } from "./member.ts";

const PROBE_TIMEOUT_MS = 5000;

type Configs = ReadonlyMap<string, MemberConfig<Program>>;

/**
 * Resolves with the cluster of the last role, which serves the clients and owns the others. Rejects as
 * `DrivenCluster.launch` does.
 */
export async function launchRoles(
  options: LaunchOptions,
  roles: readonly FoundRole[],
  runtime: RoleRuntime,
): Promise<LaunchedCluster> {
  options.signal?.throwIfAborted();
  const ports = new Ports();
  let deployment: Deployment;
  try {
    const instances = await reserveInstances(roles, options.members, ports);
    deployment = new Deployment(options, roles, instances, { ports, proxyPort: await ports.reserve() }, runtime);
  } catch (error) {
    await ports.close();
    throw error;
  }
  return await deployment.serving.launch();
}

/** All processes of a target file. The serving role's driver starts and stops everything else too. */
class Deployment {
  readonly serving: RoleCluster;
  /** The other roles, in the order in which they start. */
  readonly #backends: readonly RoleCluster[];
  readonly #options: LaunchOptions;
  readonly #instances: readonly Instance[];
  readonly #members: readonly RoleMember[];
  readonly #ports: Ports;
  readonly #runtime: RoleRuntime;
  readonly #events = new ClusterEvents();
  readonly #host: ProcessHost;
  #firstExit: MemberExit | null = null;

  constructor(
    options: LaunchOptions,
    roles: readonly FoundRole[],
    instances: readonly Instance[],
    network: HostPorts,
    runtime: RoleRuntime,
  ) {
    const events = this.#events;
    const writerOf = (name: string): RoleMember["diskWriter"] => {
      const member = this.#members.find((each) => each.name === name);
      if (member === undefined) throw new Error(`the cluster has no member ${name}`);
      return member.diskWriter;
    };
    const host = new ProcessHost(options, network, events, writerOf);
    this.#options = options;
    this.#instances = instances;
    this.#ports = network.ports;
    this.#host = host;
    this.#runtime = runtime;
    this.#members = instances.map((instance) => runtime.createMember(instance, { options, host, events, instances }));
    events.exitListeners.push((exit) => {
      this.#firstExit ??= exit;
    });
    const clusters = new Map<string, RoleCluster>();
    for (const role of roles) {
      const isServing = role === roles.at(-1);
      const driver = isServing ? this.#servingDriver(role) : this.#roleDriver(role);
      // The plan's flags and users are meant for the processes that its clients talk to.
      const own = {
        ...options,
        members: driver.members.length,
        ...(isServing ? {} : { flags: {}, logins: undefined }),
      };
      const place = { role: role.role, namePrefix: namePrefixOf(role, roles), instances, roles: clusters };
      clusters.set(role.name, new RoleCluster(own, driver, events, place));
    }
    this.#backends = [...clusters.values()].slice(0, -1);
    this.serving = [...clusters.values()].at(-1) as RoleCluster;
  }

  #roleDriver(role: FoundRole): RoleDriver {
    const { proxyUrl, control, disks } = this.#host;
    const members = this.#members.filter(({ instance }) => instance.role === role);
    return {
      members,
      proxyUrl,
      control,
      disks,
      whyNoDiskFault: (fault) => this.#runtime.whyNoDiskFault(fault),
      start: (configs) => this.#startRole(role, members, configs).then(() => ""),
      logTail: (name) => this.#logTail(name),
      close: async () => undefined,
      killAll: () => undefined,
    };
  }

  #servingDriver(role: FoundRole): RoleDriver {
    const [own, host] = [this.#roleDriver(role), this.#host];
    return {
      ...own,
      get helperPids() {
        return host.helperPids;
      },
      start: async (configs) => {
        const proxyVersion = await this.#startHost();
        for (const backend of this.#backends) await backend.launch();
        await own.start(configs);
        return proxyVersion;
      },
      close: async () => {
        for (const backend of this.#backends.toReversed()) await backend.stop();
        await this.#runtime.close?.();
        await host.close();
      },
      killAll: () => {
        for (const backend of this.#backends) backend.killAll();
        this.#runtime.killAll?.();
        host.killAll();
      },
    };
  }

  async #startHost(): Promise<string> {
    const [host, instances] = [this.#host, this.#instances];
    const proxyVersion = await host.startProxy();
    const routes = routesOf(instances);
    for (const { listenPort } of routes) await this.#ports.release(listenPort);
    await host.control.populate(
      routes.map(({ proxy, listenPort, upstreamPort }) => ({
        name: proxy,
        listen: `127.0.0.1:${listenPort}`,
        upstream: `127.0.0.1:${upstreamPort}`,
      })),
    );
    const dialling = instances.filter(({ role }) => role.peerDialing === "socks5");
    if (dialling.length > 0) await host.startDialer(dialling);
    await host.createDisks(instances.map(({ name }) => name));
    await this.#runtime.open?.(this.#events);
    return dialling.length > 0 ? `${proxyVersion}, peers dialled through SOCKS5` : proxyVersion;
  }

  /** Peers need each other to become ready. Other processes start one by one, as the first may create a schema. */
  async #startRole({ role }: FoundRole, members: readonly RoleMember[], configs: Configs): Promise<void> {
    for (const group of role.hasPeers || role.hasLeader ? [members] : members.map((member) => [member])) {
      for (const member of group) {
        const { clientPort, peerPort, metricsPort } = member.instance;
        for (const port of [clientPort, peerPort, metricsPort]) await this.#ports.release(port);
        await member.configure(configs.get(member.name) as MemberConfig<Program>);
        await member.prepare();
      }
      for (const member of group) await member.start();
      for (const member of group) await this.#waitFor(member);
    }
  }

  async #waitFor(member: RoleMember): Promise<void> {
    const { ready, role } = member.instance.role;
    const probe = role.hasApi ? new MemberProbe(member.clientEndpoint, new Prng(this.#options.seed)) : null;
    const isReady = async (): Promise<boolean> => {
      // A client that dials too early backs off, so the port is tried first.
      const isUp = await member.responds(PROBE_TIMEOUT_MS);
      const serves = isUp && (probe === null || (await probe.servesLinearizable(PROBE_TIMEOUT_MS)));
      const exit = this.#firstExit;
      if (exit !== null) throw new LaunchError(`${exit.member} ${exitText(exit)}; ${await this.#logTail(exit.member)}`);
      return serves;
    };
    if (await pollStartup(isReady, this.#options.signal).finally(() => probe?.close())) return;
    const how = typeof ready === "string" ? ready : ready[0];
    throw new LaunchError(`${member.name} ${NOT_READY} (ready: ${how}); ${await this.#logTail(member.name)}`);
  }

  async #logTail(name: string): Promise<string> {
    const member = this.#members.find((each) => each.name === name);
    if (member !== undefined) return await member.logTail();
    return describeLogTail(memberLogFile(this.#options.runDir, name));
  }
}
