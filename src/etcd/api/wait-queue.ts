/**
 * Keys that stand in line under one name, as etcd's client library keeps them (its client/v3/concurrency): `name/` and the id of a lease
 * in hex. The one that was made first holds the lock, or leads; the others wait until all before them are gone.
 */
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
  WatchResponse,
} from "../../proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../../proto/gen/mvccpb.ts";
import type { EtcdError } from "../errors.ts";
import { type Caller, SERVER_CALLER } from "../model.ts";
import {
  grpcErrorOf,
  type ServedCallers,
  type ServedMember,
  type ServedRequests,
  settle,
  unwrap,
} from "./backend-interfaces.ts";
import type { ServedLeases } from "./lease.ts";

export interface LineOptions {
  readonly requests: ServedRequests;
  readonly leases: Pick<ServedLeases, "grant">;
  readonly watches: ServedMember["watches"];
  readonly callers: ServedCallers & WaitingCallers;
}

/** For calls that wait, and must not outlive their token or permission. */
interface WaitingCallers {
  authorizeRange(call: ServerCall, access: "read" | "write", key: Uint8Array, rangeEnd: Uint8Array): EtcdError | null;
  whenChanged(action: () => void): () => void;
}

export interface Place {
  readonly key: Uint8Array;
  /** Where the key was made: the lower, the earlier its turn. */
  readonly revision: number;
  readonly lease: bigint;
  readonly header: ResponseHeader | null;
  /** This call created the key. */
  readonly isNew: boolean;
}

type Compare = TxnRequest["compare"][number];

/** Who brings no lease gets one that nobody renews. */
const TTL_SECONDS = 60;
const NO_END = new Uint8Array(0);

/** The line under one name, as one caller sees it. */
export class Line {
  readonly #options: LineOptions;
  readonly #prefix: Buffer;
  readonly #call: ServerCall;
  /** The caller's own key, once it has one. */
  #key: Uint8Array | null = null;

  constructor(options: LineOptions, name: Uint8Array, call: ServerCall) {
    this.#options = options;
    this.#prefix = Buffer.concat([name, Buffer.from("/")]);
    this.#call = call;
  }

