/**
 * Plans a seed's episodes, one after the other. An episode provokes some transitions, such as the steps of a snapshot,
 * and aims faults and clients at them. It consists of ordinary planned faults, so shrinking removes each on its own.
 *
 * Most episodes end in a respite. Without it, the next crash or election would hide whatever the episode left stuck.
 */
import type { Prng } from "../base/prng.ts";
import type { Aim, Burst, PlannedFault, Scenario, SimFault, StrikeFault, Target } from "./model.ts";
import type { Transition } from "./situations.ts";

type Setting = Pick<
  Scenario,
  "members" | "spares" | "electionMs" | "disk" | "network" | "leases" | "history" | "slices"
>;

/** A fault whose `atMs` counts from the start of its episode. */
type Step = Omit<PlannedFault, "number">;

interface Theme {
  /** The theme's relative frequency; 0 if the scenario cannot reach its transitions. */
  readonly weight: (setting: Setting) => number;
  readonly provoke: (draw: Draw) => readonly Step[];
  readonly transitions: readonly Transition[];
}

const RESPITE_PROBABILITY = 0.65;
/** The time that the plan leaves for a respite. A longer one delays the faults after it. */
const RESPITE_MS = 200;
/** A member lets a request wait this long, plus two election timeouts. */
const REQUEST_TIMEOUT_MS = 5_000;
/** A few bursts of writes fill a WAL segment of this size. */
const SMALL_SEGMENT_BYTES = 4096;

/** Adds and promotions are the most frequent, since the other changes build on them. */
export const CHANGES: readonly Extract<SimFault, { readonly kind: "membership" }>["change"][] = [
  ...(["add-voter", "add-voter", "add-learner", "add-learner"] as const),
  ...(["promote", "promote", "promote", "remove", "remove", "update"] as const),
];

const SNAPSHOT_STEPS: readonly Transition[] = [
  "snapshot copy",
  "snapshot offer",
  "snapshot arrival",
  "snapshot record",
  "snapshot installation",
  "restored snapshot",
];

const withPeers =
  (weight: number) =>
  ({ members }: Setting): number =>
    members > 1 ? weight : 0;

const times = (count: number, transition: Transition): readonly Transition[] => Array(count).fill(transition);

const THEMES: readonly Theme[] = [
  {
    weight: withPeers(4),
    provoke: (draw) => [draw.lossOfLeader()],
    transitions: ["pre-vote", "candidacy", "vote", "vote", "election", "first acknowledgement"],
  },
  {
    // The deposed leader keeps entries that no other member has.
    weight: withPeers(4),
    provoke: (draw) => [draw.isolation("leader", draw.elections(2, 3)), ...draw.doomedEntries()],
    transitions: ["step-down", "rejected append", "rejected append", "truncation", "truncation"],
  },
  {
    weight: withPeers(3),
    provoke: (draw) => [draw.transfer(0), draw.transfer(draw.elections(0.2, 1.5))],
    transitions: ["leadership transfer", "leadership transfer", "TimeoutNow", "TimeoutNow", "step-down", "candidacy"],
  },
  {
    weight: withPeers(15),
    provoke: (draw) => draw.lagBehindLog(),
    transitions: [...SNAPSHOT_STEPS, ...SNAPSHOT_STEPS.slice(2), "snapshot copy", "watcher catch-up"],
  },
  {
    weight: ({ spares }) => (spares > 0 ? 11 : 0),
    provoke: (draw) => [draw.change(0), draw.change(draw.elections(0, 0.5)), draw.change(draw.elections(0.5, 1.5))],
    // Many changes are refused, or lost before they commit.
    transitions: [...times(2, "proposed change"), ...times(2, "replicated change"), ...times(4, "committed change")],
  },
  {
    // A member misses a change of membership, and returns to a leader that it may not know.
    weight: ({ members, spares }) => (members > 2 && spares > 0 ? 3 : 0),
    provoke: (draw) => draw.missedChange(),
    transitions: ["snapshot offer", "restored snapshot", "replicated change", "committed change"],
  },
  {
    weight: () => 3,
    provoke: (draw) => [draw.logCompaction(), ...draw.writes()],
    transitions: ["forwarded proposal", "append", "commit", "log compaction"],
  },
  {
    weight: ({ disk }) => (disk.segmentMaxBytes <= SMALL_SEGMENT_BYTES ? 2 : 0),
    provoke: (draw) => draw.writes(),
    transitions: ["new WAL segment"],
  },
  {
    weight: ({ slices, disk }) => (slices === null && disk.commitOperations === undefined ? 0 : 3),
    provoke: (draw) => draw.writes(),
    transitions: ["apply backlog"],
  },
  {
    weight: withPeers(5),
    provoke: (draw) => [0, draw.elections(0, 1)].flatMap((atMs) => readsBesideWrites(atMs)),
    transitions: ["read round", "forwarded read", ...times(5, "waiting read")],
  },
  {
    weight: ({ leases }) => (leases === null ? 0 : 6),
    provoke: (draw) => draw.expiries(),
    transitions: ["lease expiry", "lease expiry", "lease checkpoint", "lease checkpoint", "forwarded lease request"],
  },
  {
    weight: ({ history }) => (history === null ? 0 : 3),
    provoke: (draw) => [burst(0, "leader", "mixed"), burst(draw.elections(0, 1), "follower", "mixed")],
    transitions: ["store compaction", "store compaction", "watcher catch-up"],
  },
  {
    weight: () => 4,
    provoke: (draw) => [draw.restart()],
    transitions: ["recovery", "loaded state", ...times(2, "start of service")],
  },
];

