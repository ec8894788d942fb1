/**
 * Generates a scenario from a seed. It uses swarm testing: each seed disables a random subset of faults and features,
 * so that the remaining ones interact more often.
 */

import { namedPrng } from "../base/named-prng.ts";
import { Prng } from "../base/prng.ts";
import { tinyKnobs } from "../etcd/knobs.ts";
import { CHANGES, episodesOf } from "./episodes.ts";
import {
  type DiskPlan,
  type HistoryPlan,
  type LeasePlan,
  type LoadPlan,
  type LostKind,
  type NetworkPlan,
  type PlannedFault,
  type Scenario,
  SHUFFLED_KINDS,
  type ShuffledKind,
  type SimFault,
  type SlicePlan,
  type Target,
} from "./model.ts";
import { transportOf } from "./transport/plan.ts";
import { withTransportStories } from "./transport/stories.ts";

const FIRST_FAULT_MS = 1_000;
const HEAL_MS = 42_000;
const LIVE_WITHIN_MS = 15_000;
/** The number of faults at random times: in the seeds that have only those, and in those with episodes. */
const FAULTS_MAX = 24;
const FAULTS_BESIDE_EPISODES_MAX = 7;
const EPISODES_SHARE = 0.9;
/** An earlier respite would cut short the story in transport/stories.ts with which such a seed may begin. */
const AFTER_UNKNOWN_LEADER_MS = 9_000;
/** The loss of one kind of message needs this long to have an effect. */
const LASTING_MEAN_MS = 8_000;
/**
 * The message kinds that a `picky-loss` fault may drop. The most disruptive are listed twice, to be picked more often.
 */
const LOST_KINDS: readonly LostKind[] = [
  "entries",
  "entries",
  "empty-append",
  "append-response",
  "append-response",
  "heartbeat",
  "heartbeat-response",
  "vote-response",
  "pre-vote-response",
  "read-index-response",
  "propose",
];
const LEADER_PAUSE_MAX_MS = 5_000;
const LOG_COMPACTIONS_MAX = 8;
/** A log compaction may start this long before the fault that it is meant to overlap. */
const LEAD_MS = 100;
const SPARES_MAX = 3;
const TINY_UNCOMMITTED_BYTES = 300;
/** Maximum clock drift. A clock that drifts more counts as broken. */
const DRIFT_MAX = 0.1;

/** The operation rates to pick from. They apply to a healthy cluster; outages lower the actual rate. */
const OPERATIONS_PER_SECOND: readonly number[] = [5, 8, 14];

const MEMBERS: readonly number[] = [...Array<number>(12).fill(3), 5, 5, 5, 5, 5, 4, 2, 1];
const TIMES: readonly { readonly heartbeatMs: number; readonly electionMs: number }[] = [
  { heartbeatMs: 100, electionMs: 1000 },
  { heartbeatMs: 100, electionMs: 500 },
  { heartbeatMs: 50, electionMs: 500 },
  { heartbeatMs: 100, electionMs: 500 },
];

