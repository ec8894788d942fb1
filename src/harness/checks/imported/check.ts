/** Checks the linearizability of a history that another tool recorded, and returns the usual verdict. */

import type { ImportedHistory } from "../../history/imported.ts";
import { plural } from "../../model/format.ts";
import type { CheckResult, Verdict } from "../../model/verdict.ts";
import type { Budget } from "../budget.ts";
import { Findings } from "../findings.ts";
import { combine, guarded } from "../verdict.ts";
import { stringProblem } from "./keys.ts";
import { type KeysResult, searchAll } from "./problem.ts";
import { checkRegisters } from "./registers.ts";
import { checkReport } from "./store.ts";
import { checkVersioned } from "./versioned.ts";

const CHECK = { name: "linearizable", whenEmpty: "No operation succeeded" } as const;
const SUBJECTS_SHOWN = 5;

type KeyedHistory = Exclude<ImportedHistory, { model: "etcd" }>;

/** `initial` is the initial value of a register history, as canonical EDN, if the user stated it. */
export function checkImported(
  history: ImportedHistory,
  budget: Budget,
  nowMs: () => number,
  initial: string | null = null,
): Verdict {
  const checks =
    history.model === "etcd"
      ? checkReport(history.entries, history.hasAllClients, budget, nowMs)
      : [guarded(CHECK.name, nowMs, () => linearizable(history, initial, budget))];
  const verdict = combine({
    run: "",
    planned: [CHECK.name],
    checks,
    silentPhases: [],
    staleness: [],
    serializableAsLinearizable: checks[0]?.verdict ?? "unknown",
    interruptedBy: null,
    crashed: [],
    doubts: history.doubts.map((text) => ({ cause: "missing-data", text })),
  });
  // An imported history says nothing about crashes, so the note that no member crashed is dropped.
  const notes = verdict.outcome.notes.filter(({ source }) => source?.type !== "run");
  return { ...verdict, outcome: { ...verdict.outcome, notes } };
}

function linearizable(history: KeyedHistory, initial: string | null, budget: Budget): CheckResult {
  const { results, assumption, isConclusive } = checkKeys(history, initial, budget);
  const violations = results.flatMap(({ finding }) => finding ?? []);
  const undecided = results.filter(({ verdict }) => verdict === "unknown").map(({ subject }) => subject);
  const all: readonly { readonly end: number | null }[] = [...history.keys.values()].flat();
  const checked = all.filter(({ end }) => end !== null).length;
  const scope = `${plural(checked, "operation")} and ${plural(all.length - checked, "write")} of unknown outcome on ${plural(results.length, "key")} (${history.model} model)`;
  const findings = new Findings();
  const [first] = violations;
  for (const finding of violations) findings.addFinding(finding);
  const more = undecided.length > SUBJECTS_SHOWN ? ` and ${undecided.length - SUBJECTS_SHOWN} more` : "";
  const sentences = [
    first === undefined ? `No violation found in ${scope}.` : `${plural(violations.length, "violation")} in ${scope}.`,
    ...(assumption === null ? [] : [assumption]),
    ...(undecided.length === 0
      ? []
      : [`The search budget ran out for: ${undecided.slice(0, SUBJECTS_SHOWN).join(", ")}${more}.`]),
  ];
  return findings.result(
    CHECK,
    checked,
    undecided.length > 0 ? "checker-budget" : isConclusive ? "valid" : "missing-data",
    sentences.join(" "),
  );
}

export function checkKeys(history: KeyedHistory, initial: string | null, budget: Budget): KeysResult {
  if (history.model === "register") return checkRegisters(history.keys, initial, budget);
  if (history.model === "versioned-register") {
    const assumption = "Assumes that every key starts empty, at version 0.";
    return { results: checkVersioned(history.keys, budget), assumption, isConclusive: true };
  }
  const problems = [...history.keys].map(([key, operations]) => stringProblem(key, operations));
  const assumption = "Assumes that every key starts as the empty string.";
  return { results: searchAll(problems, budget), assumption, isConclusive: true };
}
