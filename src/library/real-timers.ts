/** Detects a test runner's fake timers, under which every wait of the library would last for ever. */

import { RunError } from "../harness/run/error.ts";

const PROBE_MS = 60_000;
const POLL_MS = 20;
const ignore = (): void => undefined;

/** Throws `RunError`, which names the function `caller`, unless the timers are real. */
export function requireRealTimers(caller: string): void {
  const fake = fakeTimer();
  if (fake === null) return;
  throw new RunError(
    `${caller}: fake timers have replaced ${fake}, but faultline needs real ones; restore them first, as with mock.timers.reset(), vi.useRealTimers(), jest.useRealTimers() or clock.restore()`,
    "usage",
  );
}

/** Call it while the timers are real. Its result waits until they are real again, without keeping the process alive. */
export function realTimersWaiter(): () => Promise<void> {
  const [start, clear] = [setInterval, clearInterval];
  return () =>
    new Promise((resolve) => {
      const timer = start(() => {
        if (fakeTimer() !== null) return;
        clear(timer);
        resolve();
      }, POLL_MS).unref();
    });
}

/** The name of a function that is fake, or null. It tests behaviour, so a spy or a tracer around a real one passes. */
function fakeTimer(): string | null {
  const [ms, uptime] = [performance.now(), process.uptime()];
  if (!schedules("Timeout", () => setTimeout(ignore, PROBE_MS), clearTimeout)) return "setTimeout";
  if (!schedules("Timeout", () => setInterval(ignore, PROBE_MS), clearInterval)) return "setInterval";
  if (!schedules("Immediate", () => setImmediate(ignore), clearImmediate)) return "setImmediate";
  // Both read the same clock, and no runner fakes the uptime.
  return process.uptime() > uptime && performance.now() === ms ? "performance.now" : null;
}

/** Whether `start` adds a resource to Node's event loop. */
function schedules<Timer>(
  resource: "Timeout" | "Immediate",
  start: () => Timer,
  clear: (timer: NoInfer<Timer>) => void,
): boolean {
  const count = (): number => process.getActiveResourcesInfo().filter((name) => name === resource).length;
  const before = count();
  const timer = start();
  const isAdded = count() > before;
  clear(timer);
  return isAdded;
}
