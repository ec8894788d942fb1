/** Uses up CPU time, for the mutants that are only slower. */

/** A longer gap between two clock readings in the busy loop means that the thread was descheduled. */
const STEP_MAX_MICROS = 20;

/** Keeps the thread busy for at least `micros` of its own time, and returns that time. `nowMicros` is monotonic. */
export function burnMicros(micros: number, nowMicros: () => number): number {
  let burned = 0;
  let before = nowMicros();
  while (burned < micros) {
    const now = nowMicros();
    burned += Math.min(now - before, STEP_MAX_MICROS);
    before = now;
  }
  return burned;
}
