/** The driver that runs members in pods, from the load pod. layout.ts describes their network. */
import { basename } from "node:path";
import { assert } from "../../../../base/assert.ts";
import type { DiskFaultType } from "../../../cluster/disk-faults.ts";
import { DISK_HOOKS_VARIABLE, hookFileName } from "../../../cluster/disks/disk-hooks.ts";
import {
  type Driver,
  type DriverEvents,
  type DriverMember,
  type MemberConfig,
  PROXY_NAME,
} from "../../../cluster/host.ts";
import type { ProxyControl } from "../../../cluster/proxies.ts";
import type { RemoteSupervisor } from "../../../cluster/supervisor.ts";
import { AGENT_DIR, DATA_DIR } from "../agent/protocol.ts";
import type { PodDisks } from "./disks.ts";
import type { PodLaunchOptions, PodSite } from "./host.ts";
import { type MemberPod, peerUrl } from "./layout.ts";
import type { PodProgram } from "./servers.ts";

interface PodMember extends DriverMember<PodProgram> {
  readonly supervisor: RemoteSupervisor;
}

export class KubernetesDriver implements Driver<PodProgram> {
  readonly members: readonly PodMember[];
  readonly proxyUrl: string;
  readonly control: ProxyControl;
  readonly disks: PodDisks;
  readonly #options: PodLaunchOptions;
  readonly #site: PodSite;
  readonly #configs = new Map<string, MemberConfig<PodProgram>>();

  /** Takes ownership of `site`. */
  constructor(options: PodLaunchOptions, site: PodSite, events: DriverEvents) {
    this.#options = options;
    this.#site = site;
    this.members = options.layout.pods.map((pod) => this.#createMember(pod, events));
    this.proxyUrl = site.proxyUrl;
    this.control = site.control;
    this.disks = site.disks;
  }

  whyNoDiskFault(fault: DiskFaultType): string | null {
    return this.#site.whyNoDiskFault(fault);
  }

  async start(configs: ReadonlyMap<string, MemberConfig<PodProgram>>): Promise<string> {
    const proxyVersion = await this.#site.start();
    for (const [name, config] of configs) this.#configs.set(name, config);
    await Promise.all(this.members.filter(({ name }) => configs.has(name)).map(({ supervisor }) => supervisor.start()));
    return proxyVersion;
  }

  async logTail(name: string): Promise<string> {
    return this.#site.logTail(name);
  }

  async close(): Promise<void> {
    await this.#site.close();
  }

  killAll(): void {
    this.#site.killAll();
  }

  #createMember(pod: MemberPod, events: DriverEvents): PodMember {
    const { name } = pod;
    const site = this.#site;
    const supervisor = site.pod(name).supervise(() => this.#startMember(pod), events);
    return {
      name,
      clientEndpoint: site.urlOf(PROXY_NAME, pod.proxiedClientPort),
      directClientEndpoint: site.urlOf(name, pod.clientPort),
      peerUrl: peerUrl(pod),
      supervisor,
      configure: async (config) => {
        const generation = this.#configs.get(name)?.generation ?? 0;
        this.#configs.set(name, config);
        if (config.generation !== generation) await site.pod(name).agent.call("clearData");
      },
      async restart() {
        await supervisor.kill();
        await supervisor.start();
      },
    };
  }

  #startMember({ name, peerPort, clientPort, proxiedClientPort }: MemberPod): Promise<number> {
    const { runDir, disks } = this.#options;
    const site = this.#site;
    const config = this.#configs.get(name);
    assert(config !== undefined, "a spare is prepared to join before it is started", { name });
    const { server, settings } = config;
    const flags = server.flags({
      ...settings,
      token: basename(runDir),
      dataDir: DATA_DIR,
      listenPeerUrl: site.urlOf(name, peerPort),
      listenClientUrl: site.urlOf(name, clientPort),
      advertiseClientUrl: site.urlOf(PROXY_NAME, proxiedClientPort),
      peerRoutes: [],
    });
    const hooks = disks?.injectable === true && { [DISK_HOOKS_VARIABLE]: `${AGENT_DIR}/${hookFileName(name)}` };
    const environment = { ...config.environment, ...hooks };
    return site.pod(name).start({ command: [...server.command, ...flags], environment }, server.reference);
  }
}
