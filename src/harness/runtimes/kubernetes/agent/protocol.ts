/**
 * What the harness and the agent in a pod say to each other, as lines of JSON over one TCP connection. Kubernetes has
 * no API to signal or pause a process, and restarts a container only after a back-off, so each member is the child of
 * an agent that does these things.
 */
import { createHash } from "node:crypto";
import type { Corruption, CorruptionSite } from "../../../cluster/disk-faults.ts";
import type { ProcessExit } from "../../../host/managed-process.ts";
import type { MachineEnvironment } from "../../../model/samples.ts";

/** The mount point of a pod's data volume. */
export const VOLUME_DIR = "/data";
/** The member's data directory. It is below the mount point, which may hold a lost+found. */
export const DATA_DIR = "/data/store";
/** The mount point for the agent's own files: the log, the disk hooks and, in another image than ours, its program. */
export const AGENT_DIR = "/faultline";
export const AGENT_BEAT_MS = 1000;

export interface Invocation {
  readonly command: readonly string[];
  /** Added to the image's variables. */
  readonly environment: NodeJS.ProcessEnv;
  readonly stopSignal?: NodeJS.Signals;
}

export interface AgentExit extends ProcessExit {
  readonly ranOutOfMemory: boolean;
}

/** The agent's operations. Those on the server's process have no effect while it is down. */
export interface AgentOperations {
  /** Resolves with the process ID. */
  start(invocation: Invocation): number;
  kill(): void;
  stop(graceMs: number): void;
  pause(): void;
  resume(): void;
  isPaused(): boolean;
  /** Runs a command beside the server, until it exits or `cancel` is called with the same key. */
  run(key: number, invocation: Invocation, isLogged: boolean): ProcessExit;
  cancel(key: number): void;
  accepts(host: string, port: number, timeoutMs: number): boolean;
  /** Describes the node, and measures the volume. */
  inspect(): MachineEnvironment;
  replaceFile(name: string, text: string): void;
  emptyFile(name: string): void;
  readFile(name: string): string;
  fill(): number;
  unfill(): void;
  freeBytes(): number;
  corrupt(corruption: Corruption, seed: number): CorruptionSite;
  clearData(): void;
  /** The next piece of an archive of the data directory, in base64. */
  readData(): string;
  ping(): void;
}

export interface Request {
  readonly id: number;
  readonly operation: keyof AgentOperations;
  readonly args: readonly unknown[];
}

/** What the agent sends. An exit follows all of the process's log. */
export type AgentMessage =
  | { readonly kind: "response"; readonly id: number; readonly result?: unknown; readonly error?: string }
  | { readonly kind: "log"; readonly base64: string }
  | { readonly kind: "exit"; readonly exit: AgentExit }
  | { readonly kind: "beat" | "terminating" };

/** The harness's first line is the run's token. A pod's spec, which others may read, has only this hash of it. */
export function hashOfToken(token: string): string {
  return createHash("sha256").update(token).digest("hex");
}
