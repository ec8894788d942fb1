/**
 * A suite's entries. An `EntrySpec` is what the file asks for, a `ListedEntry` adds the plans that were loaded for its
 * targets, and an `Entry` is the record of one of those targets. kinds/ has what each kind does.
 */
import { parseDurationMs } from "../../base/duration.ts";
import type { PlanChange } from "../model/fit.ts";
import type { Plan } from "../model/plan.ts";
import type { PlanFingerprint } from "../model/suite-run.ts";
import type { Registry } from "../registry.ts";

/** The parts of a suite run, in execution order. They are stored in journals and histories, and enter the seeds. */
export const PARTS = [
  "before",
  "mustFail",
  "simulation",
  "conformance",
  "upgrades",
  "plans",
  "compare",
  "hunts",
  "search",
  "after",
] as const;
export type Part = (typeof PARTS)[number];

/** What entries of all kinds have. */
export interface CommonSpec {
  /** The kind's name, except that bug plans are a part of `search`. */
  readonly part: Part;
  /** Unique within the suite, except that a self-check may share it. */
  readonly name: string;
  /** The plan argument for `faultline run`: a file, or the name of a shipped plan. Empty if the entry has no plan. */
  readonly argument: string;
  readonly scale: ScaleFlags;
  /** Values of `--set`. */
  readonly set: readonly string[];
  /** The thresholds that the suite adds to the plan's own. */
  readonly thresholds: readonly string[];
  /** The names of the metrics that the history tracks. */
  readonly metrics: readonly string[];
  /** Those of `thresholds` and `metrics` that it has only from the whole suite, which another entry may decide. */
  readonly inherited?: readonly string[];
  /** Whether it runs only in the time that the other entries leave. If it runs, its result counts like any other. */
  readonly isOptional?: true;
  /** Whether it runs after the required entries even if the budget is spent, because `--against` has asked for it. */
  readonly mayOverrun?: true;
  /** Whether the suite's `core` names it. */
  readonly isCore?: true;
}

/** Options that are passed on as flags: `budget` to `compare` and `hunt`, the others to `faultline run`. */
interface ScaleFlags {
  readonly rate?: number;
  readonly duration?: string;
  readonly members?: number;
  readonly budget?: string;
}

/** An entry that has no settings of its own. */
export interface PlainSpec<Kind extends string> extends CommonSpec {
  readonly kind: Kind;
}

export interface SimulationSpec extends CommonSpec {
  readonly kind: "simulation";
  readonly simulation: SimulationSettings;
}

export interface SimulationSettings {
  readonly seeds: number;
  /** Whether each suite run draws its first seed, instead of beginning with seed 1. */
  readonly fresh: boolean;
}

export interface ConformanceSpec extends CommonSpec {
  readonly kind: "conformance";
  /** What the conformance test runs in addition to its rows over gRPC. Absent if the suite only says `true`. */
  readonly conformance?: ConformanceSettings;
}

export interface ConformanceSettings {
  readonly gateway: boolean;
  readonly differential: boolean;
  readonly drawnSeed?: boolean | undefined;
  /** The milliseconds of load for each guarantee. Default: that of the command. */
  readonly duration?: number | undefined;
}

export interface PlanSpec extends CommonSpec {
  readonly kind: "plans";
  /** Whether it fails if it is grossly worse than on the previous build. */
  readonly comparesPrevious?: true;
  /** Whether it is skipped on a build that cannot take one of its faults. */
  readonly skipsIfUnsupported?: true;
  /** The paths of the plan's settings that are left out if the entry would otherwise be skipped. */
  readonly optionalSettings?: readonly string[];
}

export interface ComparisonSpec extends CommonSpec {
  readonly kind: "compare";
  /** How much worse a build may be, in the syntax of `faultline compare --limit`. */
  readonly limits: readonly string[];
  /** Whether the delays that cover its phase apply. */
  readonly keepFaults?: true;
}

export interface HuntSpec extends CommonSpec {
  readonly kind: "hunts";
  /** Whether to use the features that trigger the target's known bugs. */
  readonly includeKnownBugs?: true;
}

export type EntrySpec =
  | PlainSpec<"before">
  | PlainSpec<"mustFail">
  | SimulationSpec
  | ConformanceSpec
  | PlainSpec<"upgrades">
  | PlanSpec
  | ComparisonSpec
  | HuntSpec
  | PlainSpec<"search">
  | PlainSpec<"bugs">
  | PlainSpec<"after">;

