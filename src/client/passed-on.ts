/**
 * Tells the fields of a response that a caller passes on, as in `put({ ...kv })`, from mistakes. The name of a field
 * does not suffice: `deleteRange({ key, modRevision })` is meant as a guard, and would delete unconditionally.
 */

/** A part of a response that shares a field with some request. */
interface Part {
  /** The fields by which it is recognized. A caller would not write all of them by hand, nor leave one out. */
  readonly marks: readonly string[];
  readonly others: readonly string[];
}

const PARTS: readonly Part[] = [
  // KeyValue, and the application API's Entry and WatchEvent.
  { marks: ["createRevision", "modRevision", "version"], others: ["key", "keyBytes", "value", "lease"] },
  { marks: ["type", "keyBytes"], others: ["key", "value", "revision", "previous"] },
  // ResponseHeader.
  { marks: ["clusterId", "memberId", "raftTerm"], others: ["revision"] },
  // The responses of LeaseGrant, LeaseKeepAlive and LeaseTimeToLive.
  { marks: ["header", "id"], others: ["ttl", "error", "grantedTtl", "keys"] },
  // Member.
  { marks: ["name", "clientUrls"], others: ["id", "peerUrls", "isLearner"] },
  // Permission.
  { marks: ["permType", "key", "rangeEnd"], others: [] },
  // The response of Lock, and LeaderKey.
  { marks: ["header", "key"], others: [] },
  { marks: ["name", "key", "rev"], others: ["lease"] },
];

/**
 * Whether `input` has the field `key` because it contains a part of a response.
 * @internal
 */
export function isPassedOn(input: object, key: string): boolean {
  return PARTS.some(
    ({ marks, others }) => (marks.includes(key) || others.includes(key)) && marks.every((mark) => mark in input),
  );
}
