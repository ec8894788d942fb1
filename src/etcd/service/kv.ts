/**
 * The KV and Maintenance services. Each request is validated, then served locally, after a ReadIndex round, or through
 * the log. Key permissions are checked against the state that the request runs on.
 */
import { assert } from "../../base/assert.ts";
import {
  AlarmAction,
  type AlarmRequest,
  type AlarmResponse,
  AlarmType,
  type CompactionRequest,
  type CompactionResponse,
  type DefragmentResponse,
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type HashKVRequest,
  type HashKVResponse,
  type HashResponse,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  type RangeResponse,
  SortTarget,
  type TxnRequest,
  type TxnResponse,
} from "../../proto/gen/etcdserverpb.ts";
import { admit, needsAdmission } from "../apply/admission.ts";
import { canSkipDecoding, encodeRange } from "../apply/encoded-range.ts";
import { largeAbove, largeExtentOf, serveLargeRange } from "../apply/large-range.ts";
import { authorizeInverted, authorizeRange, authorizeTxn } from "../apply/permission.ts";
import { costOfPut, costOfTxn, LEASE_COST_BYTES } from "../apply/quota.ts";
import { serveRange } from "../apply/range.ts";
import { type RangeChunks, RangeStream } from "../apply/range-stream.ts";
import { runAtOnce, SliceMeter, type Slices } from "../apply/slices.ts";
import { sortedChunks } from "../apply/sorted-streams.ts";
import { isLargeTxn, isReadOnlyTxn, isSerializableTxn, serveReadOnlyTxn } from "../apply/txn.ts";
import {
  nestingOf,
  validateDeleteRange,
  validatePut,
  validateRange,
  validateRangeStream,
  validateTxn,
} from "../apply/validate.ts";
import type { Backup } from "../backup/save.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../errors.ts";
import type { DeferredRead, Member, Result } from "../member/member.ts";
import type { Command } from "../member/proposals.ts";
import {
  ANONYMOUS,
  type BufferAccount,
  type Caller,
  type ClusterMember,
  type ReadQueue,
  type SliceLimits,
} from "../model.ts";
import type { RevisionHash } from "../mvcc/hash.ts";
import { readThroughGate } from "./gated-read.ts";

/**
 * An immediate result, or a promise of one. A read may resolve to a function, which the caller runs when it can send
 * the response.
 */
export type PendingResult<Response> = Result<Response> | Promise<Result<Response> | DeferredRead<Response>>;

interface WriteResponses {
  readonly put: PutResponse;
  readonly deleteRange: DeleteRangeResponse;
  readonly txn: TxnResponse;
  readonly compaction: CompactionResponse;
  readonly alarm: AlarmResponse;
}

export interface RequestLimits {
  /** etcd's --max-txn-ops. Default: 128. */
  readonly txnOperationsMax?: number;
  /** Whether every member can decode a log entry whose messages nest this deeply. Default: yes. */
  readonly allDecode?: (nesting: number) => boolean;
  /** A range of more bytes waits in the `ReadQueue`, even if one turn could serve it. Default: unlimited. */
  readonly unqueuedMaxBytes?: number;
}

const AT_ONCE: ReadQueue = (read) => read(() => null);

export class KvService {
  readonly #member: Member;
  readonly #quotaBytes: number | null;
  readonly #limits: RequestLimits;
  /** The limits that decide whether a read is large. */
  readonly #largeReadLimits: SliceLimits;
  /** Large reads waiting to read their next slice. */
  readonly #waiting: (() => void)[] = [];

  /** A null `quotaBytes` disables the quota. */
  constructor(member: Member, quotaBytes: number | null, limits: RequestLimits = {}) {
    this.#member = member;
    this.#quotaBytes = quotaBytes;
    this.#limits = limits;
    this.#largeReadLimits = largeAbove(limits.unqueuedMaxBytes ?? Number.POSITIVE_INFINITY, member.knobs.slice);
  }

