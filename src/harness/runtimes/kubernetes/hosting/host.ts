/** What the members of a run share in the cluster: their pods, the proxy and its links, and their volumes. */

import { LaunchError } from "../../../cluster/cluster.ts";
import type { RoleSite } from "../../../cluster/deployment.ts";
import type { DiskFaultType } from "../../../cluster/disk-faults.ts";
import { HELPER_GRACE_MS, PROXY_NAME } from "../../../cluster/host.ts";
import type { ClusterEvents, ClusterOptions } from "../../../cluster/launched-cluster.ts";
import { memberDataDir, memberLogFile } from "../../../cluster/paths.ts";
import { authority, type ProxyControl } from "../../../cluster/proxies.ts";
import { firstResponse, pollStartup } from "../../../cluster/ready.ts";
import { routesOf } from "../../../cluster/roles/layout.ts";
import { describeLogTail } from "../../../host/managed-process.ts";
import type { Resources } from "../../../model/plan.ts";
import type { MachineEnvironment } from "../../../model/samples.ts";
import { hashOfToken } from "../agent/protocol.ts";
import { Unpacker } from "../pods/archive.ts";
import { FETCH_MAX_BYTES } from "../pods/files.ts";
import { IMAGE_ROOT } from "../pods/spec.ts";
import { PodDisks } from "./disks.ts";
import { AGENT_PORT, type MemberPod, type Placement, type PodLayout, PROXY_API_PORT, routedPorts } from "./layout.ts";
import { AgentPod } from "./pod.ts";
import { type PodProgram, whyNoDiskFault } from "./servers.ts";

const ROUTE_TIMEOUT_MS = 500;
const PROXY_COMMAND = ["node", "--enable-source-maps", `${IMAGE_ROOT}/dist/src/toxiproxy/main.js`];

export interface PodLaunchOptions extends ClusterOptions<PodProgram> {
  readonly layout: PodLayout;
  /** By the pods' names, including the proxy's. */
  readonly placements: Readonly<Record<string, Placement>>;
  readonly token: string;
  /** faultline's own image. */
  readonly image: string;
  readonly resources: Resources;
  readonly connect: (url: string) => ProxyControl;
  /** Shows errors during cleanup, when it is too late to fail the run. */
  readonly log: (text: string) => void;
  /** Called when a pod is lost, after the cluster's listeners. It must abort `signal`. */
  readonly onLost: (error: LaunchError) => void;
  readonly signal: AbortSignal;
}

/** Owns the connections to the agents. The pods themselves belong to the namespace, and so to the user's side. */
export class PodSite implements RoleSite {
  readonly proxyUrl: string;
  readonly control: ProxyControl;
  readonly disks: PodDisks;
  /** The node and the volume of the first pod that serves clients. Null until `start` has measured them. */
  machine: MachineEnvironment | null = null;
  readonly #options: PodLaunchOptions;
  readonly #proxyToken: string;
  readonly #events: ClusterEvents;
  readonly #pods: ReadonlyMap<string, AgentPod>;

  constructor(options: PodLaunchOptions, events: ClusterEvents) {
    this.#options = options;
    this.#events = events;
    const all = [...options.layout.pods, { name: PROXY_NAME, images: [options.image] }];
    this.#pods = new Map(all.map((pod) => [pod.name, this.#createPod(pod)]));
    // Plugins see the proxy's URL, so it must not give away the token that the agents accept.
    this.#proxyToken = hashOfToken(`${PROXY_NAME} ${options.token}`);
    this.proxyUrl = `${this.urlOf(PROXY_NAME, PROXY_API_PORT)}/${this.#proxyToken}`;
    this.control = options.connect(this.proxyUrl);
    this.disks = new PodDisks((member) => this.pod(member).agent, options.resources.dataMegabytes !== null);
  }

  pod(name: string): AgentPod {
    const pod = this.#pods.get(name);
    if (pod === undefined) throw new Error(`the cluster has no member ${name}`);
    return pod;
  }

  urlOf(pod: string, port: number): string {
    return `http://${authority(this.pod(pod).address, port)}`;
  }

