/** One process of a launched cluster: its role says what to run, and its host's slot runs that. */

import { assert } from "../../base/assert.ts";
import { authority } from "../../base/authority.ts";
import { nodeClock } from "../../env/node/clock.ts";
import type { ProcessExit } from "../host/managed-process.ts";
import { type HttpResponse, MemberHttp } from "../host/member-http.ts";
import { clientSchemeOf } from "../model/security.ts";
import { redactOutput } from "../secrets/known.ts";
import { formatFlags } from "../targets/command-line.ts";
import type { FoundRole } from "../targets/file/programs.ts";
import type { MemberFlags, Program } from "../targets/target.ts";
import type { SpareMember } from "./cluster.ts";
import { type Host, type RestoreJob, type Slot, throwIfExited } from "./host.ts";
import { type ClusterOptions, clientTlsOf } from "./options.ts";
import { peerUrlOf } from "./roles/layout.ts";
import type { HttpLocation, Instance, RoleMember } from "./roles/role.ts";
import { type Command, Supervisor } from "./supervisor.ts";

export class Member implements RoleMember, SpareMember {
  readonly name: string;
  readonly instance: Instance;
  readonly instances: readonly Instance[];
  readonly options: ClusterOptions;
  readonly clientEndpoint: string;
  readonly directClientEndpoint: string;
  readonly peerUrl: string;
  readonly environment: Readonly<Record<string, string>>;
  readonly supervisor: Supervisor;
  server: Program;
  upgradedRole: FoundRole | undefined;
  keyFolder = "";
  joins: readonly string[] | null = null;
  #flagsOfThisStart: MemberFlags = {};
  readonly #host: Host;
  readonly #slot: Slot;

  constructor(instance: Instance, host: Host, options: ClusterOptions) {
    const { name, role } = instance;
    this.name = name;
    this.instance = instance;
    this.instances = host.instances;
    this.options = options;
    const scheme = clientSchemeOf(options.security);
    this.clientEndpoint = `${scheme}://${authority(instance.proxyHost, instance.proxiedClientPort)}`;
    this.directClientEndpoint = `${scheme}://${authority(instance.host, instance.clientPort)}`;
    this.peerUrl = peerUrlOf(instance);
    this.environment = Object.fromEntries(Object.entries(options.env ?? {}).map(([key, value]) => [key, `${value}`]));
    this.server = options.target;
    this.#host = host;
    this.#slot = host.createSlot(instance);
    this.supervisor = new Supervisor({
      member: name,
      process: this.#slot,
      command: () => role.command(this),
      clock: nodeClock,
      acceptPanic: host.failpoints?.acceptPanic.bind(host.failpoints, name),
      restarts: role.application?.restarts,
      acceptKill: () => host.instruments?.of(name).acceptKill() === true,
      started: (pid) => host.events.started(name, pid),
      exited: (exit) => host.events.exited(exit),
    });
  }

  get isSpare(): boolean {
    return this.instance.index > this.instance.role.count;
  }

  get dataDir(): string {
    return this.#slot.dataDir;
  }

  get extraFlags(): readonly string[] {
    return formatFlags(this.server, { ...this.options.flags, ...this.#flagsOfThisStart });
  }

  /** Call once, during the launch. Rejects with `LaunchError`, or with the reason of the launch's signal. */
  async prepare(): Promise<void> {
    const { clusterKeys: keys, security = [] } = this.options;
    if (keys !== undefined && security.length > 0)
      this.keyFolder = this.#slot.copyKeys?.(keys.files) ?? keys.folderFor(this.instance.role.user);
    await this.#slot.prepare?.();
    await this.instance.role.prepare?.(this);
  }

  /** See `LaunchedCluster.prepareToJoin`. */
  async prepareToJoin(peerUrls: readonly string[]): Promise<void> {
    this.joins = peerUrls;
    await this.#slot.clearData();
  }

  /** Replaces the stopped member's data with a backup's. Resolves with the exit of the restore tool. */
  async restoreData(job: RestoreJob): Promise<ProcessExit> {
    assert(this.#slot.restoreData !== undefined, "a restore is refused in a runtime that cannot do it");
    await this.#slot.clearData();
    return await this.#slot.restoreData(job);
  }

  /** Kills the member if it is running, and starts it. */
  async restart(): Promise<void> {
    const restart = async (): Promise<void> => {
      await this.supervisor.kill();
      await this.supervisor.start();
    };
    await (this.#slot.holdData?.(restart) ?? restart());
  }

  /** Like `restart`, with further flags that later starts do not get. */
  async restartWith(flags: MemberFlags): Promise<void> {
    this.#flagsOfThisStart = flags;
    try {
      await this.restart();
    } finally {
      this.#flagsOfThisStart = {};
    }
  }

  run(command: Command, signal: AbortSignal, isLogged: boolean, logFile?: string): Promise<ProcessExit> {
    return this.#slot.run(command, signal, isLogged, logFile);
  }

  /** Only the client port has TLS: a port for metrics stays plain, as kubeadm sets it up. */
  httpRequest({ port, path }: HttpLocation, timeoutMs: number, signal?: AbortSignal): Promise<HttpResponse> {
    const { host, clientPort } = this.instance;
    const origin = port === clientPort ? this.directClientEndpoint : `http://${authority(host, port)}`;
    const http = new MemberHttp(origin, clientTlsOf(this.options));
    return http.request(path, timeoutMs, signal).finally(() => http.close());
  }

  async logTail(): Promise<string> {
    return redactOutput(await this.#host.logTail(this.name));
  }

  throwIfExited(): Promise<void> {
    return throwIfExited(this.#host, this.options.runDir);
  }
}
