/** The processes of one role as a cluster of their own, so that every fault works on every role unchanged. */
import type { Prng } from "../../../base/prng.ts";
import type { Role } from "../../model/roles.ts";
import { uses } from "../../targets/file/parse.ts";
import type { Program } from "../../targets/target.ts";
import type { LaunchedCluster } from "../cluster.ts";
import type { Driver } from "../host.ts";
import { type ClusterEvents, type ClusterOptions, DrivenCluster } from "../launched-cluster.ts";
import type { RoleMember } from "../member.ts";
import { MemberHttp } from "../member-http.ts";
import { authority } from "../proxies.ts";
import { parseScrape, type Scrape } from "../scrape.ts";
import { type Instance, proxiesFor } from "./layout.ts";

type ByMember = Readonly<Record<string, number | null>>;

export interface RoleDriver extends Driver<Program> {
  readonly members: readonly RoleMember[];
}

/** Where a role stands among the others. */
export interface RolePlace {
  readonly role: Role;
  readonly namePrefix: string;
  readonly instances: readonly Instance[];
  /** The cluster of every role, by name. Complete before any of them is launched. */
  readonly roles: ReadonlyMap<string, LaunchedCluster>;
}

export class RoleCluster extends DrivenCluster<Program, RoleDriver> {
  readonly namePrefix: string;
  readonly roles: ReadonlyMap<string, LaunchedCluster>;
  readonly #place: RolePlace;

  constructor(options: ClusterOptions<Program>, driver: RoleDriver, events: ClusterEvents, place: RolePlace) {
    super({ ...options, target: { ...options.target, role: place.role } }, driver, events);
    this.namePrefix = place.namePrefix;
    this.roles = place.roles;
    this.#place = place;
  }

  get linkedMembers(): readonly string[] {
    const { role, instances } = this.#place;
    return instances.filter((other) => role.links.includes(other.role.name)).map(({ name }) => name);
  }

  proxiesFor(proxy: string): readonly string[] {
    return proxiesFor(proxy, this.#place.instances);
  }

  /** A proxy passes on the Status of the member behind it, so only the file can say whether a role has a leader. */
  override async leader(): ReturnType<LaunchedCluster["leader"]> {
    return this.#place.role.hasLeader ? await super.leader() : null;
  }

  override async appliedIndexes(): Promise<ByMember> {
    return this.#place.role.hasLeader ? await super.appliedIndexes() : this.#unknown();
  }

  override async revisions(): Promise<ByMember> {
    return this.#place.role.hasApi ? await super.revisions() : this.#unknown();
  }

  override async servesLinearizable(member: string, timeoutMs: number): Promise<boolean> {
    if (this.#place.role.hasApi) return await super.servesLinearizable(member, timeoutMs);
    return await this.#memberOf(member).responds(timeoutMs);
  }

  override async scrape(member: string, timeoutMs: number, signal?: AbortSignal): Promise<Scrape | null> {
    const { role, host, metricsPort, clientPort } = this.#memberOf(member).instance;
    const http = new MemberHttp(`http://${authority(host, uses(role, "metrics") ? metricsPort : clientPort)}`, {});
    const response = await http.get(role.metrics, timeoutMs, signal).finally(() => http.close());
    return response?.status === 200 ? parseScrape(response.body.toString("latin1")) : null;
  }

  /** The driver has waited for each process already, and only an election is left to wait for. */
  protected override async waitUntilReady(prng: Prng): Promise<void> {
    if (this.#place.role.hasLeader) await super.waitUntilReady(prng);
  }

  #unknown(): ByMember {
    return Object.fromEntries(this.members.map(({ name }) => [name, null]));
  }

  #memberOf(name: string): RoleMember {
    const member = this.driver.members.find((each) => each.name === name);
    if (member === undefined) throw new Error(`the cluster has no member ${name}`);
    return member;
  }
}
