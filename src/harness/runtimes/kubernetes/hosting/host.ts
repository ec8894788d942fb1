/** The host that runs members and the proxy in pods, from the load pod. layout.ts describes their network. */

import { authority } from "../../../../base/authority.ts";
import { LaunchError, type LaunchedCluster } from "../../../cluster/cluster.ts";
import { launchOn } from "../../../cluster/deployment.ts";
import { type DiskFaultType, whyNotInPods } from "../../../cluster/disk-faults.ts";
import { DISK_HOOKS_VARIABLE, hookFileName } from "../../../cluster/disks/disk-hooks.ts";
import { ClusterEvents, HELPER_GRACE_MS, type Host, PROXY_NAME, type Slot } from "../../../cluster/host.ts";
import type { ClusterOptions } from "../../../cluster/options.ts";
import { memberDataDir, memberLogFile } from "../../../cluster/paths.ts";
import type { ProxyControl } from "../../../cluster/proxies.ts";
import { firstResponse, pollStartup } from "../../../cluster/ready.ts";
import { routesOf } from "../../../cluster/roles/layout.ts";
import type { Instance } from "../../../cluster/roles/role.ts";
import type { Resources } from "../../../model/plan.ts";
import type { MachineEnvironment } from "../../../model/samples.ts";
import { describeLogTail } from "../../../targets/crash-signature.ts";
import { AGENT_DIR, hashOfToken } from "../agent/protocol.ts";
import { Unpacker } from "../pods/archive.ts";
import { FETCH_MAX_BYTES } from "../pods/files.ts";
import { IMAGE_ROOT } from "../pods/spec.ts";
import { PodDisks } from "./disks.ts";
import { AGENT_PORT, type MemberPod, type Placement, PROXY_API_PORT, routedPorts } from "./layout.ts";
import { AgentPod } from "./pod.ts";
import { PodSlot } from "./slot.ts";

const ROUTE_TIMEOUT_MS = 500;
const PROXY_COMMAND = ["node", "--enable-source-maps", `${IMAGE_ROOT}/dist/src/toxiproxy/main.js`];

interface PodLaunchOptions extends ClusterOptions {
  readonly layout: { readonly pods: readonly MemberPod[] };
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

/** Launches a cluster in pods that are already running. Rejects as `launchOn` does. */
export async function launchInPods(
  options: PodLaunchOptions,
): Promise<{ readonly cluster: LaunchedCluster; readonly machine: MachineEnvironment }> {
  const host = new PodHost(options);
  const cluster = await launchOn(host, options).catch((error: unknown) => {
    // A lost pod is the cause of whatever else went wrong.
    options.signal.throwIfAborted();
    throw error;
  });
  // A pod that was lost during the last step has not been reported to any listener.
  if (options.signal.aborted) await cluster.stop();
  options.signal.throwIfAborted();
  return { cluster, machine: host.machine as MachineEnvironment };
}

/** Owns the connections to the agents. The pods themselves belong to the namespace, and so to the user's side. */
class PodHost implements Host {
  readonly instances: readonly Instance[];
  readonly events: ClusterEvents = new ClusterEvents();
  readonly proxyUrl: string;
  readonly control: ProxyControl;
  readonly disks: PodDisks;
  /** The node and the volume of the first pod that serves clients. Null until `open` has measured them. */
  machine: MachineEnvironment | null = null;
  readonly #options: PodLaunchOptions;
  readonly #proxyToken: string;
  readonly #pods: ReadonlyMap<string, AgentPod>;

  constructor(options: PodLaunchOptions) {
    this.#options = options;
    const all = [...options.layout.pods, { name: PROXY_NAME, images: [options.image] }];
    this.#pods = new Map(all.map((pod) => [pod.name, this.#createPod(pod)]));
    const proxyHost = this.pod(PROXY_NAME).address;
    this.instances = options.layout.pods.map((pod) => ({ ...pod, host: this.pod(pod.name).address, proxyHost }));
    // Plugins see the proxy's URL, so it must not give away the token that the agents accept.
    this.#proxyToken = hashOfToken(`${PROXY_NAME} ${options.token}`);
    this.proxyUrl = `http://${authority(proxyHost, PROXY_API_PORT)}/${this.#proxyToken}`;
    this.control = options.connect(this.proxyUrl);
    this.disks = new PodDisks((member) => this.pod(member).agent, options.resources.dataMegabytes !== null);
  }

  pod(name: string): AgentPod {
    const pod = this.#pods.get(name);
    if (pod === undefined) throw new Error(`the cluster has no member ${name}`);
    return pod;
  }

  createSlot(instance: Instance): Slot {
    const hooks = { [DISK_HOOKS_VARIABLE]: `${AGENT_DIR}/${hookFileName(instance.name)}` };
    return new PodSlot(this.pod(instance.name), {
      environment: this.#options.disks?.injectable === true ? hooks : {},
      stopSignal: instance.role.stopSignal ?? "SIGTERM",
    });
  }

  whyNoDiskFault(fault: DiskFaultType): string | null {
    return whyNotInPods(this.#options.target, fault);
  }

  async logTail(name: string): Promise<string> {
    return describeLogTail(memberLogFile(this.#options.runDir, name));
  }

  async open(): Promise<string> {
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
    const { seed, signal } = this.#options;
    const proxy = this.pod(PROXY_NAME);
    let hasExited = false;
    proxy.onExit = (exit) => {
      hasExited = true;
      this.events.helperExited(PROXY_NAME, exit);
    };
    const flags = ["-host", proxy.address, "-port", String(PROXY_API_PORT), "-seed", String(seed)];
    await proxy.start({ command: [...PROXY_COMMAND, ...flags], environment: { TOXIPROXY_TOKEN: this.#proxyToken } });
    const version = await firstResponse(
      () => this.control.version(),
      signal,
      () => hasExited,
    ).catch(async (error: Error) => {
      signal.throwIfAborted();
      throw new LaunchError(`the proxy did not start: ${error.message}; ${await this.logTail(PROXY_NAME)}`);
    });
    await this.control.populate(routesOf(this.instances).map(({ listenPort, ...spec }) => spec));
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
        this.events.exited({ member: `pod ${name}`, code: null, signal: null, planned: false, crashed: true, cause });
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
