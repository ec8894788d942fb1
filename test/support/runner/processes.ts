/** Runs test files in child processes, and accounts for every file however its process ends. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { IDLE_WINDOW_MS, watchCores } from "./idle-cores.ts";
import { ALWAYS_SELECTED, MESSAGES_FD, type Message } from "./messages.ts";
import type { Summary } from "./summary.ts";

const REPORTER = new URL("./reporter.js", import.meta.url).href;
const SHARED_MAIN = fileURLToPath(new URL("./shared-main.js", import.meta.url));

export interface Launch {
  readonly nodeOptions: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** How many processes run at once. */
  readonly concurrency: number;
  /** Up to how many are added, one by one, while the running ones leave the cores idle. */
  readonly idleConcurrency: number;
  /** Ends the running processes, and starts no more. */
  readonly signal: AbortSignal;
}

/** Runs each group of files in one process. If that dies, its current file fails and a new process runs the rest. */
export async function runGroups(groups: readonly (readonly string[])[], launch: Launch, summary: Summary) {
  const waiting = [...groups];
  const running = new Set<Promise<void>>();
  const startUpTo = (limit: number): void => {
    while (running.size < limit && waiting.length > 0 && !launch.signal.aborted) {
      const run = runProcess(waiting.shift()!, launch, summary).then((unreached) => {
        if (unreached.length > 0) waiting.unshift(unreached);
        running.delete(run);
      });
      running.add(run);
    }
  };
  startUpTo(launch.concurrency);
  while (running.size > 0) {
    const wereIdle = watchCores();
    const hasRoom = await Promise.race([...running, delay(IDLE_WINDOW_MS, null, { ref: false }).then(wereIdle)]);
    startUpTo(hasRoom ? Math.min(running.size + 1, launch.idleConcurrency) : launch.concurrency);
  }
}

/** Resolves with the files that the process did not begin. */
async function runProcess(files: readonly string[], launch: Launch, summary: Summary): Promise<readonly string[]> {
  const built = files.map((file) => `dist/${file.replace(/ts$/, "js")}`);
  const hasPattern = launch.nodeOptions.some((option) => option.startsWith("--test-name-pattern"));
  const patterns = hasPattern ? [`--test-name-pattern=^${ALWAYS_SELECTED}$`] : [];
  const program = files.length > 1 ? [...patterns, SHARED_MAIN, ...built] : built;
  const child = spawn(process.execPath, [`--test-reporter=${REPORTER}`, ...launch.nodeOptions, ...program], {
    env: launch.env,
    stdio: ["ignore", "pipe", "pipe", "pipe"],
  });
  const interrupt = () => child.kill();
  launch.signal.addEventListener("abort", interrupt);

  const unreached = [...files];
  let current = summary.begin(unreached.shift()!);
  let hasEnded = false;
  let hasFailure = false;
  for (const stream of [child.stdout!, child.stderr!])
    stream.setEncoding("utf8").on("data", (text: string) => summary.addOutput(current, text));
  createInterface(child.stdio[MESSAGES_FD] as Readable).on("line", (line) => {
    const message = parseMessage(line);
    hasFailure ||= message.kind === "failed";
    if (message.kind === "end") hasEnded = true;
    else if (message.kind === "diagnostic") summary.addOutput(current, `${message.text}\n`);
    else if (message.kind === "next-file") {
      summary.end(current);
      current = summary.begin(unreached.shift()!);
    } else summary.addResult(current, message);
  });
  const [code, signal] = await once(child, "close");
  launch.signal.removeEventListener("abort", interrupt);

  const isExplained = code === 0 || (code === 1 && hasFailure);
  if (!hasEnded || !isExplained) {
    const exit = `the process ended with ${signal ?? `exit code ${code}`}`;
    const when = hasEnded ? "after its last test" : "before the file's tests had finished";
    const sharing = current.path === files[0] ? "" : `; it had also run the files from ${files[0]} on`;
    summary.addResult(current, { kind: "failed", name: "the file's process", error: `${exit} ${when}${sharing}` });
  }
  summary.end(current);
  return unreached;
}

/** A process that is killed may leave half a line. */
function parseMessage(line: string): Message {
  try {
    return JSON.parse(line);
  } catch {
    return { kind: "failed", name: "an unreadable result", error: line };
  }
}
