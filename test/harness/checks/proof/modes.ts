/** The ways in which a generated history reaches the checker, and what its results come to. */
import { checkImported } from "../../../../src/harness/checks/imported/check.ts";
import { type RunChecksOptions, runChecks } from "../../../../src/harness/checks/run-checks.ts";
import type { CheckResult } from "../../../../src/harness/model/verdict.ts";
import { readObject } from "../../../../src/harness/stored/import/robustness-fields.ts";
import { decodeOperation } from "../../../../src/harness/stored/import/robustness-operation.ts";
import { decodeWatch } from "../../../../src/harness/stored/import/robustness-watch.ts";
import { checkInEpochs } from "../epochs/equivalence.ts";
import { CHECKS, fileOf, recordsOf } from "./compare.ts";
import type { Generated } from "./generate.ts";
import { isRequest } from "./records.ts";
import { reportOf } from "./robustness-report.ts";
import type { Client } from "./shape.ts";

/** Each mode, and the client to whose requests it limits a seed's history. */
export const CLIENT_OF_MODE = {
  whole: "any",
  epochs: "any",
  kubernetes: "kubernetes",
  "kubernetes-epochs": "kubernetes",
  robustness: "robustness",
} as const satisfies Record<string, Client>;

export type Mode = keyof typeof CLIENT_OF_MODE;
export const MODES = Object.keys(CLIENT_OF_MODE) as readonly Mode[];

export interface Checking {
  readonly mode: Mode;
  /** The budget of each search. The clock is frozen, so that no result depends on the machine's speed. */
  readonly steps: number;
  /** The number of epochs, in the modes that have them. */
  readonly epochs: number;
}

export const THREW = "a check threw";

export interface Outcome {
  readonly verdict: "pass" | "undecided" | "violation";
  /** The class of the first finding, or the cause of the first doubt. */
  readonly label: string;
  readonly text: string;
}

export function outcomeIn({ mode, steps, epochs }: Checking, generated: Generated): Outcome {
  if (mode === "robustness") {
    const { operations, watches } = reportOf(generated.records);
    const requests = operations.map(readObject).flatMap(decodeOperation);
    const defaults = { omitsFalse: true, endNs: Number.MAX_SAFE_INTEGER };
    const records = [
      ...requests,
      ...watches.flatMap((json, watcher) => decodeWatch(readObject(json), watcher, defaults)),
    ];
    const entries = records.map((record, line) => ({ record, source: { file: "report", line } }));
    const history = { model: "etcd", entries, hasAllClients: true, doubts: [] } as const;
    const { checks } = checkImported(history, { steps, expired: () => false }, () => 0);
    // `linearizable` has no result if the report has only lists and timeouts. The other modes omit such a check too.
    const outcome = outcomeOf(checks.filter(({ cause }) => cause !== "no-result"));
    // The importer turns a violation into this doubt if the store may have had keys, which none of these reports has.
    return outcome.label === "other-clients" ? { ...outcome, verdict: "violation" } : outcome;
  }
  const history = recordsOf(generated.records, headerIn(mode, generated));
  const options = optionsWith(steps);
  if (mode === "whole" || mode === "kubernetes") return outcomeOf(runChecks(history, options).checks);
  const longestNs = Math.max(0, ...generated.records.filter(isRequest).map(({ startNs, endNs }) => endNs - startNs));
  // With an odd number of epochs, a write of unknown outcome goes to the archive at once.
  const margins = {
    lateNs: 0,
    inFlightNs: longestNs + 1,
    recentNs: epochs % 2 === 1 ? 0 : 10 * longestNs,
    recentMax: 50_000,
  };
  return outcomeOf(checkInEpochs({ history, epochs, margins, options }).results);
}

export function optionsWith(steps: number): RunChecksOptions {
  const fixed = { checks: CHECKS, unplanned: true, windows: [], interruptedBy: null, nowMs: () => 0 };
  return { ...fixed, hasUnrecordedCompactions: false, leases: 0, steps };
}

/** A check that throws counts as a violation, because it is a defect of the checker too. */
export function outcomeOf(results: readonly CheckResult[]): Outcome {
  const thrown = results.find(({ cause }) => cause === "check-threw");
  if (thrown !== undefined) return { verdict: "violation", label: THREW, text: thrown.summary };
  const failed = results.filter(({ verdict }) => verdict === "invalid");
  if (failed.length > 0) {
    const [finding] = failed.flatMap(({ findings }) => findings);
    return { verdict: "violation", label: finding?.class ?? "no class", text: finding?.text ?? failed[0]!.summary };
  }
  const open = results.find(({ verdict, cause }) => verdict === "unknown" && cause !== "nothing-to-check");
  if (open === undefined) return { verdict: "pass", label: "", text: "" };
  return { verdict: "undecided", label: open.cause ?? "no cause", text: open.summary };
}

/** The path to give to `faultline check`, and the content of each file there. */
export function filesIn(mode: Mode, name: string, generated: Generated): { path: string; files: [string, string][] } {
  if (mode !== "robustness") {
    const path = `${name}.jsonl`;
    return { path, files: [[path, fileOf(generated.records, headerIn(mode, generated))]] };
  }
  const { operations, watches } = reportOf(generated.records);
  const files: [string, string][] = [
    [`${name}/client-1/operations.json`, operations.join("\n")],
    [`${name}/client-1/watch.json`, watches.join("\n")],
  ];
  return { path: name, files };
}

function headerIn(mode: Mode, { header }: Generated): Generated["header"] {
  return CLIENT_OF_MODE[mode] === "kubernetes"
    ? { ...header, traits: { profile: "kubernetes", deviations: [] } }
    : header;
}
