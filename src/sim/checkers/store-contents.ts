/** Compares a member's buckets with the reference model and with other members' buckets. */
import { BUCKETS, type BucketReader } from "../../etcd/backend/backend.ts";
import type { Member } from "../../etcd/member/member.ts";
import { KeyValue } from "../../proto/gen/mvccpb.ts";
import { formatKeyValue, isSame, type ModelKeyValue, NEVER_COMPACTED, type ReferenceModel } from "./reference-model.ts";

/** Offsets in a revision key: 8 bytes of main revision, "_", 8 bytes of sub-revision, and "t" for a tombstone. */
const SUB_AT = 9;
const TOMBSTONE_AT = 17;

/**
 * The first difference between the key bucket and the model at a log index, or null. While a compaction is unfinished,
 * the newest compacted versions of each key may still be present.
 */
export function keysDifference(reader: BucketReader, model: ReferenceModel, index: number): string | null {
  const scheduled = metaRevision(reader, "scheduledCompactRev");
  const compacted = model.compactedAt(index);
  if (scheduled !== compacted) return `it is compacted at ${scheduled}, not ${compacted}`;
  const finished = metaRevision(reader, "finishedCompactRev");
  const present = reader.range("key", {});
  let next = 0;
  const keys = new Map<string, KeyState>();
  const last = model.revisionAt(index);
  for (let revision = 2; revision <= last; revision++) {
    for (const [sub, held] of model.changesAt(revision).entries()) {
      const state = keys.get(held.key) ?? new KeyState(model, held.key, finished, compacted);
      keys.set(held.key, state);
      const shown = present[next];
      const isPresent = shown !== undefined && isAt(shown.key, revision, sub, held.version === 0);
      const wrong = state.next(isPresent);
      if (wrong !== null) return `change ${revision}/${sub} of ${last} ${wrong}`;
      if (!isPresent) continue;
      next++;
      if (held.version > 0 && !isSame(KeyValue.decode(shown.value), held))
        return `change ${revision}/${sub} is ${formatKeyValue(KeyValue.decode(shown.value))}, not ${formatKeyValue(held)}`;
    }
  }
  const more = present[next];
  return more === undefined ? null : `it holds ${hex(more.key)}, which is after revision ${last} or was never written`;
}

/** Whether the scheduled compaction has removed everything it should. */
export function isCompactionFinished(reader: BucketReader): boolean {
  return metaRevision(reader, "finishedCompactRev") === metaRevision(reader, "scheduledCompactRev");
}

/** Checks, from a key's oldest version on, which versions may and which must be in the bucket. */
class KeyState {
  /** Number of the key's oldest versions that the finished compaction must have removed. */
  readonly #gone: number;
  /** Position of the first version that must be present. */
  readonly #kept: number;
  #place = 0;
  #begun = false;

  constructor(model: ReferenceModel, key: string, finished: number, scheduled: number) {
    const versions = model.versionsOf(key);
    this.#gone = obsoleteAt(versions, finished);
    this.#kept = obsoleteAt(versions, scheduled);
  }

  /** Returns an error if the next version is wrongly present or wrongly missing, and otherwise null. */
  next(isPresent: boolean): string | null {
    const place = this.#place++;
    if (isPresent && place < this.#gone) return "is present although its compaction has finished";
    if (!isPresent && (place >= this.#kept || this.#begun)) return "is missing";
    this.#begun ||= isPresent;
    return null;
  }
}

/**
 * Number of oldest versions that a compaction at `revision` removes: all before the version current at `revision`, and
 * that one too if it is an earlier tombstone.
 */
function obsoleteAt(versions: readonly ModelKeyValue[], revision: number): number {
  const newest = versions.findLastIndex(({ modRevision }) => modRevision <= revision);
  const version = versions[newest];
  if (version === undefined) return 0;
  return version.version === 0 && version.modRevision < revision ? newest + 1 : newest;
}

function isAt(key: Uint8Array, revision: number, sub: number, isDeletion: boolean): boolean {
  const at = Buffer.from(key.buffer, key.byteOffset, key.byteLength);
  const [main, place] = [Number(at.readBigUInt64BE(0)), Number(at.readBigUInt64BE(SUB_AT))];
  return main === revision && place === sub && isDeletion === key.length > TOMBSTONE_AT;
}

function metaRevision(reader: BucketReader, name: string): number {
  const bytes = reader.get("meta", Buffer.from(name));
  if (bytes === null) return NEVER_COMPACTED;
  return Number(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).readBigUInt64BE(0));
}

/** The difference between a member's leases and the model's at a log index, or null. */
export function leasesDifference(leases: Member["leases"], model: ReferenceModel, index: number): string | null {
  // The model keeps only the latest checkpoint of a lease.
  const remainder = (id: bigint, seconds: number | null): string =>
    (model.leases.get(id)?.checkpoint.index ?? 0) > index ? "?" : String(seconds);
  const shown = [...leases.list()].map(({ id, ttlSeconds, remainingSeconds }) => {
    return `${id.toString(16)} ${ttlSeconds} ${remainder(id, remainingSeconds)} ${leases.keysOf(id).join()}`;
  });
  const held = model.leases.livingAt(index).map(({ id, ttlSeconds, checkpoint, keys }) => {
    const attached = keys.findLast((each) => each.index <= index)?.keys.join() ?? "";
    return `${id.toString(16)} ${ttlSeconds} ${remainder(id, checkpoint.remainingSeconds)} ${attached}`;
  });
  const [ours, theirs] = [shown.sort().join("; "), held.sort().join("; ")];
  return ours === theirs ? null : `leases ${ours}, not ${theirs}`;
}

/** The first difference between two members' buckets, or null if they are identical. */
export function bucketsDifference(one: BucketReader, other: BucketReader): string | null {
  for (const bucket of BUCKETS) {
    const others = other.range(bucket, {})[Symbol.iterator]();
    for (const { key, value } of one.range(bucket, {})) {
      const next = others.next().value as { readonly key: Uint8Array; readonly value: Uint8Array } | undefined;
      if (next === undefined || hex(next.key) !== hex(key)) return `${bucket}: only one has ${hex(key)}`;
      if (hex(next.value) !== hex(value)) return `${bucket}: ${hex(key)} has different values`;
    }
    const { done, value } = others.next();
    if (done !== true) return `${bucket}: only one has ${hex(value.key)}`;
  }
  return null;
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("hex");
}
