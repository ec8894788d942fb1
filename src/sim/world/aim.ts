/** Waits for a transition, and injects faults at the member that reaches it. */
import type { Prng } from "../../base/prng.ts";
import type { Aim, StrikeFault } from "../model.ts";
import { type Strike, situationOf } from "../situations.ts";
import { type Cast, machineName, type Undo, type World } from "./world.ts";

/** Injects a fault, and returns the function that undoes it; null if the fault has no target. */
export type Inject = (fault: StrikeFault, cast: Cast) => Undo | null;

export class ActiveAim {
  readonly #world: World;
  readonly #aim: Aim;
  readonly #rng: Prng;
  readonly #inject: Inject;
  readonly #stopListening: Undo;
  /** The strikes that are due or still last, by their subject, which is spared until they are over. */
  readonly #strikes = new Map<number, Undo[]>();
  #left: number;

  constructor(world: World, aim: Aim, rng: Prng, inject: Inject) {
    this.#world = world;
    this.#aim = aim;
    this.#rng = rng;
    this.#inject = inject;
    this.#left = aim.times;
    this.#stopListening = world.onTransition(aim.at, (cast) => this.#reached(cast));
  }

  end(): void {
    this.#stopListening();
    for (const subject of [...this.#strikes.keys()]) this.#release(subject);
  }

  #reached(cast: Cast): void {
    const { probability, delayMs } = this.#aim;
    if (this.#left === 0 || this.#strikes.has(cast.subject) || this.#rng.float() >= probability) return;
    this.#left--;
    const undos: Undo[] = [];
    this.#strikes.set(cast.subject, undos);
    // Even without a delay, the member first ends its step. What it has just sent or written is still under way.
    this.#world.scheduler.after(this.#rng.exponential(delayMs * 1000), () => {
      if (this.#strikes.get(cast.subject) === undos) this.#strike(cast, undos);
    });
  }

  #strike(cast: Cast, undos: Undo[]): void {
    const { at, strikes, lastsMs } = this.#aim;
    const { subject } = cast;
    if (lastsMs === null) for (const other of [...this.#strikes.keys()]) if (other !== subject) this.#release(other);
    this.#world.log("faults", () => `${machineName(subject)} has reached the transition "${at}"`);
    for (const fault of strikes) {
      const undo = this.#inject(fault, cast);
      if (undo === null) continue;
      undos.push(undo);
      const strike = strikeOf(fault);
      if (strike !== null) this.#world.count(situationOf(at, strike));
    }
    if (lastsMs === null) return;
    this.#world.scheduler.after(lastsMs * 1000, () => {
      if (this.#strikes.get(subject) === undos) this.#release(subject);
    });
  }

  #release(subject: number): void {
    const undos = this.#strikes.get(subject) ?? [];
    this.#strikes.delete(subject);
    for (const undo of undos) undo();
  }
}

/** Null if the fault makes no situation. */
export function strikeOf(fault: StrikeFault): Strike | null {
  switch (fault.kind) {
    case "burst":
    case "membership":
    case "transfer":
      return "client";
    case "isolate":
      return fault.target === "subject" ? "cut" : null;
    case "pause":
    case "crash":
      return fault.target === "subject" ? fault.kind : null;
    default:
      return null;
  }
}
