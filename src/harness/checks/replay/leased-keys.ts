/** Checks that a key can be put only on a live lease, and goes when its lease ends. */
import { groupBy } from "../../../base/group-by.ts";
import { simpleCalls } from "../index/calls.ts";
import type { KeyChange } from "../model/store.ts";
import { stateText } from "../steps.ts";
import type { Explanation } from "./anomalies.ts";
import { failureOf, LEASE_NOT_FOUND } from "./errors.ts";
import type { Replay } from "./replay.ts";

/** A request that shows that a lease had ended, and the highest revision that the store can have had then. */
interface End {
  readonly request: number;
  readonly revision: number;
}

export function checkLeasedKeys(replay: Replay): void {
  const { evidence, clues, certainty, anomalies } = replay;
  checkRevocations(replay);
  if (clues.leases.size === 0) return;
  const add = (
    source: number,
    { key, modRevision: revision }: KeyChange,
    isProven: boolean,
    explanation: Explanation,
  ): void =>
    anomalies.add({
      check: "linearizable",
      rule: "Lease",
      source,
      key,
      revision,
      isProven,
      isOptional: true,
      explain: () => explanation,
    });
  const ends = endsOf(replay);
  for (const [id, { keys }] of clues.leases) {
    const { request, revision } = ends.get(id) ?? { request: -1, revision: Number.POSITIVE_INFINITY };
    for (const key of revision > clues.clock.lastRevision ? [] : keys) {
      const left = key.at(revision);
      if (left?.lease !== id) continue;
      const reason = `its key remained: ${stateText(key.name, left)}`;
      const cause = { revision, scope: "key", keys: [...keys] } as const;
      add(request, left, certainty.isCertain(key, revision), {
        class: "lost revocation",
        reason,
        against: left.writer,
        cause,
      });
    }
  }
  for (const change of evidence.store.log) {
    const { lease: id, writer, modRevision } = change;
    const lease = id ? clues.leases.get(id) : undefined;
    if (lease === undefined || writer < 0) continue;
    replay.exercise("linearizable", "keys on leases");
    const end = ends.get(id as string);
    const isLate =
      end !== undefined && (modRevision > end.revision || evidence.startNs(writer) > evidence.endNs(end.request));
    if (!isLate && !clues.isOnDeadLease(change)) continue;
    const ended = clues.candidates.leaseEnds.get(id as string)?.revisions[0] ?? modRevision;
    const isKnown = !evidence.isGap(modRevision) || clues.gaps.pins.has(modRevision);
    const reason = `lease ${id} did not exist at revision ${modRevision}`;
    const explanation = { class: "put on a dead lease", reason, against: end?.request ?? lease.origin };
    add(writer, change, isKnown && (isLate || ended >= modRevision || clues.gaps.pins.has(ended)), explanation);
  }
}

/** A lease can be revoked only as often as it was granted, whether or not it has keys. */
function checkRevocations({ evidence, anomalies }: Replay): void {
  const requests = evidence.entries.flatMap(({ record }, at) =>
    record.type === "lease" && record.outcome.kind !== "failed" ? { record, i: evidence.operations.length + at } : [],
  );
  for (const own of groupBy(requests, ({ record }) => record.lease).values()) {
    const grants = own.filter(({ record }) => record.action === "grant").length;
    const revocations = own.filter(({ record }) => record.action === "revoke" && record.outcome.kind === "ok");
    const [last, surplus] = [revocations[grants - 1], revocations[grants]];
    if (last === undefined || surplus === undefined) continue;
    const explain = (): Explanation => ({ class: "lost revocation", reason: "it had been revoked", against: last.i });
    anomalies.add({ check: "linearizable", rule: "Revocation", source: surplus.i, revision: 0, explain });
  }
}

/**
 * The earliest proof of each lease's end: its revocation, or "not found" from a put or a revocation after its grant.
 */
function endsOf({ evidence, clues }: Replay): Map<string, End> {
  const ends = new Map<string, End>();
  for (const [id, { revocation }] of clues.leases)
    if (revocation >= 0) ends.set(id, { request: revocation, revision: evidence.revision(revocation) });
  for (let request = 0; request < evidence.length; request++) {
    if (!failureOf(evidence, request)?.endsWith(LEASE_NOT_FOUND)) continue;
    const [record, { call }] = [evidence.entry(request)?.record, evidence.call(request)];
    const named = call === null ? [] : simpleCalls(call).flatMap((step) => (step.kind === "put" && step.lease) || []);
    const [id = "", ...others] = new Set(record?.type === "lease" ? [record.lease] : named);
    const lease = clues.leases.get(id);
    if (others.length > 0 || lease?.grants !== 1 || evidence.outcome(lease.origin) !== "ok") continue;
    if (evidence.endNs(lease.origin) >= evidence.startNs(request)) continue;
    const revision = clues.clock.revisionAfter(evidence.endNs(request));
    if (!ends.has(id) || revision < (ends.get(id) as End).revision) ends.set(id, { request, revision });
  }
  return ends;
}
