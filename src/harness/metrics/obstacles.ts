/** Divides a run at every change of its faults, and tells for each part which members the faults keep from serving. */
import { CLIENTS, type Consequence, explainsNothing } from "../model/consequence.ts";
import type { RunEvent } from "../model/events.ts";
import { membersAfter } from "../model/membership.ts";
import { Availability, excusesAnyError } from "../policy/availability.ts";
import { Network } from "../policy/network.ts";
import type { Span } from "./intervals.ts";

type Injection = Extract<RunEvent, { kind: "fault-injected" }>;
export type Heal = Extract<RunEvent, { kind: "fault-healed" }>;

/** What the faults do to the members between two changes. A mere delay does none of it. */
export interface Obstacles extends Span {
  /** The heal that began this time, if one did. */
  readonly heal?: Heal;
  /** The members that run, and have intact links to a majority. Empty if a fault leaves that open. */
  readonly majority: readonly string[];
  /** The members that cannot follow a leader: they are down or cut off, or a fault has just cost them their leader. */
  readonly held: readonly string[];
  /** The members that their clients cannot reach. */
  readonly unreachable: readonly string[];
  /** Whether a fault may keep any member from serving, but need not, as a slow disk or a rolling restart. */
  readonly isUncertain: boolean;
}

/**
 * The parts of a run from its first fault on, without gaps. The last one never ends. `members` are those at the start,
 * and `events` must be sorted by time.
 */
export function obstaclesOf(members: readonly string[], events: readonly RunEvent[]): readonly Obstacles[] {
  const tracker = new ObstacleTracker(members);
  const changes = events.flatMap((event) =>
    tracker.advance(event)
      ? { startNs: event.atNs, ...(event.kind === "fault-healed" && { heal: event }), ...tracker.state }
      : [],
  );
  return changes.map((change, i) => ({ ...change, endNs: changes[i + 1]?.startNs ?? Infinity }));
}

class ObstacleTracker {
  #voters: readonly string[];
  readonly #availability: Availability;
  /** The active faults that can do more than delay. */
  readonly #faults = new Map<string, Injection>();
  readonly #down = new Set<string>();
  #leader: string | null = null;

  constructor(members: readonly string[]) {
    this.#voters = members;
    this.#availability = new Availability(members);
  }

  /** Takes the next event, and returns whether a new part begins with it. */
  advance(event: RunEvent): boolean {
    this.#voters = membersAfter(this.#voters, event);
    if (event.kind !== "fault-injected" || !event.onlyDelays) this.#availability.advance(event);
    switch (event.kind) {
      case "fault-injected":
        if (event.consequence !== undefined && explainsNothing(event.consequence)) return false;
        if (!event.onlyDelays) this.#faults.set(event.fault, event);
        return true;
      case "fault-healed":
        this.#faults.delete(event.fault);
        return true;
      case "member-exited":
        this.#down.add(event.member);
        return this.#faults.size > 0;
      case "member-started":
        return this.#down.delete(event.member) && this.#faults.size > 0;
      case "leader": {
        const endsFailover = this.#faults.size > 0 && this.#hasLostLeader(this.#connected());
        this.#leader = event.member;
        return endsFailover;
      }
      default:
        return false;
    }
  }

  get state(): Omit<Obstacles, keyof Span | "heal"> {
    const voters = this.#voters;
    const stated = [...this.#faults.values()].map(({ consequence }) => consequence);
    if (stated.length === 0) return { majority: voters, held: [], unreachable: [], isUncertain: false };
    const connected = this.#connected();
    const network = this.#network();
    const withoutClients = this.#listed("clients");
    const impaired = this.#listed("impaired");
    const fit = connected.filter((member) => !impaired.includes(member));
    return {
      majority: stated.includes(undefined) || fit.length <= voters.length / 2 ? [] : fit,
      held: this.#hasLostLeader(connected) ? voters : voters.filter((member) => !connected.includes(member)),
      unreachable: voters.filter(
        (member) => withoutClients.includes(member) || network.stateOf(CLIENTS, member) !== "sound",
      ),
      isUncertain: stated.some(mayHoldUpAnyMember),
    };
  }

  #hasLostLeader(connected: readonly string[]): boolean {
    return this.#leader !== null && this.#voters.includes(this.#leader) && !connected.includes(this.#leader);
  }

  #connected(): readonly string[] {
    const consequences = [...this.#faults.values()].flatMap(({ consequence }) => consequence ?? []);
    // With `demands`, a fault takes its members out at some time, which their exits show.
    const takenOut = consequences.flatMap(({ demands, members = [] }) => (demands === undefined ? members : []));
    const running = this.#voters.filter((member) => !takenOut.includes(member) && !this.#down.has(member));
    // A target file's promise replaces the rule of the majority.
    if (consequences.some(({ promise }) => promise?.isServing)) return this.#availability.isExempt ? [] : running;
    if (this.#availability.lacksQuorum) return [];
    const network = this.#network();
    const reachesMajority = (member: string): boolean =>
      network.soundlyReachedBy(member, running).length > this.#voters.length / 2;
    return running.filter(reachesMajority);
  }

  #network(): Network {
    return new Network(
      [...this.#faults.values()].flatMap(({ consequence }) => consequence?.links ?? []),
      null,
    );
  }

  #listed(part: "clients" | "impaired"): readonly string[] {
    return [...this.#faults.values()].flatMap(({ consequence }) => consequence?.[part] ?? []);
  }
}

/** The members of a store depend on the processes of its other roles in ways that faultline does not know. */
function mayHoldUpAnyMember(consequence: Consequence | undefined): boolean {
  if (consequence === undefined || excusesAnyError(consequence)) return true;
  return (
    (consequence.errors ?? consequence.errorsDuringCalls) !== undefined || consequence.promise?.isServing === false
  );
}
