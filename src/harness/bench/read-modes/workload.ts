/** What the read-modes benchmark takes from a user's plan, and what it uses without one. */
import { keysPerRange, preloadMs } from "../../model/data-set.ts";
import { isIdle, type KeySpace, type Phase, type Plan, type ProxyChoice, type Runtime } from "../../model/plan.ts";
import { type HasTraits, offers } from "../../model/store-traits.ts";
import { siteOf, type Topology } from "../../model/topology.ts";
import { effectiveSettings } from "../../plan/effective-settings.ts";
import { planText } from "../../plan/plan.ts";
import { resolvedKeys } from "../../plan/preload.ts";
import { WATCHERS_MAX } from "../../plan/schema.ts";
import { readPlanText } from "../../plan/text.ts";
import type { Registry } from "../../registry.ts";
import { type Mix, splitMix, withFloors } from "./mix.ts";

/** A plan, or a part of one, in plan-file syntax. */
export type WrittenPlan = Readonly<Record<string, unknown>>;

export interface Workload {
  /** The settings of the cluster, the keys and the clients. */
  readonly settings: WrittenPlan;
  readonly topology?: Topology | undefined;
  /** Requests per second at which latency, availability and age are measured. */
  readonly ratePerSecond: number;
  /** Whether the rate is that of the user's plan, which the benchmark must not change. */
  readonly isPlanRate: boolean;
  /** Default: a Poisson process. */
  readonly arrivals?: "even" | "poisson" | undefined;
  readonly mix: Mix;
  readonly keysPerList: number;
  /** The watchers that are only load. Each member also has one on which watches are measured. */
  readonly watchersPerMember: number;
  readonly deadlineMs: number;
  readonly electionTimeoutMs: number;
  /** The estimated time that each run takes to create its keys. */
  readonly preloadMs: number;
}

const KEYS = { prefix: "read-modes/", count: 512, valueBytes: 256, preload: true };

export const DEFAULT_WORKLOAD: Workload = {
  settings: {
    keys: KEYS,
    clients: { connectionsPerMember: 2, deadline: "2s" },
  },
  ratePerSecond: 1200,
  isPlanRate: false,
  mix: splitMix({ "get-linearizable": 84, put: 16 }),
  keysPerList: keysPerRange(KEYS),
  watchersPerMember: 0,
  deadlineMs: 2000,
  electionTimeoutMs: 1000,
  preloadMs: preloadMs(KEYS),
};

export function defaultWorkloadIn(runtime: Runtime | undefined, proxy?: ProxyChoice): Workload {
  return { ...DEFAULT_WORKLOAD, settings: { ...DEFAULT_WORKLOAD.settings, runtime, proxy } };
}

/** The settings that the benchmark's runs take from the plan as they are. */
const KEPT_KEYS = [
  "runtime",
  "proxy",
  "resources",
  "flags",
  "env",
  "peerTls",
  "clientTls",
  "logLevel",
  "failOnLog",
  "seed",
];

/** The plan's cluster, keys, clients and watchers, with the load of `loadPhaseOf`. */
export function workloadOf(plan: Plan, registry: Registry, targets: readonly HasTraits[] = [plan.target]): Workload {
  const written = readPlanText(planText(plan, registry), plan.name).value as WrittenPlan;
  const phase = loadPhaseOf(plan);
  const loop = phase?.loop.kind === "open" ? phase.loop : undefined;
  const keys = resolvedKeys({ ...plan.keys, preload: plan.keys.preload ?? "auto" }, plan);
  const { plainWatcher = false, watchersPerMember: planned } = plan.clients;
  const watchersPerMember = Math.min(Math.max(0, planned - Number(plainWatcher)), WATCHERS_MAX - 1);
  // A leader that an election chooses could not be isolated last, and would change the result from run to run.
  const canMoveLeader = targets.every((target) => offers(target, ["maintenance.move-leader"]));
  const leader = plan.topology?.leader ?? (plan.topology && canMoveLeader ? siteOf(plan.topology, "n1") : undefined);
  return {
    settings: {
      ...Object.fromEntries(KEPT_KEYS.map((key) => [key, written[key]])),
      topology: plan.topology && { ...(written["topology"] as WrittenPlan), leader },
      keys,
      clients: { ...(written["clients"] as WrittenPlan), watchersPerMember: watchersPerMember + 1, plainWatcher: true },
    },
    topology: plan.topology && { ...plan.topology, leader },
    ratePerSecond: loop === undefined ? DEFAULT_WORKLOAD.ratePerSecond : meanRateOf(loop),
    isPlanRate: loop !== undefined,
    arrivals: loop?.arrivals,
    mix: phase === undefined ? DEFAULT_WORKLOAD.mix : withFloors(splitMix(phase.mix)).mix,
    keysPerList: keysPerRange(keys),
    watchersPerMember,
    deadlineMs: plan.clients.deadlineMs,
    electionTimeoutMs: effectiveSettings(plan).electionTimeoutMs,
    preloadMs: preloadMs(keys),
  };
}

/** The longest phase that sends requests. A measured one goes first, and then an open loop, which has a rate. */
export function loadPhaseOf({ phases }: Plan): Phase | undefined {
  const rankOf = ({ measured, loop }: Phase): number => 2 * Number(measured) + Number(loop.kind === "open");
  const sending = phases.filter((phase) => !isIdle(phase));
  return sending.toSorted((a, b) => rankOf(b) - rankOf(a) || b.durationMs - a.durationMs)[0];
}

function meanRateOf({ ratePerSecond, to }: Extract<Phase["loop"], { kind: "open" }>): number {
  return to === undefined ? ratePerSecond : Math.ceil((ratePerSecond + to) / 2);
}

/** The same workload with fewer keys, if creating all of them would take more than `maxMs`. */
export function withPreloadWithin(workload: Workload, maxMs: number): Workload {
  if (workload.preloadMs <= maxMs) return workload;
  const all = workload.settings["keys"] as KeySpace;
  const count = Math.ceil((all.count * maxMs) / workload.preloadMs);
  const keys = { ...all, count, perRange: Math.min(count, workload.keysPerList) };
  return { ...workload, settings: { ...workload.settings, keys }, preloadMs: preloadMs(keys) };
}
