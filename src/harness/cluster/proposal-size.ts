/** Computes the size that a member compares with `--max-request-bytes`: that of a write's entry in the Raft log. */
import { InternalRaftRequest, type PutRequest, type TxnRequest } from "../../proto/gen/etcdserverpb.ts";

/** A member chooses the id, so this one is as long as any. */
const ANONYMOUS = { id: 2n ** 64n - 1n, username: "", authRevision: 0 };

/** The size of the write's entry, at most. `username` is that of the client's login. */
export function proposalBytes(
  write: { readonly put: PutRequest } | { readonly txn: TxnRequest },
  username = "",
): number {
  const header = username === "" ? ANONYMOUS : { ...ANONYMOUS, username, authRevision: 2 ** 20 };
  return InternalRaftRequest.encode(InternalRaftRequest.create({ ...write, header })).length;
}
