/** Checks that a key can be put only on a live lease, and goes when its lease ends. */
import { groupBy } from "../../../base/group-by.ts";
import { ETCD_MESSAGES } from "../../model/etcd-errors.ts";
import { simpleCalls } from "../index/calls.ts";
import type { Lease } from "../index/leases.ts";
import type { KeyChange } from "../model/store.ts";
import { stateText } from "../steps.ts";
import type { Explanation } from "./anomaly.ts";
import { failureOf } from "./errors.ts";
import type { Replay } from "./replay.ts";

/** A request that shows that a lease had ended (-1 if released), and the highest revision that the store had then. */
interface End {
  readonly request: number;
  readonly revision: number;
  /** The end of the request. */
  readonly byNs: number;
}

export function checkLeasedKeys(replay: Replay): void {
  const { history, gaps, prover, anomalies } = replay;
  checkRevocations(replay);
  checkReleasedEnds(replay);
  if (gaps.leases.size === 0) return;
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
  for (const [id, { keys }] of gaps.leases) {
    const { request, revision } = ends.get(id) ?? { request: -1, revision: Number.POSITIVE_INFINITY };
    for (const key of request < 0 || revision > gaps.clock.lastRevision ? [] : keys) {
      const left = key.at(revision);
      if (left?.lease !== id) continue;
      const reason = `its key remained: ${stateText(key.name, left)}`;
      const cause = { revision, scope: "key", keys: [...keys] } as const;
      add(request, left, prover.isCertain(key, revision), {
        class: "lost revocation",
        reason,
        against: left.writer,
        cause,
      });
    }
  }
  for (const change of history.store.log) {
    const { lease: id, writer, modRevision } = change;
    const lease = id ? gaps.leases.get(id) : undefined;
    if (lease === undefined || writer < 0) continue;
    replay.exercise("linearizable", "keys on leases");
    const end = ends.get(id as string);
    const isLate = end !== undefined && (modRevision > end.revision || history.startNs(writer) > end.byNs);
    if (!isLate && !gaps.isOnDeadLease(change)) continue;
    const ended = gaps.candidates.leaseEnds.get(id as string)?.revisions[0] ?? modRevision;
    const isKnown = !history.isGap(modRevision) || gaps.observed.pins.has(modRevision);
    const reason = `lease ${id} did not exist at revision ${modRevision}`;
    const explanation: Explanation = { class: "put on a dead lease", reason, against: end?.request ?? lease.origin };
    add(writer, change, isKnown && (isLate || ended >= modRevision || prover.isLeaseEnd(ended)), explanation);
  }
}

/** A lease that ended in an earlier epoch cannot be renewed or revoked afterwards. */
function checkReleasedEnds({ history, gaps, anomalies }: Replay): void {
  for (const { id, ends, gone } of history.past?.leases ?? []) {
    const { grants, origin, revocation, endsFromNs } = gaps.leases.get(id) as Lease;
    const source = revocation >= 0 ? revocation : origin;
    if (grants > 1 || source < 0) continue;
    const isOutlived = ({ revision, byNs }: Omit<End, "request">): boolean =>
      revocation < 0
        ? endsFromNs > byNs
        : history.revision(revocation) > revision || history.startNs(revocation) > byNs;
    const revision = [...ends, ...(gone === null ? [] : [gone])].find(isOutlived)?.revision;
    if (revision === undefined) continue;
    const reason = `lease ${id} had ended by revision ${revision}, and was ${revocation >= 0 ? "revoked" : "valid"} later`;
    const explain = (): Explanation => ({ class: "premature expiry", reason });
    anomalies.add({ check: "linearizable", rule: "Lease", source, revision, explain });
  }
}

/** A lease can be revoked only as often as it was granted, whether or not it has keys. */
function checkRevocations({ history, anomalies }: Replay): void {
  const requests = history.entries.flatMap(({ record }, at) =>
    record.type === "lease" && record.outcome.kind !== "failed" ? { record, i: history.operations.length + at } : [],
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
export function endsOf({ history, gaps }: Replay): Map<string, End> {
  const ends = new Map<string, End>();
  for (const [id, { revocation }] of gaps.leases)
    if (revocation >= 0)
      ends.set(id, { request: revocation, revision: history.revision(revocation), byNs: history.endNs(revocation) });
  for (const { id, gone } of history.past?.leases ?? [])
    if (gone !== null && gaps.leases.get(id)?.grants === 1 && gone.revision < (ends.get(id)?.revision ?? Infinity))
      ends.set(id, { request: -1, ...gone });
  for (let request = 0; request < history.length; request++) {
    if (!failureOf(history, request)?.endsWith(ETCD_MESSAGES.leaseNotFound)) continue;
    const [record, { call }] = [history.entry(request)?.record, history.call(request)];
    const named = call === null ? [] : simpleCalls(call).flatMap((step) => (step.kind === "put" && step.lease) || []);
    const [id = "", ...others] = new Set(record?.type === "lease" ? [record.lease] : named);
    const lease = gaps.leases.get(id);
    if (others.length > 0 || lease?.grants !== 1 || history.outcome(lease.origin) !== "ok") continue;
    if (history.endNs(lease.origin) >= history.startNs(request)) continue;
    const revision = gaps.clock.revisionAfter(history.endNs(request));
    if (!ends.has(id) || revision < (ends.get(id) as End).revision)
      ends.set(id, { request, revision, byNs: history.endNs(request) });
  }
  return ends;
}
