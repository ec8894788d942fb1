/** The entries of the workload `recipes` with their times, and the findings that rest on them. */

import type { CustomRecord } from "../../model/history.ts";
import { RECIPES_ENTRY, type RecipeEntry } from "../../model/recipes.ts";
import type { CounterexampleStep, Finding } from "../../model/verdict.ts";
import type { AnomalyClass } from "../../policy/anomaly-classes.ts";
import { findingOf, plainStep } from "../findings.ts";

export type Timed<Entry extends RecipeEntry = RecipeEntry> = Entry & {
  readonly startNs: number;
  readonly endNs: number;
};

/** A run's entries by kind, each list in the order in which they ended. */
export type Entries = { readonly [Kind in RecipeEntry["kind"]]: Timed<Extract<RecipeEntry, { kind: Kind }>>[] };

/** Throws for an entry of an unknown kind, which makes the check inconclusive. */
export function entriesOf(records: readonly CustomRecord[]): Entries {
  const entries: Entries = {
    hold: [],
    "fenced-write": [],
    increment: [],
    leader: [],
    registration: [],
    removal: [],
    final: [],
  };
  for (const { name, data, startNs, endNs } of records) {
    if (name !== RECIPES_ENTRY) continue;
    const entry = { ...(data as RecipeEntry), startNs, endNs };
    if (!Object.hasOwn(entries, entry.kind)) throw new Error(`a recipes entry has the unknown kind ${entry.kind}`);
    (entries[entry.kind] as Timed[]).push(entry);
  }
  return entries;
}

/** A finding of this rule and class: the entry `wrong` cannot be right, given the entry `against`. */
export function finding(rule: string, anomaly: AnomalyClass, text: string, wrong: Timed, against?: Timed): Finding {
  return findingOf({ text, rule, class: anomaly }, stepOf(wrong), against && stepOf(against));
}

/** It has no member, because the library chooses one for each request. */
function stepOf(entry: Timed): CounterexampleStep {
  return plainStep(`client ${entry.client}`, entry, ...describe(entry));
}

function describe(entry: RecipeEntry): readonly [request: string, response: string] {
  switch (entry.kind) {
    case "hold":
      return [`hold ${entry.name}`, `fence ${entry.fence}, then ${entry.isLost ? "lost" : "released"}`];
    case "fenced-write":
      return [`write under ${entry.name} with fence ${entry.fence}`, `replaced fence ${entry.replaced}`];
    case "increment":
      return ["increment", `read total ${entry.total}, own counter ${entry.own}`];
    case "leader":
      return [`observe ${entry.name}`, `leader with fence ${entry.fence}`];
    case "registration":
      return [`register ${entry.address}`, "registered"];
    case "removal":
      return ["discover", `${entry.address} removed`];
    case "final":
      return ["final read", `total ${entry.total}, counters ${entry.counters.join(", ")}`];
  }
}
