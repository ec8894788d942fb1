/** Chooses the targets of a comparison that has `skipWithoutAgainst`. */
import { isExternal, isFileTarget } from "../../model/plan.ts";
import { readTarget } from "../../plan/target.ts";
import type { Registry } from "../../registry.ts";

type Kinds = Registry["targets"];

/** Those of `targets` that are builds of the same store as `against`. Another store's speed is no regression. */
export function ofPreviousStore(targets: readonly string[], against: string | null, kinds: Kinds): readonly string[] {
  const store = against === null ? null : storeOf(against, kinds);
  return store === null ? [] : targets.filter((text) => storeOf(text, kinds) === store);
}

/** Null for a running cluster, which cannot be launched in pairs. */
function storeOf(text: string, kinds: Kinds): string | null {
  const target = readTarget(text, kinds, "suite");
  const { kind } = target;
  if (isExternal(target)) return null;
  if (isFileTarget(target)) return `${kind} ${target.name}`;
  return kinds.find(({ name }) => name === kind)?.store ?? kind;
}