  /** Takes a place, or finds the one that the lease has already; `value` is what stands there in any case. */
  async take(lease: bigint, value: Uint8Array): Promise<Place> {
    const id = lease === 0n ? await this.#grant() : lease;
    const key = Buffer.concat([this.#prefix, Buffer.from(hexOf(id))]);
    const put: RequestOp = operation("requestPut", PutRequest.create({ key, value, lease: id }));
    const { header, succeeded, responses } = await this.txn({
      compare: [madeAt(key, 0)],
      success: [put],
      failure: [operation("requestRange", RangeRequest.create({ key }))],
    });
    const own = succeeded ? null : keysOf(responses[0])[0];
    const revision = own?.createRevision ?? header?.revision ?? 0;
    if (own && Buffer.compare(own.value, value) !== 0)
      await this.txn({ compare: [madeAt(key, revision)], success: [put] });
    this.#key = key;
    return { key, revision, lease: id, header, isNew: succeeded };
  }

  /** The place ends, unless somebody else has the key by now. */
  async leave({ key, revision }: Pick<Place, "key" | "revision">, caller?: Caller): Promise<ResponseHeader | null> {
    const success = [operation("requestDeleteRange", DeleteRangeRequest.create({ key }))];
    return (await this.txn({ compare: [madeAt(key, revision)], success }, caller)).header;
  }

  /**
   * Waits until the key is the oldest, and resolves with the header of the read that confirmed it; with null if the key is gone,
   * as when its lease has expired. A call that fails or is cancelled leaves the queue.
   */
  async turn(place: Place): Promise<ResponseHeader | null> {
    // The caller may have lost the right to delete the key, which would block the queue for as long as its lease lives.
    const giveUp = (): Promise<unknown> => this.leave(place, place.isNew ? SERVER_CALLER : undefined).catch(() => {});
    this.#call.whenCancelled(() => void giveUp());
    try {
      await this.#wait(place);
      const { key, revision } = place;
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

  async #wait(place: Place): Promise<void> {
    while (!this.#call.cancelled) {
      const read = await this.#one({
        sortOrder: SortOrder.DESCEND,
        maxCreateRevision: place.revision - 1,
        keysOnly: true,
      });
      const { header, kvs } = read();
      const [before] = kvs;
      if (before === undefined) return;
      const gone = { key: before.key, startRevision: (header?.revision ?? 0) + 1, filters: [FilterType.NOPUT] };
      for await (const { events } of this.changes(gone)) if (events.length > 0) break;
    }
  }

  /** Resolves with a function that reads the oldest key: call it when the client has room for the value. */
  first(): Promise<() => RangeResponse> {
    return this.#one({ sortOrder: SortOrder.ASCEND });
  }

  /**
   * Watches keys until the call is over or a compaction cancels the watch. Throws GrpcError as soon as the caller's token or
   * permission has ended.
   */
  async *changes(request: Partial<WatchCreateRequest>): AsyncGenerator<WatchResponse> {
    const call = this.#call;
    const arrived: WatchResponse[] = [];
    let isOver = call.cancelled;
    let wake = (): void => {};
    const stream = this.#options.watches.openStream({
      send: ({ shared }) => {
        // The rest is the watch's id. Not copying leaves one value in memory, however many calls observe it.
        arrived.push(WatchResponse.decode(shared));
        wake();
        // One at a time: whoever looks at them may be slow.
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

  /** Everything that begins with the name. */
  get keys(): Pick<RangeRequest, "key" | "rangeEnd"> {
    const rangeEnd = Buffer.from(this.#prefix);
    // The byte behind the slash.
    rangeEnd[rangeEnd.length - 1] = 0x30;
    return { key: this.#prefix, rangeEnd };
  }

  #checkAccess(): void {
    const { callers } = this.#options;
    const { key, rangeEnd } = this.keys;
    const refusal =
      callers.authorizeRange(this.#call, "read", key, rangeEnd) ??
      (this.#key === null ? null : callers.authorizeRange(this.#call, "write", this.#key, NO_END));
    if (refusal !== null) throw grpcErrorOf(refusal);
  }

  /** By default as the call's own caller, looked up each time: its token may have expired during a wait. */
  async txn(request: Partial<TxnRequest>, caller?: Caller): Promise<TxnResponse> {
    return (await this.#prepare(request, caller))();
  }

  /** A read-only transaction is run by the function that this resolves with. */
  async #prepare(request: Partial<TxnRequest>, caller?: Caller): Promise<() => TxnResponse> {
    const { requests, callers } = this.#options;
    const refusal = caller === undefined ? await callers.authorize(this.#call, null) : null;
    if (refusal !== null) throw grpcErrorOf(refusal);
    const answer = await settle(requests.txn(TxnRequest.create(request), caller ?? callers.of(this.#call)));
    return typeof answer === "function" ? answer : () => answer;
  }

  /** The oldest or the newest key that `filter` selects. A range in a transaction is never encoded. */
  async #one(filter: Partial<RangeRequest>): Promise<() => RangeResponse> {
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

export function operation<Kind extends NonNullable<RequestOp["request"]>["kind"]>(
  kind: Kind,
  value: Extract<RequestOp["request"], { kind: Kind }>["value"],
): RequestOp {
  return { request: { kind, value } } as RequestOp;
}

/** 0: it is not there. */
export function madeAt(key: Uint8Array, revision: number): Compare {
  const targetUnion = { kind: "createRevision", value: revision } as const;
  return { key, result: CompareResult.EQUAL, target: CompareTarget.CREATE, targetUnion, rangeEnd: new Uint8Array(0) };
}

function keysOf(response: TxnResponse["responses"][number] | undefined): readonly KeyValue[] {
  return response?.response?.kind === "responseRange" ? response.response.value.kvs : [];
}

/** As Go prints a signed number. */
function hexOf(lease: bigint): string {
  return lease.toString(16);
}
