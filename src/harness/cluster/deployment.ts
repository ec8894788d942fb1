/** Starts and stops the roles of a target file, one role after the other, wherever their processes run. */
import { Prng } from "../../base/prng.ts";
import { describeLogTail } from "../host/managed-process.ts";
import type { FoundRole } from "../targets/file/programs.ts";
import type { Program } from "../targets/target.ts";
import { LaunchError, type MemberExit } from "./cluster.ts";
import type { Driver, MemberConfig } from "./host.ts";
import type { ClusterEvents, ClusterOptions } from "./launched-cluster.ts";
import { type RoleMember, withinLimit } from "./member.ts";
import { memberLogFile } from "./paths.ts";
import { MemberProbe } from "./probe.ts";
import { exitText, pollStartup } from "./ready.ts";
import { RoleCluster, type RoleDriver } from "./roles/cluster.ts";
import { type Instance, namePrefixOf } from "./roles/layout.ts";

const PROBE_TIMEOUT_MS = 5000;

type Configs = ReadonlyMap<string, MemberConfig<Program>>;

/** What the processes of all roles share: the proxy and the disks. */
export interface RoleSite
  extends Pick<Driver<Program>, "proxyUrl" | "control" | "disks" | "whyNoDiskFault" | "close" | "killAll"> {
  readonly helperPids?: readonly number[];
  /** Starts the proxy with all its links. Resolves with a description of it, for the report. */
  start(): Promise<string>;
  /** Called just before a process first binds its ports. */
  releasePorts?(instance: Instance): Promise<void>;
}

/** All processes of a target file. The serving role's driver starts and stops everything else too. */
export class Deployment {
  readonly serving: RoleCluster;
  /** The other roles, in the order in which they start. */
  readonly #backends: readonly RoleCluster[];
  readonly #options: ClusterOptions<Program>;
  readonly #members: readonly RoleMember[];
  readonly #site: RoleSite;
  #firstExit: MemberExit | null = null;

  /** `members` and `site` must report to `events`. Nothing runs until `serving` is launched. */
  constructor(
    options: ClusterOptions<Program>,
    roles: readonly FoundRole[],
    members: readonly RoleMember[],
    site: RoleSite,
    events: ClusterEvents,
  ) {
    const instances = members.map(({ instance }) => instance);
    this.#options = options;
    this.#members = members;
    this.#site = site;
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
    const { proxyUrl, control, disks } = this.#site;
    const members = this.#members.filter(({ instance }) => instance.role === role);
    return {
      members,
      proxyUrl,
      control,
      disks,
      whyNoDiskFault: (fault) => this.#site.whyNoDiskFault(fault),
      start: (configs) => this.#startRole(role, members, configs).then(() => ""),
      logTail: (name) => this.#logTail(name),
      close: async () => undefined,
      killAll: () => undefined,
    };
  }

  #servingDriver(role: FoundRole): RoleDriver {
    const [own, site] = [this.#roleDriver(role), this.#site];
    return {
      ...own,
      get helperPids() {
        return site.helperPids ?? [];
      },
      start: async (configs) => {
        const proxyVersion = await site.start();
        for (const backend of this.#backends) await backend.launch();
        await own.start(configs);
        return proxyVersion;
      },
      close: async () => {
        for (const backend of this.#backends.toReversed()) await backend.stop();
        await site.close();
      },
      killAll: () => {
        for (const backend of this.#backends) backend.killAll();
        site.killAll();
      },
    };
  }

  /** Peers need each other to become ready. Other processes start one by one, as the first may create a schema. */
  async #startRole({ role }: FoundRole, members: readonly RoleMember[], configs: Configs): Promise<void> {
    for (const group of role.hasPeers || role.hasLeader ? [members] : members.map((member) => [member])) {
      for (const member of group) {
        await this.#site.releasePorts?.(member.instance);
        await member.configure(configs.get(member.name) as MemberConfig<Program>);
        await member.prepare();
      }
      for (const member of group) await member.start();
      for (const member of group) await this.#waitFor(member);
    }
  }

  async #waitFor(member: RoleMember): Promise<void> {
    const { role } = member.instance;
    const probe = role.role.hasApi ? new MemberProbe(member.clientEndpoint, new Prng(this.#options.seed)) : null;
    const whyNotReady = async (isLogged: boolean): Promise<string | null> => {
      // A client that dials too early backs off, so the port is tried first.
      let reason = await member.whyNotUp(PROBE_TIMEOUT_MS, isLogged);
      if (reason === null && probe !== null && !(await probe.servesLinearizable(PROBE_TIMEOUT_MS)))
        reason = "it accepts connections, but serves no linearizable read";
      const exit = this.#firstExit;
      if (exit !== null) throw new LaunchError(`${exit.member} ${exitText(exit)}; ${await this.#logTail(exit.member)}`);
      return reason;
    };
    try {
      const isReady = async (): Promise<boolean> => (await whyNotReady(false)) === null;
      if (await pollStartup(isReady, this.#options.signal, role.startTimeout)) return;
      // Only this last attempt is logged: the output of all of them would bury the process's own.
      const reason = await whyNotReady(true);
      if (reason === null) return;
      const late = `${member.name} was not ready ${withinLimit(role, "startTimeout")}`;
      throw new LaunchError(`${late}: ${reason}; ${await member.logTail()}`);
    } finally {
      probe?.close();
    }
  }

  async #logTail(name: string): Promise<string> {
    const member = this.#members.find((each) => each.name === name);
    if (member !== undefined) return await member.logTail();
    return describeLogTail(memberLogFile(this.#options.runDir, name));
  }
}
