/**
 * Caveats: circumstances that qualify a result without changing its status. They are about the measurement, whereas a
 * warning is about the store or the plan. Most are worded by the row of a qualifier.
 */
import type { DoubtCause } from "./doubts.ts";
import { rowOf, SLOWED } from "./qualifier-kinds.ts";
import type { PlainKind, Qualifier } from "./qualifiers.ts";

export interface Caveat {
  /** The kind of the qualifier that it states, if there is one. */
  readonly kind?: Qualifier["kind"];
  /** What it means for the result, as a sentence without its full stop. */
  readonly effect: string;
  /** The clause that follows "because". Absent if the effect says enough. */
  readonly cause?: string | undefined;
  /** The cause of doubt that it repeats, if the outcome has that cause. */
  readonly doubt?: DoubtCause | undefined;
  /** What was measured, and which values it affects. Only `--verbose` and the lower part of a page show it. */
  readonly detail: string;
  /** Set if the caveat has no bearing on the headline, so that only its detail is shown. */
  readonly isDetail?: boolean;
}

/** The kinds whose caveat is worded without any of their facts. */
export type CaveatKind = PlainKind | "host-stall" | "generator-saturated" | "warming-up";

export function caveatOf(of: Qualifier | CaveatKind, detail: string): Caveat {
  const qualifier = typeof of === "string" ? ({ kind: of } as Qualifier) : of;
  const { effect = "Some values may mislead", because, cause: doubt } = rowOf(qualifier);
  return { kind: qualifier.kind, effect, cause: because, doubt, detail };
}

/** Whatever slowed the runs of a comparison need not have slowed both sides alike. */
export function inComparison(caveat: Caveat): Caveat {
  return caveat.effect === SLOWED ? { ...caveat, effect: "The differences may be distorted" } : caveat;
}
