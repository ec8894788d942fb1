/** Compares the checks with brute force on seeded cases, and shrinks and prints the cases on which they disagree. */

import { runChecks } from "../../../../src/harness/checks/run-checks.ts";
import type { RunRecords } from "../../../../src/harness/history/run-history.ts";
import type { HistoryHeader } from "../../../../src/harness/model/history.ts";
import type { CheckResult } from "../../../../src/harness/model/verdict.ts";
import { isLegal } from "./brute-force.ts";
import { FAMILIES, type Family } from "./cases.ts";
import { isRequest, type SmallHistory } from "./records.ts";

export interface Disagreement {
  readonly family: Family;
  readonly seed: number;
  readonly kind: "missed violation" | "false positive" | "undecided";
  readonly change: string;
}

export interface Tally {
  readonly legal: number;
  readonly violations: number;
  readonly disagreements: readonly Disagreement[];
}

export const CHECKS = ["linearizable", "serializable", "watch", "lists", "lease"];

/** Compares `count` cases, with seeds from `firstSeed`. */
export function compareCases(family: Family, firstSeed: number, count: number): Tally {
  const disagreements: Disagreement[] = [];
  let legal = 0;
  for (let seed = firstSeed; seed < firstSeed + count; seed++) {
    const { history, change } = FAMILIES[family](seed);
    const expected = isLegal(history);
    if (expected) legal++;
    const kind = disagreementOn(history, expected);
    if (kind !== null) disagreements.push({ family, seed, kind, change });
  }
  return { legal, violations: count - legal, disagreements };
}

/** The command that repeats the case, the checks' results, and the shrunk history as `faultline check` reads it. */
export function explain({ family, seed, kind, change }: Disagreement): string {
  const history = shrink(FAMILIES[family](seed).history, kind);
  return [
    `${kind} (change: ${change}); run it again: npm run program -- harness/checks/proof --${family} 1 --seed ${seed}`,
    ...check(history)
      .filter(({ verdict }) => verdict !== "valid")
      .map(({ check, verdict, summary, findings }) => `${check} is ${verdict}: ${findings[0]?.text ?? summary}`),
    fileOf(history),
  ].join("\n");
}

/** The history as `faultline check` reads it. */
export function fileOf(history: SmallHistory, fields: Partial<HistoryHeader> = {}): string {
  const { header, operations } = recordsOf(history, fields);
  const timeOf = (record: SmallHistory[number]): number => (isRequest(record) ? record.startNs : record.atNs);
  const records = [...operations, ...history.filter(({ type }) => type !== "operation")];
  return [header, ...records.sort((a, b) => timeOf(a) - timeOf(b))].map((record) => JSON.stringify(record)).join("\n");
}

function disagreementOn(history: SmallHistory, expectedLegal: boolean): Disagreement["kind"] | null {
  const verdicts = check(history).map(({ verdict }) => verdict);
  if (verdicts.includes("invalid")) return expectedLegal ? "false positive" : null;
  if (verdicts.includes("unknown")) return "undecided";
  return expectedLegal ? null : "missed violation";
}

/** `unplanned` omits the checks that have nothing to check, and the frozen clock leaves only the step limit. */
function check(history: SmallHistory): readonly CheckResult[] {
  const options = { checks: CHECKS, unplanned: true, windows: [], interruptedBy: null, nowMs: () => 0 };
  return runChecks(recordsOf(history), { ...options, hasUnrecordedCompactions: false }).checks;
}

export function recordsOf(history: SmallHistory, header: Partial<HistoryHeader> = {}): RunRecords {
  const requests = history.filter(isRequest);
  const byEnd = [...requests].sort((a, b) => a.endNs - b.endNs);
  const watchers = history.filter((record) => record.type === "watcher");
  return {
    header: {
      type: "history",
      version: 1,
      run: "proof",
      members: ["n1", "n2"],
      initialRevision: 1,
      watchers: new Set(watchers.filter(({ what }) => what === "opened").map(({ watcher }) => watcher)).size,
      implementation: "other",
      watchEventsLost: 0,
      ...header,
    },
    operations: requests
      .filter((record) => record.type === "operation")
      .sort((a, b) => a.startNs - b.startNs)
      .map((record, id) => ({ ...record, id, intendedNs: record.startNs })),
    calls: requests.filter((record) => record.type === "call").sort((a, b) => a.startNs - b.startNs),
    lists: byEnd.filter((record) => record.type === "list"),
    compactions: byEnd.filter((record) => record.type === "compaction"),
    leases: byEnd.filter((record) => record.type === "lease"),
    watchEvents: history.filter((record) => record.type === "event"),
    watchers,
    events: [],
  };
}

/** Removes records, one at a time, for as long as the disagreement remains. */
function shrink(history: SmallHistory, kind: Disagreement["kind"]): SmallHistory {
  for (const record of [...history].reverse()) {
    const rest = history.filter((other) => other !== record);
    if (!isNeeded(record, rest) && disagreementOn(rest, isLegal(rest)) === kind) return shrink(rest, kind);
  }
  return history;
}

/** Whether `rest` is malformed without the record: leases need their grants, and watcher ids count from 0. */
function isNeeded(record: SmallHistory[number], rest: SmallHistory): boolean {
  if (record.type === "lease") return record.action === "grant" && JSON.stringify(rest).includes(record.lease);
  if (record.type !== "watcher" || record.what !== "opened") return false;
  return rest.some((other) => !isRequest(other) && other.watcher >= record.watcher);
}
