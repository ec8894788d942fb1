/** Rejects a preload that cannot succeed, before anything is launched or written. */
import { meanValueBytes } from "../model/data-set.ts";
import { formatBytes, formatCount } from "../model/format.ts";
import { PRELOAD_PHASE } from "../model/history.ts";
import type { KeySpace, Plan } from "../model/plan.ts";
import { quotaBytesOf } from "../model/quota.ts";
import { type ConfiguredPlan, effectiveSettings } from "./effective-settings.ts";
import type { ValidationError } from "./text.ts";

/** The checker keeps a model of every written key in memory. */
export const PRELOADED_KEYS_MAX = 1_000_000;

/** A plan's `keys` as written. */
export type KeySettings = Omit<KeySpace, "preload"> & { readonly preload?: boolean | "auto" | undefined };

/** Replaces `preload: auto` by whether the data set is within the limits of a preload. */
export function resolvedKeys(keys: KeySettings, plan: ConfiguredPlan): KeySpace {
  if (keys.preload !== "auto") return keys as KeySpace;
  const errors = preloadErrors({ ...plan, phases: [], keys: { ...keys, preload: true } });
  return { ...keys, preload: errors.length === 0 };
}

export function preloadErrors(plan: Pick<Plan, "keys" | "phases"> & ConfiguredPlan): readonly ValidationError[] {
  const { keys, phases } = plan;
  if (keys.preload !== true) return [];
  const errors: ValidationError[] = [];
  const namesake = phases.findIndex(({ name }) => name === PRELOAD_PHASE);
  if (namesake >= 0)
    errors.push({ path: ["phases", namesake, "name"], message: `"${PRELOAD_PHASE}" is reserved with keys.preload` });
  const bytes = Math.round(keys.count * meanValueBytes(keys));
  const quotaBytes = quotaBytesOf(effectiveSettings(plan).quota);
  if (keys.count > PRELOADED_KEYS_MAX) {
    const message = `must be at most ${formatCount(PRELOADED_KEYS_MAX)}, unless keys.preload is false`;
    errors.push({ path: ["keys", "count"], message });
  } else if (bytes > quotaBytes) {
    const message = `${formatBytes(bytes)} of values exceed the quota of ${formatBytes(quotaBytes)} (quota-backend-bytes)`;
    errors.push({ path: ["keys", "preload"], message });
  }
  return errors;
}
