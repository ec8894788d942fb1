/** The kinds of entry that `faultline run` executes, except for the bug plans. */
import { preloadMs } from "../../model/data-set.ts";
import { EXIT } from "../../model/exit.ts";
import { loadDurationMs, ownListDeadlineMsOf } from "../../model/plan.ts";
import { comparesPrevious, type EntrySpec, type PlainSpec, type PlanSpec, plansOf } from "../entry.ts";
import { knownCheckErrors } from "../file/known-errors.ts";
import { withKnownOfRun } from "../result/known.ts";
import { isOnStability } from "../result/stability.ts";
import { labelArguments, planArguments } from "./arguments.ts";
import type { EntryKind } from "./kind.ts";
import { readRun, readUpgrade } from "./run-report.ts";

/** The estimated time for launching, healing, final reads, checks and the report. */
const OVERHEAD_MS = 15_000;

type Shared = Omit<EntryKind, "part" | "label" | "specOf" | "forBuilds">;

/** One run of a plan on a target. */
export const PLAN_RUN: Shared = {
  isSelfCheck: false,
  takesThresholds: true,
  isRetried: true,
  previousUse: () => "never",
  purpose: () => "run",
  injectedFaults: (_, { plan }) => plan.faults,
  launchedPlan: ({ plan }) => plan,
  knownErrors(entry, known, path) {
    const checks = plansOf(entry).flatMap((plan) => plan.checks);
    return knownCheckErrors(known, checks, entry.registry, path);
  },
  // A run waits for its first list before the measured phases, and for those in flight after them.
  expectedMs: ({ plan }) =>
    OVERHEAD_MS + preloadMs(plan.keys) + loadDurationMs(plan) + (ownListDeadlineMsOf(plan) ?? 0),
  shortestMs: ({ plan }) => loadDurationMs(plan),
  isTimed(entry) {
    const { plan, thresholds, metrics } = entry;
    if (comparesPrevious(entry) || metrics.length > 0) return true;
    return ![...thresholds, ...(plan.thresholds ?? [])].every(isOnStability);
  },
  arguments: (spec, run) => [...commandOf(spec, run.target), ...planArguments(spec, run, labelArguments(run))],
  read: readRun,
  withKnown: withKnownOfRun,
  keepsFolder: () => true,
};

const SELF_CHECK: Shared = {
  ...PLAN_RUN,
  isSelfCheck: true,
  takesThresholds: false,
  isTimed: () => false,
  arguments: (spec, run) => [...commandOf(spec, run.target), ...planArguments(spec, run)],
  keepsFolder: () => false,
};

/** A run of the reference build before or after the others, which shows whether the host's speed has changed. */
export function referenceKind<Kind extends "before" | "after">(kind: Kind): EntryKind<ReferenceSpec<Kind>> {
  return {
    ...SELF_CHECK,
    part: kind,
    label: "self-check",
    // A reference run measures the host, so a stall is a valid result.
    isRetried: false,
    specOf: (common) => ({ ...common, kind }) as ReferenceSpec<Kind>,
  };
}

type ReferenceSpec<Kind> = Extract<EntrySpec, { readonly kind: Kind }>;

/** A server with a deliberate bug, which the checks must detect. */
export const MUST_FAIL: EntryKind<PlainSpec<"mustFail">> = {
  ...SELF_CHECK,
  part: "mustFail",
  label: "self-check",
  specOf: (common) => ({ ...common, kind: "mustFail" }),
};

/** A rolling upgrade from the previous build to the target. */
export const UPGRADES: EntryKind<PlainSpec<"upgrades">> = {
  ...PLAN_RUN,
  part: "upgrades",
  label: "upgrade",
  startsOnPrevious: true,
  specOf: (common) => ({ ...common, kind: "upgrades" }),
  previousUse: () => "always",
  arguments: (spec, run) => [
    ...commandOf(spec, run.against ?? ""),
    ...["--upgrade-to", run.target],
    ...planArguments(spec, run, labelArguments(run)),
  ],
  read: readUpgrade,
};

/** A measured run, whose metrics are compared with the history. */
export const PLANS: EntryKind<PlanSpec> = {
  ...PLAN_RUN,
  part: "plans",
  label: "plan",
  specOf: (common, { comparePrevious, skipIfUnsupported, optionalSettings }) => ({
    ...common,
    kind: "plans",
    ...(comparePrevious === true && { comparesPrevious: true }),
    ...(skipIfUnsupported === true && { skipsIfUnsupported: true }),
    ...(optionalSettings !== undefined && { optionalSettings }),
  }),
  previousUse: (spec) => (spec.comparesPrevious ? "always" : "never"),
};

/** Runs with new seeds that look for consistency violations until the budget is spent. */
export const SEARCH: EntryKind<PlainSpec<"search">> = {
  ...PLAN_RUN,
  part: "search",
  label: "search, repeated",
  specOf: (common) => ({ ...common, kind: "search" }),
  keepsFolder: ({ exitCode }) => exitCode !== EXIT.pass,
};

function commandOf({ argument }: EntrySpec, target: string): readonly string[] {
  return ["run", argument, "--target", target];
}
