/** The real `Clock`. */
import type { Clock } from "../clock.ts";

/** The longest delay that `setTimeout` accepts (24.8 days); a longer one would fire immediately. */
const TIMER_MAX_MS = 2 ** 31 - 1;

/**
 * Node's timers can fire up to 1 ms early, so `after` checks the time and waits again for the remainder. Node rounds a
 * delay down, which would make that second wake-up the rule.
 */
export const nodeClock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  after(delayMs, action) {
    const dueMs = performance.now() + delayMs;
    const fire = (): void => {
      const leftMs = dueMs - performance.now();
      if (leftMs > 0) timer = wait(leftMs);
      else action();
    };
    const wait = (ms: number): NodeJS.Timeout => setTimeout(fire, Math.min(Math.ceil(ms), TIMER_MAX_MS));
    // Node prints a warning for a negative delay.
    let timer = wait(Math.max(0, delayMs));
    return { cancel: () => clearTimeout(timer) };
  },
};