export function scenarioOf(seed: number): Scenario {
  const rng = new Prng(seed);
  const members = rng.pick(MEMBERS);
  const isOn = (): boolean => rng.float() < 0.5;
  const drifts = isOn();
  const kinds = kindsOf(rng);
  const spares = kinds.includes("membership") ? 2 + rng.below(SPARES_MAX - 1) : 0;
  const hasEpisodes = rng.float() < EPISODES_SHARE;
  const machines = members + spares;
  const scenario: Omit<Scenario, "transport"> = {
    seed,
    members,
    spares,
    ...(rng.float() < 0.3 && { learnersMax: 1 }),
    ...rng.pick(TIMES),
    clockRates: Array.from({ length: machines }, () => {
      const rate = 1 + (2 * rng.float() - 1) * DRIFT_MAX;
      return drifts ? rate : 1;
    }),
    network: networkOf(rng, isOn),
    disk: diskOf(rng),
    limits: {
      appendBytes: rng.pick([1, 200, 4 * 1024, 512 * 1024]),
      windowAppends: rng.pick([1, 4, 64]),
      ...(rng.float() < 0.25 && { uncommittedBytes: rng.pick([TINY_UNCOMMITTED_BYTES, 4_000]) }),
    },
    logCompaction: {
      snapshotCount: rng.pick([3, 20, 100, 100_000]),
      catchUpEntries: rng.pick([0, 0, 5, 50]),
      commitMs: rng.pick([100, 1_000, 3_000]),
    },
    snapshotPieces: rng.pick([1, 3, 20]),
    load: loadOf(rng, members),
    faults: faultsOf(
      rng,
      kinds,
      machines,
      hasEpisodes ? rng.below(FAULTS_BESIDE_EPISODES_MAX) : 4 + rng.below(FAULTS_MAX - 4),
    ),
    leases: leasesOf(rng, namedPrng(seed, "checkpoints")),
    history: historyOf(rng, namedPrng(seed, "retention")),
    slices: slicesOf(namedPrng(seed, "slices")),
    healMs: HEAL_MS,
    liveWithinMs: LIVE_WITHIN_MS,
    endMs: HEAL_MS,
  };
  const transport = transportOf(namedPrng(seed, "transport"), members, scenario.load.valueMaxBytes);
  const episodesFromMs = transport !== null && spares > 0 ? AFTER_UNKNOWN_LEADER_MS : 2 * scenario.electionMs;
  const pauses = scenario.leases !== null && isOn() ? [leaderPause(rng)] : [];
  const episodes = hasEpisodes ? episodesOf(namedPrng(seed, "episodes"), scenario, episodesFromMs, HEAL_MS) : [];
  const faults = [...scenario.faults, ...pauses, ...episodes]
    .sort((a, b) => a.atMs - b.atMs)
    .map((fault, number): PlannedFault => ({ ...fault, number }));
  const all = transport
    ? withTransportStories(faults, namedPrng(seed, "transport stories"), scenario, transport)
    : faults;
  const planned = withLogCompactions(all, namedPrng(seed, "log cuts"), machines);
  return { ...scenario, leases: withRoomForRevocations(scenario), transport, faults: planned };
}

/**
 * One checkpoint of many leases can fill the tiny limit on uncommitted entries. If one came every second, it would
 * displace every retry of a revocation. With the production values, neither can happen.
 */
function withRoomForRevocations({ leases, limits }: Pick<Scenario, "leases" | "limits">): LeasePlan | null {
  if (leases === null || limits.uncommittedBytes !== TINY_UNCOMMITTED_BYTES) return leases;
  return { ...leases, checkpointSeconds: Math.max(leases.checkpointSeconds, 2) };
}

/** A pause of the leader that outlasts the short leases' TTL, the classic hazard for lease expiry. */
function leaderPause(rng: Prng): Omit<PlannedFault, "number"> {
  const atMs = FIRST_FAULT_MS + rng.below(HEAL_MS - FIRST_FAULT_MS - LEADER_PAUSE_MAX_MS);
  const durationMs = LEADER_PAUSE_MAX_MS / 2 + rng.below(LEADER_PAUSE_MAX_MS / 2);
  return { atMs, durationMs, fault: { kind: "pause", target: "leader" } };
}

/**
 * Adds log compaction faults, mostly just before or during another fault. They are numbered after the others and use a
 * separate random stream, so they leave the rest of a seed's scenario unchanged.
 */
function withLogCompactions(faults: readonly PlannedFault[], rng: Prng, machines: number): readonly PlannedFault[] {
  if (rng.float() < 0.5 || faults.length === 0) return faults;
  const compactions = Array.from({ length: 1 + rng.below(LOG_COMPACTIONS_MAX) }, (_, i): PlannedFault => {
    const target: Target = rng.float() < 0.6 ? "leader" : rng.below(machines);
    const fault: SimFault = { kind: "compact-log", target, catchUpEntries: rng.pick([0, 0, 1, 5]) };
    const anyMs = FIRST_FAULT_MS + rng.below(HEAL_MS - FIRST_FAULT_MS - 1_000);
    const other = rng.pick(faults);
    const insideMs = other.atMs - LEAD_MS + Math.round(rng.float() * (LEAD_MS + other.durationMs));
    const atMs = rng.float() < 0.4 ? anyMs : Math.min(insideMs, HEAL_MS - 1_000);
    const meanMs = rng.pick([300, 3_000, 3_000]);
    const durationMs = Math.round(Math.min(50 + rng.exponential(meanMs), HEAL_MS - atMs));
    return { number: faults.length + i, atMs, durationMs, fault };
  });
  return [...faults, ...compactions];
}

