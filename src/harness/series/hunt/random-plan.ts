import { stringify } from "yaml";
import { Prng } from "../../../base/prng.ts";
import type { ClusterBuilds } from "../../cluster/cluster.ts";
import type { FaultKind } from "../../faults/fault.ts";
import { CORRUPT } from "../../faults/kinds/corrupt.ts";
import { randomSettings } from "../../faults/random-settings.ts";
import { OPERATION_CLASSES, type OperationClass } from "../../model/operations.ts";
import type { Plan } from "../../model/plan.ts";
import { parsePlan } from "../../plan/plan.ts";
import type { Registry } from "../../registry.ts";

type Mix = Partial<Record<OperationClass, number>>;

interface DrawnPhase {
  readonly name: string;
  readonly mix: Mix;
  readonly duration: string;
  readonly open?: object;
  readonly closed?: object;
  readonly via?: string;
}

/** What bugs of real stores that are known, and have plans of their own, keep out of these. */
export interface Avoided {
  /** The answer to a watcher's question for progress overtakes events (etcd-io/etcd 15220). */
  readonly progress: boolean;
  /** Watches that begin at a compacted revision lack its deletion (18089), and those that begin ahead are sent old events (20221). */
  readonly starts: boolean;
  /** Who waits for a lock is given it though its lease has run out (11456). */
  readonly locks: boolean;
  /**
   * A transaction that reads what was compacted is refused by one member and done by the others (18667); a key that was deleted and put in
   * one is lost when just that revision is compacted (22376).
   */
  readonly operations: readonly OperationClass[];
  /**
   * Kinds of faults: a member that `grow` removes panics when it is asked for its status (21966), and a database
   * without checksums serves what `corrupt` has damaged. Absent: none.
   */
  readonly faults?: readonly string[];
  /** What is hunted on: faults that it cannot have are left out. Absent: it can have all. */
  readonly builds?: ClusterBuilds;
}

/** The kinds whose settings random plans generate from their schemas. */
export interface RandomKinds {
  readonly faults: Registry["faults"];
  readonly workloads: Registry["workloads"];
  /** One line for each kind that cannot be used, with the reason. */
  readonly notes: readonly string[];
}

/** The workloads for which `drawPlan` has settings of its own. */
const TUNED_WORKLOADS = ["kubernetes", "leases", "compactions", "locks"];

/** Leaves out, without a note, faults that start members from other builds: those may not exist on this machine. */
export function randomKinds({ faults, workloads }: Registry): RandomKinds {
  const notes: string[] = [];
  const canGenerate = (what: string) => (kind: Parameters<typeof randomSettings>[1]) => {
    try {
      randomSettings(new Prng(0), kind);
      return true;
    } catch {
      notes.push(`the ${what} ${kind.name} is left out: cannot generate its settings; add \`examples\` to its schema`);
      return false;
    }
  };
  return {
    faults: faults.filter(({ programs }) => programs === undefined).filter(canGenerate("fault")),
    workloads: workloads.filter(({ name }) => !TUNED_WORKLOADS.includes(name)).filter(canGenerate("workload")),
    notes,
  };
}

/** Attempts at a valid plan for one seed. */
const ATTEMPTS_MAX = 50;

/**
 * The plan of this seed. A plugin may reject a plan that its schema allows; the plan is then generated again. Throws
 * the last error if no attempt is valid.
 */
