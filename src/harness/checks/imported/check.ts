/** Checks the linearizability of a history that another tool recorded, and returns the usual verdict. */
import type { ImportedHistory } from "../../history/import/imported.ts";
import { type CheckResult, type Finding, RUN_SUBJECT, type Verdict, type VerdictKind } from "../../model/verdict.ts";
import { count, Findings } from "../findings.ts";
import { type Budget, runPartitions } from "../search/partitions.ts";
import { combine, guarded } from "../verdict.ts";
import { keySubject, registerProblem, stringProblem } from "./keys.ts";
import { ProblemSearch } from "./problem.ts";
import { checkReport } from "./store.ts";

const CHECK = { name: "linearizable", whenEmpty: "No operation succeeded" } as const;
const SUBJECTS_SHOWN = 5;

type KeyedHistory = Exclude<ImportedHistory, { model: "etcd" }>;

interface Partition {
  readonly subject: string;
  readonly search: { readonly steps: number; readonly finding: Finding | null; run(steps: number): VerdictKind };
}

export function checkImported(history: ImportedHistory, budget: Budget, nowMs: () => number): Verdict {
  const checks =
    history.model === "etcd"
      ? checkReport(history.entries, history.hasAllClients, budget, nowMs)
      : [guarded(CHECK.name, nowMs, () => linearizable(history, budget))];
  const verdict = combine({
    run: "",
    planned: [CHECK.name],
    checks,
    silentPhases: [],
    staleness: [],
    serializableAsLinearizable: checks[0]?.verdict ?? "unknown",
    interruptedBy: null,
    crashed: [],
    doubts: history.doubts,
  });
  // An imported history says nothing about crashes, so the note that no member crashed is dropped.
  const notes = verdict.outcome.notes.filter(({ subject }) => subject !== RUN_SUBJECT);
  return { ...verdict, outcome: { ...verdict.outcome, notes } };
}

function linearizable(history: KeyedHistory, budget: Budget): CheckResult {
  const partitions = partitionsOf(history, budget.expired);
  const verdicts = runPartitions(
    partitions.map(({ search }) => search),
    budget,
  );
  const violations = partitions.flatMap(({ search }) => search.finding ?? []);
  const undecided = partitions.filter((_, i) => verdicts[i] === "unknown").map(({ subject }) => subject);
  const all: readonly { readonly end: number | null }[] = [...history.keys.values()].flat();
  const checked = all.filter(({ end }) => end !== null).length;
  const scope = `${count(checked, "operation")} and ${count(all.length - checked, "write")} of unknown outcome on ${count(partitions.length, "key")} (${history.model} model)`;
  const findings = new Findings();
  const [first] = violations;
  for (const finding of violations) findings.addFinding(finding);
  const more = undecided.length > SUBJECTS_SHOWN ? ` and ${undecided.length - SUBJECTS_SHOWN} more` : "";
  const sentences = [
    first === undefined ? `No violation found in ${scope}.` : `${count(violations.length, "violation")} in ${scope}.`,
    ...(undecided.length === 0
      ? []
      : [`The search budget ran out for: ${undecided.slice(0, SUBJECTS_SHOWN).join(", ")}${more}.`]),
  ];
  return findings.result(CHECK, checked, undecided.length === 0 ? "valid" : "unknown", sentences.join(" "));
}

function partitionsOf(history: KeyedHistory, expired: () => boolean): Partition[] {
  if (history.model === "register")
    return [...history.keys].map(([key, operations]) => ({
      subject: keySubject(key),
      search: new ProblemSearch(registerProblem(key, operations), expired),
    }));
  return [...history.keys].map(([key, operations]) => ({
    subject: keySubject(key),
    search: new ProblemSearch(stringProblem(key, operations), expired),
  }));
}
