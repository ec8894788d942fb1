/** The table of a suite's kinds of entry. The compiler checks that every kind has a row, and that each is complete. */
import type { Evidence } from "../../model/outcome.ts";
import type { Registry } from "../../registry.ts";
import type { Attempt } from "../attempt.ts";
import type { EntrySpec, PortableEntry } from "../entry.ts";
import { knownOf } from "../result/known.ts";
import type { KnownFailure } from "../suite.ts";
import { BUG_PLANS } from "./bug-plans.ts";
import { COMPARISONS } from "./compare.ts";
import { CONFORMANCE } from "./conformance.ts";
import { HUNTS } from "./hunts.ts";
import type { EntryKind } from "./kind.ts";
import { MUST_FAIL, PLANS, referenceKind, SEARCH, UPGRADES } from "./plans.ts";
import { SIMULATION } from "./simulation.ts";

export const ENTRY_KINDS: { readonly [Spec in EntrySpec as Spec["kind"]]: EntryKind<Spec> } = {
  before: referenceKind("before"),
  mustFail: MUST_FAIL,
  simulation: SIMULATION,
  conformance: CONFORMANCE,
  upgrades: UPGRADES,
  plans: PLANS,
  compare: COMPARISONS,
  hunts: HUNTS,
  search: SEARCH,
  bugs: BUG_PLANS,
  after: referenceKind("after"),
};

export function entryKind({ kind }: EntrySpec): EntryKind {
  return ENTRY_KINDS[kind];
}

/** The kind of a stored run. Only its part is stored, so the run of a bug plan is treated as `search`. */
export function kindOfRun({ part }: Pick<Attempt, "part">): EntryKind {
  return ENTRY_KINDS[part];
}

export function isSelfCheck(entryOrRun: Pick<Attempt, "part">): boolean {
  return kindOfRun(entryOrRun).isSelfCheck;
}

export function isTimed(entry: PortableEntry): boolean {
  return entryKind(entry).isTimed(entry);
}

export function keepsFolder(attempt: Attempt): boolean {
  return kindOfRun(attempt).keepsFolder(attempt);
}

/** Whether the entry cannot run without the previous build. */
export function needsPrevious(spec: EntrySpec): boolean {
  return entryKind(spec).previousUse(spec) === "always";
}

/** Whether the entry runs the previous build if the suite has one. */
export function usesPrevious(spec: EntrySpec): boolean {
  return entryKind(spec).previousUse(spec) !== "never";
}

/** The run's evidence, with each failure that the suite's `known` covers in full turned into a known one. */
export function withKnown(attempt: Attempt, known: readonly KnownFailure[], registry: Registry): readonly Evidence[] {
  return kindOfRun(attempt).withKnown(attempt, knownOf(known, attempt), registry);
}