function networkOf(rng: Prng, isOn: () => boolean): NetworkPlan {
  const some = (max: number): number => (isOn() ? rng.float() * max : 0);
  return {
    delayMs: rng.pick([0.2, 1, 5, 20]),
    lateProbability: some(0.1),
    lateMs: rng.pick([20, 200, 1000]),
    dropProbability: some(0.1),
    duplicateProbability: some(0.1),
    splitProbability: some(1),
    breakProbability: some(0.1),
  };
}

function diskOf(rng: Prng): DiskPlan {
  return {
    writeMs: rng.pick([0.02, 0.2]),
    syncMs: rng.pick([0.3, 2, 10]),
    segmentMaxBytes: rng.pick([4 * 1024, 4 * 1024, 32 * 1024, 64 * 1024 * 1024]),
    ...rng.pick([{}, {}, { visibleMs: rng.pick([1, 30]) }, { visibleMs: 30, commitOperations: 2 }]),
  };
}

function loadOf(rng: Prng, members: number): LoadPlan {
  const weight = (): number => (rng.float() < 0.7 ? 1 + rng.below(4) : 0);
  const clients = members * rng.pick(members === 1 ? [4, 6] : members === 5 ? [1, 2] : [2, 3]);
  return {
    clients,
    thinkMs: (clients * 1000) / rng.pick(OPERATIONS_PER_SECOND),
    deadlineMs: rng.pick([1_000, 3_000, 8_000]),
    keys: rng.pick([1, 2, 5, 10]),
    mix: {
      put: 1 + rng.below(4),
      delete: weight(),
      linearizable: weight(),
      serializable: weight(),
      cas: weight(),
      multi: rng.float() < 0.3 ? 1 : 0,
    },
    valueMaxBytes: rng.pick([16, 200, 3_000]),
    watchersPerMember: rng.pick([0, 1, 1, 1, 1, 1, 2]),
    ...(rng.float() < 0.5 && { progressMs: rng.pick([300, 1_000]) }),
  };
}

/**
 * Picks the lease workload, if any. `separate` is an independent random stream, so that picking the checkpoint interval
 * does not shift the seed's other choices.
 */
function leasesOf(rng: Prng, separate: Prng): LeasePlan | null {
  const weight = (max: number): number => (rng.float() < 0.7 ? 1 + rng.below(max) : 0);
  const plan: LeasePlan = {
    everyMs: rng.pick([250, 400, 800]),
    ttlSeconds: rng.pick([[1, 2, 3, 5], [2], [1, 600]]),
    keptMs: rng.pick([2_000, 8_000, 20_000]),
    checkpointSeconds: separate.pick([300, 300, 1, 1, 2]),
    mix: { grant: 1, keepAlive: 3 + rng.below(4), timeToLive: weight(2), revoke: weight(1), put: weight(4) },
  };
  return rng.float() < 0.6 ? plan : null;
}

/**
 * Picks the compaction and historical-read workload, if any. `separate` is an independent random stream, so that
 * picking the retention does not shift the seed's other choices.
 */
function historyOf(rng: Prng, separate: Prng): HistoryPlan | null {
  const weight = (max: number): number => (rng.float() < 0.7 ? 1 + rng.below(max) : 0);
  const plan: HistoryPlan = {
    everyMs: rng.pick([400, 800, 1_600]),
    mix: { compact: 1 + rng.below(3), read: weight(3), txn: weight(2), hash: weight(2) },
    rewindProbability: rng.pick([0, 0.3, 0.8]),
    watchMs: rng.pick([2_000, 10_000]),
    retention: separate.float() < 0.5 ? null : { kind: "time", ms: separate.pick([500, 3_000, 15_000]) },
  };
  return rng.float() < 0.6 ? plan : null;
}

function slicesOf(rng: Prng): SlicePlan | null {
  if (rng.float() >= 0.25) return null;
  return {
    knobs: tinyKnobs(rng),
    pauseMs: rng.pick([0.1, 1, 5]),
    crashProbability: rng.pick([0, 0.002, 0.01]),
    everyMs: rng.pick([700, 1_500]),
    readSliceMs: rng.pick([5, 50, 50]),
    watchRequestProbability: rng.pick([0.02, 0.2, 0.5]),
  };
}

function kindsOf(rng: Prng): readonly ShuffledKind[] {
  const kinds = SHUFFLED_KINDS.filter(() => rng.float() < 0.5);
  return kinds.length > 0 ? kinds : [rng.pick(SHUFFLED_KINDS)];
}

