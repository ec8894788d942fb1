/** The state of each link under all active network faults together. */
import { CLIENTS, type LinkFault } from "../model/consequence.ts";
import { WAIVER_LIMITS } from "./waivers.ts";

/** What a delay is compared with. */
export interface Timing {
  readonly deadlineMs: number;
  readonly electionTimeoutMs: number;
  /** The longest round trip of the plan's topology. A request may cross that link besides a delayed one. */
  readonly topologyRttMs: number;
}

/**
 * The state of a link, which is that of its worse direction, because Raft and TCP both need responses.
 * `sound`: it has no fault, or a delay that is too short to explain an error.
 * `slow`: requests over it may time out, but a round trip fits into the election timeout.
 * `unreliable`: some messages pass in time and others do not.
 * `cut`: no round trip succeeds.
 */
type LinkState = "sound" | "slow" | "unreliable" | "cut";

/** Whether a round trip is too short to explain an error. */
export function isHarmless(roundTripMs: number, timing: Pick<Timing, "deadlineMs" | "electionTimeoutMs">): boolean {
  return WAIVER_LIMITS.harmlessRoundTrips * roundTripMs <= Math.min(timing.deadlineMs, timing.electionTimeoutMs);
}

export class Network {
  readonly #faults: readonly LinkFault[];
  readonly #timing: Timing | null;

  /** Without a `timing`, every delay makes its link unreliable. */
  constructor(faults: readonly LinkFault[], timing: Timing | null) {
    this.#faults = faults;
    this.#timing = timing;
  }

  /** The ends are members, or a member and `CLIENTS`. */
  stateOf(one: string, other: string): LinkState {
    const faults = [...this.#faultsFrom(one, other), ...this.#faultsFrom(other, one)];
    if (faults.length === 0) return "sound";
    if (faults.some(({ effect }) => effect === "cut")) return "cut";
    if (faults.some(({ effect }) => effect === "unreliable") || this.#timing === null) return "unreliable";

    const { electionTimeoutMs, topologyRttMs } = this.#timing;
    const roundTripMs = faults.reduce((total, { delayMs = 0 }) => total + delayMs, topologyRttMs);
    if (isHarmless(roundTripMs, this.#timing)) return "sound";
    return roundTripMs < electionTimeoutMs ? "slow" : "unreliable";
  }

  /** The states of the links between any two of these ends. */
  statesAmong(ends: readonly string[]): ReadonlySet<LinkState> {
    return new Set(ends.flatMap((one, i) => ends.slice(i + 1).map((other) => this.stateOf(one, other))));
  }

  /** Those of `members` to which `end` has a sound link. A member has one to itself. */
  soundlyReachedBy(end: string, members: readonly string[]): readonly string[] {
    return members.filter((member) => this.stateOf(end, member) === "sound");
  }

  /** Those of `members` to which the link of `end` is not cut. */
  reachedBy(end: string, members: readonly string[]): readonly string[] {
    return members.filter((member) => this.stateOf(end, member) !== "cut");
  }

  withSoundClients(members: readonly string[]): readonly string[] {
    return this.soundlyReachedBy(CLIENTS, members);
  }

  #faultsFrom(sender: string, receiver: string): readonly LinkFault[] {
    return this.#faults.filter(
      ({ receivers }) => Object.hasOwn(receivers, sender) && receivers[sender]?.includes(receiver),
    );
  }
}
