/** The event loop on which gRPC defers its work. The simulator brings its own, as part of its clock. */
import type { Clock, Turns } from "../env/clock.ts";

const NODE_TURNS: Turns = {
  atEnd: (step, argument) => process.nextTick(step, argument),
  next: (step) => void setImmediate(step),
};

export function turnsOf(clock: Clock): Turns {
  return clock.turns ?? NODE_TURNS;
}
