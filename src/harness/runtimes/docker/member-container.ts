/** The handle of a member that runs as a container. */
import type { Command, ProcessHandle, Supervisor } from "../../cluster/supervisor.ts";
import type { KeyFiles } from "../../host/key-folder.ts";
import type { ProcessExit } from "../../host/managed-process.ts";
import { isInContainer } from "../../host/pid.ts";
import { type EngineContainer, isAlreadyDone, withTimeout } from "./engine/engine.ts";
import { packTar, type TarFile } from "./images/tar.ts";
import { type ContainerOutput, flushed } from "./output.ts";
import { adoptContainer } from "./processes.ts";

const KEY_FOLDER = "faultline-keys";

const SIGNAL_NAMES: Readonly<Record<number, NodeJS.Signals>> = {
  1: "SIGHUP",
  2: "SIGINT",
  3: "SIGQUIT",
  4: "SIGILL",
  5: "SIGTRAP",
  6: "SIGABRT",
  7: "SIGBUS",
  8: "SIGFPE",
  9: "SIGKILL",
  11: "SIGSEGV",
  15: "SIGTERM",
  31: "SIGSYS",
};

/** Decodes a container's exit code. As in a shell, 128 + N means that signal N ended the process. */
export function exitOf(exitCode: number): ProcessExit {
  const signal = SIGNAL_NAMES[exitCode - 128];
  return signal === undefined ? { code: exitCode, signal: null } : { code: null, signal };
}

export abstract class MemberContainer implements ProcessHandle {
  readonly logFile: string;
  /**
   * Why `logFile` is incomplete, or null. It is read before the container's removal, which can itself break the copy.
   */
  logFailure: string | null = null;
  protected supervisor: Supervisor | null = null;
  readonly #container: EngineContainer;
  readonly #log: ContainerOutput;
  #containerId = "";
  #paused = false;
  #keys: readonly TarFile[] | null = null;

  /** `container` is a handle by name, which works before the container exists and after it is replaced. */
  constructor(container: EngineContainer, log: ContainerOutput) {
    this.logFile = log.path;
    this.#container = container;
    this.#log = log;
  }

  /** Whether the existing container can be started again for `command`. */
  protected abstract canReuse(command: Command): boolean;
  /** Creates and starts the container. */
  protected abstract create(command: Command): Promise<void>;

  attach(supervisor: Supervisor): void {
    this.supervisor = supervisor;
  }

  /** Implements `Slot.copyKeys`. The engine may be on another machine, so the keys are sent rather than mounted. */
  copyKeys(files: KeyFiles): string {
    this.#keys = [...files].map(([name, content]) => ({
      name: `${KEY_FOLDER}/${name}`,
      bytes: Buffer.from(content),
      executable: false,
    }));
    return `/${KEY_FOLDER}`;
  }

  /** Call for each new container, before it starts. The keys are outside its volume, which `--keep` saves. */
  protected async sendKeys(container: EngineContainer = this.#container): Promise<void> {
    if (this.#keys !== null) await container.putArchive(await packTar(this.#keys), { path: "/", ...withTimeout() });
  }

  async start(command: Command): Promise<void> {
    if (this.canReuse(command)) await this.startExisting();
    else {
      // The previous container, or one from a failed start, would block the name.
      await this.remove();
      await this.create(command);
    }
    this.#paused = false;
    this.#log.follow();
  }

  /** Handles the engine's `die` event. */
  died(exitCode: number): void {
    // Fetch the last lines, even if the container exited before its log was followed.
    this.#log.follow();
    this.supervisor?.exited(exitOf(exitCode));
  }

  async pid(): Promise<number | null> {
    const inspected = await this.#container.inspect(withTimeout());
    const { Id, State } = inspected;
    this.#containerId = Id;
    adoptContainer(inspected);
    return State.Running ? State.Pid : null;
  }

  isLocal(pid: number): boolean {
    return isInContainer(pid, this.#containerId);
  }

  async kill(): Promise<void> {
    await this.resume();
    await ignoreAlreadyDone(this.#container.kill({ signal: "SIGKILL", ...withTimeout() }));
  }

  async stop(graceMs: number): Promise<void> {
    await this.resume();
    await ignoreAlreadyDone(this.#container.stop({ t: Math.ceil(graceMs / 1000), ...withTimeout() }));
  }

  async quit(): Promise<void> {
    await this.resume();
    await ignoreAlreadyDone(this.#container.kill({ signal: "SIGQUIT", ...withTimeout() }));
  }

  /** The cgroup freezer stops all processes in the container, which then take no signal. */
  async pause(): Promise<void> {
    if (!this.#paused) await ignoreAlreadyDone(this.#container.pause(withTimeout()));
    this.#paused = true;
  }

  async resume(): Promise<void> {
    if (this.#paused) await ignoreAlreadyDone(this.#container.unpause(withTimeout()));
    this.#paused = false;
  }

  async isPaused(): Promise<boolean> {
    return (await this.#container.inspect(withTimeout())).State.Paused;
  }

  async flushLog(): Promise<void> {
    await flushed(this.#log);
    this.logFailure ??= this.#log.failure ?? null;
  }

  /** Call once the container has been removed. */
  releaseLog(): void {
    this.#log.release?.();
  }

  async ranOutOfMemory(): Promise<boolean> {
    // The request fails if the container has been removed, or the engine is gone.
    const inspected = await this.#container.inspect(withTimeout()).catch(() => null);
    return inspected?.State.OOMKilled === true;
  }

  protected async startExisting(): Promise<void> {
    await this.#log.attach?.();
    await this.#container.start(withTimeout());
  }

  /** Removes the stopped container. The data survives: only the anonymous volumes of its image go. */
  protected async remove(): Promise<void> {
    await this.#log.ended;
    this.logFailure ??= this.#log.failure ?? null;
    await ignoreAlreadyDone(this.#container.remove({ force: true, v: true, ...withTimeout() }));
    this.releaseLog();
  }
}

async function ignoreAlreadyDone(request: Promise<unknown>): Promise<void> {
  try {
    await request;
  } catch (error) {
    if (!isAlreadyDone(error)) throw error;
  }
}