/** Returns the faults of the episodes that fit between the two times. */
export function episodesOf(rng: Prng, setting: Setting, fromMs: number, untilMs: number): readonly Step[] {
  const draw = new Draw(rng, setting);
  // As in swarm testing, a seed leaves some themes out, so that the others recur.
  const usable = THEMES.filter(({ weight }) => weight(setting) > 0);
  const kept = usable.filter(() => rng.float() < 0.7);
  const themes = (kept.length > 0 ? kept : usable).flatMap((theme) => Array<Theme>(theme.weight(setting)).fill(theme));
  const planned: Step[] = [];
  for (let startMs = fromMs; ;) {
    const which = setting.members > 1 ? rng.float() : 1;
    const steps =
      which < 0.04 ? draw.hunt() : which < 0.06 ? draw.outage() : draw.episode(rng.pick(themes), rng.pick(usable));
    const endMs = startMs + Math.max(...steps.map(({ atMs, durationMs }) => atMs + durationMs));
    if (endMs > untilMs) return planned;
    planned.push(...steps.map((step) => ({ ...step, atMs: startMs + step.atMs })));
    startMs = endMs;
    if (rng.float() >= RESPITE_PROBABILITY) continue;
    const isolated = rng.pick([null, null, null, null, "leader", "follower"] as const);
    planned.push({ atMs: endMs, durationMs: RESPITE_MS, fault: { kind: "respite", isolated } });
    startMs += RESPITE_MS;
  }
}

function burst(atMs: number, target: Target, of: Burst): Step {
  return { atMs, durationMs: 1, fault: { kind: "burst", target, of } };
}

function readsBesideWrites(atMs: number): readonly Step[] {
  return [burst(atMs, "leader", "writes"), burst(atMs, "follower", "reads"), burst(atMs, "leader", "reads")];
}

/** The random choices within an episode. */
class Draw {
  readonly #rng: Prng;
  readonly #setting: Setting;

  constructor(rng: Prng, setting: Setting) {
    this.#rng = rng;
    this.#setting = setting;
  }

