/** The search space from which a hunt generates its plans: the target, the user's plan, and the kinds to draw from. */
import { parse } from "yaml";
import { Prng } from "../../../../base/prng.ts";
import type { ClusterBuilds } from "../../../cluster/cluster.ts";
import { etcdBuildsOf } from "../../../diagnosis/match.ts";
import { randomSettings } from "../../../faults/random-settings.ts";
import type { Plan, ProxyChoice, Runtime, Target } from "../../../model/plan.ts";
import { parsePlan, planText } from "../../../plan/plan.ts";
import type { SeenTraffic } from "../../../plan/ranges.ts";
import { formatTarget } from "../../../plan/target.ts";
import type { KnownIssue } from "../../../policy/known-issues.ts";
import type { Registry } from "../../../registry.ts";
import type { ServerBuild } from "../../../targets/target.ts";

/** A plan, or a part of one, in plan-file syntax. */
export type PlanFragment = Readonly<Record<string, unknown>>;

export interface SearchSpaceOptions {
  readonly registry: Registry;
  readonly target: Target;
  readonly builds: ClusterBuilds;
  /** The plan whose cluster, workloads and applications all plans keep. Default: none. */
  readonly base?: Plan | undefined;
  /** Where the members run if there is no `base`, which has its own runtime. Default: as processes. */
  readonly runtime?: Runtime | undefined;
  /** The proxy, if there is no `base`. Default: auto. */
  readonly proxy?: ProxyChoice | undefined;
  /** The traffic of its applications, by name. Default: unknown. */
  readonly traffic?: ReadonlyMap<string, SeenTraffic> | undefined;
  /** How many plans the hunt has drawn before this one. Default: many. */
  readonly planIndex?: number | undefined;
  /** A second build, and how the user wrote it. Some plans upgrade to it. Default: none. */
  readonly other?: { readonly target: string; readonly build: ServerBuild } | undefined;
  /** Whether plans use the triggers of the builds' known bugs as often as any other feature. Default: false. */
  readonly includeKnownBugs?: boolean | undefined;
  /** Whether some partitions drop packets. Default: false. */
  readonly drawsBlackholes?: boolean | undefined;
}

export interface SearchSpace extends SearchSpaceOptions, Pick<Registry, "faults" | "workloads"> {
  /** `base`, or else an empty plan on the target. */
  readonly template: Plan;
  /** The settings of `base` that override the drawn ones. */
  readonly overrides: PlanFragment;
  /** The triggers of known bugs that every plan leaves out, and those that most plans do. */
  readonly avoided: readonly KnownIssue[];
  readonly rare: readonly KnownIssue[];
  /** One line for each kind or feature that is not used, with the reason. */
  readonly notes: readonly string[];
}

/** The phase in which faults are injected. */
export const FAULT_PHASE = "steady";
/** The range of its duration, and how far a base plan lengthens it. */
export const PHASE_MS = { low: 6000, high: 9000, max: 60_000 } as const;
/** A later phase, almost without load. A restart in it meets the state that maintenance and the last write left. */
export const QUIET_PHASE = "quiet";

/** A plan that every target can run. */
export const EMPTY_PLAN =
  "{ name: hunt, phases: [{ name: p, open: { ratePerSecond: 1 }, duration: 1s, mix: { update: 1 } }] }";
/** The keys of a base plan that describe its own run. */
const REDRAWN = ["name", "description", "seed", "target", "plugins", "phases", "faults", "checks", "thresholds"];

export function emptyPlan(
  target: Target,
  { runtime = "process", proxy = "auto" }: Pick<SearchSpaceOptions, "runtime" | "proxy">,
  registry: Registry,
): Plan {
  const retarget = (): string => formatTarget(target, registry.targets);
  return { ...parsePlan(EMPTY_PLAN, "hunt", () => 0, registry, { retarget }), runtime, proxy };
}

export function searchSpaceOf(options: SearchSpaceOptions): SearchSpace {
  const { registry, target, builds, base, runtime, proxy, other, includeKnownBugs = false } = options;
  const notes: string[] = [];
  const isUsable = (what: string) => (kind: SearchSpace["faults" | "workloads"][number]) => {
    if (kind.ranges?.weight === 0) return false;
    try {
      if (kind.ranges?.settings === undefined) randomSettings(new Prng(0), kind);
      return true;
    } catch {
      notes.push(`the ${what} ${kind.name} is left out: cannot generate its settings; give it \`ranges\``);
      return false;
    }
  };
  const placement = { ...(runtime !== undefined && { runtime }), ...(proxy !== undefined && { proxy }) };
  const written = base === undefined ? placement : { ...parse(planText(base, registry)), members: base.members };
  const onApps = registry.faults.flatMap((kind) =>
    base?.apps && kind.appRanges ? { ...kind, ranges: kind.appRanges } : [],
  );
  const all = other === undefined ? [builds.initial] : [builds.initial, other.build];
  const known = [...new Set(all.flatMap(({ knownIssues }) => knownIssues))];
  // Serving corrupted data is a limitation of the design, which no fix is expected for.
  const isBug = (issue: KnownIssue): boolean => issue !== "no-checksums";
  // Bugs are waived only on releases of Go etcd. On a checkout, those that it inherits would fail most hunts.
  const canWaive = etcdBuildsOf(all).filter(({ isRelease }) => isRelease).length === all.length;
  // An application proves nothing on a store that has failed.
  const drawsBugs = includeKnownBugs || (canWaive && base?.apps === undefined);
  if (!drawsBugs && known.some(isBug))
    notes.push("the triggers of this version's known bugs are left out; --include-known-bugs uses them");
  return {
    ...options,
    template: base ?? emptyPlan(target, options, registry),
    overrides: Object.fromEntries(Object.entries(written).filter(([key]) => !REDRAWN.includes(key))),
    avoided: known.filter((issue) => !(drawsBugs && isBug(issue))),
    rare: includeKnownBugs ? [] : known.filter((issue) => drawsBugs && isBug(issue)),
    faults: [...registry.faults.filter((kind) => kind.programs === undefined).filter(isUsable("fault")), ...onApps],
    workloads: registry.workloads.filter(isUsable("workload")),
    notes,
  };
}
