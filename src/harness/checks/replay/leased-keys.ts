/** Checks that a key can be put only on a live lease, and goes when its lease ends. */
import type { LeaseEnd } from "../gaps/lease-ends.ts";
import { BY_RECORDS, type Proven } from "../gaps/proven.ts";
import { executedCalls } from "../index/calls.ts";
import type { Lease } from "../index/leases.ts";
import type { KeyChange } from "../model/store.ts";
import { isOnDeadLease } from "../search/changes.ts";
import { stateText } from "../steps.ts";
import type { Explanation } from "./anomaly.ts";
import type { Replay } from "./replay.ts";

export function checkLeasedKeys(replay: Replay): void {
  checkRevocations(replay);
  checkReleasedEnds(replay);
  if (replay.gaps.leases.size === 0) return;
  checkRemainingKeys(replay);
  checkPuts(replay);
}

/** No key has a lease at a revision by which a response shows that the lease had ended. */
function checkRemainingKeys({ gaps, prover, anomalies }: Replay): void {
  for (const [id, { keys }] of gaps.leases) {
    const { request, revision } = gaps.known.leaseEnds.get(id) ?? { request: -1, revision: Number.POSITIVE_INFINITY };
    for (const key of request < 0 || revision > gaps.clock.lastRevision ? [] : keys) {
      const left = key.at(revision);
      if (left?.lease !== id) continue;
      const reason = `its key remained: ${stateText(key.name, left)}`;
      const cause = { revision, scope: "key", keys: [...keys] } as const;
      const explain = (): Explanation => ({ class: "lost revocation", reason, against: left.writer, cause });
      const anomaly = { check: "linearizable", rule: "Lease", source: request, isOptional: true, explain } as const;
      const isProven = prover.isCertain(key, revision, ["lease"]);
      anomalies.add({ ...anomaly, key, revision: left.modRevision, isProven });
    }
  }
}

/** Each put of the log has a lease that exists at its revision. */
function checkPuts(replay: Replay): void {
  const { history, gaps, anomalies } = replay;
  for (const change of history.store.log) {
    const { key, lease: id, writer, modRevision: revision } = change;
    const lease = id ? gaps.leases.get(id) : undefined;
    if (!id || lease === undefined || writer < 0) continue;
    replay.exercise("linearizable", "keys on leases");
    if (!isOnDeadLease(gaps, change)) continue;
    const reason = `lease ${id} did not exist at revision ${revision}`;
    const against = gaps.known.leaseEnds.get(id)?.request ?? lease.origin;
    const explain = (): Explanation => ({ class: "put on a dead lease", reason, against });
    const isProven = provesDeadLease(replay, change, id);
    // The search avoids a lease that is known to be dead, but does not aim to end each lease late enough.
    const isOptional = !gaps.known.isLeaseDead(id, revision, history.startNs(writer));
    anomalies.add({
      check: "linearizable",
      rule: "Lease",
      source: writer,
      key,
      revision,
      isProven,
      isOptional,
      explain,
    });
  }
}

/**
 * Whether the true log has a put on a dead lease too. The writer of a gap is a choice, and so are its lease and its
 * start, unless all possible writers agree. A lease's end at a gap is a choice too, unless a delete identifies it.
 */
function provesDeadLease(replay: Replay, change: KeyChange, id: string): Proven {
  const { history, gaps, prover } = replay;
  const { known, candidates } = gaps;
  const { key, modRevision: revision, writer } = change;
  const ended = candidates.leaseEnds.get(id)?.revisions[0] ?? revision;
  const hasEnded = ended < revision && prover.isLeaseEnd(ended);
  if (history.isGap(revision))
    return known.putsOnDeadLease(key, revision) || (known.putsOnLease(key, revision, id) && hasEnded);
  const { call, result } = history.call(writer);
  const steps = call === null || result === null ? [] : executedCalls(call, result);
  const keepsLease = steps.some(([step]) => step.kind === "put" && step.key === key.name && step.ignoreLease);
  const hasLease = keepsLease ? prover.isCertain(key, revision - 1, ["lease"]) : BY_RECORDS;
  return hasLease && (known.isLeaseDead(id, revision, history.startNs(writer)) || hasEnded);
}

/**
 * A lease that ended in an earlier epoch cannot be renewed or revoked afterwards. An end that was only guessed can fail
 * the first attempt of an epoch, but the attempt that decides leaves it out: see epochs/attempts.ts.
 */
function checkReleasedEnds({ history, gaps, anomalies }: Replay): void {
  for (const { id, ends, gone } of history.past?.leases ?? []) {
    const { grants, origin, revocation, endsFromNs } = gaps.leases.get(id) as Lease;
    const source = revocation >= 0 ? revocation : origin;
    if (grants > 1 || source < 0) continue;
    const isOutlived = ({ revision, byNs }: Omit<LeaseEnd, "request">): boolean =>
      revocation < 0
        ? endsFromNs > byNs
        : history.revision(revocation) > revision || history.startNs(revocation) > byNs;
    const revision = [...ends, ...(gone === null ? [] : [gone])].find(isOutlived)?.revision;
    if (revision === undefined) continue;
    const reason = `lease ${id} had ended by revision ${revision}, and was ${revocation >= 0 ? "revoked" : "valid"} later`;
    const explain = (): Explanation => ({ class: "premature expiry", reason });
    anomalies.add({ check: "linearizable", rule: "Lease", source, revision, isProven: BY_RECORDS, explain });
  }
}

/** A lease can be revoked only as often as it was granted, whether or not it has keys. */
function checkRevocations({ history, gaps, anomalies }: Replay): void {
  const requests = history.entries.flatMap(({ record }, at) =>
    record.type === "lease" && record.outcome.kind !== "failed" ? { record, i: history.operations.length + at } : [],
  );
  for (const [id, own] of Map.groupBy(requests, ({ record }) => record.lease)) {
    const recorded = own.filter(({ record }) => record.action === "grant").length;
    const grants = recorded > 0 && gaps.olderLeases.has(id) ? recorded + 1 : recorded;
    const revocations = own.filter(({ record }) => record.action === "revoke" && record.outcome.kind === "ok");
    const [last, surplus] = [revocations[grants - 1], revocations[grants]];
    if (last === undefined || surplus === undefined) continue;
    const explain = (): Explanation => ({ class: "lost revocation", reason: "it had been revoked", against: last.i });
    const anomaly = { check: "linearizable", rule: "Revocation", source: surplus.i, revision: 0, explain } as const;
    anomalies.add({ ...anomaly, isProven: BY_RECORDS });
  }
}
