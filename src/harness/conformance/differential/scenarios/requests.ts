/**
 * Generates random request sequences over a key space small enough for requests to collide. Most requests are valid,
 * and every kind of invalid request occurs. The same seed gives the same sequence.
 */
import type { Prng } from "../../../../base/prng.ts";
import {
  type AlarmRequest,
  type Compare,
  Compare as CompareMessage,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
  WatchCreateRequest,
} from "../../../../proto/gen/etcdserverpb.ts";
import { KV, Lease, Maintenance, Watch } from "../../../../proto/gen/rpc.ts";
import { call, near, rawField, type Step, whileOpen } from "../step.ts";

/**
 * The relative frequency of each kind of step. Watches of past revisions are rare because they wait for a server's sync
 * interval.
 */
const WEIGHTS = {
  put: 300,
  range: 280,
  txn: 200,
  deleteRange: 60,
  rangeStream: 25,
  compact: 8,
  leaseGrant: 25,
  leaseRevoke: 10,
  leaseTimeToLive: 15,
  leaseLeases: 5,
  keepAlive: 15,
  briefLease: 6,
  hashKv: 25,
  alarm: 4,
  status: 8,
  moveLeader: 2,
  watch: 8,
} as const;
type Kind = keyof typeof WEIGHTS;
const KINDS = Object.keys(WEIGHTS) as readonly Kind[];

const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, "latin1"));
/** At most twelve keys: up to that length Go's sort is stable, so etcd breaks ties the way etcd-ts does. */
const KEYS = ["a", "a\0", "aa", "b", "b\xff", "c", "\0", "\xff", "\xff\xff", "k1", "k2"].map(bytes);
const ENDS = ["\0", "b", "c", "k2", "l", "\xff", "\xff\xff\0", "a", "\0\0"].map(bytes);
const VALUES = ["", "x", "y", "zz", "\0\xff"].map(bytes);
const LONG_VALUE = bytes("0123456789abcdef".repeat(64));
export const LEASES: readonly bigint[] = [7n, 8n, 9n, -5n, 2n ** 62n, -(2n ** 63n), 2n ** 63n - 1n];
const UNKNOWN_LEASE = 404n;
const EMPTY = bytes("");
/** Positive and negative values outside JavaScript's safe integer range. */
const UNSAFE_INTEGERS = [2n ** 63n - 1n, -(2n ** 63n), 2n ** 53n + 1n, -(2n ** 60n)];
const REQUEST_TOO_LARGE = new Uint8Array(1_600_000);
const MESSAGE_TOO_LARGE = new Uint8Array(2_200_000);
const OPERATIONS_MAX = 128;

export class RandomRequests {
  readonly #prng: Prng;
  readonly #kinds: readonly Kind[];

  constructor(prng: Prng, kinds: readonly Kind[] = KINDS) {
    this.#prng = prng;
    this.#kinds = kinds.flatMap((kind) => new Array<Kind>(WEIGHTS[kind]).fill(kind));
  }

  sequence(length: number): readonly Step[] {
    return Array.from({ length }, () => this.#step(this.#prng.pick(this.#kinds))).flat();
  }

  #oneIn(of: number): boolean {
    return this.#prng.below(of) === 0;
  }

