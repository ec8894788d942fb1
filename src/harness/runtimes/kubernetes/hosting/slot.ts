/**
 * One instance as the child of its pod's agent. The whole pod runs as the role's user, who owns the data already.
 *
 * The pod lives for the whole run, because deleting pods would make an eviction look like a fault. The user's side
 * creates every pod, so none needs credentials.
 */
import { LaunchError } from "../../../cluster/cluster.ts";
import type { Slot } from "../../../cluster/host.ts";
import type { Command, Supervisor } from "../../../cluster/supervisor.ts";
import type { ProcessExit } from "../../../host/managed-process.ts";
import { DATA_DIR, type Invocation } from "../agent/protocol.ts";
import type { AgentPod } from "./pod.ts";

export class PodSlot implements Slot {
  readonly dataDir: string = DATA_DIR;
  /** The agent sends the whole log before it reports an exit. */
  readonly logFile: string;
  readonly #pod: AgentPod;
  readonly #added: Omit<Invocation, "command">;
  #pid: number | null = null;
  #ranOutOfMemory = false;
  #commands = 0;

  /** `added` applies to each start of the member. */
  constructor(pod: AgentPod, added: Omit<Invocation, "command">) {
    this.logFile = pod.logFile;
    this.#pod = pod;
    this.#added = added;
  }

  attach(supervisor: Supervisor): void {
    this.#pod.onLost = () => supervisor.lost();
    this.#pod.onExit = (exit, ranOutOfMemory) => {
      this.#ranOutOfMemory = ranOutOfMemory;
      supervisor.exited(exit);
    };
  }

  async start({ argv, environment: own, image }: Command): Promise<void> {
    const environment = { ...own, ...this.#added.environment };
    this.#pid = await this.#pod.start({ ...this.#added, command: argv, environment }, image);
  }

  async pid(): Promise<number | null> {
    return this.#pid;
  }

  kill(): Promise<unknown> {
    return this.#pod.agent.call("kill");
  }

  stop(graceMs: number): Promise<unknown> {
    return this.#pod.agent.call("stop", graceMs);
  }

  pause(): Promise<unknown> {
    return this.#pod.agent.call("pause");
  }

  resume(): Promise<unknown> {
    return this.#pod.agent.call("resume");
  }

  isPaused(): Promise<boolean> {
    return this.#pod.agent.call("isPaused");
  }

  async ranOutOfMemory(): Promise<boolean> {
    return this.#ranOutOfMemory;
  }

  async clearData(): Promise<void> {
    await this.#pod.agent.call("clearData");
  }

  async run({ argv, environment, image }: Command, signal: AbortSignal, isLogged: boolean): Promise<ProcessExit> {
    const { agent } = this.#pod;
    const key = ++this.#commands;
    const cancel = (): void => void agent.call("cancel", key).catch(() => undefined);
    signal.addEventListener("abort", cancel);
    try {
      return await agent.call("run", key, { command: argv, environment }, isLogged);
    } catch (error) {
      // After the launch this is a probe, which must not reject: the pod's loss is reported on its own.
      if (!isLogged) return { code: null, signal: "SIGKILL" };
      throw new LaunchError(`${(error as Error).message} in the image ${image}`);
    } finally {
      signal.removeEventListener("abort", cancel);
    }
  }
}
