/** Reduces the user's plan to what two builds are compared on, and says what that leaves out. */
import { isDeepStrictEqual } from "node:util";
import { measureOf } from "../../metrics/measures.ts";
import { hasOpenLoopInterval, thresholdsForPart } from "../../metrics/open-loop.ts";
import { readThresholds } from "../../metrics/thresholds.ts";
import { phaseGroups } from "../../model/alternation.ts";
import { droppedWarning } from "../../model/fit.ts";
import { PRELOAD_PHASE } from "../../model/history.ts";
import { OPEN_LOOP, WHOLE_RUN } from "../../model/metric.ts";
import type { Evidence } from "../../model/outcome.ts";
import { coversPhase, type KeySpace, type Phase, type Plan, type PlannedFault } from "../../model/plan.ts";
import { checkErrors, defaultChecks } from "../../plan/checks.ts";
import { resolvedKeys } from "../../plan/preload.ts";
import type { Registry } from "../../registry.ts";
import { kindOf } from "../../run/launch/extra-targets.ts";
import { metricScopeOf } from "./load.ts";

export interface ComparedPlan {
  /** Has only `phase`. Each of its faults is a delay that covers that phase. */
  readonly plan: Plan;
  readonly phase: Phase;
  /** Warnings that name what differs from the user's plan, such as the faults and checks that do not run. */
  readonly dropped: readonly Evidence[];
}

/** The part of `whole` that runs with its phase `chosen`. It has no faults unless `keepsFaults`. */
export function comparedPlan(whole: Plan, chosen: Phase, registry: Registry, keepsFaults = false): ComparedPlan {
  const { apps = [], epochs: _epochs, stopEarly: _stopEarly, ...rest } = whole;
  const { slices: _slices, ...phase } = chosen;
  const delays = delaysCovering(chosen, whole, registry);
  const others = whole.faults.filter((fault) => !delays.includes(fault));
  const kept = keepsFaults ? delays : [];
  const faults = kept.map((fault) => ({ ...fault, phase: phase.name, durationMs: phase.durationMs }));
  const part: Plan = { ...rest, keys: preloadedKeys(whole, phase), phases: [phase], faults };
  const checks = checksOf(part, whole, registry);
  const droppedChecks = whole.checks.filter((name) => !checks.includes(name));
  const nameOf = ({ name }: { readonly name: string }): string => name;
  const covering = `delays that cover the phase "${phase.name}"`;
  const dropped = [
    ...droppedWarning("delays", keepsFaults ? [] : delays.map(nameOf), "--keep-faults keeps these faults"),
    ...droppedWarning("faults", others.map(nameOf), `only ${covering} can be kept`),
    ...droppedWarning("applications", apps.map(nameOf), "only faultline's own load is the same for both builds"),
    ...droppedWarning("checks", droppedChecks, `the load of the phase "${phase.name}" does not exercise them`),
  ];
  if (keepsFaults && whole.faults.length === 0)
    dropped.push({
      subject: "faults",
      kind: "warning",
      summary: "--keep-faults has no effect: the plan has no faults",
    });
  return { plan: { ...part, checks, thresholds: errorAllowances(part, whole, phase) }, phase, dropped };
}

/**
 * The delays that last for the whole phase. Any other fault would hit the two builds at different points of their work.
 */
function delaysCovering(phase: Phase, { phases, faults }: Plan, registry: Registry): readonly PlannedFault[] {
  // The faults of phases that alternate belong to the first of them.
  const owner = phaseGroups(phases).find((group) => group.includes(phase))?.[0] ?? phase;
  return faults.filter(
    (planned) =>
      planned.phase === owner.name &&
      coversPhase(planned, owner) &&
      kindOf(planned.fault.kind, registry)?.onlyDelays === true &&
      planned.fault["app"] === undefined,
  );
}

/** Without a preload, the faster build would create more keys in its warm-up, and more of its reads would find one. */
function preloadedKeys(plan: Plan, phase: Phase): KeySpace {
  const isNameTaken = phase.name === PRELOAD_PHASE;
  return isNameTaken ? plan.keys : resolvedKeys({ ...plan.keys, preload: plan.keys.preload ?? "auto" }, plan);
}

/** The checks that `whole` lists and that apply to its `part`, or else the default checks of that part. */
function checksOf(part: Plan, whole: Plan, registry: Registry): Plan["checks"] {
  const isDefault = isDeepStrictEqual(whole.checks, defaultChecks(whole, registry));
  const applicable = whole.checks
    // Nothing outside the plan acts on the clusters of a comparison.
    .filter((name) => !registry.checks.some((kind) => kind.name === name && kind.isOnRequest))
    .filter((name) => checkErrors({ ...part, checks: [name] }, registry).length === 0);
  return isDefault || applicable.length === 0 ? defaultChecks(part, registry) : applicable;
}

/**
 * The phase's thresholds on error rates, extended to the whole run. The liveness check then allows those errors in
 * every phase that is derived from this one.
 */
function errorAllowances(part: Plan, whole: Plan, phase: Phase): readonly string[] {
  const scope = metricScopeOf(phase, part.faults);
  const texts = thresholdsForPart(part.thresholds ?? [], whole, part)
    .map((text) => (hasOpenLoopInterval(part) ? text.replace(`.${OPEN_LOOP}.`, `.${scope}.`) : text))
    .map((text) => text.replace(`.${scope}.`, `.${WHOLE_RUN}.`));
  const { thresholds } = readThresholds({ ...part, thresholds: texts });
  return thresholds.filter(({ figure }) => measureOf(figure)?.isErrorRate).map(({ text }) => text);
}
