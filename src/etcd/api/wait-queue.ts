/**
 * The wait queue behind locks and elections, with the key layout of etcd's client/v3/concurrency: `name/` followed by
 * the lease id in hex. The key with the lowest create revision holds the lock or leads. The others wait until all older
 * keys are deleted.
 */
import type { Method } from "../../base/codec.ts";
import { owned, ownedConcat } from "../../base/owned-bytes.ts";
import type { ServerCall } from "../../grpc/server.ts";
import {
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  FilterType,
  PutRequest,
  RangeRequest,
  type RangeResponse,
  type RequestOp,
  type ResponseHeader,
  SortOrder,
  SortTarget,
  TxnRequest,
  type TxnResponse,
  WatchCreateRequest,
  type WatchResponse,
} from "../../proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../../proto/gen/mvccpb.ts";
import type { EtcdError } from "../errors.ts";
import { type Caller, SERVER_CALLER } from "../model.ts";
import {
  type Authorizer,
  grpcErrorOf,
  type MemberBackend,
  type RequestBackend,
  unwrap,
  unwrapResult,
} from "./backend-interfaces.ts";
import type { LeaseBackend } from "./lease.ts";

export interface WaitQueueOptions {
  readonly requests: RequestBackend;
  readonly leases: Pick<LeaseBackend, "grant">;
  readonly watches: MemberBackend["watches"];
  readonly callers: Authorizer & ReauthorizingCallers;
}

/** Lets a blocked call re-check its authorization, so that it does not outlive its token or permission. */
interface ReauthorizingCallers {
  authorizeRange(call: ServerCall, access: "read" | "write", key: Uint8Array, rangeEnd: Uint8Array): EtcdError | null;
  whenChanged(action: () => void): () => void;
}

export interface QueueEntry {
  readonly key: Uint8Array;
  /** The key's create revision, which determines its position in the queue. */
  readonly revision: number;
  readonly lease: bigint;
  readonly header: ResponseHeader | null;
  /** True if this call created the key. */
  readonly isNew: boolean;
}

type Compare = TxnRequest["compare"][number];

/** TTL of the lease granted to a caller that supplies none. That lease is never renewed. */
const TTL_SECONDS = 60;
const NO_END = new Uint8Array(0);

/** One caller's view of the wait queue for one name. */
export class WaitQueue {
  readonly #options: WaitQueueOptions;
  readonly #prefix: Uint8Array;
  readonly #call: ServerCall;
  /** The caller's own key, once it has one. */
  #key: Uint8Array | null = null;

  constructor(options: WaitQueueOptions, name: Uint8Array, call: ServerCall) {
    this.#options = options;
    this.#prefix = ownedConcat([name, Buffer.from("/")]);
    this.#call = call;
  }

