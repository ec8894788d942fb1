/** Supervises one member that runs as a container. */

import { type RemoteProcess, RemoteSupervisor, type RemoteSupervisorOptions } from "../../cluster/supervisor.ts";
import type { ProcessExit } from "../../host/managed-process.ts";
import { isInContainer } from "../../host/pid.ts";
import { type EngineContainer, isAlreadyDone, withTimeout } from "./engine/engine.ts";
import type { LogFile } from "./log-file.ts";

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

export interface MemberContainerOptions extends Omit<RemoteSupervisorOptions, "process"> {
  readonly container: EngineContainer;
  readonly log: LogFile;
}

export class MemberContainer extends RemoteSupervisor {
  readonly log: LogFile;

  constructor(options: MemberContainerOptions) {
    super({ ...options, process: processIn(options.container) });
    this.log = options.log;
  }

  /** Handles the engine's `die` event. */
  died(exitCode: number): void {
    this.exited(exitOf(exitCode));
  }
}

function processIn(container: EngineContainer): RemoteProcess {
  let containerId = "";
  return {
    start: () => container.start(withTimeout()),
    // The data survives: only anonymous volumes go with the container, and those merely mount a device.
    remove: () => ignoreAlreadyDone(container.remove({ force: true, v: true, ...withTimeout() })),
    kill: () => ignoreAlreadyDone(container.kill({ signal: "SIGKILL", ...withTimeout() })),
    stop: (graceMs) => ignoreAlreadyDone(container.stop({ t: Math.ceil(graceMs / 1000), ...withTimeout() })),
    // The cgroup freezer stops all processes in the container.
    pause: () => ignoreAlreadyDone(container.pause(withTimeout())),
    resume: () => ignoreAlreadyDone(container.unpause(withTimeout())),
    isPaused: async () => (await container.inspect(withTimeout())).State.Paused,
    ranOutOfMemory: async () => (await container.inspect(withTimeout())).State.OOMKilled,
    async pid() {
      const { Id, State } = await container.inspect(withTimeout());
      containerId = Id;
      return State.Running ? State.Pid : null;
    },
    isLocal: (pid) => isInContainer(pid, containerId),
  };
}

async function ignoreAlreadyDone(request: Promise<unknown>): Promise<void> {
  try {
    await request;
  } catch (error) {
    if (!isAlreadyDone(error)) throw error;
  }
}
