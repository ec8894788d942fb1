/**
 * Checks that the registers of the workload `v2` are linearizable: first without the plain reads, then with them, so
 * that the result says which read mode is at fault.
 */

import { TRUNCATED_REASON } from "../history/operations.ts";
import { formatTimestamp, plural } from "../model/format.ts";
import type { CustomRecord } from "../model/history.ts";
import { V2_OPERATION, type V2Operation, type V2ReadMode } from "../model/v2-register.ts";
import type { CheckResult, CounterexampleStep, Finding, VerdictKind } from "../model/verdict.ts";
import { lacksWorkload } from "../plan/checks.ts";
import type { AnomalyClass } from "../policy/anomaly-classes.ts";
import { type Budget, runPartitions } from "./budget.ts";
import { Findings, findingOf } from "./findings.ts";
import type { CheckKind } from "./kind.ts";
import { type RegisterInput, registerModel } from "./wgl/models.ts";
import { type KnownOperation, LinearizationSearch, type UncertainClass } from "./wgl/search.ts";

type Operation = V2Operation & Pick<CustomRecord, "startNs" | "endNs">;

const RULES: Readonly<Record<V2ReadMode, string>> = { quorum: "Writes and quorum reads", plain: "Plain reads" };
const RESULTS: Readonly<Record<VerdictKind, string>> = {
  valid: "linearizable",
  invalid: "not linearizable",
  unknown: "undecided",
};

export const V2_LINEARIZABLE: CheckKind = {
  name: "v2",
  label: "v2 registers",
  description: "The writes and reads of the `v2` workload are linearizable.",
  whenEmpty: "No v2 write, or no v2 read, succeeded",
  rules: Object.values(RULES),
  whyNotApplicable: (plan) => lacksWorkload(plan, "v2"),
  check: ({ custom = [], isTruncated }, { budget }) => checkV2(custom, budget, isTruncated),
};

export function checkV2(records: readonly CustomRecord[], budget: Budget, isTruncated = false): CheckResult {
  const all = records.flatMap(({ name, data, startNs, endNs }): Operation[] =>
    name === V2_OPERATION ? [{ ...(data as V2Operation), startNs, endNs }] : [],
  );
  if (isTruncated) all.push(...writesInFlight(all));
  const completed = all.filter(({ outcome }) => outcome.kind !== "unknown");
  const reads = (mode: V2ReadMode): number => completed.filter((operation) => modeOf(operation) === mode).length;
  const writes = completed.filter(({ outcome }) => outcome.kind === "written").length;
  const findings = new Findings();
  const withoutPlain = all.filter((operation) => modeOf(operation) !== "plain");
  const verdicts = [search(withoutPlain, budget, RULES.quorum, findings)];
  let summary = `${plural(writes, "write")} and ${plural(reads("quorum"), "quorum read")}: ${RESULTS[verdicts[0] ?? "unknown"]}.`;
  if (verdicts[0] === "valid" && reads("plain") > 0) {
    const verdict = search(all, budget, RULES.plain, findings);
    verdicts.push(verdict);
    summary += ` With ${plural(reads("plain"), "plain read")}: ${RESULTS[verdict]}.`;
  }
  const checked = writes === 0 || reads("quorum") + reads("plain") === 0 ? 0 : completed.length;
  return findings.result(V2_LINEARIZABLE, checked, verdicts.includes("unknown") ? "checker-budget" : "valid", summary);
}

/** A write is recorded when it ends, so a truncated history may have the reads of a value without its write. */
function* writesInFlight(operations: readonly Operation[]): Generator<Operation> {
  const written = new Set(operations.flatMap(({ request }) => (request.kind === "read" ? [] : request.value)));
  for (const operation of operations) {
    const value = observedBy(operation);
    if (typeof value !== "string" || written.has(value)) continue;
    written.add(value);
    const outcome = { kind: "unknown", reason: TRUNCATED_REASON } as const;
    yield { ...operation, request: { kind: "write", value }, outcome, startNs: 0 };
  }
}

function modeOf({ request }: Operation): V2ReadMode | null {
  return request.kind === "read" ? request.mode : null;
}

