/** Generates names for the faults that a plan leaves unnamed. */
import { inOldSpelling, PLAN_POSITION } from "./old-spellings.ts";
import type { PlannedFault } from "./plan.ts";
import { isSiteChoice } from "./topology.ts";

/** A fault whose name is optional, as in plan files and in the plan.json of release f09421d. */
export type MaybeNamed = Omit<PlannedFault, "name"> & { readonly name?: string | undefined };

/** Maximum length of a generated name. It becomes part of metric names and may get a numeric suffix. */
const GENERATED_NAME_MAX = 56;

/**
 * Names each unnamed fault after its kind and its string settings, such as "partition-leader". Duplicates get a suffix
 * ("-2", "-3") in phase order. The names are part of metrics that suites track, so they keep the old spellings.
 */
export function withNames(
  faults: readonly MaybeNamed[],
  phases: readonly { readonly name: string }[],
): readonly PlannedFault[] {
  const position = PLAN_POSITION.under?.["faults"]?.under?.["fault"];
  const phaseIndex = (fault: MaybeNamed): number => phases.findIndex(({ name }) => name === fault.phase);
  const used = new Map<string, number>();
  const names = new Map<MaybeNamed, string>();
  for (const each of [...faults].sort((a, b) => phaseIndex(a) - phaseIndex(b))) {
    const generated = [...Object.values(inOldSpelling(each.fault, position) as object), each.role]
      .map((word) => (isSiteChoice(word) ? word.site : word))
      .filter((word) => typeof word === "string")
      .join("-")
      .replace(/[^A-Za-z0-9]+/g, "-")
      .slice(0, GENERATED_NAME_MAX)
      .replace(/-$/, "")
      .toLowerCase();
    const times = (used.get(generated) ?? 0) + (each.name === undefined ? 1 : 0);
    used.set(generated, times);
    names.set(each, each.name ?? (times === 1 ? generated : `${generated}-${times}`));
  }
  return faults.map((each) => {
    const { name: _, ...rest } = each;
    return { name: names.get(each) as string, ...rest };
  });
}
