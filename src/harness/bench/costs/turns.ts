/**
 * Lets two builds take turns within their bursts. The speed of a host changes from one moment to the next, and with
 * short turns such a change hits both builds alike.
 */
import { type Both, type Side, together } from "./sides.ts";

/** The most turns of each build in a burst. */
const TURNS_MAX = 8;
/** The least requests of each client in a turn, because the first of them meet work that the other build has left. */
const TURN_COUNT_MIN = 5;

/** The number of requests in each turn of a burst of `count` requests. */
export function turnLength(count: number, clients: number): number {
  return Math.ceil(count / Math.max(1, Math.min(TURNS_MAX, Math.floor(count / (clients * TURN_COUNT_MIN)))));
}

export interface Turns {
  /** Resolves when the build's first turn begins. */
  readonly first: Promise<void>;
  /** Gives the turn to the other build, and resolves when that build has given it back or has ended. */
  readonly pass: () => Promise<void>;
  /** Leaves all further turns to the other build. */
  readonly end: () => void;
}

/** Runs a step on both builds, of which only one has the turn. A step that settles has ended its turns. */
export async function takingTurns<Value>(
  first: Side,
  step: (side: Side, turns: Turns) => Promise<Value>,
): Promise<Both<Value>> {
  let isAlone = false;
  let wakeOther = (): void => undefined;
  const pass = (): Promise<void> =>
    new Promise((resolve) => {
      wakeOther();
      if (isAlone) resolve();
      else wakeOther = resolve;
    });
  const end = (): void => {
    isAlone = true;
    wakeOther();
  };
  const second = pass();
  return await together((side) =>
    step(side, { first: side === first ? Promise.resolve() : second, pass, end }).finally(end),
  );
}
