/** Generates the random plans of `faultline hunt`. The order of the random choices decides which plan a seed gives. */
import { stringify } from "yaml";
import { namedPrng } from "../../../base/named-prng.ts";
import { Prng } from "../../../base/prng.ts";
import type { ClusterBuilds } from "../../cluster/cluster.ts";
import type { FaultKind } from "../../faults/fault.ts";
import { CORRUPT } from "../../faults/kinds/corrupt.ts";
import { FAILPOINT } from "../../faults/kinds/failpoint.ts";
import { randomSettings } from "../../faults/random-settings.ts";
import { DEFAULT_MIX, STEP_KINDS, type StepKind } from "../../load/api/plan.ts";
import { OPERATION_CLASSES, type OperationClass } from "../../model/operations.ts";
import type { Plan } from "../../model/plan.ts";
import { parsePlan } from "../../plan/plan.ts";
import type { Registry } from "../../registry.ts";
import {
  FAULT_MS,
  FAULT_PHASE,
  type GeneratedFault,
  type GeneratedPlan,
  type OtherBuild,
  withServerSetup,
} from "./server-setup.ts";

type Mix = Partial<Record<OperationClass, number>>;

interface WrittenPhase {
  readonly name: string;
  readonly mix: Mix;
  readonly duration: string;
  readonly open?: object;
  readonly closed?: object;
  readonly via?: string;
}

/**
 * The features that random plans leave out, because they trigger known bugs that have plans of their own. The numbers
 * are issues of etcd-io/etcd.
 */
export interface Avoided {
  /** Whether to avoid watch progress requests, whose response can overtake events (etcd issue 15220). */
  readonly progress: boolean;
  /**
   * Whether to avoid watch start revisions: a watch from the compaction revision misses its delete (etcd issue 18089),
   * and one from a future revision gets old events (20221).
   */
  readonly starts: boolean;
  /** Whether to avoid locks, which a waiter can acquire after its lease has expired (etcd issue 11456). */
  readonly locks: boolean;
  /**
   * Operation classes to avoid. A transaction that reads a compacted revision fails on one member and is applied on the
   * others (etcd issue 18667). A key that one transaction deleted and put is lost if exactly that revision is compacted
   * (22376).
   */
  readonly operations: readonly OperationClass[];
  /**
   * Kinds of fault to avoid. A member that `grow` removes panics on a status request (etcd issue 21966), and a database
   * without checksums serves the data that `corrupt` damaged. Default: none.
   */
  readonly faults?: readonly string[];
  /**
   * Whether leases may be shorter than faults, although a leader that is paused for longer than their TTL revokes them
   * (etcd issue 15247). Default: false.
   */
  readonly shortLeases?: boolean;
  /**
   * The builds under test. Faults that they do not support are left out. If absent, all faults are supported, and
   * members are started with their defaults.
   */
  readonly builds?: ClusterBuilds;
  /** The build to which some plans upgrade. Default: none. */
  readonly other?: OtherBuild | undefined;
}

/** The kinds whose settings random plans generate from their schemas. */
export interface RandomKinds {
  readonly faults: Registry["faults"];
  readonly workloads: Registry["workloads"];
  /** One line for each kind that cannot be used, with the reason. */
  readonly notes: readonly string[];
}

/** The workloads for which `generatePlan` has settings of its own. */
const TUNED_WORKLOADS = ["kubernetes", "leases", "compactions", "locks", "campaigns", "api"];
/** The workloads that most targets cannot run, or that test the client library instead of the store. */
const SKIPPED_WORKLOADS = ["v2", "recipes"];

/** Selects the kinds for random plans. Failpoints and faults that need other builds are left to `withServerSetup`. */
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
    faults: faults.filter((kind) => kind.programs === undefined && kind !== FAILPOINT).filter(canGenerate("fault")),
    workloads: workloads
      .filter(({ name }) => ![...TUNED_WORKLOADS, ...SKIPPED_WORKLOADS].includes(name))
      .filter(canGenerate("workload")),
    notes,
  };
}

/** The maximum number of attempts to generate a valid plan for one seed. */
const ATTEMPTS_MAX = 50;

/**
 * The plan of this seed. A plugin may reject a plan that its schema allows; the plan is then generated again. Throws
 * the last error if no attempt is valid.
 */
