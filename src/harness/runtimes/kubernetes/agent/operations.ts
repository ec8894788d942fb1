/** What the agent does in its pod: it runs the server as a child process, and acts on its volume. */
import * as fs from "node:fs";
import { open } from "node:fs/promises";
import { devNull } from "node:os";
import { join } from "node:path";
import { Prng } from "../../../../base/prng.ts";
import { nodeClock } from "../../../../env/node/clock.ts";
import { pollUntil } from "../../../../env/poll.ts";
import { corruptFile } from "../../../cluster/disks/corrupt-file.ts";
import { fillUp } from "../../../cluster/disks/fill.ts";
import { accepts } from "../../../host/accepts.ts";
import { inspectEnvironment } from "../../../host/environment.ts";
import { ManagedProcess } from "../../../host/managed-process.ts";
import { isStopped } from "../../../host/pid.ts";
import { memberEnvironment } from "../../../targets/command-line.ts";
import { packFolder } from "../pods/archive.ts";
import type { AgentExit, AgentOperations, Invocation } from "./protocol.ts";

const PAUSE_TIMEOUT_MS = 2000;
const DATA_PIECE_BYTES = 2 ** 20;
/** The counter of OOM kills in the container, with cgroup v2 and v1. */
const OOM_COUNTERS = ["/sys/fs/cgroup/memory.events", "/sys/fs/cgroup/memory/memory.oom_control"];
/** A pod's processes end with it, so there is nothing to record for a later cleanup. */
const NO_REGISTRY = { add: () => undefined, remove: () => undefined };

type Handlers = {
  readonly [Name in keyof AgentOperations]: (
    ...args: Parameters<AgentOperations[Name]>
  ) => ReturnType<AgentOperations[Name]> | Promise<ReturnType<AgentOperations[Name]>>;
};

export interface AgentFolders {
  readonly own: string;
  readonly dataDir: string;
  readonly logFile: string;
}

export function handlersOf(folders: AgentFolders, onExit: (exit: AgentExit) => void): Handlers {
  return { ...processHandlers(folders, onExit), ...diskHandlers(folders), accepts, ping: () => undefined };
}

type ProcessOperation = "start" | "kill" | "stop" | "pause" | "resume" | "isPaused" | "run" | "cancel";

function processHandlers(
  { logFile }: AgentFolders,
  onExit: (exit: AgentExit) => void,
): Pick<Handlers, ProcessOperation> {
  let server: ManagedProcess | null = null;
  const commands = new Map<number, ManagedProcess>();
  const spawn = ({ environment, ...invocation }: Invocation, output: string): ManagedProcess =>
    ManagedProcess.start({
      ...invocation,
      name: "the process",
      environment: { ...memberEnvironment(), ...environment },
      logFile: output,
      registry: NO_REGISTRY,
      withDescendants: true,
    });
  const isPaused = (): boolean => server !== null && isStopped(server.pid);
  return {
    start(invocation) {
      if (server !== null) throw new Error("the server is running");
      const killsBefore = outOfMemoryKills();
      server = spawn(invocation, logFile);
      void server.exited.then((exit) => {
        server = null;
        onExit({ ...exit, ranOutOfMemory: exit.signal === "SIGKILL" && outOfMemoryKills() > killsBefore });
      });
      return server.pid;
    },
    kill: async () => void (await server?.kill()),
    stop: async (graceMs) => void (await server?.stop(graceMs)),
    async pause() {
      server?.pause();
      await pollUntil(isPaused, { clock: nodeClock, intervalMs: 2, timeoutMs: PAUSE_TIMEOUT_MS });
    },
    resume: () => server?.resume(),
    isPaused,
    async run(key, invocation, isLogged) {
      const command = spawn(invocation, isLogged ? logFile : devNull);
      commands.set(key, command);
      return await command.exited.finally(() => commands.delete(key));
    },
    cancel: async (key) => void (await commands.get(key)?.kill()),
  };
}

function diskHandlers({ own, dataDir }: AgentFolders): Omit<Handlers, ProcessOperation | "accepts" | "ping"> {
  const ballast = join(dataDir, "..", "ballast");
  let archive: AsyncGenerator<Buffer> | null = null;
  return {
    inspect: () => inspectEnvironment(dataDir),
    replaceFile(name, text) {
      fs.writeFileSync(join(own, `${name}.new`), text);
      fs.renameSync(join(own, `${name}.new`), join(own, name));
    },
    emptyFile: (name) => fs.writeFileSync(join(own, name), ""),
    readFile: (name) => textOf(join(own, name)),
    async fill() {
      const file = await open(ballast, "a");
      const write = (zeros: Uint8Array): Promise<number> =>
        file.write(zeros).then(
          ({ bytesWritten }) => bytesWritten,
          (error: NodeJS.ErrnoException) => (error.code === "ENOSPC" ? 0 : Promise.reject(error)),
        );
      return await fillUp(write).finally(() => file.close());
    },
    unfill: () => fs.rmSync(ballast, { force: true }),
    freeBytes() {
      const { bavail, bsize } = fs.statfsSync(dataDir);
      return bavail * bsize;
    },
    corrupt: (corruption, seed) => corruptFile(dataDir, corruption, new Prng(seed)),
    clearData() {
      for (const name of fs.readdirSync(dataDir)) fs.rmSync(join(dataDir, name), { recursive: true });
    },
    async readData() {
      archive ??= packFolder(dataDir);
      const pieces: Buffer[] = [];
      for (let bytes = 0; bytes < DATA_PIECE_BYTES;) {
        const { done, value } = await archive.next();
        if (done === true) break;
        pieces.push(value);
        bytes += value.length;
      }
      return Buffer.concat(pieces).toString("base64");
    },
  };
}

function outOfMemoryKills(): number {
  return Number(/^oom_kill (\d+)/m.exec(OOM_COUNTERS.map(textOf).join("\n"))?.[1] ?? 0);
}

function textOf(file: string): string {
  return fs.existsSync(file) ? fs.readFileSync(file, "utf8") : "";
}
