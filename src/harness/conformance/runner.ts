/** Runs rows against one store, one after the other, and removes what they left in it. */
import { prefixEnd } from "../../base/bytes.ts";
import { GrpcError } from "../../grpc/status.ts";
import { KV, Lease } from "../../proto/gen/rpc.ts";
import { Probe, type ProbeContext } from "./probe.ts";
import { deleteTxn } from "./requests.ts";
import { type NotTestedCause, Refused, RowEnded, type RowObservation, SetupFailed } from "./result.ts";
import type { Row } from "./row.ts";
import type { Store } from "./store.ts";

const REMOVE_PAGE_KEYS = 500;
const REMOVE_PAGES_MAX = 20;

/** A row that restarts a slow store can take minutes, during which the command must not look stuck. */
const PROGRESS_EVERY_MS = 1000;

/** Observes each row. Calls `onRow` before and while one runs. Rejects only for a bug in faultline. */
export async function runRows(
  rows: readonly Row[],
  context: ProbeContext,
  onRow: (row: Row) => void = () => undefined,
): Promise<ReadonlyMap<Row, RowObservation>> {
  const observations = new Map<Row, RowObservation>();
  for (const row of rows) {
    if (row.clusterWide && !context.store.isDisposable)
      observations.set(row, notTested("not-disposable", "the cluster is not disposable"));
    else if (context.signal.aborted) observations.set(row, notTested("stopped", "interrupted"));
    else {
      onRow(row);
      const ticker = setInterval(() => onRow(row), PROGRESS_EVERY_MS);
      const observation = await observe(row, context).finally(() => clearInterval(ticker));
      observations.set(row, observation);
    }
  }
  return observations;
}

export function notTested(cause: NotTestedCause, detail: string): RowObservation {
  return { status: "not-tested", cause, detail, exchanges: [], durationMs: 0 };
}

async function observe(row: Row, context: ProbeContext): Promise<RowObservation> {
  const [probe, startMs] = [new Probe(context, row.id), performance.now()];
  const durationMs = (): number => Math.round(performance.now() - startMs);
  const endedBy = (ending: RowEnded): RowObservation => {
    const { status, cause, message: detail, exchange, difference } = ending;
    const forms = { served: probe.served, ...(ending instanceof Refused && { refused: ending.form }) };
    const exchanges = [...probe.exchanges, ...(exchange === null ? [] : [exchange])];
    const facts = { ...(cause && { cause }), ...(difference && { difference }) };
    return { status, ...facts, forms, detail, exchanges, durationMs: durationMs() };
  };
  try {
    await row.run(probe);
    if (probe.otherError !== null) return endedBy(probe.otherError);
    if (probe.unread !== null) return { ...endedBy(probe.unread), unread: true };
    const { served, detail, exchanges } = probe;
    return { status: "supported", forms: { served }, detail, exchanges, durationMs: durationMs() };
  } catch (error) {
    if (!(error instanceof RowEnded)) throw error;
    const ending = decisiveEnding(row, probe, error);
    if (ending.status === "wrong") return { ...endedBy(ending), isCutShort: true };
    return { ...endedBy(error), ...(error instanceof SetupFailed && { setup: error.setup }) };
  } finally {
    await probe.close();
  }
}

/** What decides a row that `last` has stopped: that, or a difference after which the row went on. */
function decisiveEnding(row: Row, { otherError, unread }: Probe, last: RowEnded): RowEnded {
  // An unread difference has decided the row for etcd, but not for Kubernetes.
  if (last.status !== "wrong") return otherError ?? (row.kubernetes === undefined ? unread : null) ?? last;
  // The exemption for a known bug or a deviation must not cover an earlier error.
  const isExcusable = last.difference !== undefined && row.symptom?.(last.difference) === true;
  return isExcusable ? (otherError ?? last) : last;
}

/** Deletes the run's keys and revokes its leases. Resolves with the reason if keys remain, and otherwise with null. */
export async function cleanUp(store: Store): Promise<string | null> {
  const key = Buffer.from(store.scope.prefix);
  const range = { key, rangeEnd: prefixEnd(key) };
  const ignoreError = (error: unknown): void => {
    if (!(error instanceof GrpcError)) throw error;
  };
  // A lease that cannot be revoked expires. Some of the IDs were never granted.
  await Promise.all([...store.scope.leases].map((id) => store.unary(Lease.LeaseRevoke, { id }).catch(ignoreError)));
  await store.unary(KV.DeleteRange, range).catch(ignoreError);
  try {
    // A store of the kubernetes profile has no DeleteRange.
    for (let page = 0; page < REMOVE_PAGES_MAX; page++) {
      const { kvs } = await store.unary(KV.Range, { ...range, limit: REMOVE_PAGE_KEYS });
      if (kvs.length === 0) return null;
      for (const kv of kvs) await store.unary(KV.Txn, deleteTxn(kv.key, kv.modRevision));
    }
    return "they keep reappearing";
  } catch (error) {
    ignoreError(error);
    return (error as Error).message;
  }
}
