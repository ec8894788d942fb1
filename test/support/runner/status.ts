/** Runs in a test process, and tells test/run.ts what keeps it alive, what it has cost, and if its tests are over. */
import { createHook, executionAsyncResource } from "node:async_hooks";
import type { Socket } from "node:net";
import { processUsage } from "../../../src/harness/host/pid.ts";
import { HANDLES_SIGNAL, send } from "./messages.ts";

const STATUS_INTERVAL_MS = 250;

/** The real timers, which a file may replace with mocks. */
const { setImmediate, setInterval } = globalThis;

/** Node has no public way to list handles with their addresses, or to tell an interval from a timeout. */
type Handle = Partial<Socket> & { readonly fd?: number; readonly pid?: number };
type Timer = NodeJS.Timeout & { readonly _repeat?: number | null; readonly _destroyed?: boolean };

/** The runner asks for the handles before it kills a process, so this is also the last chance to send the CPU time. */
export function listHandlesOnSignal(): void {
  process.on(HANDLES_SIGNAL, () => {
    reportCpuTime();
    send({ kind: "handles", handles: openHandles() });
  });
}

/**
 * The time includes that of the descendants which are alive or have been waited for. It lacks that of containers and of
 * processes that outlive their parents. Without /proc, it is only this process's own.
 */
export function reportCpuTime(): void {
  const { user, system } = process.cpuUsage();
  const usage = processUsage(process.pid);
  send({ kind: "cpu", cpuMs: usage === null ? (user + system) / 1000 : usage.cpuSeconds * 1000 });
}

export function openHandles(): readonly string[] {
  const handles: readonly Handle[] = Reflect.get(process, "_getActiveHandles").call(process);
  const isStandardStream = ({ fd }: Handle): boolean => fd === 1 || fd === 2;
  const timersAndRequests = process.getActiveResourcesInfo().filter((type) => /^(Timeout|Immediate)$|Req/.test(type));
  return [...handles.filter((handle) => !isStandardStream(handle)).map(handleText), ...timersAndRequests];
}

function handleText(handle: Handle): string {
  const type = handle.constructor.name;
  if (handle.pid !== undefined) return `${type} ${handle.pid}`;
  if (handle.remotePort !== undefined) return `${type} to ${handle.remoteAddress}:${handle.remotePort}`;
  const address = handle.address?.() ?? {};
  if (typeof address === "string") return `${type} on ${address}`;
  return "port" in address ? `${type} on ${address.address}:${address.port}` : type;
}

/**
 * Call this when the files have loaded, and their tests and hooks have finished. From then on the runner is kept up to
 * date, because a process that hangs on its way out can no longer be asked for its exit code.
 */
export function reportFinished(): void {
  // An interval never ends, so it is no reason to wait. This hook finds each one when it next fires.
  const intervals = new Set<Timer>();
  const intervalFinder = createHook({
    before() {
      const timer = executionAsyncResource() as Timer;
      if (timer._repeat) intervals.add(timer);
    },
  });
  const report = (hasPendingTimeout: boolean): void =>
    send({ kind: "finished", exitCode: Number(process.exitCode ?? 0), hasPendingTimeout });
  const reportWhileRunning = (): void => {
    for (const timer of intervals) if (timer._destroyed || !timer.hasRef()) intervals.delete(timer);
    const timers = process.getActiveResourcesInfo().filter((type) => type === "Timeout");
    if (timers.length > 0) intervalFinder.enable();
    report(timers.length > intervals.size);
  };
  const reportError = (): void => {
    process.exitCode ||= 1;
    reportWhileRunning();
  };
  reportCpuTime();
  // The reporter gets the last results through a stream, and they must arrive first.
  setImmediate(reportWhileRunning);
  setInterval(reportWhileRunning, STATUS_INTERVAL_MS).unref();
  process.on("uncaughtExceptionMonitor", reportError).on("unhandledRejection", reportError);
  // Any other listener may hang, or change the exit code.
  process.prependListener("exit", () => report(false)).on("exit", () => report(false));
}
