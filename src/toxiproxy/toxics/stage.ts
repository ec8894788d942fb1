/** The interfaces that a toxic implements. */
import type { Prng } from "../../base/prng.ts";
import type { Clock } from "../../env/clock.ts";

/** A piece of the byte stream. `readAtMs` is the monotonic time at which it was read, plus any latency added so far. */
export interface Chunk {
  readonly bytes: Uint8Array;
  readonly readAtMs: number;
}

/** The data that a stage had buffered when it was stopped. */
export interface Held {
  /** The chunk being processed, which is forwarded immediately. */
  readonly interrupted: Chunk | null;
  /** The chunks behind it, which the replacement stage receives as new input. */
  readonly waiting: readonly Chunk[];
}

export const NOTHING_HELD: Held = { interrupted: null, waiting: [] };

/**
 * A running instance of a toxic on one direction of one connection: a FIFO of chunks followed by EOF. It has no access
 * to sockets, and sends its output to its port.
 */
export interface Stage {
  receive(chunk: Chunk): void;
  /** Signals EOF. `receive` is not called afterwards. */
  end(): void;
  /** Cancels the stage's timers and returns its buffered data. Only `stop` may be called afterwards. */
  stop(): Held;
  /** True while the source should stop reading. */
  readonly full: boolean;
  /** True once the stage is committed to closing the stream. Updates and removal no longer affect it. */
  readonly isClosing?: boolean;
}

export interface Clocks {
  readonly clock: Clock;
  /** Tells the same time. Its timers keep fractions of a millisecond, and run only for a kind that `isDelay`. */
  readonly preciseClock: Clock;
}

/** A stage's output and dependencies. */
export interface StagePort extends Clocks {
  readonly prng: Prng;
  /** Per-link state that survives restarts of the stage, until the toxic is removed. */
  readonly memory: { passedBytes: number };
  /** Counts a lost packet for the toxic, over all its links. */
  countLoss(): void;
  /** Reports this link's traffic. The toxic keeps the highest rate of any of its links. */
  reportRate(bytesPerSecond: number): void;
  /** Reports for how long data was held. The toxic keeps the shortest time of any of its links. */
  reportDelay(heldMs: number): void;
  forward(chunk: Chunk): void;
  /** Sends EOF onwards, and drops any later input. Further calls do nothing. */
  end(): void;
}

export type Attributes = Readonly<Record<string, number>>;

/** A toxic type. `type` is its name in the API, and `start` creates a stage for one link. */
export interface ToxicKind {
  readonly type: string;
  /** All attributes are integers and default to 0. */
  readonly attributeNames: readonly string[];
  /** The toxic imitates the time that data takes on a network, so it sets its timers on the precise clock. */
  readonly isDelay?: boolean;
  /** Removing the toxic closes all its connections, regardless of toxicity. */
  readonly closesOnRemoval?: boolean;
  /** Connections opened while the toxic exists in either direction end with a TCP reset, regardless of toxicity. */
  readonly resetsConnection?: boolean;
  start(port: StagePort, attributes: Attributes): Stage;
}