  #step(kind: Kind): Step | readonly Step[] {
    switch (kind) {
      case "range":
        return this.#oneIn(100) ? this.#extremeRange() : call(KV.Range, this.#range());
      case "rangeStream":
        return call(KV.RangeStream, this.#streamed(this.#range()));
      case "put":
        return call(KV.Put, this.#oneIn(300) ? this.#oversized() : this.#put());
      case "deleteRange":
        return call(KV.DeleteRange, this.#deleteRange());
      case "txn":
        return call(KV.Txn, this.#oneIn(50) ? this.#manyOperations() : this.#txn(3));
      case "watch":
        return this.#watchWrites();
      default:
        return this.#administration(kind);
    }
  }

  #administration(kind: Exclude<Kind, "range" | "rangeStream" | "put" | "deleteRange" | "txn" | "watch">): Step {
    const prng = this.#prng;
    const unsafeRevision = () => (this.#oneIn(15) ? { extra: rawField(1, prng.pick(UNSAFE_INTEGERS)) } : {});
    switch (kind) {
      case "compact":
        return call(KV.Compact, { revision: this.#oldRevision(), physical: this.#oneIn(3) }, unsafeRevision());
      case "hashKv":
        return call(Maintenance.HashKV, { revision: this.#oneIn(2) ? 0 : this.#oldRevision() }, unsafeRevision());
      case "leaseGrant": {
        const ttl = this.#oneIn(8) ? prng.pick([9_000_000_001, 2 ** 53 - 1]) : 600 + prng.below(100_000);
        return call(Lease.LeaseGrant, { id: prng.pick(LEASES), ttl });
      }
      case "briefLease": {
        const ttl = prng.pick([0, -1, 1, 2, 3, 5, 9_000_000_000, -(2 ** 53 - 1)]);
        return call(Lease.LeaseGrant, { id: this.#oneIn(2) ? 0n : 99n, ttl }, { isUndone: true });
      }
      case "leaseRevoke":
        return call(Lease.LeaseRevoke, { id: this.#lease() });
      case "leaseTimeToLive":
        return call(Lease.LeaseTimeToLive, { id: this.#lease(), keys: !this.#oneIn(3) });
      case "leaseLeases":
        return call(Lease.LeaseLeases, {});
      case "keepAlive":
        return call(Lease.LeaseKeepAlive, { id: this.#lease() });
      case "alarm":
        // Never activate an alarm of type NONE: it crashes etcd 3.4.
        return call(Maintenance.Alarm, this.#oneIn(2) ? this.#alarmChange() : { alarm: prng.pick([0, 1, 2]) });
      case "status":
        return call(Maintenance.Status, {});
      case "moveLeader":
        return call(Maintenance.MoveLeader, { targetId: prng.pick([0n, 1n, 5n]) });
    }
  }

  /** Several watchers on one stream, and writes for them to see. A compaction would race with their events. */
  #watchWrites(): readonly Step[] {
    const isLive = this.#oneIn(2);
    const creates = this.#some(8, () => {
      const value = { ...this.#watch(), ...(isLive && { startRevision: this.#oneIn(6) ? near(2) : 0 }) };
      return { requestUnion: { kind: "createRequest", value } } as const;
    });
    // A watcher that is cancelled while it catches up gets an arbitrary part of its events.
    const cancel = {
      requestUnion: { kind: "cancelRequest", value: { watchId: BigInt(this.#prng.below(3)) } },
    } as const;
    const writes = new RandomRequests(this.#prng, ["put", "txn", "deleteRange", "leaseRevoke"]).sequence(12);
    return whileOpen(Watch.Watch, isLive ? [...creates, cancel] : creates, writes);
  }

  #alarmChange(): Pick<AlarmRequest, "action" | "memberId" | "alarm"> {
    const action = this.#oneIn(3) ? 1 : 2;
    return { action, memberId: this.#prng.pick([1n, 1n, 77n]), alarm: this.#prng.pick([1, 1, 2]) };
  }

  /** Returns a random key, occasionally the empty one. */
  #key(): Uint8Array {
    return this.#oneIn(150) ? EMPTY : this.#prng.pick(KEYS);
  }

  #end(): Uint8Array {
    const kind = this.#prng.below(5);
    if (kind < 2) return EMPTY;
    return kind < 4 ? this.#prng.pick(ENDS) : this.#prng.pick(KEYS);
  }

  #lease(): bigint {
    return this.#oneIn(8) ? this.#prng.pick([UNKNOWN_LEASE, 0n, -1n]) : this.#prng.pick(LEASES);
  }

  #some<Item>(max: number, make: () => Item): Item[] {
    return Array.from({ length: 1 + this.#prng.below(max) }, make);
  }

  /** Returns a revision that is usually recent, and sometimes compacted, in the future or invalid. */
  #oldRevision(): number {
    const prng = this.#prng;
    if (this.#oneIn(12)) return prng.pick([1, 2, -1, -3, 2 ** 53 - 1, -(2 ** 53 - 1)]);
    return near(this.#oneIn(12) ? 1 + prng.below(3) : -prng.below(this.#oneIn(4) ? 120 : 25));
  }

  #range(): RangeRequest {
    const prng = this.#prng;
    const isPlain = this.#oneIn(2);
    const filter = (): number =>
      isPlain || !this.#oneIn(6) ? 0 : this.#oneIn(8) ? prng.pick([-1, 1]) : near(-prng.below(20));
    return RangeRequest.create({
      key: this.#key(),
      rangeEnd: this.#end(),
      limit: this.#oneIn(2) ? 0 : prng.below(8) - 1,
      revision: this.#oneIn(2) ? 0 : this.#oldRevision(),
      sortOrder: isPlain ? 0 : this.#oneIn(200) ? prng.pick([3, -1]) : prng.below(3),
      sortTarget: isPlain ? 0 : this.#oneIn(200) ? prng.pick([5, -1]) : prng.below(5),
      serializable: this.#oneIn(2),
      keysOnly: this.#oneIn(5),
      countOnly: this.#oneIn(8),
      minModRevision: filter(),
      maxModRevision: filter(),
      minCreateRevision: filter(),
      maxCreateRevision: filter(),
    } as Partial<RangeRequest>);
  }

  /**
   * Adapts a range for RangeStream. It avoids a sort target without a sort order, because Go etcd then sorts each chunk
   * separately and resumes after that chunk's last key, which repeats or skips keys.
   */
  #streamed(range: RangeRequest): RangeRequest {
    const mayBeRejected = this.#oneIn(6);
    const plain = { ...range, minModRevision: 0, maxModRevision: 0, minCreateRevision: 0, maxCreateRevision: 0 };
    if (!mayBeRejected) return { ...plain, sortTarget: 0, sortOrder: this.#oneIn(2) ? 0 : 1 };
    return range.sortOrder === 0 ? { ...range, sortTarget: 0 } : range;
  }

  /** Returns a range whose limit, revision or revision filter is outside the safe integer range. */
  #extremeRange(): Step {
    const field = this.#prng.pick([3, 4, 10, 11, 12, 13]);
    return call(KV.Range, this.#range(), { extra: rawField(field, this.#prng.pick(UNSAFE_INTEGERS)) });
  }

  #put(mayIgnore = true): PutRequest {
    const ignoreValue = mayIgnore && this.#oneIn(10);
    const ignoreLease = mayIgnore && this.#oneIn(10);
    return PutRequest.create({
      key: this.#key(),
      value: ignoreValue && !this.#oneIn(6) ? EMPTY : this.#oneIn(25) ? LONG_VALUE : this.#prng.pick(VALUES),
      lease: ignoreLease && !this.#oneIn(6) ? 0n : this.#oneIn(4) ? this.#lease() : 0n,
      prevKv: this.#oneIn(2),
      ignoreValue,
      ignoreLease,
    });
  }

  #oversized(): PutRequest {
    return PutRequest.create({ key: this.#key(), value: this.#oneIn(2) ? REQUEST_TOO_LARGE : MESSAGE_TOO_LARGE });
  }

  #deleteRange(): DeleteRangeRequest {
    return DeleteRangeRequest.create({ key: this.#key(), rangeEnd: this.#end(), prevKv: this.#oneIn(2) });
  }

  /**
   * Go etcd crashes when a put with `ignore_value` or `ignore_lease` follows a deletion of its key in the same
   * transaction. Only open-ended deletions pass etcd's duplicate-key check, so a transaction gets either such puts
   * (`mayIgnore`) or open-ended deletions, never both.
   */
  #txn(depth: number, mayIgnore: boolean = this.#oneIn(2)): TxnRequest {
    const operations = (): RequestOp[] =>
      this.#oneIn(4) ? [] : this.#some(4, () => this.#operation(depth - 1, mayIgnore));
    return TxnRequest.create({
      compare: this.#oneIn(3) ? [] : this.#some(2, () => this.#compare()),
      success: operations(),
      failure: operations(),
    });
  }

  #operation(depth: number, mayIgnore: boolean): RequestOp {
    const kind = this.#prng.below(20);
    if (kind === 0 && this.#oneIn(10)) return { request: null };
    if (kind < 8) return { request: { kind: "requestRange", value: this.#range() } };
    if (kind < 14) return { request: { kind: "requestPut", value: this.#put(mayIgnore) } };
    if (kind >= 17 && depth > 0) return { request: { kind: "requestTxn", value: this.#txn(depth, mayIgnore) } };
    const deletion = this.#deleteRange();
    const isFromKey = deletion.rangeEnd.length === 1 && deletion.rangeEnd[0] === 0;
    const value = isFromKey && mayIgnore ? { ...deletion, rangeEnd: EMPTY } : deletion;
    return { request: { kind: "requestDeleteRange", value } };
  }

  /** Returns a transaction whose number of operations, including nested ones, is close to the limit. */
  #manyOperations(): TxnRequest {
    const count = OPERATIONS_MAX - 2 + this.#prng.below(4);
    const operations = Array.from({ length: count }, (): RequestOp => {
      return { request: { kind: "requestDeleteRange", value: this.#deleteRange() } };
    });
    if (this.#oneIn(2)) operations.push({ request: { kind: "requestTxn", value: this.#txn(2, false) } });
    return TxnRequest.create({ success: operations });
  }

  #compare(): Compare {
    const prng = this.#prng;
    const revision = (): number => (this.#oneIn(3) ? prng.below(3) : near(-prng.below(20)));
    const unions: readonly NonNullable<Compare["targetUnion"]>[] = [
      { kind: "version", value: prng.below(4) - (this.#oneIn(10) ? 5 : 0) },
      { kind: "createRevision", value: revision() },
      { kind: "modRevision", value: revision() },
      { kind: "value", value: prng.pick(VALUES) },
      { kind: "lease", value: this.#oneIn(2) ? 0n : this.#lease() },
    ];
    const target = prng.below(5);
    const isMismatched = this.#oneIn(15);
    return CompareMessage.create({
      key: this.#key(),
      rangeEnd: this.#oneIn(3) ? this.#end() : EMPTY,
      result: this.#oneIn(150) ? prng.pick([4, -1]) : prng.below(4),
      target: this.#oneIn(150) ? prng.pick([5, -1]) : target,
      targetUnion: isMismatched ? (this.#oneIn(2) ? null : prng.pick(unions)) : (unions[target] ?? null),
    } as Partial<Compare>);
  }

  #watch(): WatchCreateRequest {
    const prng = this.#prng;
    return WatchCreateRequest.create({
      key: this.#key(),
      rangeEnd: this.#end(),
      startRevision: this.#oneIn(6) ? prng.pick([0, 1, 2, -1]) : near(-prng.below(60)),
      filters: this.#oneIn(4) ? this.#some(2, () => prng.below(2) as 0) : [],
      prevKv: this.#oneIn(2),
      fragment: this.#oneIn(4),
      watchId: this.#oneIn(4) ? BigInt(prng.below(3)) : 0n,
      progressNotify: this.#oneIn(4),
    });
  }
}
