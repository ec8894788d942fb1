/** What the read-modes benchmark takes from a user's plan, and what it uses without one. */
import { preloadMs } from "../../model/data-set.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../../model/operations.ts";
import { isIdle, type KeySpace, type Phase, type Plan, type ProxyChoice, type Runtime } from "../../model/plan.ts";
import type { Topology } from "../../model/topology.ts";
import { effectiveSettings } from "../../plan/effective-settings.ts";
import { planText } from "../../plan/plan.ts";
import { resolvedKeys } from "../../plan/preload.ts";
import { readPlanText } from "../../plan/text.ts";
import type { Registry } from "../../registry.ts";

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
  /** The share of puts among them. The two read modes share the rest equally. */
  readonly writePercent: number;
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
  writePercent: 16,
  deadlineMs: 2000,
  electionTimeoutMs: 1000,
  preloadMs: preloadMs(KEYS),
};

export function defaultWorkloadIn(runtime: Runtime | undefined, proxy?: ProxyChoice): Workload {
  return { ...DEFAULT_WORKLOAD, settings: { ...DEFAULT_WORKLOAD.settings, runtime, proxy } };
}

/** Without writes no data ages, and without reads there is nothing to compare. */
const WRITE_PERCENT = { min: 5, max: 80 } as const;
const CLUSTER_KEYS = [
  "runtime",
  "proxy",
  "resources",
  "flags",
  "env",
  "peerTls",
  "clientTls",
  "logLevel",
  "failOnLog",
  "topology",
];

/** The plan's cluster, keys and connections, with the rate and the writes of its longest measured open-loop phase. */
export function workloadOf(plan: Plan, registry: Registry): Workload {
  const written = readPlanText(planText(plan, registry), plan.name).value as WrittenPlan;
  const { connectionsPerMember, deadlineMs, users, tokens, workers } = plan.clients;
  const [load] = plan.phases.toSorted((a, b) => b.durationMs - a.durationMs).flatMap(loadOf);
  const keys = resolvedKeys({ ...plan.keys, preload: plan.keys.preload ?? "auto" }, plan);
  return {
    ...DEFAULT_WORKLOAD,
    ...load,
    isPlanRate: load !== undefined,
    settings: {
      ...Object.fromEntries(CLUSTER_KEYS.map((key) => [key, written[key]])),
      keys,
      clients: { connectionsPerMember, deadline: `${deadlineMs}ms`, users, tokens, workers },
    },
    topology: plan.topology,
    deadlineMs,
    electionTimeoutMs: effectiveSettings(plan).electionTimeoutMs,
    preloadMs: preloadMs(keys),
  };
}

/** The same workload with fewer keys, if creating all of them would take more than `maxMs`. */
export function withPreloadWithin(workload: Workload, maxMs: number): Workload {
  if (workload.preloadMs <= maxMs) return workload;
  const all = workload.settings["keys"] as KeySpace;
  // The benchmark reads no ranges, and their length may exceed the smaller count.
  const keys = { ...all, perRange: undefined, count: Math.ceil((all.count * maxMs) / workload.preloadMs) };
  return { ...workload, settings: { ...workload.settings, keys }, preloadMs: preloadMs(keys) };
}

function loadOf({ loop, mix, measured }: Phase): Pick<Workload, "ratePerSecond" | "writePercent">[] {
  if (!measured || loop.kind !== "open" || isIdle({ mix })) return [];
  const weightOf = (classes: typeof OPERATION_CLASSES): number =>
    classes.reduce((sum, name) => sum + (mix[name] ?? 0), 0);
  const writes = OPERATION_CLASSES.filter((name) => OPERATIONS[name].request !== "get");
  const percent = Math.round((100 * weightOf(writes)) / weightOf(OPERATION_CLASSES));
  return [
    {
      ratePerSecond: Math.ceil((loop.ratePerSecond + (loop.to ?? loop.ratePerSecond)) / 2),
      writePercent: Math.min(WRITE_PERCENT.max, Math.max(WRITE_PERCENT.min, percent)),
    },
  ];
}
