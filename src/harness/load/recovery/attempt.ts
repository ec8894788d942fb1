/** One attempt of the recovery probe: a few requests through one member, on one key. */
import { prefixEnd } from "../../../base/bytes.ts";
import type { Method } from "../../../base/codec.ts";
import { compare, op } from "../../../client/txn.ts";
import type { Clock } from "../../../env/clock.ts";
import type { GrpcError } from "../../../grpc/status.ts";
import {
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
  RangeRequest,
  type RangeResponse,
  type RequestOp,
  StatusRequest,
  TxnRequest,
} from "../../../proto/gen/etcdserverpb.ts";
import { KV, Lease, Maintenance } from "../../../proto/gen/rpc.ts";
import type { ApiRow } from "../../model/api-rows.ts";
import { hasNoSpaceAlarm } from "../../model/etcd-errors.ts";
import { NOT_CONNECTED_REASON } from "../../model/history.ts";
import { offers, type StoreTraits } from "../../model/store-traits.ts";
import { isExpectedError, shapeOf } from "../account/shapes.ts";
import type { LoadMember } from "../kind.ts";
import type { Connection, Link } from "../link.ts";
import { reasonOf } from "../outcomes.ts";

/** Long enough for one attempt, and short enough that a lease that a failed attempt leaves soon goes. */
const LEASE_TTL_SECONDS = 30;
export const VALUE: Uint8Array = new TextEncoder().encode("probe");

/** A request of the probe did not succeed. `message` is the reason. */
export class ProbeError extends Error {
  override readonly name = "ProbeError";
  /** The shape of that request, which may be one that prepares the probed shape. */
  readonly shape: string;
  /** Null if the store was silent. */
  readonly status: GrpcError | null;

  constructor(shape: string, cause: GrpcError | string) {
    super(typeof cause === "string" ? cause : reasonOf(cause));
    this.shape = shape;
    this.status = typeof cause === "string" ? null : cause;
  }
}

/** Names a failure after a class of the mix. By its request alone, every serializable read is `get-serializable`. */
export function withShape<Result>(shape: string, request: Promise<Result>): Promise<Result> {
  return request.catch((error: unknown) => {
    throw error instanceof ProbeError ? new ProbeError(shape, error.status ?? error.message) : error;
  });
}

export interface ProbedMember extends LoadMember {
  /** A connection that the load has used, since a store may serve only new ones. */
  readonly link: Link;
}

export interface AttemptOptions extends Omit<StoreTraits, "deviations"> {
  readonly member: ProbedMember;
  readonly clock: Clock;
  readonly deadlineMs: number;
  /** The prefix of the probe's keys. It ends in a slash. */
  readonly prefix: string;
  /** Whether the plan writes. If not, neither does the probe. */
  readonly mayWrite: boolean;
  /** Distinguishes the keys of the attempts that run at the same time. */
  readonly name: string;
  /** The attempt's position in its streak, by which a probe varies its requests. */
  readonly variant: number;
  /** A key of the load. Default: one of the attempt's own. */
  readonly key?: string | undefined;
  /** Resolves when the next request may be sent. */
  readonly pace: () => Promise<void>;
}

