/** Makes and tests single changes on the log as it stands, so each result depends on the choices before it. */
import type { Gaps } from "../gaps/gaps.ts";
import type { Fact } from "../index/facts.ts";
import { type KeyChange, NO_WRITER } from "../model/store.ts";

/** The changes that the pins of a gap show, without a writer. The log must end just before that gap. */
export function changesOf(pins: readonly Fact[]): KeyChange[] {
  return pins.map(({ key, kind, modRevision, value, lease }) =>
    kind === "delete"
      ? key.deletion(modRevision, NO_WRITER)
      : key.put(key.current, modRevision, value, lease, NO_WRITER),
  );
}

/** Whether a put attaches its key to a lease that does not exist at its revision, in the log as it stands. */
export function isOnDeadLease({ history, known, leases, candidates }: Gaps, change: KeyChange): boolean {
  const { lease: id, modRevision, writer } = change;
  if (!id || (leases.get(id)?.grants ?? Infinity) > 1) return false;
  if (known.isLeaseDead(id, modRevision, history.startNs(writer))) return true;
  return (candidates.leaseEnds.get(id)?.revisions[0] ?? modRevision) < modRevision;
}
