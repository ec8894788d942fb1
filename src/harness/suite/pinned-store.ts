/** Chooses the targets of a comparison that has `skipWithoutAgainst`. */
import { isExternal, isFileTarget, type Target } from "../model/plan.ts";
import { readTarget, type TargetSpecs } from "../plan/target.ts";
import { ETCD_TS, MUTANT } from "../targets/etcd-ts.ts";

/** Those of `targets` that are builds of the same store as `against`. Another store's speed is no regression. */
export function ofPinnedStore(
  targets: readonly string[],
  against: string | null,
  kinds: TargetSpecs,
): readonly string[] {
  const pinned = against === null ? null : readTarget(against, kinds, "suite");
  if (pinned === null || isExternal(pinned)) return [];
  return targets.filter((text) => storeOf(readTarget(text, kinds, "suite")) === storeOf(pinned));
}

function storeOf(target: Target): string {
  if (isFileTarget(target)) return `${target.kind} ${target.name}`;
  // A mutant is a build of etcd-ts, with which a user can see the suite fail.
  return target.kind === MUTANT.name ? ETCD_TS.name : target.kind;
}
