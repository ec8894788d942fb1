/** The state shared by all parts of one simulation: time, random streams, the trace, coverage and the first failure. */

import type { MemberId } from "../../base/ids.ts";
import { namedPrng } from "../../base/named-prng.ts";
import type { Prng } from "../../base/prng.ts";
import { type FailureKind, failureLabel, type Scenario, type SeedFailure } from "../model.ts";
import type { Transition } from "../situations.ts";
import { Scheduler } from "./scheduler.ts";

/** Receives the trace line by line; null disables tracing. */
export type TraceSink = ((line: string) => void) | null;

export type Undo = () => void;

/** The machines that take part in a transition. */
export interface Cast {
  readonly subject: number;
  readonly peer: number | null;
}

/**
 * Faults occur only in the first phase. In a recovery, the clients are silent as well, and it leads back to the faults
 * or on to "healed". The clients stop in the last phase.
 */
export type Phase = "faults" | "recovery" | "healed" | "ending";

/** Maximum number of events, to stop a livelocked simulation. No healthy seed comes close to it. */
const EVENTS_MAX = 5_000_000;

export class World {
  readonly scenario: Scenario;
  readonly scheduler: Scheduler;
  readonly isTracing: boolean;
  phase: Phase = "faults";
  readonly #trace: TraceSink;
  readonly #listeners = new Map<Transition, Set<(cast: Cast) => void>>();
  readonly #coverage = new Map<string, number>();
  #failure: SeedFailure | null = null;
  #digest = 0;

  constructor(scenario: Scenario, trace: TraceSink, afterEvent: () => void) {
    this.scenario = scenario;
    this.scheduler = new Scheduler(afterEvent);
    this.#trace = trace;
    this.isTracing = trace !== null;
  }

  get failure(): SeedFailure | null {
    return this.#failure;
  }

  get digest(): number {
    return this.#digest;
  }

  get coverage(): Readonly<Record<string, number>> {
    return Object.fromEntries([...this.#coverage].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  get isOver(): boolean {
    return this.#failure !== null;
  }

  /** Whether the regular clients send requests. */
  get hasLoad(): boolean {
    return this.phase === "faults" || this.phase === "healed";
  }

  /** Reports that a member has reached a transition. It is in the middle of a step, so listeners must not act yet. */
  reach(transition: Transition, subject: number, peer: number | null = null): void {
    const listeners = this.#listeners.get(transition);
    if (listeners !== undefined) for (const listener of listeners) listener({ subject, peer });
  }

  onTransition(transition: Transition, listener: (cast: Cast) => void): Undo {
    const listeners = this.#listeners.get(transition) ?? new Set();
    this.#listeners.set(transition, listeners.add(listener));
    return () => void listeners.delete(listener);
  }

  rng(consumer: string): Prng {
    return namedPrng(this.scenario.seed, consumer);
  }

  /** Records a failure. Only the first counts, since later ones are usually its consequences. */
  fail(kind: FailureKind, text: string): void {
    if (this.#failure !== null) return;
    this.#failure = { kind, text, atUs: this.scheduler.nowUs };
    this.log("FAILURE", () => `${failureLabel(kind)}: ${text}`);
  }

  check(condition: boolean, kind: FailureKind, text: () => string): void {
    if (!condition) this.fail(kind, text());
  }

  /** Runs a step of the server, and records anything it throws as a failure. */
  attempt(who: string, action: () => void): void {
    try {
      action();
    } catch (error) {
      this.threw(who, error);
    }
    if (this.scheduler.eventsTotal > EVENTS_MAX) this.fail("not live", `${EVENTS_MAX} events without finishing`);
  }

  threw(who: string, error: unknown): void {
    this.fail("assertion", `${who}: ${error instanceof Error ? `${error.name}: ${error.message}` : String(error)}`);
  }

  count(what: string, by = 1): void {
    this.#coverage.set(what, (this.#coverage.get(what) ?? 0) + by);
  }

  /** Writes a trace line. It also updates the digest, which does not depend on the text or on whether tracing is on. */
  log(who: string, text: () => string): void {
    this.mixDigest(who.length);
    this.trace(who, text);
  }

  /** Like `log`, but leaves the digest alone. It is for the lines that a caller skips unless `isTracing`. */
  trace(who: string, text: () => string): void {
    if (this.#trace === null) return;
    const { nowUs } = this.scheduler;
    this.#trace(`${(nowUs / 1e6).toFixed(6).padStart(10)} ${who.padEnd(8)} ${text()}`);
  }

  /** Mixes a value and the current time into the digest. */
  mixDigest(what: number): void {
    this.#digest = (Math.imul(this.#digest ^ what, 0x9e3779b1) ^ this.scheduler.nowUs) >>> 0;
    this.#digest = Math.imul(this.#digest ^ (this.#digest >>> 15), 0x85ebca6b) >>> 0;
  }
}

export function machineName(number: number): string {
  return `n${number + 1}`;
}

export function memberId(number: number): MemberId {
  return BigInt(number + 1) as MemberId;
}

export function machineOf(id: MemberId): number {
  return Number(id) - 1;
}

/** A member's name, such as n1. */
export function nameOf(id: MemberId): string {
  return machineName(machineOf(id));
}
