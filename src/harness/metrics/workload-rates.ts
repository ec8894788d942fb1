/** Tells from a plan alone which lists, lease requests and handovers its workloads send, and about how many. */
import { sum } from "../../base/sum.ts";
import type { Phase, Plan } from "../model/plan.ts";
import type { WorkloadSubject } from "../model/timings.ts";

type Rates = Partial<Record<WorkloadSubject, number>>;

interface KubernetesSettings {
  readonly apiServers: number;
  readonly pageKeys: number;
  readonly listEveryMs?: number;
  readonly keysPerLease: number;
}

interface LeaseSettings {
  readonly count: number;
  readonly keepAliveEveryMs: number;
  readonly via: string;
  readonly replaceEveryMs?: number;
  readonly abandon?: boolean | number;
  readonly abandonedTtlSeconds?: number;
}

interface LockSettings {
  readonly clients: number;
  readonly names: number;
  readonly ttlSeconds: number;
  readonly holdMs: number;
}

/** What is read of a plan. Stored plans are evaluated without a registry, so the kinds cannot be asked. */
interface PlannedWorkloads {
  readonly members?: number;
  readonly kubernetes?: KubernetesSettings | null;
  readonly leases?: LeaseSettings | null;
  readonly locks?: LockSettings | null;
  readonly campaigns?: LockSettings | null;
  readonly api?: { readonly leaseTtlMs: number; readonly mix?: { readonly lease?: number } } | null;
}

const KEEPALIVES_PER_TTL = { locks: 3, api: 6 } as const;

/** The number per second in a phase, if the store responds at once. Relists have no rate, and are left out. */
export function workloadRate(subject: WorkloadSubject, plan: object, phase: Phase): number {
  const { members = 1, kubernetes, leases, locks, campaigns, api } = plan as PlannedWorkloads;
  const all: readonly Rates[] = [
    kubernetes ? kubernetesRates(kubernetes, phase) : {},
    leases ? leaseRates(leases, members) : {},
    locks ? lockRates(locks) : {},
    campaigns ? lockRates(campaigns) : {},
    api?.mix?.lease ? { keepalive: (KEEPALIVES_PER_TTL.api * 1000) / api.leaseTtlMs } : {},
  ];
  // Keepalives without a pause have no finite rate, and are left out.
  return sum(all.map((rates) => rates[subject] ?? 0).filter(Number.isFinite));
}

/** Each API server lists once in a relist storm. */
export function listsPerStorm(plan: object): number {
  return (plan as PlannedWorkloads).kubernetes?.apiServers ?? 0;
}

/** The pages of a list if all keys exist. */
export function pagesPerList(plan: Pick<Plan, "keys">): number {
  const { count } = plan.keys;
  return Math.ceil(count / ((plan as PlannedWorkloads).kubernetes?.pageKeys ?? count));
}

function kubernetesRates({ apiServers, listEveryMs, keysPerLease }: KubernetesSettings, { loop, mix }: Phase): Rates {
  const lists = listEveryMs === undefined ? 0 : (apiServers * 1000) / listEveryMs;
  const requests = loop.kind === "closed" ? Infinity : Math.max(loop.ratePerSecond, loop.to ?? 0);
  const updates = mix.update ? (requests * mix.update) / sum(Object.values(mix)) : 0;
  const leaseChecks = 1000 / (listEveryMs ?? 1000);
  return { list: lists, "list-unpaged": lists, grant: Math.min(leaseChecks, updates / keysPerLease) };
}

function leaseRates(settings: LeaseSettings, members: number): Rates {
  const { count, keepAliveEveryMs, via, replaceEveryMs = Infinity, abandon = true } = settings;
  const replacements = (count * 1000) / replaceEveryMs;
  const renewals = (count * (via === "every" ? members : 1) * 1000) / keepAliveEveryMs;
  // An abandoned lease lives for its TTL or more, and a revoked one gets a last keepalive.
  const abandoned = Number(abandon) / (settings.abandonedTtlSeconds ?? 1);
  return { grant: replacements + abandoned, keepalive: renewals + replacements, revoke: replacements };
}

function lockRates({ clients, names, ttlSeconds, holdMs }: LockSettings): Rates {
  const turns = (Math.min(clients, names) * 1000) / holdMs;
  const keepEveryMs = (ttlSeconds * 1000) / KEEPALIVES_PER_TTL.locks;
  // Each attempt has its own lease, which needs keepalives only in a long attempt. A hold takes up to 2 * `holdMs`.
  const attemptMaxMs = Math.ceil(clients / names) * 2 * holdMs;
  return {
    grant: turns,
    keepalive: attemptMaxMs > keepEveryMs ? (clients * 1000) / keepEveryMs : 0,
    handover: clients > 1 ? turns : 0,
  };
}
