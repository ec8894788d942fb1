/**
 * Records V8's block coverage in the programs of the covered build, into which this file is copied, so it imports only
 * built-ins. NODE_V8_COVERAGE would not do: it writes only when a process exits, and the harness kills most members.
 */
import { appendFileSync, existsSync } from "node:fs";
import { Session } from "node:inspector";
import { join } from "node:path";
import { isMainThread, threadId } from "node:worker_threads";

/** A range of a script: its start, its end, and whether it ran since the previous sample. */
export type Block = readonly [start: number, end: number, hasRun: boolean];
/** One line of a log. The first block is a function, and each later one overrides those that contain it. */
export type Sample = readonly [script: string, ...blocks: Block[]];

/** A member that is killed while it is paused or stuck loses at most this much. */
const SAMPLE_INTERVAL_MS = 2000;
const LAST_SAMPLE_TIMEOUT_MS = 1000;
const SAMPLE_AND_DIE = "SIGUSR2";
const SERVER_SCRIPT = /\/(dist\/src\/(?:bundle\/\w+\.bundle|etcd\/.*)\.js)$/;

function logFile(folder: string, pid: number, thread: number): string {
  return join(folder, `${pid}-${thread}.jsonl`);
}

/** Logs the coverage of this thread to a file in `folder`. Only scripts that are compiled after this call count. */
export function recordCoverage(folder: string): void {
  const session = new Session();
  session.connect();
  session.post("Profiler.enable");
  // Without counts, V8 reports each function only once, and not the blocks that it enters later.
  session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });
  const logged = new Set<string>();
  const sample = (): void => {
    const lines = takeSamples(session).filter((line) => !logged.has(line));
    for (const line of lines) logged.add(line);
    appendFileSync(logFile(folder, process.pid, threadId), lines.join(""));
  };
  setInterval(sample, SAMPLE_INTERVAL_MS).unref();
  process.on("exit", sample);
  const kill = process.kill.bind(process);
  process.kill = (pid, signal) => {
    if (pid === process.pid) sample();
    return kill(pid, signal);
  };
  if (isMainThread) process.on(SAMPLE_AND_DIE, () => process.kill(process.pid, "SIGKILL"));
  // The log's existence tells the harness that the signal has a handler.
  sample();
}

function takeSamples(session: Session): readonly string[] {
  const samples: Sample[] = [];
  // A session in the same thread responds before `post` returns.
  session.post("Profiler.takePreciseCoverage", (error, coverage) => {
    if (error !== null) throw error;
    for (const { url, functions } of coverage.result) {
      const script = SERVER_SCRIPT.exec(url)?.[1];
      if (script === undefined) continue;
      // A static initializer spans the methods of its class, which V8 omits if the class has no instance.
      for (const { ranges } of functions.filter(({ functionName }) => functionName !== "<static_initializer>"))
        samples.push([script, ...ranges.map((range): Block => [range.startOffset, range.endOffset, range.count > 0])]);
    }
  });
  return samples.map((sample) => `${JSON.stringify(sample)}\n`);
}

/** Makes this process, the harness, ask a recording member for a last sample, after which the member kills itself. */
export function sampleBeforeKilling(folder: string): void {
  const kill = process.kill.bind(process);
  const paused = new Set<number>();
  const dying = new Set<number>();
  const finish = (pid: number): void => {
    dying.delete(pid);
    try {
      kill(pid, "SIGKILL");
    } catch {
      // The member has killed itself.
    }
  };
  process.on("exit", () => dying.forEach(finish));
  process.kill = (pid, signal) => {
    if (signal === "SIGSTOP") paused.add(pid);
    if (signal === "SIGCONT") paused.delete(pid);
    const canSample = signal === "SIGKILL" && !paused.has(pid) && existsSync(logFile(folder, Math.abs(pid), 0));
    if (!canSample) return kill(pid, signal);
    kill(pid, SAMPLE_AND_DIE);
    dying.add(pid);
    setTimeout(finish, LAST_SAMPLE_TIMEOUT_MS, pid).unref();
    return true;
  };
}