export function randomPlan(seed: number, name: string, known: Avoided, kinds: RandomKinds, registry: Registry): Plan {
  const prng = new Prng(seed);
  for (let attempt = 1; ; attempt++) {
    try {
      return parsePlan(stringify(drawPlan(prng, name, known, kinds)), name, () => seed, registry);
    } catch (error) {
      if (registry.pluginFiles.length === 0 || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

/** To measure a latency takes some answers that come late. */
const FAULT_MS = { least: 2000, most: 3000, latestStart: 2000 };
/** Longer than any fault: a leader that was paused for longer than its leases live revokes them (etcd-io/etcd 15247). */
const LEASE_SECONDS = 6;

/**
 * A plan of a few seconds as a person would write it, with few keys and many clients so that they meet: one, three or five members, any mix of
 * operations, leases, API servers, watchers and faults. It names no checks, and so has every one that it gives something to judge.
 */
export function drawPlan(prng: Prng, name: string, known: Avoided, kinds: RandomKinds): object {
  const chance = (percent: number): boolean => prng.below(100) < percent;
  const members = prng.pick([1, 1, 3, 3, 3, 5]);
  const watchersPerMember = prng.below(3);
  const kubernetes = chance(35);
  // It deletes the key by which API servers agree.
  const avoided: Avoided = kubernetes ? { ...known, operations: [...known.operations, "rewrite"] } : known;
  const leases = chance(25);
  const progress = !avoided.progress && watchersPerMember > 0 && chance(50);
  const starts = !avoided.starts && watchersPerMember > 0 && chance(40);
  const compactions = !avoided.starts && chance(25);
  const faults = chance(60) ? drawFaults(prng, kinds.faults, members, avoided) : [];
  const phases = [
    ...(chance(50) ? [rush(prng, "rush", avoided)] : []),
    steady(prng, members, 1000 + (faults.length > 0 ? FAULT_MS.latestStart + FAULT_MS.most : 0), avoided),
    ...(chance(30) ? [rush(prng, "late rush", avoided)] : []),
  ];
  const plan = {
    name,
    members,
    keys: {
      prefix: `${name}/`,
      // API servers agree by the last one.
      count: (kubernetes ? 2 : 1) + prng.below(prng.pick([3, 30, 300])),
      distribution: prng.pick(["uniform", "zipfian", "hot", "sequential"]),
      valueBytes: prng.pick<number | object>([16, 100, 4000, { 16: 3, 70000: 1 }]),
    },
    clients: {
      connectionsPerMember: 1 + prng.below(3),
      deadline: prng.pick(["200ms", "1s", "2s"]),
      watchersPerMember,
      ...(progress ? { progressEvery: prng.pick(["20ms", "250ms"]) } : {}),
      ...(starts ? drawStarts(prng) : {}),
    },
    ...(kubernetes ? { kubernetes: drawApiServers(prng) } : {}),
    ...(leases ? { leases: drawLeases(prng, members) } : {}),
    ...(compactions ? { compactions: { every: prng.pick(["50ms", "500ms"]) } } : {}),
    phases,
    faults,
  };
  // Drawn last: all else is what the same seed drew before there were locks. A rewrite would delete their keys.
  const locks = !avoided.locks && chance(15) && !asks(phases, "rewrite");
  const users = chance(15) ? 1 + prng.below(3) : 0;
  // These are drawn to provoke timeouts, whatever the host can carry. Members must still serve again after the load.
  const mayOverload = plan.clients.deadline === "200ms" || typeof plan.keys.valueBytes === "object";
  return {
    ...plan,
    clients: { ...plan.clients, users },
    ...(mayOverload ? { thresholds: ["request.run.errors <= 100%"] } : {}),
    ...(locks ? { locks: drawLocks(prng) } : {}),
    ...Object.fromEntries(
      kinds.workloads.flatMap((kind) => (chance(50) ? [[kind.name, randomSettings(prng, kind)]] : [])),
    ),
  };
}

function drawStarts(prng: Prng): object {
  const watchedKeys = prng.pick([{}, { watchedKeys: 1 }, { watchedKeys: 5 }]);
  return { watchFrom: prng.pick(["next", "oldest", 100]), rewatchEvery: prng.pick(["200ms", "1s"]), ...watchedKeys };
}

/** The most that the clients can do. */
function rush(prng: Prng, name: string, avoided: Avoided): DrawnPhase {
  return { name, closed: { concurrency: prng.pick([1, 5, 50]) }, duration: "500ms", mix: drawMix(prng, avoided) };
}

/** The phase that faults are for. */
function steady(prng: Prng, members: number, ms: number, avoided: Avoided): DrawnPhase {
  const change = prng.pick<object>([{}, {}, { to: 600 }, { to: 100, steps: 3 }]);
  const open = { ratePerSecond: prng.pick([50, 300, 800]), ...change };
  const via = prng.pick(members === 1 ? ["any", "leader"] : ["any", "any", "leader", "follower"]);
  return { name: "steady", open, via, duration: `${ms}ms`, mix: drawMix(prng, avoided) };
}

function drawMix(prng: Prng, { operations }: Avoided): Mix {
  const mix: Mix = {};
  const classes = OPERATION_CLASSES.filter((one) => !operations.includes(one));
  for (const one of classes) if (prng.below(2) === 0) mix[one] = 1 + prng.below(9);
  return Object.keys(mix).length > 0 ? mix : { [prng.pick(classes)]: 1 };
}

function drawApiServers(prng: Prng): object {
  const everies = ["50ms", "200ms", "1s"];
  const [listEvery, compactEvery] = [prng.pick(everies), prng.pick(everies)];
  const [pageKeys, keysPerLease] = [prng.pick([1, 7, 500]), prng.pick([1, 50])];
  return { apiServers: 1 + prng.below(3), pageKeys, listEvery, compactEvery, keysPerLease };
}

function drawLeases(prng: Prng, members: number): object {
  const keepAliveEvery = prng.pick(["50ms", "300ms"]);
  const via = prng.pick(members === 1 ? ["any", "every"] : ["any", "followers", "every"]);
  const replaced = prng.below(3) === 0 ? { replaceEvery: "500ms" } : {};
  return { count: 1 + prng.below(30), ttl: `${LEASE_SECONDS}s`, keepAliveEvery, via, ...replaced };
}

function drawLocks(prng: Prng): object {
  const [clients, names] = [1 + prng.below(30), 1 + prng.below(3)];
  return { clients, names, ttl: `${LEASE_SECONDS}s`, hold: prng.pick(["10ms", "200ms"]) };
}

/** One or two, one after the other or at once. */
function drawFaults(
  prng: Prng,
  kinds: readonly FaultKind[],
  members: number,
  { builds, faults = [] }: Avoided,
): object[] {
  const drawn = Array.from({ length: 1 + prng.below(2) }, () => {
    const kind = prng.pick(kinds);
    const written = randomSettings(prng, kind);
    if (members < (kind.minMembers?.(kind.settings.parse(written)) ?? 1)) return [];
    const [at, duration] = [prng.below(FAULT_MS.latestStart), prng.below(FAULT_MS.most - FAULT_MS.least)];
    const times = { at: `${at}ms`, duration: `${FAULT_MS.least + duration}ms` };
    // Only now: what else is drawn is the same on every machine.
    if (faults.includes(kind.name)) return [];
    if (builds !== undefined && (kind.refuse?.(kind.settings.parse(written), builds) ?? null) !== null) return [];
    return [{ [kind.name]: written, phase: "steady", ...times }];
  }).flat();
  // A corrupted member may stay down for good, and a second fault could not tell that from a stuck cluster.
  const corruption = drawn.find((fault) => CORRUPT.name in fault);
  return corruption === undefined ? drawn : [corruption];
}

function asks(phases: readonly DrawnPhase[], ...classes: readonly OperationClass[]): boolean {
  return phases.some(({ mix }) => classes.some((one) => (mix[one] ?? 0) > 0));
}