  /**
   * The aims come first, so that they see what the provocation causes at once. Some episodes also have the provocation
   * of the `other` theme, so that two procedures overlap.
   */
  episode({ provoke, transitions }: Theme, other: Theme): readonly Step[] {
    const rng = this.#rng;
    const provocation = [
      ...provoke(this),
      ...(rng.float() < 0.2 ? other.provoke(this) : this.stalledTransfers(0.05, 0)),
    ];
    const durationMs = Math.max(...provocation.map((step) => step.atMs + step.durationMs)) + this.elections(1.2, 2.5);
    const aims = [
      ...Array.from({ length: rng.pick([1, 2, 3, 3, 3]) }, () => this.#disruption(rng.pick(transitions))),
      ...Array.from({ length: 2 }, () => this.#meddling(rng.pick(transitions))),
      // Whatever the theme, its faults may cause an election, and a new leader knows the least.
      ...(rng.float() < 0.3 ? [this.#meddling("election")] : []),
    ];
    return [...aims.map((fault) => ({ atMs: 0, durationMs, fault })), ...provocation];
  }

  /**
   * Strikes every new leader, before or just after its first entries are acknowledged. Old leaders then return with
   * entries that are on some members only (Raft paper, section 5.4.2, figure 8).
   */
  hunt(): readonly Step[] {
    const rng = this.#rng;
    const strike = rng.pick<StrikeFault>([
      { kind: "isolate", target: "subject", direction: "both", holds: false },
      { kind: "isolate", target: "subject", direction: "out", holds: false },
      { kind: "pause", target: "subject" },
      { kind: "crash", target: "subject", how: "kill" },
    ]);
    const lastsMs = rng.float() < 0.5 ? null : this.elections(1.5, 2.5);
    const at = rng.pick(["election", "first acknowledgement"] as const);
    const fault: Aim = { kind: "aim", at, strikes: [strike], probability: 0.7, delayMs: 0, lastsMs, times: 10 };
    const durationMs = this.elections(6, 10);
    return [fault, this.#meddling("election")]
      .map((aim): Step => ({ atMs: 0, durationMs, fault: aim }))
      .concat(this.lossOfLeader());
  }

  /** Cuts off a member with requests under way, for longer than it lets them wait. */
  outage(): readonly Step[] {
    const at = this.#rng.pick(["forwarded proposal", "append", "forwarded read"] as const);
    const strikes = [this.#cut("subject"), { kind: "burst", target: "subject", of: "mixed" } as const];
    const fault: Aim = { kind: "aim", at, strikes, probability: 1, delayMs: this.#delayMs(), lastsMs: null, times: 1 };
    return [
      { atMs: 0, durationMs: REQUEST_TIMEOUT_MS + this.elections(2.5, 4), fault },
      ...readsBesideWrites(0),
      ...this.writes(),
    ];
  }

  /** With this probability, transfers to a member that is cut off. Until it gives up, the leader takes no proposals. */
  stalledTransfers(probability: number, atMs: number): readonly Step[] {
    if (this.#setting.members < 3 || this.#rng.float() >= probability) return [];
    const { electionMs, members } = this.#setting;
    const target = this.#rng.below(members);
    const transfer = (i: number): Step => ({
      atMs: atMs + 1 + i * electionMs,
      durationMs: 1,
      fault: { kind: "transfer", target },
    });
    return [{ ...this.isolation(target, 2.5 * electionMs), atMs }, transfer(0), transfer(1.2)];
  }

  /** Grants leases that run out within the episode. The shortest TTL is about two election timeouts. */
  expiries(): readonly Step[] {
    const grants = [0, 0.6, 1.2].map((min) => burst(this.elections(min, min + 0.3), "follower", "short lease"));
    const dueMs = this.elections(2, 2.5);
    return [...grants, burst(dueMs, "follower", "mixed"), ...this.stalledTransfers(0.4, dueMs)];
  }

  missedChange(): readonly Step[] {
    const change = this.#rng.pick(["add-voter", "add-voter", "add-voter", "add-learner", "remove", "update"] as const);
    const durationMs = 1_200 + this.elections(0, 1);
    const compaction: Step = {
      atMs: 0,
      durationMs,
      fault: { kind: "compact-log", target: "leader", catchUpEntries: 0 },
    };
    return [
      this.isolation("follower", durationMs),
      { atMs: 10, durationMs: 1, fault: { kind: "membership", change, leader: false } },
      ...(this.#rng.float() < 0.5 ? [compaction, burst(400, "leader", "writes")] : []),
      { atMs: durationMs - 100, durationMs: 1, fault: { kind: "transfer", target: "last voter" } },
    ];
  }

  /** A time between these numbers of election timeouts. */
  elections(min: number, max: number): number {
    return Math.round((min + (max - min) * this.#rng.float()) * this.#setting.electionMs);
  }

  isolation(target: Target, durationMs: number): Step {
    return { atMs: 0, durationMs, fault: { kind: "isolate", target, direction: "both", holds: false } };
  }

  lossOfLeader(): Step {
    const fault = this.#rng.pick([
      this.#cut("leader"),
      this.#crash("leader"),
      { kind: "pause", target: "leader" } as const,
    ]);
    return { atMs: 0, durationMs: this.elections(1.5, 3.5), fault };
  }

  transfer(atMs: number): Step {
    if (this.#rng.float() < 0.8) return { atMs, durationMs: 1, fault: { kind: "transfer", target: "follower" } };
    return { atMs, durationMs: this.elections(0.1, 1), fault: { kind: "crash", target: "leader", how: "stop" } };
  }

  change(atMs: number): Step {
    return { atMs, durationMs: 1, fault: this.#change() };
  }

  logCompaction(): Step {
    const target = this.#rng.pick(["leader", "follower"] as const);
    return { atMs: 0, durationMs: 500, fault: { kind: "compact-log", target, catchUpEntries: 0 } };
  }

  writes(): readonly Step[] {
    return [burst(0, "follower", "writes"), burst(150, "leader", "writes"), burst(300, "follower", "writes")];
  }

  /** Requests for a leader that has just been cut off, so that entries of every kind are overwritten later. */
  doomedEntries(): readonly Step[] {
    const rng = this.#rng;
    const requests = burst(5, "leader", rng.pick(["writes", "mixed"]));
    if (rng.float() < 0.6) return [requests];
    const change = rng.pick(["remove", "remove", "add-voter", "add-learner", "promote"] as const);
    const fault: SimFault = { kind: "membership", change, leader: rng.float() < 0.3, via: "leader" };
    return [{ atMs: rng.pick([0, 0, 50]), durationMs: 1, fault }, requests];
  }

  restart(): Step {
    const target = this.#rng.pick(["leader", "follower"] as const);
    const fault: SimFault = this.#rng.float() < 0.2 ? { kind: "blackout" } : this.#crash(target);
    return { atMs: 0, durationMs: this.elections(0.05, 0.8), fault };
  }

  /** Keeps a member away while the leader compacts the entries that it misses. */
  lagBehindLog(): readonly Step[] {
    const rng = this.#rng;
    const { members, disk } = this.#setting;
    const isDeposed = rng.float() < 0.2;
    const hasBacklog = !isDeposed && disk.commitOperations !== undefined && rng.float() < 0.4;
    const compactsAtMs = isDeposed ? this.elections(2.1, 2.4) : hasBacklog ? 250 : 0;
    const durationMs = compactsAtMs + 450 + this.elections(0, 0.3);
    // If only its responses are lost, it is offered a snapshot that it may not need.
    const away = (): Step => {
      const direction = rng.pick(["both", "both", "both", "both", "out"] as const);
      const isolation: SimFault = { kind: "isolate", target: "follower", direction, holds: false };
      const crash: SimFault = { kind: "crash", target: "follower", how: "kill" };
      return { atMs: 0, durationMs, fault: rng.float() < 0.8 ? isolation : crash };
    };
    const absences = isDeposed
      ? [this.isolation("leader", durationMs), ...this.doomedEntries()]
      : hasBacklog
        ? this.#backlog(compactsAtMs, durationMs)
        : Array.from({ length: members >= 5 ? 2 : 1 }, away);
    const fault: SimFault = { kind: "compact-log", target: "leader", catchUpEntries: 0 };
    return [
      ...absences,
      { atMs: compactsAtMs, durationMs: rng.pick([450, 900]), fault },
      // The more the snapshot differs from the member's own state, the more shows if the two get mixed.
      burst(compactsAtMs + 10, "leader", rng.pick(["writes", "changes", "changes"])),
      burst(compactsAtMs + 300, "leader", "writes"),
    ];
  }

  /** Cuts off a member with entries that wait for a slow commit of its store, so that a snapshot overtakes them. */
  #backlog(cutAtMs: number, untilMs: number): readonly Step[] {
    const target = this.#rng.below(this.#setting.members);
    return [
      { atMs: 0, durationMs: cutAtMs, fault: { kind: "slow-disk", target, factor: 30 } },
      ...[0, 30, 60].map((atMs) => burst(atMs, "leader", "writes")),
      { ...this.isolation(target, untilMs - cutAtMs), atMs: cutAtMs },
    ];
  }

  /** An aim that takes a member away, sometimes with clients or a slow disk beside that. */
  #disruption(at: Transition): Aim {
    const rng = this.#rng;
    const target = rng.float() < 0.8 ? "subject" : rng.pick(["peer", "leader"] as const);
    const first = rng.pick([this.#cut(target), this.#crash(target), { kind: "pause", target } as const]);
    const beside = rng.float() < 0.4 ? [this.#meddler()] : [];
    const lastsMs = rng.float() < 0.45 ? this.elections(0.01, 0.3) : this.elections(1.2, 3.5);
    const delayMs = this.#delayMs();
    return {
      kind: "aim",
      at,
      strikes: [first, ...beside],
      probability: 1,
      delayMs,
      lastsMs,
      times: rng.pick([1, 1, 2]),
    };
  }

  /** An aim that leaves the members running, so that the transition completes beside it. */
  #meddling(at: Transition): Aim {
    const rng = this.#rng;
    const strikes = rng.float() < 0.4 ? [this.#meddler(), this.#meddler()] : [this.#meddler()];
    const lastsMs = this.elections(0.1, 1.5);
    return { kind: "aim", at, strikes, probability: 1, delayMs: this.#delayMs(), lastsMs, times: rng.pick([1, 2, 3]) };
  }

  #meddler(): StrikeFault {
    const rng = this.#rng;
    const target = rng.float() < 0.75 ? "subject" : rng.pick(["peer", "leader"] as const);
    const which = rng.float();
    if (which < 0.45) return { kind: "burst", target, of: "mixed" };
    if (which < 0.55) return { kind: "burst", target, of: rng.pick(["writes", "reads"]) };
    if (which < 0.68) return { kind: "replay", target };
    if (which < 0.81) return { kind: "slow-disk", target, factor: rng.pick([30, 300]) };
    if (which < 0.85) return { kind: rng.pick(["failed-sync", "full-disk"]), target };
    if (which < 0.89) return { kind: "compact-log", target, catchUpEntries: 0 };
    if (which < 0.94 || this.#setting.spares === 0) return { kind: "transfer", target: rng.pick([target, "follower"]) };
    return { ...this.#change(), via: target };
  }

  /** Mostly none. Otherwise as long as a step on the disk or the network, so that the strike falls within the next. */
  #delayMs(): number {
    const { disk, network } = this.#setting;
    return this.#rng.pick([0, 0, 0, disk.syncMs, network.delayMs, 2 * (disk.syncMs + network.delayMs)]);
  }

  #cut(target: Target): StrikeFault {
    const rng = this.#rng;
    return { kind: "isolate", target, direction: rng.pick(["both", "both", "in", "out"]), holds: rng.float() < 0.3 };
  }

  #crash(target: Target): StrikeFault {
    return {
      kind: "crash",
      target,
      how: this.#rng.pick(["kill", "kill", "power", "power", "power", "mid-sync", "stop"]),
    };
  }

  #change(): Extract<SimFault, { readonly kind: "membership" }> {
    return { kind: "membership", change: this.#rng.pick(CHANGES), leader: this.#rng.float() < 0.4 };
  }
}
