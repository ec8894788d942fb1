/**
 * Branded types for numbers that must not be mixed up. Counters are `number`s and safe integers (asserted for our own;
 * values from requests saturate in the decoder). IDs are `bigint`s because etcd uses all 64 bits.
 */
declare const brand: unique symbol;
type Branded<Type, Name extends string> = Type & { readonly [brand]: Name };

/** The store's logical clock, incremented by each write that changes a key. */
export type Revision = Branded<number, "Revision">;
/** A Raft term. */
export type Term = Branded<number, "Term">;
/** An index into the Raft log, starting at 1; 0 means "before the first entry". */
export type LogIndex = Branded<number, "LogIndex">;
export type MemberId = Branded<bigint, "MemberId">;
export type ClusterId = Branded<bigint, "ClusterId">;

export const NO_MEMBER: MemberId = 0n as MemberId;

/** A member, cluster or lease id as etcd prints it: lower-case hex without leading zeros. */
export function hex(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16);
}
