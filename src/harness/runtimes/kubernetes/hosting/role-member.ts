/** Runs one process of a target file's role in its pod. */

import { LaunchError } from "../../../cluster/cluster.ts";
import { RoleMember, type SharedContext } from "../../../cluster/member.ts";
import { memberLogFile } from "../../../cluster/paths.ts";
import type { Instance } from "../../../cluster/roles/layout.ts";
import type { RemoteSupervisor } from "../../../cluster/supervisor.ts";
import { describeLogTail, type ProcessExit } from "../../../host/managed-process.ts";
import type { CommandLine } from "../../../targets/file/schema.ts";
import { DATA_DIR, type Invocation } from "../agent/protocol.ts";
import type { AgentPod } from "./pod.ts";

export class PodRoleMember extends RoleMember {
  readonly supervisor: RemoteSupervisor;
  readonly #pod: AgentPod;
  #commands = 0;

  constructor(instance: Instance, context: SharedContext, pod: AgentPod) {
    super(instance, context, DATA_DIR);
    this.#pod = pod;
    this.supervisor = pod.supervise(() => pod.start(this.#invocationOf(this.mainCommand)), context.events);
  }

  async start(): Promise<void> {
    await this.supervisor.start();
  }

  async restart(): Promise<void> {
    await this.supervisor.kill();
    await this.supervisor.start();
  }

  async logTail(): Promise<string> {
    return describeLogTail(memberLogFile(this.context.options.runDir, this.name));
  }

  /** The whole pod runs as the role's user, who therefore owns the data already. */
  protected async handOverData(): Promise<void> {}

  protected async runToEnd(line: CommandLine, signal: AbortSignal, isLogged: boolean): Promise<ProcessExit> {
    const { agent } = this.#pod;
    const key = ++this.#commands;
    const cancel = (): void => void agent.call("cancel", key).catch(() => undefined);
    signal.addEventListener("abort", cancel);
    try {
      return await agent.call("run", key, this.#invocationOf(line), isLogged);
    } catch (error) {
      // After the launch this is a probe, which must not reject: the pod's loss is reported on its own.
      if (!isLogged) return { code: null, signal: "SIGKILL" };
      throw new LaunchError(`${(error as Error).message} in the image ${this.instance.role.image}`);
    } finally {
      signal.removeEventListener("abort", cancel);
    }
  }

  #invocationOf(line: CommandLine): Invocation {
    return {
      command: this.expanded(line),
      environment: this.environment({}),
      stopSignal: this.instance.role.stopSignal,
    };
  }
}