/** Searches each key for a linearization, and adds a finding for each key that has none. */
function search(operations: readonly Operation[], budget: Budget, rule: string, findings: Findings): VerdictKind {
  const byKey = new Map<string, Operation[]>(operations.map(({ key }) => [key, []]));
  for (const operation of operations) byKey.get(operation.key)?.push(operation);
  const registers = [...byKey.values()].map((history) => ({ history, search: searchOf(history) }));
  const searches = registers.map(({ search }) => search);
  const verdicts = runPartitions(searches, budget);
  for (const { history, search } of registers.filter((_, i) => verdicts[i] === "invalid"))
    findings.addFinding(explain(history[search.counterexample().operation] as Operation, history, rule));
  return verdicts.includes("invalid") ? "invalid" : verdicts.includes("unknown") ? "unknown" : "valid";
}

function searchOf(history: readonly Operation[]): LinearizationSearch<string | null, RegisterInput> {
  const known: KnownOperation<RegisterInput>[] = [];
  const uncertain: UncertainClass<RegisterInput>[] = [];
  const observed = new Set(history.flatMap((operation) => observedBy(operation) ?? []));
  for (const [id, { request, outcome, startNs: start, endNs: end }] of history.entries()) {
    if (outcome.kind === "found") {
      // A comparison that fails although it found the expected value can have no legal place.
      const isWrong = request.kind === "cas" && request.expected === outcome.value;
      known.push({ id, start, end, input: { kind: "read", value: isWrong ? "(none)" : outcome.value } });
    } else if (request.kind === "read") continue;
    else if (outcome.kind === "written") known.push({ id, start, end, input: request });
    // Values are unique, so a write of unknown outcome explains nothing unless some request saw its value.
    else if (observed.has(request.value)) uncertain.push({ starts: [start], ids: [id], effects: [request] });
  }
  return new LinearizationSearch(registerModel, { known, uncertain });
}

/** The value that an operation found or, if it may have swapped, replaced. Undefined if it observed none. */
function observedBy({ request, outcome }: Operation): string | null | undefined {
  if (outcome.kind === "found") return outcome.value;
  return request.kind === "cas" ? request.expected : undefined;
}

/** Describes the operation that cannot be linearized, and the write that makes what it observed stale, if any. */
function explain(wrong: Operation, history: readonly Operation[], rule: string): Finding {
  const value = observedBy(wrong);
  const written = history.filter(({ outcome }) => outcome.kind === "written");
  const source = written.find(({ request }) => request.kind !== "read" && request.value === value);
  const sinceNs = value === null ? -1 : (source?.endNs ?? Number.POSITIVE_INFINITY);
  const overwrite = written.find(({ startNs, endNs }) => startNs > sinceNs && endNs < wrong.startNs);
  const { request, response } = stepOf(wrong);
  const what = `${request} through ${wrong.member} at ${formatTimestamp(wrong.startNs)} returned "${response}"`;
  const text =
    overwrite === undefined
      ? `${what}, which no order of the concurrent requests explains`
      : `${what}, although ${stepOf(overwrite).request} was acknowledged by ${overwrite.member} at ${formatTimestamp(overwrite.endNs)}`;
  const anomaly: AnomalyClass = overwrite === undefined ? "not linearizable" : "stale read";
  const context = source === undefined || source === wrong ? [] : [stepOf(source)];
  return findingOf({ text, rule, class: anomaly }, stepOf(wrong), overwrite && stepOf(overwrite), ...context);
}

function stepOf({ client, member, key, request, outcome, startNs, endNs }: Operation): CounterexampleStep {
  const written = request.kind === "read" ? null : request.value;
  const value = outcome.kind === "found" ? outcome.value : written;
  const condition = request.kind === "cas" ? ` if ${request.expected}` : "";
  return {
    actor: `v2 client ${client}`,
    member,
    startNs,
    endNs,
    outcome: "ok",
    request: request.kind === "read" ? `${request.mode} read of ${key}` : `write ${key} = ${written}${condition}`,
    response: outcome.kind !== "found" ? "written" : value === null ? `no ${key}` : `${key} = ${value}`,
    revision: null,
    entries: [{ key, value }],
  };
}
