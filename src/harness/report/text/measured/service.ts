/** Says what the members served: each read mode, writes and watches, and how stale the serializable reads became. */

import { capitalize, formatDuration, formatShare } from "../../../model/format.ts";
import { RELIST } from "../../../model/metric.ts";
import {
  comparedKinds,
  OPERATIONS,
  type OperationClass,
  readModeOf,
  SERIALIZABLE_CLASSES,
} from "../../../model/operations.ts";
import type { Samples } from "../../../model/samples.ts";
import { isWorkloadSubject, type WorkloadSubject } from "../../../model/timings.ts";
import { stalenessOf, type Verdict } from "../../../model/verdict.ts";
import { ALL_OF, type Baseline } from "../../service/baseline.ts";
import { type Clause, clausesOf, type ServedClaim, type Spread } from "../../service/claims.ts";
import { type FaultSummary, type ServiceKind, stalenessNs } from "../../service/members.ts";
import type { FaultPeriod } from "../../service/periods.ts";
import { groupName, memberNames } from "../groups.ts";
import { READ_NOUNS } from "./read-cost.ts";

const ANY_OF = new Intl.ListFormat("en-GB", { type: "disjunction" });
/** A member that stopped more kinds than this, and had no other, "served nothing". */
const STOPPED_LISTED_MAX = 4;
const WORKLOAD_NOUNS: Readonly<Record<WorkloadSubject, string>> = {
  list: "lists",
  "list-unpaged": "unpaginated lists",
  grant: "lease grants",
  keepalive: "keepalives",
  revoke: "lease revocations",
  handover: "lock handovers",
};

type NounOf = (kind: ServiceKind) => string;

/** Null if no member is known to have served or stopped anything. */
export function faultServiceText(
  period: FaultPeriod,
  periods: readonly FaultPeriod[],
  baseline: Baseline | null,
  samples: Samples,
): string | null {
  const sent = period.summary.classes.map((one) => one.class);
  const nounOf: NounOf = (kind) => {
    if (kind === "writes") return kind;
    if (kind === "events") return "watch events";
    return isWorkloadSubject(kind) ? WORKLOAD_NOUNS[kind] : (readsName(kind, sent) ?? "reads on new connections");
  };
  const clauses = clausesOf(period, periods).map((clause) => {
    const predicate = clause.isBrief ? briefText(clause, nounOf) : fullText(clause, nounOf);
    return `${groupName(clause.group, period, clause.members)} ${predicate}${rejoiningText(clause)}`;
  });
  return clauses.length === 0 ? null : `During ${periodText(period.summary, baseline, samples)}, ${clauses.join("; ")}`;
}

/** Such as "cut alone (1 of 2 faults, 4.00 s)". It has the duration unless that is one occurrence of its faults. */
function periodText(summary: FaultSummary, baseline: Baseline | null, { stretches = [] }: Samples): string {
  const { faults, durationNs, occurrences } = summary;
  if (faults.length === 0) return "the faults";
  const others = stretches.filter(({ name }) => name !== summary.name);
  const include = (all: readonly string[], some: readonly string[]): boolean => some.every((one) => all.includes(one));
  // A lasting delay, or the nemesis of a nested fault, goes without saying if the rest never came without it.
  const isAround = (fault: string): boolean =>
    baseline?.faults.includes(fault) === true || faults.some((inner) => inner.startsWith(`${fault}-`));
  const inner = faults.filter((fault) => !isAround(fault));
  const isImplied =
    inner.length > 0 && others.every((one) => !include(one.faults, inner) || include(one.faults, faults));
  const named = isImplied ? inner : faults;
  const count = new Set(stretches.flatMap((one) => one.faults)).size - (faults.length - named.length);
  const isAlone = others.some((one) => one.faults.length > faults.length && include(one.faults, faults));
  const isPart = others.some((one) => one.faults.some((fault) => named.includes(fault)));
  const duration = `${formatDuration(durationNs)}${occurrences === undefined ? "" : " in all"}`;
  const details = [
    ...(count > named.length ? [`${named.length} of ${count} faults`] : []),
    ...(isPart || occurrences !== undefined ? [duration] : []),
  ];
  const causes = ALL_OF.format(summary.isRelist ? [...named, `a ${RELIST}`] : named);
  return `${causes}${isAlone ? " alone" : ""}${inParentheses(details)}`;
}

/** For a run without faults. Null if it had neither serializable reads nor watchers. */
export function calmServiceText(baseline: Baseline | null, { staleness }: Verdict): string | null {
  const stale = SERIALIZABLE_CLASSES.flatMap((name) => {
    const staleNs = stalenessNs(stalenessOf(name, staleness));
    return staleNs === null ? [] : `${readsName(name)} were ${behindText(name, staleNs)}`;
  });
  const deliveryNs = baseline?.summary.watchDelivery.p50Ns ?? null;
  const clauses = [
    ...stale,
    ...(deliveryNs === null ? [] : [`a put reached its watchers in ${formatDuration(deliveryNs)} at the median`]),
  ];
  const last = clauses.pop();
  return last === undefined ? null : capitalize(clauses.length === 0 ? last : `${clauses.join(", ")}, and ${last}`);
}