/** Every method rejects with `ProbeError`. */
export class ProbeAttempt {
  readonly options: AttemptOptions;
  /** A prefix that no other attempt in progress uses, as a range. The attempt's own key is in it. */
  readonly range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };
  readonly key: Uint8Array;

  constructor(options: AttemptOptions) {
    const folder = `${options.prefix}${options.name}/`;
    const start = new TextEncoder().encode(folder);
    this.options = options;
    this.range = { key: start, rangeEnd: prefixEnd(start) };
    this.key = new TextEncoder().encode(options.key || `${folder}key`);
  }

  /** Whether the store accepts this request, which kube-apiserver does not send. */
  maySend(row: ApiRow): boolean {
    const { profile, lacks } = this.options;
    return offers({ traits: { profile, lacks, deviations: [] } }, ["etcd-api", row]);
  }

  /** The connection for a request of this shape. */
  connection(shape: string): Connection {
    const { connection } = this.options.member.link;
    if (connection === null) throw new ProbeError(shape, NOT_CONNECTED_REASON);
    return connection;
  }

  async send<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    connection?: Connection,
  ): Promise<Response> {
    const shape = shapeOf(method.path, request);
    await this.options.pace();
    const channel = connection ?? this.connection(shape);
    return await new Promise((resolve, reject) => {
      channel.unary(method, request, { timeoutMs: this.options.deadlineMs }, (error, response) =>
        error === null ? resolve(response as Response) : reject(new ProbeError(shape, error)),
      );
    });
  }

  /** Sends a request and waits for its last response. Resolves with false after an error that is expected for it. */
  async offer<Request>(method: Method<Request, unknown>, request: Request): Promise<boolean> {
    const sent = method.responseStream ? this.stream(method, request, true) : this.send(method, request);
    return await sent.then(
      () => true,
      (error: ProbeError) => {
        if (error.status === null || !isExpectedError(method.path, request, error.status)) throw error;
        return false;
      },
    );
  }

  /**
   * Sends one request on a stream of its own. Resolves at the first response, or with `untilEnd` when the member has
   * ended the stream without an error.
   */
  async stream<Request>(method: Method<Request, unknown>, request: Request, untilEnd = false): Promise<void> {
    const shape = shapeOf(method.path, request);
    await this.options.pace();
    const connection = this.connection(shape);
    await new Promise<void>((resolve, reject) => {
      let isAnswered = false;
      const stream = connection.stream(
        method,
        { timeoutMs: this.options.deadlineMs },
        {
          message() {
            isAnswered = true;
            if (!untilEnd) stream.cancel();
          },
          closed(error) {
            if (isAnswered && (error === null || !untilEnd)) resolve();
            else reject(new ProbeError(shape, error ?? "the stream ended without a response"));
          },
        },
      );
      stream.send(request);
      if (!method.requestStream) stream.end();
    });
  }

  read(request: Partial<RangeRequest> = { key: this.key }): Promise<RangeResponse> {
    return this.send(KV.Range, RangeRequest.create(request));
  }

  /** Whether the member reports the NOSPACE alarm. False if it does not respond. Never rejects. */
  async isStoreFull(): Promise<boolean> {
    const status = await this.send(Maintenance.Status, StatusRequest.create({})).catch(() => null);
    return hasNoSpaceAlarm(status?.errors ?? []);
  }

  /** The store's current revision. */
  async revision(): Promise<number> {
    return (await this.read()).header?.revision ?? 0;
  }

  /** Puts the key, in the way that the store allows. Resolves with the revision. */
  async write(lease = 0n): Promise<number> {
    const put = { key: this.key, value: VALUE, lease };
    if (!this.maySend("put.create")) return await this.swap(op.put(put));
    return (await this.send(KV.Put, PutRequest.create(put))).header?.revision ?? 0;
  }

  /** Reads the key, and applies `write` if it is unchanged, as kube-apiserver does. Resolves with the revision. */
  async swap(write: RequestOp): Promise<number> {
    const { key } = this;
    const modRevision = (await this.read()).kvs[0]?.modRevision ?? 0;
    const txn = { compare: [compare(key, { modRevision })], success: [write], failure: [op.range({ key })] };
    return (await this.send(KV.Txn, TxnRequest.create(txn))).header?.revision ?? 0;
  }

  /** Runs `use` with a new lease, and revokes it if the store has that call. */
  async withLease(use: (id: bigint) => Promise<unknown>): Promise<void> {
    const { id } = await this.send(Lease.LeaseGrant, LeaseGrantRequest.create({ ttl: LEASE_TTL_SECONDS }));
    await use(id);
    if (this.maySend("lease.revoke")) await this.send(Lease.LeaseRevoke, LeaseRevokeRequest.create({ id }));
  }
}
