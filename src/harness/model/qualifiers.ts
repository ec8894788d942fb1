/**
 * Qualifiers: the facts behind the caveats of a value and the warnings of a run's environment. Results store them in
 * `qualifiers`, and every sentence about them is derived from there.
 */

/** A sentence of an earlier release whose facts cannot be recovered. Only stored/upgrade/ creates it. */
interface Legacy {
  readonly kind: "legacy";
  readonly text: string;
}

/** The kinds of a value's qualifier that need no further facts. */
export const PLAIN_QUALIFIERS = [
  "generator-late",
  "generator-saturated",
  "generator-lacked-cpu",
  "all-cores",
  "warming-up",
  "lower-bound",
  "unlike-leaders",
] as const;

/** Why a metric or the value of a threshold may not describe the store. */
export type ValueQualifier =
  | { readonly kind: (typeof PLAIN_QUALIFIERS)[number] }
  /** `isMostOfInterval`: stalls affected more than half of the value's interval. */
  | { readonly kind: "host-stall"; readonly isMostOfInterval: boolean }
  /** The host's CPU quota, which leaves the run `cores`, throttled the value's interval. `isHidden`: as measured. */
  | { readonly kind: "cpu-limit"; readonly cores: number; readonly isHidden?: true }
  /** The interval ended at its phase's first fault. `instead` names metrics that cover more. */
  | { readonly kind: "before-faults"; readonly coveredNs: number; readonly phaseNs: number; readonly instead: string }
  /** `of` is the kind, if only its numbers are lost. */
  | (Legacy & { readonly of?: "before-faults" });

/** A measured phase in which the load generator was the bottleneck. */
export interface Saturation {
  readonly kind: "generator-saturated";
  readonly phase: string;
  readonly busyPercent: number;
  /** The generator mostly waited for a core, so more workers would not help. */
  readonly lackedCpu?: true;
}

/** A circumstance of a whole run. */
export type EnvironmentQualifier =
  | Saturation
  /** `cpuRatio` is the CPU per request in the interval's first half, over that in its second. */
  | { readonly kind: "warming-up"; readonly interval: string; readonly cpuRatio: number }
  | { readonly kind: "in-memory"; readonly filesystem: string }
  | { readonly kind: "profiled" }
  | { readonly kind: "sync-unmeasured"; readonly container: string; readonly error: string }
  | { readonly kind: "too-few-nodes"; readonly members: number; readonly nodes: number }
  | { readonly kind: "killed" }
  | Legacy;

/** The field `qualifiers` of a result. It has each qualifier once, and is absent if there are none. */
export function qualifiersField<Qualifier extends ValueQualifier | EnvironmentQualifier>(
  all: readonly Qualifier[],
): { readonly qualifiers?: readonly Qualifier[] } {
  const distinct = new Map(all.map((one) => [JSON.stringify(one, Object.keys(one).sort()), one]));
  return all.length === 0 ? {} : { qualifiers: [...distinct.values()] };
}

export function withEnvironmentQualifiers<Described extends { readonly qualifiers?: readonly EnvironmentQualifier[] }>(
  environment: Described,
  more: readonly EnvironmentQualifier[],
): Described {
  return { ...environment, ...qualifiersField([...(environment.qualifiers ?? []), ...more]) };
}