  whyNoDiskFault(fault: DiskFaultType): string | null {
    return whyNoDiskFault(this.#options.target, fault);
  }

  logTail(name: string): string {
    return describeLogTail(memberLogFile(this.#options.runDir, name));
  }

  async start(): Promise<string> {
    const { layout, signal } = this.#options;
    await Promise.all([...this.#pods.values()].map((pod) => pod.connect(signal)));
    const [version, machine] = await Promise.all([this.#startProxy(), this.pod("n1").agent.call("inspect")]);
    this.machine = machine;
    await Promise.all(layout.pods.map((pod) => this.#awaitRoute(pod)));
    return `embedded toxiproxy ${version}, in a pod`;
  }

  async close(): Promise<void> {
    const { layout, keepData } = this.#options;
    // A pod that died without notice just before the end must still keep the run from passing.
    await Promise.all([...this.#pods.values()].map((pod) => pod.confirm()));
    if (this.machine !== null) {
      await this.pod(PROXY_NAME)
        .agent.call("stop", HELPER_GRACE_MS)
        .catch(() => undefined);
      if (keepData) await Promise.all(layout.pods.map(({ name }) => this.#saveData(name)));
    }
    this.killAll();
  }

  killAll(): void {
    for (const pod of this.#pods.values()) pod.close();
  }

  async #startProxy(): Promise<string> {
    const { layout, seed, signal } = this.#options;
    const proxy = this.pod(PROXY_NAME);
    let hasExited = false;
    proxy.onExit = (exit) => {
      hasExited = true;
      this.#events.helperExited(PROXY_NAME, exit);
    };
    const flags = ["-host", proxy.address, "-port", String(PROXY_API_PORT), "-seed", String(seed)];
    await proxy.start({ command: [...PROXY_COMMAND, ...flags], environment: { TOXIPROXY_TOKEN: this.#proxyToken } });
    const version = await firstResponse(
      () => this.control.version(),
      signal,
      () => hasExited,
    ).catch((error: Error) => {
      signal.throwIfAborted();
      throw new LaunchError(`the proxy did not start: ${error.message}; ${this.logTail(PROXY_NAME)}`);
    });
    await this.control.populate(
      routesOf(layout.pods).map(({ proxy: name, listenPort, upstream, upstreamPort }) => ({
        name,
        listen: authority(proxy.address, listenPort),
        upstream: authority(this.pod(upstream).address, upstreamPort),
      })),
    );
    return version;
  }

  /** Each node learns of a Service at its own pace, and a link that comes up late would look like a partition. */
  async #awaitRoute(pod: MemberPod): Promise<void> {
    const { layout, placements, signal } = this.#options;
    const { route } = placements[pod.name] as Placement;
    const [first] = routedPorts(pod, layout.pods);
    if (route === undefined || first === undefined) return;
    if (await pollStartup(() => this.pod(pod.name).agent.call("accepts", route, first.port, ROUTE_TIMEOUT_MS), signal))
      return;
    throw new LaunchError(`pod ${pod.name} cannot reach the proxy through the Service from-${pod.name} at ${route}`);
  }

  #createPod({ name, images }: Pick<MemberPod, "name" | "images">): AgentPod {
    const { placements, token, runDir, resources, onLost } = this.#options;
    return new AgentPod({
      name,
      address: (placements[name] as Placement).address,
      ports: new Map(images.map((image, index) => [image, AGENT_PORT + index])),
      token,
      logFile: memberLogFile(runDir, name),
      hasMemoryLimit: resources.memoryMegabytes !== null && name !== PROXY_NAME,
      onLost: (cause) => {
        // Not a member's name, so it counts as a failure of the harness, even while the cluster is stopping.
        this.#events.exited({ member: `pod ${name}`, code: null, signal: null, planned: false, crashed: true, cause });
        onLost(new LaunchError(cause));
      },
    });
  }

  async #saveData(name: string): Promise<void> {
    const { runDir, layout, log } = this.#options;
    // Half of what can be fetched is left for the history and the logs.
    const bytesMax = Math.floor(FETCH_MAX_BYTES / 2 / layout.pods.length / 2 ** 20) * 2 ** 20;
    const unpacker = new Unpacker(memberDataDir(runDir, name), bytesMax);
    try {
      while (!unpacker.isComplete) unpacker.write(Buffer.from(await this.pod(name).agent.call("readData"), "base64"));
    } catch (error) {
      log(`cannot save all data of ${name}: ${(error as Error).message}`);
    } finally {
      unpacker.close();
    }
  }
}
