/** Response headers. */
import type { Revision } from "../../base/ids.ts";
import type { ResponseHeader } from "../../proto/gen/etcdserverpb.ts";

/** Builds the header of a response at `revision`, with the member's cluster id, member id and current term. */
export type MakeHeader = (revision: Revision) => ResponseHeader;

/** The header of a response inside a transaction, which has only the revision. */
export function innerHeader(revision: Revision): ResponseHeader {
  return { clusterId: 0n, memberId: 0n, revision, raftTerm: 0 };
}
