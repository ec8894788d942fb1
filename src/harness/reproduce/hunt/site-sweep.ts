/**
 * Sweeps the lock sites of an instrumented build: each fault that acts at one site is steered to those that it has not
 * tried yet. A site becomes known when any fault acts at it, as short sleeps do at hundreds in each run.
 */
import { SITES_MAX } from "../../../base/control-file.ts";
import type { Prng } from "../../../base/prng.ts";
import { shuffled } from "../../faults/members/choose.ts";
import type { RunEvent } from "../../model/events.ts";
import type { Plan } from "../../model/plan.ts";
import type { Registry } from "../../registry.ts";

/** The most sites that one injection waits for. The plan's load reaches only some of them. */
const PREFERRED_MAX = 100;

/** By lock site: the kinds of fault that have acted at it. The site that was seen last comes last. */
export type SiteRecord = Readonly<Record<string, readonly string[]>>;

/** How far one kind of fault has come. */
export interface SweepProgress {
  readonly kind: string;
  readonly tried: number;
  readonly untried: readonly string[];
}

/** The sites at which the faults of one run acted. */
export function sitesOfRun({ faults }: Pick<Plan, "faults">, events: readonly RunEvent[]): SiteRecord {
  let sites: SiteRecord = {};
  for (const event of events) {
    if (event.kind !== "lock-sites") continue;
    const kinds = faults.filter(({ name }) => name === event.fault).map(({ fault }) => fault.kind);
    sites = mergeSites(sites, Object.fromEntries(event.sites.map((site) => [site, kinds])));
  }
  return sites;
}

/** A site's name has a line number, so each new build brings new sites. Those not seen for longest are forgotten. */
export function mergeSites(earlier: SiteRecord, later: SiteRecord): SiteRecord {
  const merged = new Map(Object.entries(earlier));
  for (const [site, kinds] of Object.entries(later)) {
    const all = new Set([...(merged.get(site) ?? []), ...kinds]);
    merged.delete(site);
    merged.set(site, [...all]);
  }
  return Object.fromEntries([...merged].slice(-SITES_MAX));
}

/** One entry for each kind that sweeps. Empty while no site is known. */
export function sweepProgress(sites: SiteRecord, kinds: Registry["faults"]): readonly SweepProgress[] {
  const names = Object.keys(sites).sort();
  return kinds.flatMap(({ name: kind, ranges }) => {
    if (ranges?.sweep === undefined || names.length === 0) return [];
    const untried = names.filter((site) => !sites[site]?.includes(kind));
    return { kind, tried: names.length - untried.length, untried };
  });
}

/** The plan's faults, with the untried sites shared out among the injections of each kind. Null if none got any. */
export function sweptFaults(
  { faults }: Pick<Plan, "faults">,
  sites: SiteRecord,
  kinds: Registry["faults"],
  prng: Prng,
): Plan["faults"] | null {
  const orders = new Map(sweepProgress(sites, kinds).map(({ kind, untried }) => [kind, shuffled(untried, prng)]));
  const swept = faults.map((planned) => {
    const { kind } = planned.fault;
    const alike = faults.filter(({ fault }) => fault.kind === kind);
    const share = (orders.get(kind) ?? []).filter((_, i) => alike[i % alike.length] === planned);
    if (share.length === 0) return planned;
    const added = kinds.find(({ name }) => name === kind)?.ranges?.sweep?.(share.slice(0, PREFERRED_MAX));
    return { ...planned, fault: { ...planned.fault, ...added } };
  });
  return swept.some((planned, i) => planned !== faults[i]) ? swept : null;
}
