/** Derives member and cluster ids the way etcd does. */
import { createHash } from "node:crypto";
import { assert } from "../../base/assert.ts";
import { type ClusterId, hex, type MemberId } from "../../base/ids.ts";

/**
 * An initial member's id: the first 8 bytes, big-endian, of SHA-1 over its sorted peer URLs and the cluster token.
 * Every member can therefore compute all ids from `--initial-cluster` alone.
 */
export function memberIdOf(peerUrls: readonly string[], token: string): MemberId {
  assert(peerUrls.length > 0, "a member has at least one peer URL");
  return firstWord(Buffer.from([...peerUrls].sort().join("") + token)) as MemberId;
}

/**
 * The id of a member added at `wallMs`: the same hash, with the Unix time in seconds in place of the token. Unlike etcd
 * it also hashes the proposing member, so that when a client sends the same request to two members, only one reports
 * success.
 */
export function addedMemberIdOf(peerUrls: readonly string[], wallMs: number, proposer: MemberId): MemberId {
  return memberIdOf(peerUrls, `${Math.floor(wallMs / 1000)} ${hex(proposer)}`);
}

/** The cluster id: the first 8 bytes of SHA-1 over the sorted ids of the initial members, each 8 bytes big-endian. */
export function clusterIdOf(members: readonly MemberId[]): ClusterId {
  const sorted = [...members].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
  const bytes = Buffer.alloc(8 * sorted.length);
  sorted.forEach((id, i) => {
    bytes.writeBigUInt64BE(id, 8 * i);
  });
  return firstWord(bytes) as ClusterId;
}

function firstWord(bytes: Uint8Array): bigint {
  return createHash("sha1").update(bytes).digest().readBigUInt64BE(0);
}
