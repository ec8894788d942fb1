/** Checks the cluster id, member id and term in response headers. */

import { partitionPoint } from "../../base/partition-point.ts";
import type { Doubt } from "../model/doubts.ts";
import type { RunEvent } from "../model/events.ts";
import { formatTimestamp } from "../model/format.ts";
import type { IdentityRecord } from "../model/history.ts";
import type { Finding } from "../model/verdict.ts";
import type { AnomalyClass } from "../policy/anomaly-classes.ts";
import { anomaly } from "./record-finding.ts";

const FIELDS = { clusterId: "cluster id", memberId: "member id", term: "term" } as const;

/**
 * The cluster id never changes: no fault restores a backup. Members have different ids, unless the store reports none.
 *
 * Only a restart lets a member's id change (it was replaced) or its term fall: Go etcd reports the term of the last
 * entry that this process applied, and a lossy disk forgets terms. A history without `events` does not show
 * replacements, so any member may change its id there. The restarts of an external member are not known, so the member
 * list must have confirmed the change.
 */
export function identityAnomalies(records: readonly IdentityRecord[], events: readonly RunEvent[]): Finding[] {
  const found: Finding[] = [];
  const report = (
    name: AnomalyClass,
    field: "clusterId" | "memberId" | "term",
    wrong: IdentityRecord,
    to: IdentityRecord,
  ) => {
    const said = (one: IdentityRecord): string =>
      `${one.member} reported ${FIELDS[field]} ${one[field]} at ${formatTimestamp(one.endNs)}`;
    const finding = anomaly("Identity", name)(`${name}: ${said(wrong)}, after ${said(to)}`, wrong, to);
    const isCovered = field !== "clusterId" || [wrong, to].some(({ clusterId }) => /^0*$/.test(clusterId));
    found.push(isCovered ? { ...finding, deviation: "backend-member-ids" } : finding);
  };
  const sorted = records.toSorted((a, b) => a.endNs - b.endNs);
  const owners = new Map<string, IdentityRecord>();
  for (const record of sorted) {
    const [first = record, owner = record] = [sorted[0], owners.get(record.memberId)];
    owners.set(record.memberId, owner);
    if (record.clusterId !== first.clusterId) report("changed cluster id", "clusterId", record, first);
    if (owner.member !== record.member && !/^0*$/.test(record.memberId))
      report("duplicate member id", "memberId", record, owner);
  }
  for (const [member, own] of Map.groupBy(sorted, (record) => record.member)) {
    const restarts = events.filter(
      (event) => (event.kind === "member-exited" || event.kind === "member-started") && event.member === member,
    );
    const isSameProcess = (earlier: IdentityRecord, later: IdentityRecord): boolean =>
      !restarts.some(({ atNs }) => atNs > earlier.startNs && atNs <= later.endNs);
    const replacements = events.filter((event) => event.kind === "member-replaced");
    const isConfirmed = (earlier: IdentityRecord, later: IdentityRecord): boolean =>
      replacements.some(
        (one) => one.member === member && one.formerId === earlier.memberId && one.memberId === later.memberId,
      );
    /** For each record, the one with the highest term up to it from the same process. */
    const highest: IdentityRecord[] = [];
    for (const [i, record] of own.entries()) {
      const [previous = record, top = record] = [own[i - 1], highest.at(-1)];
      const isChanged = previous.memberId !== record.memberId && !isConfirmed(previous, record);
      if (isChanged && events.length > 0 && isSameProcess(previous, record))
        report("changed member id", "memberId", record, previous);
      const isAbove = (one: IdentityRecord): boolean =>
        one.term > record.term && one.memberId === record.memberId && isSameProcess(one, record);
      const before = highest[partitionPoint(own, ({ endNs }) => endNs < record.startNs) - 1];
      if (before !== undefined && isAbove(before)) report("term regression", "term", record, before);
      highest.push(isAbove(top) ? top : record);
    }
  }
  return found;
}

/** Nothing shows that an operator made the replacement, and the checks take each address for one member. */
export function replacementDoubt(events: readonly RunEvent[]): Doubt | null {
  const replaced = events.find((event) => event.kind === "member-replaced");
  if (replaced === undefined) return null;
  const { member, formerId, memberId, atNs } = replaced;
  const text = `${member} had been replaced by ${formatTimestamp(atNs)}, and the member list confirms its new id ${memberId} in place of ${formerId}`;
  return { cause: "member-replaced", text };
}