  /** A small serializable range is served synchronously from local state, without allocating a promise. */
  range(request: RangeRequest, caller: Caller = ANONYMOUS, queue: ReadQueue = AT_ONCE): PendingResult<RangeResponse> {
    const error =
      validateRange(request) ?? authorizeInverted(this.#member, caller, { kind: "requestRange", value: request });
    if (error !== null) return error;
    const member = this.#member;
    const large = largeExtentOf(member.store, request, this.#largeReadLimits);
    const encodes = canSkipDecoding(request);
    // A sorted or filtered range may return little of what it reads.
    if (large !== null) return this.#largeRange(request, caller, queue, encodes ? large.bytes : 0);
    const answer = (): Result<RangeResponse> =>
      authorizeRange(member, caller, request) ??
      (encodes ? encodeRange : serveRange)(member.store, request, member.makeHeader);
    return request.serializable && member.isServing ? answer() : member.read(request.serializable, answer);
  }

  #largeRange(
    request: RangeRequest,
    caller: Caller,
    queue: ReadQueue,
    expectedBytes = 0,
  ): Promise<Result<RangeResponse>> {
    const member = this.#member;
    return this.#readInSlices(
      request.serializable,
      queue,
      () => authorizeRange(member, caller, request),
      (meter) => serveLargeRange(member.store, request, member.makeHeader, meter),
      expectedBytes,
    );
  }