/** An entry's plan, adapted to what one target supports (fit/losses.ts). */
export interface TargetFit {
  /** The plan before anything was removed for the target. */
  readonly written: Plan;
  /** The plan that runs. If the entry is skipped, the plan as written. */
  readonly plan: Plan;
  /** The values of `--set` that lead to `plan`. */
  readonly set: readonly string[];
  readonly changes: readonly PlanChange[];
  /** Why the entry is skipped: the target supports nothing of what it tests. */
  readonly whyUnfit?: string;
  /** Set if the user has listed the entry, and has not agreed that it is skipped for `whyUnfit`. It cannot pass. */
  readonly isLost?: true;
  /** The `changes` that take away what the user asked to have judged, without consent. With any, it cannot pass. */
  readonly lostRequests?: readonly PlanChange[];
  readonly failoverDemand?: FailoverDemand | undefined;
  /** How much longer a run takes because its plan was lengthened for a declared recovery time. Default: 0. */
  readonly stretchMs?: number;
}

/** A target file's guarantee to survive the loss of a process, which the entry must test (fit/failover.ts). */
export interface FailoverDemand {
  readonly recoveryMs: number;
  /**
   * Whether the liveness check's floor (`isFloorChecked`) counts as a tested failover. No stricter rule applies while a
   * target file's command isolates the leader.
   */
  readonly acceptsFloor: boolean;
  /**
   * Set if the user's own timing has no fault that outlasts the recovery time. An untested failover then only warns.
   */
  readonly onlyWarns?: true;
}

export interface FitOnTarget extends TargetFit {
  /** The target, written as on the command line. */
  readonly target: string;
  /** What the plan measures on this target, which may decide the cluster's size. */
  readonly fingerprint: PlanFingerprint;
}

/** An entry with all of its targets, while the suite is validated. */
export type ListedEntry<Spec extends EntrySpec = EntrySpec> = Spec & {
  /** Empty if the suite leaves the entry out everywhere. `fits` is then for etcd-ts, and serves only validation. */
  readonly targets: readonly string[];
  readonly fits: readonly FitOnTarget[];
  /** The registry that its plans were parsed with. */
  readonly registry: Registry;
};

/** What a run needs to know of its entry. Unlike a registry, it can be sent to another process. */
export type PortableEntry<Spec extends EntrySpec = EntrySpec> = Spec &
  Pick<
    FitOnTarget,
    "target" | "plan" | "fingerprint" | "whyUnfit" | "isLost" | "lostRequests" | "failoverDemand" | "stretchMs"
  > & {
    /** What was removed or replaced for this target. Absent if the entry runs as it is written. */
    readonly changes?: readonly PlanChange[];
    /** Set if the entry may differ between its targets, which are then listed and hashed one by one. */
    readonly isFitted?: true;
    /** Whether it may not fit into a reduced budget, and so runs only if time remains (start/budget.ts). */
    readonly isBeyondBudget?: true;
  };

/** An entry on one of its targets. */
export type Entry<Spec extends EntrySpec = EntrySpec> = PortableEntry<Spec> & { readonly registry: Registry };

/** The records of one entry for the targets on which it runs in the same way. */
export type EntryGroup = readonly [Entry, ...Entry[]];

export function entryGroups(entries: readonly Entry[]): readonly EntryGroup[] {
  const groups = Map.groupBy(entries, (entry) => (entry.isFitted ? entry : `${entry.kind} ${entry.name}`));
  return [...groups.values()].flatMap(([first, ...others]) => (first === undefined ? [] : [[first, ...others]]));
}

/** The entry's plan on each target, as it was written and as it was fitted. The suite may refer to any of them. */
export function plansOf({ fits }: ListedEntry): readonly Plan[] {
  return [...new Set(fits.flatMap(({ written, plan }) => [written, plan]))];
}

/** Whether the suite cannot pass if the entry had no time to run. */
export function isRequired({ isOptional, isBeyondBudget }: PortableEntry): boolean {
  return !isOptional && !isBeyondBudget;
}

export function isBugPlan({ kind }: EntrySpec): boolean {
  return kind === "bugs";
}

export function comparesPrevious(spec: EntrySpec): boolean {
  return spec.kind === "plans" && spec.comparesPrevious === true;
}

export function skipsIfUnsupported(spec: EntrySpec): boolean {
  return spec.kind === "plans" && spec.skipsIfUnsupported === true;
}

/** The limits of a comparison. Other entries have none. */
export function limitsOf(spec: EntrySpec): readonly string[] {
  return spec.kind === "compare" ? spec.limits : [];
}

/** The budget of a comparison or a hunt. Null for any other entry. */
export function ownBudgetMs({ scale }: EntrySpec): number | null {
  return scale.budget === undefined ? null : parseDurationMs(scale.budget);
}