export function randomPlan(seed: number, name: string, known: Avoided, kinds: RandomKinds, registry: Registry): Plan {
  const prng = new Prng(seed);
  for (let attempt = 1; ; attempt++) {
    try {
      const plan = generatePlan(prng, name, known, kinds);
      const { builds, other } = known;
      const whole =
        builds === undefined ? plan : withServerSetup(plan, namedPrng(seed, "server"), builds.initial, other);
      return parsePlan(stringify(whole), name, () => seed, registry);
    } catch (error) {
      if (registry.pluginFiles.length === 0 || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

/**
 * The lease TTL exceeds every fault, because a leader that is paused for longer revokes live leases (etcd issue 15247).
 */
const LEASE_SECONDS = 6;
/** etcd's minimum TTL, which most faults exceed. */
const SHORT_LEASE_SECONDS = 2;

/**
 * Generates a plan of a few seconds in plan-file syntax, with few keys and many clients for contention. It has one,
 * three or five members, and any mix of operations, workloads, watchers and faults. It names no checks, so every
 * applicable check runs.
 */
export function generatePlan(prng: Prng, name: string, known: Avoided, kinds: RandomKinds): GeneratedPlan {
  const withPercent = (percent: number): boolean => prng.below(100) < percent;
  const members = prng.pick([1, 1, 3, 3, 3, 5]);
  const watchersPerMember = prng.below(3);
  const kubernetes = withPercent(35);
  // The `rewrite` operation would delete the key through which the simulated API servers coordinate compaction.
  const avoided: Avoided = kubernetes ? { ...known, operations: [...known.operations, "rewrite"] } : known;
  const leases = withPercent(25);
  const progress = !avoided.progress && watchersPerMember > 0 && withPercent(50);
  const starts = !avoided.starts && watchersPerMember > 0 && withPercent(40);
  const compactions = !avoided.starts && withPercent(25);
  const faults = withPercent(60) ? randomFaults(prng, kinds.faults, members, avoided) : [];
  const phases = [
    ...(withPercent(50) ? [rush(prng, "rush", avoided)] : []),
    steady(prng, members, 1000 + (faults.length > 0 ? FAULT_MS.latestStart + FAULT_MS.max : 0), avoided),
    ...(withPercent(30) ? [rush(prng, "late rush", avoided)] : []),
  ];
  const plan = {
    name,
    members,
    keys: {
      prefix: `${name}/`,
      // The API servers reserve the last key for coordinating compaction.
      count: (kubernetes ? 2 : 1) + prng.below(prng.pick([3, 30, 300])),
      distribution: prng.pick(["uniform", "zipfian", "hot", "sequential"]),
      valueBytes: prng.pick<number | object>([16, 100, 4000, { 16: 3, 70000: 1 }]),
    },
    clients: {
      connectionsPerMember: 1 + prng.below(3),
      deadline: prng.pick(["200ms", "1s", "2s"]),
      watchersPerMember,
      ...(progress ? { progressEvery: prng.pick(["20ms", "250ms"]) } : {}),
      ...(starts ? randomWatchStarts(prng) : {}),
    },
    ...(kubernetes ? { kubernetes: randomApiServers(prng) } : {}),
    ...(leases ? { leases: randomLeases(prng, members, avoided) } : {}),
    ...(compactions ? { compactions: { every: prng.pick(["50ms", "500ms"]) } } : {}),
    phases,
    faults,
  };
  // Locks and users are chosen last, so that older seeds keep the rest of their plan. The `rewrite` operation would
  // delete the locks' keys.
  const locks = !avoided.locks && withPercent(15) && !hasOperation(phases, "rewrite");
  const users = withPercent(15) ? 1 + prng.below(3) : 0;
  // A short deadline and mixed value sizes are meant to provoke timeouts, so any error rate is allowed. Members must
  // still recover afterwards.
  const mayOverload = plan.clients.deadline === "200ms" || typeof plan.keys.valueBytes === "object";
  const whole = {
    ...plan,
    clients: { ...plan.clients, users },
    ...(mayOverload ? { thresholds: ["request.run.errors <= 100%"] } : {}),
    ...(locks ? { locks: randomLocks(prng) } : {}),
    ...Object.fromEntries(
      kinds.workloads.flatMap((kind) => (withPercent(50) ? [[kind.name, randomSettings(prng, kind)]] : [])),
    ),
    ...(withPercent(25) && !hasOperation(phases, "rewrite") ? { campaigns: randomLocks(prng) } : {}),
  };
  // Most plans have a `rewrite`, which would delete the keys of `api`, so it gives way.
  return withPercent(50) ? { ...whole, api: randomApi(prng, avoided), phases: phases.map(withoutRewrite) } : whole;
}

function withoutRewrite(phase: WrittenPhase): WrittenPhase {
  const { rewrite, ...mix } = phase.mix;
  return rewrite === undefined ? phase : { ...phase, mix: { ...mix, put: (mix.put ?? 0) + rewrite } };
}

/** Each kind of step other than `put` is missing from a quarter of the mixes, so that rare combinations get a turn. */
function randomApi(prng: Prng, { progress, starts }: Avoided): object {
  const weights = STEP_KINDS.map(
    (kind) => [kind, DEFAULT_MIX[kind] * prng.pick([kind === "put" ? 1 : 0, 1, 1, 4])] as const,
  );
  const isAvoided = (kind: StepKind): boolean =>
    (kind === "watch-progress" && progress) || (kind === "watch-past" && starts);
  return {
    clients: prng.pick([2, 6, 20]),
    ratePerSecond: prng.pick([100, 300, 600]),
    keys: prng.pick([1, 3, 12, 40]),
    mix: Object.fromEntries(weights.filter(([kind, weight]) => weight > 0 && !isAvoided(kind))),
    leaseTtl: `${LEASE_SECONDS}s`,
    watchAll: prng.below(5) > 0,
  };
}

function randomWatchStarts(prng: Prng): object {
  const watchedKeys = prng.pick([{}, { watchedKeys: 1 }, { watchedKeys: 5 }]);
  return { watchFrom: prng.pick(["next", "oldest", 100]), rewatchEvery: prng.pick(["200ms", "1s"]), ...watchedKeys };
}

/** A short closed-loop phase, in which the clients send as fast as they can. */
function rush(prng: Prng, name: string, avoided: Avoided): WrittenPhase {
  return { name, closed: { concurrency: prng.pick([1, 5, 50]) }, duration: "500ms", mix: randomMix(prng, avoided) };
}

/** The open-loop phase in which faults are injected. */
function steady(prng: Prng, members: number, ms: number, avoided: Avoided): WrittenPhase {
  const change = prng.pick<object>([{}, {}, { to: 600 }, { to: 100, steps: 3 }]);
  const open = { ratePerSecond: prng.pick([50, 300, 800]), ...change };
  const via = prng.pick(members === 1 ? ["any", "leader"] : ["any", "any", "leader", "follower"]);
  return { name: FAULT_PHASE, open, via, duration: `${ms}ms`, mix: randomMix(prng, avoided) };
}

function randomMix(prng: Prng, { operations }: Avoided): Mix {
  const mix: Mix = {};
  const classes = OPERATION_CLASSES.filter((one) => !operations.includes(one));
  for (const one of classes) if (prng.below(2) === 0) mix[one] = 1 + prng.below(9);
  return Object.keys(mix).length > 0 ? mix : { [prng.pick(classes)]: 1 };
}

function randomApiServers(prng: Prng): object {
  const intervals = ["50ms", "200ms", "1s"];
  const [listEvery, compactEvery] = [prng.pick(intervals), prng.pick(intervals)];
  const [pageKeys, keysPerLease] = [prng.pick([1, 7, 500]), prng.pick([1, 50])];
  return { apiServers: 1 + prng.below(3), pageKeys, listEvery, compactEvery, keysPerLease };
}

function randomLeases(prng: Prng, members: number, { shortLeases = false }: Avoided): object {
  const ttl = `${shortLeases ? SHORT_LEASE_SECONDS : LEASE_SECONDS}s`;
  const keepAliveEvery = prng.pick(["50ms", "300ms"]);
  const via = prng.pick(members === 1 ? ["any", "every"] : ["any", "followers", "every"]);
  const replaced = prng.below(3) === 0 ? { replaceEvery: "500ms" } : {};
  return { count: 1 + prng.below(30), ttl, keepAliveEvery, via, ...replaced };
}

function randomLocks(prng: Prng): object {
  const [clients, names] = [1 + prng.below(30), 1 + prng.below(3)];
  return { clients, names, ttl: `${LEASE_SECONDS}s`, hold: prng.pick(["10ms", "200ms"]) };
}

/** One or two faults, which may overlap. */
export function randomFaults(
  prng: Prng,
  kinds: readonly FaultKind[],
  members: number,
  { builds, faults = [] }: Avoided,
): GeneratedFault[] {
  const chosen = Array.from({ length: 1 + prng.below(2) }, () => {
    const kind = prng.pick(kinds);
    const written = randomSettings(prng, kind);
    if (members < (kind.minMembers?.(kind.settings.parse(written)) ?? 1)) return [];
    const [at, duration] = [prng.below(FAULT_MS.latestStart), prng.below(FAULT_MS.max - FAULT_MS.min)];
    const times = { at: `${at}ms`, duration: `${FAULT_MS.min + duration}ms` };
    // Filter only after the random choices, so that the rest of the plan is the same for every target and host.
    if (faults.includes(kind.name)) return [];
    if (builds !== undefined && (kind.refuse?.(kind.settings.parse(written), builds) ?? null) !== null) return [];
    return [{ [kind.name]: written, phase: FAULT_PHASE, ...times }];
  }).flat();
  // A corrupted member may stay down for good, which a second fault could not distinguish from a stuck cluster.
  const corruption = chosen.find((fault) => CORRUPT.name in fault);
  return corruption === undefined ? chosen : [corruption];
}

function hasOperation(phases: readonly WrittenPhase[], ...classes: readonly OperationClass[]): boolean {
  return phases.some(({ mix }) => classes.some((one) => (mix[one] ?? 0) > 0));
}