function faultsOf(rng: Prng, kinds: readonly ShuffledKind[], machines: number, count: number): readonly PlannedFault[] {
  const faults: Omit<PlannedFault, "number">[] = [];
  while (faults.length < count) {
    const fault = faultOf(rng.pick(kinds), rng, machines);
    const atMs = FIRST_FAULT_MS + rng.below(HEAL_MS - FIRST_FAULT_MS - 1_000);
    const meanMs = fault.kind === "picky-loss" ? LASTING_MEAN_MS : rng.pick([300, 3_000]);
    const durationMs = Math.round(Math.min(50 + rng.exponential(meanMs), HEAL_MS - atMs));
    faults.push({ atMs, durationMs, fault });
  }
  return faults.sort((a, b) => a.atMs - b.atMs).map((fault, number) => ({ number, ...fault }));
}

function faultOf(kind: ShuffledKind, rng: Prng, machines: number): SimFault {
  const target: Target = rng.float() < 0.4 ? "leader" : rng.below(machines);
  const holds = rng.float() < 0.3;
  switch (kind) {
    case "cut":
      return cutOf(rng, machines, holds);
    case "isolate":
      return { kind, target: "leader", direction: rng.pick(["both", "both", "in", "out"]), holds };
    case "transfer":
      return { kind, target: rng.below(machines) };
    case "membership":
      return { kind, change: rng.pick(CHANGES), leader: rng.float() < 0.4 };
    case "crash":
      return { kind, target, how: rng.pick(["kill", "power", "mid-sync", "mid-sync", "stop"]) };
    case "slow-disk":
      return { kind, target, factor: rng.pick([10, 100, 1000]) };
    case "blackout":
      return { kind };
    case "pause":
    case "replay":
    case "full-disk":
    case "failed-sync":
      return { kind, target };
    case "wall-jump":
      return { kind, target, byMs: rng.float() < 0.4 ? null : Math.round((2 * rng.float() - 1) * 100_000_000) };
    case "picky-loss":
      return { kind, lost: rng.pick(LOST_KINDS), probability: rng.pick([0.5, 0.9, 0.98]) };
    case "storm":
      return { kind, dropProbability: rng.pick([0.2, 0.5, 0.9]) };
  }
}

type Links = readonly (readonly [number, number])[];

function cutOf(rng: Prng, machines: number, holds: boolean): SimFault {
  const order = shuffled(rng, machines);
  const side = order.slice(0, 1 + rng.below(Math.max(1, machines - 1)));
  const others = order.slice(side.length);
  const shape = rng.pick(["symmetric", "one-way", "bridge", "ring", "flapping"] as const);
  const flapMs = shape === "flapping" ? rng.pick([50, 300, 1_500]) : 0;
  return { kind: "cut", shape, links: linksOf(shape, order, side, others), flapMs, holds };
}

function linksOf(
  shape: "symmetric" | "one-way" | "bridge" | "ring" | "flapping",
  order: readonly number[],
  side: readonly number[],
  others: readonly number[],
): Links {
  switch (shape) {
    case "symmetric":
    case "flapping":
      return both(between(side, others));
    case "one-way":
      return between(side, others);
    case "bridge": {
      // Two halves that are connected only through one machine.
      const half = Math.ceil((order.length - 1) / 2);
      return both(between(order.slice(1, 1 + half), order.slice(1 + half)));
    }
    case "ring":
      // Each machine reaches a different majority: with five, its two neighbours in a ring; with three, a chain.
      return both(between(order, order)).filter(([from, to]) => {
        const distance = Math.abs(order.indexOf(from) - order.indexOf(to));
        return distance > 1 && (order.length < 5 || distance < order.length - 1);
      });
  }
}

function between(some: readonly number[], others: readonly number[]): Links {
  return some.flatMap((from) => others.filter((to) => to !== from).map((to) => [from, to] as const));
}

function both(links: Links): Links {
  const names = new Set<string>();
  const all: (readonly [number, number])[] = [];
  for (const [from, to] of links.flatMap(([a, b]) => [[a, b] as const, [b, a] as const])) {
    if (names.has(`${from} ${to}`)) continue;
    names.add(`${from} ${to}`);
    all.push([from, to]);
  }
  return all;
}

function shuffled(rng: Prng, count: number): readonly number[] {
  const order = Array.from({ length: count }, (_, i) => i);
  for (let last = count - 1; last > 0; last--) {
    const other = rng.below(last + 1);
    [order[last], order[other]] = [order[other] as number, order[last] as number];
  }
  return order;
}