  /** Runs a large read after its read barrier. `authorize` is checked against the state that each attempt reads. */
  async #readInSlices<Response>(
    serializable: boolean,
    queue: ReadQueue,
    authorize: () => EtcdError | null,
    read: (meter: SliceMeter) => Slices<Response>,
    expectedBytes = 0,
  ): Promise<Result<Response>> {
    const member = this.#member;
    const cleared = await member.read(serializable, () => authorize() ?? {});
    const error = typeof cleared === "function" ? cleared() : cleared;
    if (isEtcdError(error)) return error;
    function* attempt(meter: SliceMeter): Slices<Result<Response>> {
      return authorize() ?? (yield* read(meter));
    }
    const turn = (): Promise<void> => this.#turn();
    const gated = { view: member.store, limits: member.knobs.slice, expectedBytes, begin: attempt, turn };
    return queue((gate) => readThroughGate(gated, gate));
  }

  /**
   * Waits for a turn to read one slice. Only one slice is read per event-loop turn, however many large reads are
   * active.
   */
  #turn(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      if (this.#waiting.length === 1) this.#nextTurn();
    });
  }

  #nextTurn(): void {
    void this.#member.pause().then(() => {
      const next = this.#waiting[0];
      next?.();
      this.#waiting.shift();
      if (this.#waiting.length > 0) this.#nextTurn();
    });
  }

  async rangeStream(
    request: RangeRequest,
    caller: Caller = ANONYMOUS,
    queue: ReadQueue = AT_ONCE,
    account?: BufferAccount,
  ): Promise<Result<RangeChunks>> {
    const error =
      validateRangeStream(request) ?? authorizeInverted(this.#member, caller, { kind: "requestRange", value: request });
    if (error !== null) return error;
    if (request.sortTarget !== SortTarget.KEY && !request.countOnly) {
      const result = await this.#largeRange(request, caller, queue);
      return isEtcdError(result) ? result : sortedChunks(result, () => this.#turn(), account);
    }
    const member = this.#member;
    const { store, makeHeader, knobs } = member;
    const options = {
      chunkBytes: knobs.rangeChunkBytes,
      countedKeys: knobs.slice.scannedKeys,
      pause: () => this.#turn(),
    };
    const begin = (): Result<RangeStream> =>
      authorizeRange(member, caller, request) ?? new RangeStream(store, request, makeHeader, options);
    const read = await member.read(request.serializable, begin);
    return typeof read === "function" ? read() : read;
  }

  put(request: PutRequest, caller: Caller = ANONYMOUS): PendingResult<PutResponse> {
    if (!this.#fits(costOfPut(request))) return this.#raiseNoSpace();
    return validatePut(request) ?? this.#write({ put: request, header: caller }, "put");
  }

  deleteRange(request: DeleteRangeRequest, caller: Caller = ANONYMOUS): PendingResult<DeleteRangeResponse> {
    return (
      validateDeleteRange(request) ??
      authorizeInverted(this.#member, caller, { kind: "requestDeleteRange", value: request }) ??
      this.#write({ deleteRange: request, header: caller }, "deleteRange")
    );
  }

  /**
   * A read-only transaction is a read: it never enters the log. A large one is read in slices if there is a `queue` to
   * limit its memory, and otherwise in one turn, once the caller can send the response.
   */
  txn(request: TxnRequest, caller: Caller = ANONYMOUS, queue?: ReadQueue): PendingResult<TxnResponse> {
    if (!this.#fits(costOfTxn(request))) return this.#raiseNoSpace();
    const error =
      validateTxn(request, this.#limits.txnOperationsMax) ??
      authorizeInverted(this.#member, caller, { kind: "requestTxn", value: request });
    if (error !== null) return error;
    if (!isReadOnlyTxn(request)) return this.#writeTxn(request, caller);
    const member = this.#member;
    const { store, makeHeader, readMaxBytes, knobs } = member;
    const serializable = isSerializableTxn(request);
    const authorize = (): EtcdError | null => authorizeTxn(member, caller, request);
    const read = (meter: SliceMeter) => serveReadOnlyTxn(store, request, makeHeader, readMaxBytes, meter);
    if (queue !== undefined && isLargeTxn(store, request, this.#largeReadLimits))
      return this.#readInSlices(serializable, queue, authorize, read);
    return member.read(serializable, () => {
      const meter = new SliceMeter(knobs.slice);
      return authorize() ?? runAtOnce(read(meter), meter);
    });
  }

  #writeTxn(request: TxnRequest, caller: Caller): PendingResult<TxnResponse> {
    // The log entry nests the request one protobuf level deeper. During a rolling upgrade, an older member would exit
    // on an entry that is too deep for it.
    if (this.#limits.allDecode?.(nestingOf(request) + 1) === false) return ETCD_ERRORS.notCapable;
    const write = (): Promise<Result<TxnResponse>> => this.#write({ txn: request, header: caller }, "txn");
    return needsAdmission(request) ? this.#admit(request, caller).then((error) => error ?? write()) : write();
  }

  /**
   * Checks a transaction's read limit on up-to-date state. Permissions come first, since the result reveals how many
   * keys a range has.
   */
  #admit(request: TxnRequest, caller: Caller): Promise<EtcdError | null> {
    const member = this.#member;
    return this.#readInSlices(
      false,
      AT_ONCE,
      () => authorizeTxn(member, caller, request),
      (meter) => admit(member.store, request, member.readMaxBytes, meter),
    );
  }

  /**
   * A physical compaction responds only once the data is gone from the store's file, even if the result is "already
   * compacted".
   */
  async compact(request: CompactionRequest): Promise<Result<CompactionResponse>> {
    const response = await this.#write({ compaction: request }, "compaction");
    const removes = response === ETCD_ERRORS.compacted || !isEtcdError(response);
    return (
      (request.physical && removes ? await this.#member.maintenance.whenCompactedOnDisk(request.revision) : null) ??
      response
    );
  }

  /** Listing alarms also goes through the log, so that it sees every alarm raised earlier. */
  alarm(request: AlarmRequest): Promise<Result<AlarmResponse>> {
    return this.#write({ alarm: request }, "alarm");
  }

  /** Hashes this member's own data, without consulting its peers. A recent compaction's revision keeps its hash. */
  async hashKv({ revision }: HashKVRequest): Promise<Result<HashKVResponse>> {
    const member = this.#member;
    const error = await member.whenServing();
    if (error !== null) return error;
    const kept = await member.store.compactionHash(revision, () => member.pause());
    return kept === null ? this.hashOwn(revision) : this.#hashResponse(kept);
  }

  /**
   * Hashes the data as it is stored now, even if this member is not serving yet. The corruption check needs that: a
   * kept hash would hide later damage, and could not be compared with that of a restarted member.
   */
  async hashOwn(revision: number): Promise<Result<HashKVResponse>> {
    const member = this.#member;
    const found = await member.store.hashByRevision(revision, () => member.pause());
    return isEtcdError(found) ? found : this.#hashResponse(found);
  }

  #hashResponse({ hash, compactedRevision, hashRevision }: RevisionHash): HashKVResponse {
    const member = this.#member;
    return { header: member.makeHeader(member.store.revision), hash, compactRevision: compactedRevision, hashRevision };
  }

  /** Hashes this member's whole backend. Members that have applied and compacted equally far agree. */
  async hash(): Promise<Result<HashResponse>> {
    const member = this.#member;
    const error = await member.whenServing();
    if (error !== null) return error;
    const hash = await member.maintenance.hash();
    return { header: member.makeHeader(member.store.revision), hash };
  }

  async defragment(): Promise<Result<DefragmentResponse>> {
    const error = await this.#member.whenServing();
    if (error !== null) return error;
    return (await this.#member.maintenance.defragment()) ?? { header: null };
  }

  async snapshot(isWanted: () => boolean): Promise<Result<Backup>> {
    const error = await this.#member.whenServing();
    return error ?? this.#member.maintenance.backup(isWanted);
  }

  /** Sets the cluster's downgrade target version, or cancels the downgrade if `target` is null. */
  async setDowngrade(target: string | null): Promise<EtcdError | null> {
    const outcome = await this.#member.write({ downgradeInfoSet: { enabled: target !== null, ver: target ?? "" } });
    return outcome.kind === "refused" ? outcome.error : null;
  }

  async members(options: { readonly linearizable: boolean }): Promise<Result<readonly ClusterMember[]>> {
    const read = await this.#member.read(!options.linearizable, () => this.#member.members.list());
    return typeof read === "function" ? read() : read;
  }

  /** Returns null if one more lease fits the quota. Otherwise raises NOSPACE and resolves with the error. */
  checkLeaseQuota(): Promise<EtcdError> | null {
    return this.checkQuota(LEASE_COST_BYTES);
  }

  /** Like `checkLeaseQuota`, for a write of `bytes`. */
  checkQuota(bytes: number): Promise<EtcdError> | null {
    return this.#fits(bytes) ? null : this.#raiseNoSpace();
  }

  /**
   * Checks the quota before proposing rather than in apply, since store sizes may differ between members
   * (docs/internals/decisions.md, D1). The v2 history does not count: it has a limit of its own, and no deletion,
   * compaction or defragmentation frees its space, so it could keep a cluster in NOSPACE for good.
   */
  #fits(cost: number): boolean {
    if (cost === 0 || this.#quotaBytes === null) return true;
    const { store, v2 } = this.#member;
    return store.sizeBytes - v2.history.storedBytes + cost < this.#quotaBytes;
  }

  /** Raises the NOSPACE alarm, so that every member rejects writes, and returns the error. */
  async #raiseNoSpace(): Promise<EtcdError> {
    const memberId = this.#member.status.identity.member;
    const alarm = { action: AlarmAction.ACTIVATE, memberId, alarm: AlarmType.NOSPACE };
    const isKnown = this.#member.alarms.raised.some(
      (raised) => raised.memberId === memberId && raised.alarm === alarm.alarm,
    );
    if (!isKnown) await this.#member.write({ alarm });
    return ETCD_ERRORS.noSpace;
  }

  #write<Kind extends keyof WriteResponses>(command: Command, kind: Kind): Promise<Result<WriteResponses[Kind]>> {
    return this.#member.write(command).then((outcome) => {
      if (outcome.kind === "refused") return outcome.error;
      if (outcome.kind === "over-budget") return ETCD_ERRORS.appliedWithoutResponse;
      assert(outcome.kind === kind && "response" in outcome, "a command has the outcome of its kind", { kind });
      return outcome.response as WriteResponses[Kind];
    });
  }
}
