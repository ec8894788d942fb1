/** One pod as the harness in the load pod sees it: its agents, its log, and the server that runs in it. */
import { mkdirSync } from "node:fs";
import { dirname } from "node:path";
import { LaunchError } from "../../../cluster/cluster.ts";
import { firstResponse } from "../../../cluster/ready.ts";
import { appendToLog } from "../../../host/log-file.ts";
import type { ProcessExit } from "../../../host/managed-process.ts";
import { AgentConnection } from "../agent/connection.ts";
import type { AgentExit, Invocation } from "../agent/protocol.ts";

interface AgentPodOptions {
  readonly name: string;
  readonly address: string;
  /** The port of the agent in the container of each image. */
  readonly ports: ReadonlyMap<string, number>;
  readonly token: string;
  readonly logFile: string;
  /** Without a limit, an OOM kill means that the node is short of memory, which is not the server's fault. */
  readonly hasMemoryLimit: boolean;
  /** Called once, with a sentence, if the pod is lost. No exit of its server is reported from then on. */
  readonly onLost: (cause: string) => void;
}

export class AgentPod {
  readonly name: string;
  readonly address: string;
  readonly logFile: string;
  /** Called at each exit of the server. */
  onExit: (exit: ProcessExit, ranOutOfMemory: boolean) => void = () => undefined;
  /** Called if the pod is lost, before `AgentPodOptions.onLost`. */
  onLost: () => void = () => undefined;
  readonly #options: AgentPodOptions;
  readonly #agents = new Map<string, AgentConnection>();
  /** The image whose container ran the server last. */
  #image: string;
  #isLost = false;
  #isClosed = false;

  constructor(options: AgentPodOptions) {
    this.name = options.name;
    this.address = options.address;
    this.logFile = options.logFile;
    this.#options = options;
    this.#image = [...options.ports.keys()][0] as string;
  }

  /** The agent in the container that ran the server last. All containers share the volume. */
  get agent(): AgentConnection {
    const agent = this.#agents.get(this.#image);
    if (agent === undefined) throw new Error(`pod ${this.name} is not connected`);
    return agent;
  }

  /** Rejects with `LaunchError`, or with the signal's reason. */
  async connect(signal: AbortSignal): Promise<void> {
    const { name, address: host, ports, token, logFile } = this.#options;
    mkdirSync(dirname(logFile), { recursive: true });
    // A server that prints nothing has an empty log, not a missing one.
    appendQuietly(logFile, Buffer.alloc(0));
    const listener = {
      log: (bytes: Buffer) => appendQuietly(logFile, bytes),
      exited: (exit: AgentExit) => this.#exited(exit),
      lost: (how: string) => this.#lose(how),
    };
    for (const [image, port] of ports) {
      const open = (): Promise<AgentConnection> => AgentConnection.open(name, { host, port }, token, listener);
      const agent = await firstResponse(open, signal, () => this.#isClosed).catch((error: Error) => {
        signal.throwIfAborted();
        throw new LaunchError(`the load pod cannot reach pod ${name} at ${host}: ${error.message}`);
      });
      this.#agents.set(image, agent);
      if (this.#isClosed) agent.close();
    }
  }

  /** Starts the server, by default in the container that ran it last. Resolves with its process ID. */
  async start(invocation: Invocation, image: string = this.#image): Promise<number> {
    this.#image = image;
    return await this.agent.call("start", invocation).catch((error: Error) => {
      throw new LaunchError(`${error.message} in the image ${image}`);
    });
  }

  /** Resolves once every agent has responded or is known to be lost. */
  async confirm(): Promise<void> {
    await Promise.allSettled([...this.#agents.values()].map((agent) => agent.call("ping")));
  }

  close(): void {
    this.#isClosed = true;
    for (const agent of this.#agents.values()) agent.close();
  }

  #exited({ ranOutOfMemory, ...exit }: AgentExit): void {
    if (ranOutOfMemory && !this.#options.hasMemoryLimit) this.#lose("ran out of memory on its node");
    else if (!this.#isLost) this.onExit(exit, ranOutOfMemory);
  }

  #lose(how: string): void {
    if (this.#isLost) return;
    this.#isLost = true;
    this.onLost();
    this.#options.onLost(`pod ${this.name} ${how}`);
  }
}

function appendQuietly(file: string, bytes: Buffer): void {
  try {
    appendToLog(file, bytes);
  } catch {
    // The disk is full. The run reports that when its own writes fail.
  }
}
