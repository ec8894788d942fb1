/** Finds the narrowest `known` entries that would accept a suite's failures. */

import { CONFORMANCE_CHECKS, type Failure, narrowestClass } from "../../model/failure.ts";
import { type Evidence, isFailure } from "../../model/outcome.ts";
import type { AcceptingEntry, SuiteEntry } from "../../model/suite-run.ts";
import type { Registry } from "../../registry.ts";
import type { NextStep } from "../../report/document/result.ts";
import { entryLine } from "../../report/text/accepting.ts";
import type { Attempt } from "../attempt.ts";
import { KNOWN_MAX } from "../file/schema.ts";
import { withKnown } from "../kinds/catalogue.ts";
import type { KnownFailure } from "../suite.ts";
import { coversFailure, knownOf, LIVENESS } from "./known.ts";
import { acceptingLimits } from "./known-costs.ts";

/**
 * An entry for each failure of the run that `known` lacks. They are tried on the evidence, because some failures cannot
 * be listed, such as a crash without a signature.
 */
export function acceptingEntries(
  attempt: Attempt,
  known: readonly KnownFailure[],
  registry: Registry,
): readonly AcceptingEntry[] {
  const { target, plan } = attempt;
  const listed = knownOf(known, attempt);
  const isFailed = ({ kind }: Evidence): boolean => isFailure(kind);
  const ofFailures = attempt.evidence.filter(isFailed).flatMap((evidence) => {
    const { failures = [] } = evidence;
    const unlisted = failures.filter((failure) => !listed.some((entry) => coversFailure(entry, failure, registry)));
    // If all failures seem listed, propose them all: an entry with numbers can match a crash's site but not the crash.
    const entries = (unlisted.length > 0 ? unlisted : failures).flatMap((failure) => {
      const keys = keysOf(failure);
      return keys === null ? [] : [{ target, plan, ...keys }];
    });
    const tried = withKnown({ ...attempt, evidence: [evidence] }, [...listed, ...entries.map(asKnown)], registry);
    return tried.some(isFailed) ? [] : entries;
  });
  return [...ofFailures, ...acceptingLimits(attempt).map((limit) => ({ target, plan, limit }))];
}

/** The field `acceptedBy` of a history entry, with each entry once. */
export function acceptedByField(entries: readonly AcceptingEntry[]): Pick<SuiteEntry, "acceptedBy"> {
  const distinct = [...new Map(entries.map((entry) => [entryLine(entry), entry])).values()];
  return distinct.length === 0 ? {} : { acceptedBy: distinct.slice(0, KNOWN_MAX) };
}

/**
 * Suggests each deviation that would cover a failure. A deviation is narrower than `known`, and holds for every plan.
 */
export function deviationSteps(runs: readonly SuiteEntry[]): readonly NextStep[] {
  const failed = runs.flatMap(({ evidence = [] }) => evidence).filter(({ kind }) => isFailure(kind));
  const declarable = failed.flatMap((evidence) => evidence.declarable ?? []);
  return [...Map.groupBy(declarable, ({ deviation }) => deviation)].map(([deviation, covered]) => {
    const findings = [...new Set(covered.map(({ finding }) => finding))].join(", ");
    return {
      text: `If the store differs by design (${findings}), declare the deviation ${deviation} in its target file.`,
    };
  });
}

function keysOf(failure: Failure): Omit<AcceptingEntry, "target" | "plan"> | null {
  if (failure.kind === "crash") return failure.site === null ? null : { crash: failure.site };
  // An entry without `stuck` would accept every outage.
  if (failure.kind === "liveness")
    return failure.stuck === undefined ? null : { check: LIVENESS, stuck: failure.stuck };
  const { check, rule } = failure;
  // An entry without `class` would cover all classes, and an empty one covers only violations that have none.
  const name = narrowestClass(failure) ?? (CONFORMANCE_CHECKS.includes(check) ? undefined : "");
  return { check, ...(rule !== undefined && { rule }), ...(name !== undefined && { class: name }) };
}

function asKnown(entry: AcceptingEntry): KnownFailure {
  const { target, plan, check = null, crash = null } = entry;
  const listOf = (word: string | undefined) => (word === undefined ? undefined : [word]);
  const lists = { rules: listOf(entry.rule) ?? [], class: listOf(entry.class), stuck: listOf(entry.stuck) };
  return { target, plan, check, crash, ...lists, issue: null };
}
