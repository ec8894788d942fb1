/**
 * Applies a Compact request. It takes effect at once and creates no revision. Obsolete versions are removed in steps
 * between later entries; a `physical` request waits for that with `store.whenCompacted`.
 */
import type { CompactionRequest, CompactionResponse } from "../../proto/gen/etcdserverpb.ts";
import type { EtcdError } from "../errors.ts";
import type { MvccStore } from "../mvcc/store.ts";
import type { MakeHeader } from "./header.ts";

export function applyCompaction(
  store: MvccStore,
  { revision }: CompactionRequest,
  makeHeader: MakeHeader,
): CompactionResponse | EtcdError {
  return store.compact(revision) ?? { header: makeHeader(store.revision) };
}
