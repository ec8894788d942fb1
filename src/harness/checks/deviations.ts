/**
 * Removes from a history what its store does not promise, so that the reference model can check all the rest. Some
 * deviations cannot be expressed this way, and switch off their rule where it is checked, such as `revision-gaps`,
 * `cached-serializable-reads` and `shared-watches`.
 */
import type { RunHistory } from "../history/run-history.ts";
import type { EventContent, IdentityRecord, ObservedKeyValue } from "../model/history.ts";
import { declares, type HasTraits, traitsOf } from "../model/store-traits.ts";
import { isLostClaim } from "./index/calls.ts";
import { asKubernetesReads } from "./kubernetes-view.ts";
import { UNKNOWN } from "./model/store.ts";
import { withEvents, withPairs } from "./rewrite.ts";

/** The history as the reference model sees it. `history` itself is not changed. */
export function withinTraits(history: RunHistory): RunHistory {
  const { header } = history;
  let relaxed = history;
  if (traitsOf(header).profile === "kubernetes") relaxed = asKubernetesReads(relaxed);
  else if (declares(header, "no-key-version"))
    relaxed = withEvents(withPairs(relaxed, relaxedKv), eventWithoutVersions);
  if (declares(header, "own-compaction")) relaxed = withoutLostClaims(withUncertainCompactions(relaxed));
  return relaxed;
}

/**
 * With `backend-member-ids`, only the cluster id of a response header says something about the endpoint. A response
 * that the proxy made itself has none. kube-apiserver reads no id and no term.
 */
export function ownIdentities(header: HasTraits, records: readonly IdentityRecord[]): readonly IdentityRecord[] {
  if (traitsOf(header).profile === "kubernetes") return [];
  if (!declares(header, "backend-member-ids")) return records;
  return records.flatMap((one) => (/^0*$/.test(one.clusterId) ? [] : { ...one, memberId: "0", term: 0 }));
}

/** An acknowledged compaction becomes one that may take effect at any later time, or never. */
function withUncertainCompactions(history: RunHistory): RunHistory {
  const outcome = { kind: "unknown", reason: "the store decides when it compacts" } as const;
  const { compactions = [] } = history;
  return { ...history, compactions: compactions.map((one) => (one.outcome.kind === "ok" ? { ...one, outcome } : one)) };
}

/**
 * A store can keep API servers from compacting by letting each lose on `compact_rev_key`, with a fixed response that
 * says nothing about its state. A claim that wins is a write like any other, and one that loses must not write.
 */
function withoutLostClaims(history: RunHistory): RunHistory {
  return { ...history, calls: (history.calls ?? []).filter((call) => !isLostClaim(call)) };
}

function eventWithoutVersions(event: EventContent): EventContent {
  const { kind, createRevision = UNKNOWN, revision: modRevision, previous } = event;
  const version = kind === "put" ? relaxedVersion({ ...event, createRevision, modRevision }) : event.version;
  return previous == null ? { ...event, version } : { ...event, version, previous: relaxedKv(previous) };
}

function relaxedKv<Kv extends ObservedKeyValue>(kv: Kv): Kv {
  return { ...kv, version: relaxedVersion(kv) };
}

/** Any version other than 0 is still checked. The version of a key that was just created follows from its revisions. */
function relaxedVersion({ version, createRevision, modRevision }: ObservedKeyValue): number {
  if (version !== 0) return version;
  return createRevision === modRevision ? 1 : UNKNOWN;
}