  /** Creates the lease's key in the queue, or reuses it if it exists. In both cases the key ends up holding `value`. */
  async enqueue(lease: bigint, value: Uint8Array): Promise<QueueEntry> {
    const id = lease === 0n ? await this.#grant() : lease;
    const key = ownedConcat([this.#prefix, Buffer.from(hexOf(id))]);
    const put: RequestOp = operation("requestPut", PutRequest.create({ key, value, lease: id }));
    const { header, succeeded, responses } = await this.txn({
      compare: [createRevisionIs(key, 0)],
      success: [put],
      failure: [operation("requestRange", RangeRequest.create({ key }))],
    });
    const own = succeeded ? null : keysOf(responses[0])[0];
    const revision = own?.createRevision ?? header?.revision ?? 0;
    if (own && Buffer.compare(own.value, value) !== 0)
      await this.txn({ compare: [createRevisionIs(key, revision)], success: [put] });
    this.#key = key;
    return { key, revision, lease: id, header, isNew: succeeded };
  }

  /** Deletes the entry's key, unless it has been recreated since. */
  async leave(
    { key, revision }: Pick<QueueEntry, "key" | "revision">,
    caller?: Caller,
  ): Promise<ResponseHeader | null> {
    const success = [operation("requestDeleteRange", DeleteRangeRequest.create({ key }))];
    return (await this.txn({ compare: [createRevisionIs(key, revision)], success }, caller)).header;
  }

  /**
   * Waits until the entry's key is the oldest. Resolves to the header of the read that confirmed it, or null if the key
   * is gone, for example after lease expiry. A call that fails or is cancelled leaves the queue.
   */
  async waitUntilFirst(entry: QueueEntry): Promise<ResponseHeader | null> {
    // On failure or cancellation, a key that this call created is deleted with the server's own permissions: the caller
    // may have lost its permission, and the key would then block the queue until its lease expires.
    const giveUp = (): Promise<unknown> => this.leave(entry, entry.isNew ? SERVER_CALLER : undefined).catch(() => {});
    this.#call.whenCancelled(() => void giveUp());
    try {
      await this.#wait(entry);
      const { key, revision } = entry;
      const { header, responses } = await this.txn({
        success: [operation("requestRange", RangeRequest.create({ key }))],
      });
      this.#checkAccess();
      return keysOf(responses[0])[0]?.createRevision === revision ? header : null;
    } catch (error) {
      await giveUp();
      throw error;
    }
  }

  async #wait(entry: QueueEntry): Promise<void> {
    while (!this.#call.cancelled) {
      const read = await this.#readOne({
        sortOrder: SortOrder.DESCEND,
        maxCreateRevision: entry.revision - 1,
        keysOnly: true,
      });
      const { header, kvs } = read();
      const [before] = kvs;
      if (before === undefined) return;
      const gone = { key: before.key, startRevision: (header?.revision ?? 0) + 1, filters: [FilterType.NOPUT] };
      for await (const { events } of this.watch(gone)) if (events.length > 0) break;
    }
  }

  /** Resolves to a function that reads the oldest key. Call it once the connection has capacity for the value. */
  first(): Promise<() => RangeResponse> {
    return this.#readOne({ sortOrder: SortOrder.ASCEND });
  }

  /**
   * Watches keys until the call is cancelled or a compaction cancels the watch. Throws `GrpcError` as soon as the
   * caller's token or permission is no longer valid.
   */
  async *watch(request: Partial<WatchCreateRequest>): AsyncGenerator<WatchResponse> {
    const call = this.#call;
    const arrived: WatchResponse[] = [];
    let isOver = call.cancelled;
    let wake = (): void => {};
    const stream = this.#options.watches.openStream({
      send: (response) => {
        arrived.push(response);
        wake();
        // Signal backpressure after every watch response, because the consumer may be slow.
        return false;
      },
    });
    const forget = call.whenCancelled(() => {
      isOver = true;
      wake();
    });
    const unsubscribe = this.#options.callers.whenChanged(() => wake());
    try {
      stream.create(WatchCreateRequest.create(request));
      while (!isOver) {
        this.#checkAccess();
        const response = arrived.shift();
        if (response?.canceled) return;
        if (response !== undefined) {
          yield response;
          continue;
        }
        const more = new Promise<void>((resolve) => {
          wake = resolve;
        });
        stream.drained();
        await more;
      }
    } finally {
      forget();
      unsubscribe();
      stream.close();
    }
  }

  /** The key range of the whole queue: all keys with the prefix `name/`. */
  get keys(): Pick<RangeRequest, "key" | "rangeEnd"> {
    const rangeEnd = ownedConcat([this.#prefix]);
    // 0x30 is the byte after "/".
    rangeEnd[rangeEnd.length - 1] = 0x30;
    return { key: this.#prefix, rangeEnd };
  }

  #checkAccess(): void {
    const { callers } = this.#options;
    const { key, rangeEnd } = this.keys;
    const denied =
      callers.authorizeRange(this.#call, "read", key, rangeEnd) ??
      (this.#key === null ? null : callers.authorizeRange(this.#call, "write", this.#key, NO_END));
    if (denied !== null) throw grpcErrorOf(denied);
  }

  /**
   * Runs a transaction as `caller` or, by default, as the call's user. That user is authorized each time, because the
   * token may have expired during a wait.
   */
  async txn(request: Partial<TxnRequest>, caller?: Caller): Promise<TxnResponse> {
    return (await this.#prepare(request, caller))();
  }

  /**
   * Submits a transaction and resolves to a function that returns its response. A read-only transaction runs only when
   * that function is called.
   */
  async #prepare(request: Partial<TxnRequest>, caller?: Caller): Promise<() => TxnResponse> {
    const { requests, callers } = this.#options;
    const denied = caller === undefined ? await callers.authorize(this.#call, null) : null;
    if (denied !== null) throw grpcErrorOf(denied);
    const result = await unwrapResult(requests.txn(TxnRequest.create(request), caller ?? callers.of(this.#call)));
    return typeof result === "function" ? result : () => result;
  }

  /**
   * Reads the oldest or newest key that `filter` selects. Uses a transaction, whose range results are not pre-encoded.
   */
  async #readOne(filter: Partial<RangeRequest>): Promise<() => RangeResponse> {
    const range = RangeRequest.create({ ...this.keys, ...filter, limit: 1, sortTarget: SortTarget.CREATE });
    const read = await this.#prepare({ success: [operation("requestRange", range)] });
    return () => {
      const { header, responses } = read();
      return { header, kvs: keysOf(responses[0]), more: false, count: 0 };
    };
  }

  async #grant(): Promise<bigint> {
    return unwrap(await this.#options.leases.grant({ ttl: TTL_SECONDS, id: 0n })).id;
  }
}

/** For a method whose calls may wait for long: a request then keeps only its own bytes in memory. */
export function waiting<Request, Response>(method: Method<Request, Response>): Method<Request, Response> {
  return { ...method, request: { ...method.request, decode: (bytes) => method.request.decode(owned(bytes)) } };
}

export function operation<Kind extends NonNullable<RequestOp["request"]>["kind"]>(
  kind: Kind,
  value: Extract<RequestOp["request"], { kind: Kind }>["value"],
): RequestOp {
  return { request: { kind, value } } as RequestOp;
}

/** A comparison that holds if the key's create revision is `revision`. 0 means that the key does not exist. */
export function createRevisionIs(key: Uint8Array, revision: number): Compare {
  const targetUnion = { kind: "createRevision", value: revision } as const;
  return { key, result: CompareResult.EQUAL, target: CompareTarget.CREATE, targetUnion, rangeEnd: new Uint8Array(0) };
}

function keysOf(response: TxnResponse["responses"][number] | undefined): readonly KeyValue[] {
  return response?.response?.kind === "responseRange" ? response.response.value.kvs : [];
}

/** Formats a lease id like Go's %x, with a minus sign if it is negative. */
function hexOf(lease: bigint): string {
  return lease.toString(16);
}