/** Null unless the class is a get or a range. A range needs its mode only if some of those `sent` were serializable. */
export function readsName(name: OperationClass, sent: readonly OperationClass[] = [name]): string | null {
  const { read } = OPERATIONS[name];
  if (read === null) return null;
  return `${comparedKinds(sent).includes(read) ? `${readModeOf(name)} ` : ""}${READ_NOUNS[read]}s`;
}

/** What stopped, and what did not. */
function fullText({ members, stopped, served, pauseNs }: Clause, nounOf: NounOf): string {
  // What has no median goes last, so that it does not seem to share the next one.
  const sorted = served.toSorted((a, b) => Number(a.medianNs === null) - Number(b.medianNs === null));
  const items = sorted.map((claim, i) => {
    const { kind, medianNs, errorShare, isViolated } = claim;
    const through =
      claim.members.length < members.length ? ` through ${ALL_OF.format(memberNames(claim.members))}` : "";
    const median =
      medianNs === null ? "" : ` in ${i === 0 ? "a median of " : ""}${spreadText(medianNs, formatDuration)}`;
    const remarks = [
      ...(claim.behindNs === null ? [] : [behindText(kind, claim.behindNs, claim.behindElsewhereNs)]),
      ...(isViolated ? ["some stale, which is a violation"] : []),
      ...(errorShare === null ? [] : [`${shareText(errorShare)} failed`]),
    ];
    return `${nounOf(kind)}${through}${median}${inParentheses(remarks)}`;
  });
  const service = `served ${ALL_OF.format(items)}${pauseText(pauseNs)}`;
  if (stopped.length === 0) return service;
  const hasNoOther = members.every(({ services }) => services.length === stopped.length);
  if (hasNoOther && stopped.length > STOPPED_LISTED_MAX) return "served nothing";
  return `served no ${ANY_OF.format(stopped.map(nounOf))}${served.length === 0 ? "" : `, but still ${service}`}`;
}

function briefText({ served, pauseNs }: Clause, nounOf: NounOf): string {
  const mediansNs = served.flatMap(({ medianNs }) => medianNs?.[1] ?? []);
  const speed =
    mediansNs.length < served.length ? "" : ` at medians of up to ${formatDuration(Math.max(...mediansNs))}`;
  const each = (textOf: (claim: ServedClaim) => string | null): readonly string[] =>
    served.flatMap((claim) => textOf(claim) ?? []);
  const failures = each(({ kind, errorShare }) => errorShare && `${shareText(errorShare)} of ${nounOf(kind)}`);
  const remarks = [
    ...(failures.length === 0 ? [] : [`${ALL_OF.format(failures)} failed`]),
    ...each(({ kind, behindNs, behindElsewhereNs }) =>
      behindNs === null ? null : `${nounOf(kind)} ${behindText(kind, behindNs, behindElsewhereNs)}`,
    ),
    ...each(({ kind, isViolated }) => (isViolated ? `some ${nounOf(kind)} stale, which is a violation` : null)),
  ];
  // Only a measured lack of outages shows that the service never broke off.
  const kinds = pauseNs === null ? ` ${ALL_OF.format(served.map(({ kind }) => nounOf(kind)))}` : "";
  return `${pauseNs === 0 ? "kept serving" : `served${kinds}`}${speed}${pauseText(pauseNs)}${inParentheses(remarks)}`;
}

function pauseText(pauseNs: number | null): string {
  return pauseNs === null || pauseNs === 0 ? "" : `, pausing for up to ${formatDuration(pauseNs)}`;
}

/** Keeps the aftermath of one fault from being taken for the effect of another. */
function rejoiningText({ rejoining }: Clause): string {
  const faults = new Set(rejoining.flatMap(({ after }) => after.split("+")));
  const members = rejoining.map(({ member }) => member);
  return members.length === 0 ? "" : `, just after ${ALL_OF.format(faults)} had hit ${ALL_OF.format(members)}`;
}

function behindText(kind: ServiceKind, ns: number, elsewhereNs: number | null = null): string {
  const elsewhere = elsewhereNs === null ? "" : `, and ${formatDuration(elsewhereNs)} at another time`;
  if (kind === "events") return `up to ${formatDuration(ns)} late${elsewhere}`;
  return ns === 0 ? "never stale" : `up to ${formatDuration(ns)} stale${elsewhere}`;
}

function shareText(share: Spread): string {
  return spreadText(share, (value) => formatShare(value, 1));
}

function spreadText([low, high]: Spread, format: (value: number) => string): string {
  return format(low) === format(high) ? format(high) : `${format(low)} to ${format(high)}`;
}

function inParentheses(remarks: readonly string[]): string {
  return remarks.length === 0 ? "" : ` (${remarks.join(", ")})`;
}
