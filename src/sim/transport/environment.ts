/** What the production transport needs from a simulated process, apart from its sockets. */
import type { Clock } from "../../env/clock.ts";
import type { StreamNetwork } from "../../env/streams.ts";
import type { Scheduler } from "../world/scheduler.ts";

/** What the members' stores held when the cluster was created. */
export const INITIAL_STATE = "empty";

/** Makes gRPC's deferred steps events of the simulation, which `run` holds back in a paused or dead process. */
export function withTurns(clock: Clock, scheduler: Scheduler, run: (action: () => void) => void): Clock {
  return {
    ...clock,
    turns: {
      atEnd: (step, argument) => void scheduler.after(0, () => run(() => step(argument))),
      next: (step) => void scheduler.after(1, () => run(step)),
    },
  };
}

/** A network for a transport, which only dials. Its owner hands it the accepted connections. */
export function streamsOf(connect: StreamNetwork["connect"]): StreamNetwork {
  return { connect, listen: () => Promise.reject(new Error("a peer transport only dials")) };
}
