/** One client of the `api` workload: sends requests to one member, and records those for KV and leases. */
import type { Method } from "../../../../base/codec.ts";
import { GrpcError, StatusCode } from "../../../../grpc/status.ts";
import {
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
  type ResponseHeader,
  WatchCreateRequest,
  WatchRequest,
} from "../../../../proto/gen/etcdserverpb.ts";
import { KV, Lease, Watch } from "../../../../proto/gen/rpc.ts";
import type { Call, CallResult, KeyRange } from "../../../model/calls.ts";
import { CANCELED_PREFIX, type CallRecord, type LeaseRecord } from "../../../model/history.ts";
import {
  bytesOfRange,
  deleteRequest,
  deleteResult,
  leaseId,
  putRequest,
  putResult,
  rangeRequest,
  rangeResult,
  textOf,
  txnRequest,
  txnResult,
  wireNumber,
} from "../../call-messages.ts";
import type { OutcomeCounts } from "../../calls.ts";
import type { LoadMember, WorkloadContext } from "../../kind.ts";
import { type Connection, Link, type LinkOptions } from "../../link.ts";
import { outcomeOf, reasonOf } from "../../outcomes.ts";

export type ApiContext = Pick<
  WorkloadContext,
  "network" | "clock" | "prng" | "login" | "recorder" | "nowNs" | "deadlineMs"
> &
  Pick<LinkOptions, "accountant" | "canceller" | "transport"> &
  Pick<LeaseRecord, "isProbe">;

type Unsuccessful = Exclude<CallRecord["outcome"], { kind: "ok" }>;
type Outcome<Response> = { readonly kind: "ok"; readonly response: Response; readonly revision: number } | Unsuccessful;
type Sent<Response> = { readonly kind: "ok"; readonly response: Response } | Unsuccessful;
/** How a request ended, whatever its response was. */
export type Ending = { readonly kind: "ok" } | Unsuccessful;
type Done<Response> = (error: GrpcError | null, response: Response | null) => void;
type Headed = { readonly header: ResponseHeader | null };

export const EMPTY_STREAM = "the stream ended without a response";
const NOT_CONNECTED: Unsuccessful = { kind: "failed", reason: "not connected" };

/** Never retries, so each request has at most one effect. Every method resolves by the deadline, and never rejects. */
export class ApiClient {
  /** The number of recorded requests, by outcome. */
  readonly tally: OutcomeCounts = { ok: 0, failed: 0, unknown: 0 };
  readonly #member: LoadMember;
  readonly #number: number;
  readonly #context: ApiContext;
  readonly #link: Link;

  constructor(member: LoadMember, context: ApiContext) {
    const { address, scheme = "http" } = member;
    this.#member = member;
    this.#number = context.recorder.addClient();
    this.#context = context;
    this.#link = new Link({ ...context, address, scheme, prng: context.prng.fork() });
  }

  get member(): string {
    return this.#member.name;
  }

  get connection(): Connection | null {
    return this.#link.connection;
  }

  async call(request: Call): Promise<CallRecord["outcome"]> {
    const { recorder, nowNs } = this.#context;
    const startNs = nowNs();
    const record = recorder.reserve(startNs);
    const outcome = await this.#kv(request);
    record({ type: "call", client: this.#number, member: this.member, request, startNs, endNs: nowNs(), outcome });
    return outcome;
  }

  grant(lease: string, ttl: number): Promise<LeaseRecord["outcome"]> {
    const request = LeaseGrantRequest.create({ id: leaseId(lease), ttl });
    return this.#ttl(lease, "grant", () => this.#unary(Lease.LeaseGrant, request));
  }

  keepAlive(lease: string): Promise<LeaseRecord["outcome"]> {
    const request = LeaseKeepAliveRequest.create({ id: leaseId(lease) });
    return this.#ttl(lease, "keepalive", () =>
      this.#send(Lease.LeaseKeepAlive, request, (connection, done) =>
        this.#streamOnce(connection, Lease.LeaseKeepAlive, request, done),
      ),
    );
  }

  timeToLive(lease: string): Promise<LeaseRecord["outcome"]> {
    const request = LeaseTimeToLiveRequest.create({ id: leaseId(lease), keys: true });
    return this.#ttl(lease, "time-to-live", async () => {
      const sent = await this.#unary(Lease.LeaseTimeToLive, request);
      if (sent.kind !== "ok") return sent;
      const { ttl, grantedTtl, keys } = sent.response;
      if (ttl < 0 && grantedTtl <= 0) return { ...sent, response: { ttl } };
      // Go etcd counts on below zero until it has revoked an expired lease, but -1 in a history means "not found".
      return { ...sent, response: { ttl: Math.max(ttl, 0), attached: keys.map(textOf) } };
    });
  }

  async revoke(lease: string): Promise<LeaseRecord["outcome"]> {
    const { recorder, nowNs } = this.#context;
    const startNs = nowNs();
    const record = recorder.reserve(startNs);
    const sent = await this.#unary(Lease.LeaseRevoke, LeaseRevokeRequest.create({ id: leaseId(lease) }));
    const outcome = sent.kind === "ok" ? { kind: sent.kind, ttlSeconds: 0, revision: sent.revision } : sent;
    record(this.#leaseRecord({ lease, action: "revoke", startNs, outcome }));
    return outcome;
  }

  /** Sends a request that the history does not record. */
  unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    timeoutMs: number = this.#context.deadlineMs,
  ): Promise<Sent<Response>> {
    return this.#unrecorded((connection, done) => connection.unary(method, request, { timeoutMs }, done));
  }

  /** Like `unary`, for a stream. It is cancelled after its first response, and after `hold` if given. */
  firstResponse<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    hold?: () => Promise<void>,
  ): Promise<Sent<Response>> {
    return this.#unrecorded((connection, done) => this.#streamOnce(connection, method, request, done, hold));
  }

  /** Creates a watch that the history does not record. It ends as the stream of `firstResponse` does. */
  async tryWatch(watch: KeyRange & { readonly startRevision?: number }, hold?: () => Promise<void>): Promise<Ending> {
    const value = WatchCreateRequest.create({ ...bytesOfRange(watch), startRevision: wireNumber(watch.startRevision) });
    const request = WatchRequest.create({ requestUnion: { kind: "createRequest", value } });
    const sent = await this.firstResponse(Watch.Watch, request, hold);
    if (sent.kind !== "ok" || !sent.response.canceled) return sent;
    return { kind: "failed", reason: CANCELED_PREFIX + sent.response.cancelReason };
  }

  close(): void {
    this.#link.close();
  }

  async #kv(call: Call): Promise<CallRecord["outcome"]> {
    const recorded = <Response>(sent: Outcome<Response>, resultOf: (response: Response) => CallResult) =>
      sent.kind === "ok"
        ? { kind: sent.kind, response: { ...resultOf(sent.response), revision: sent.revision } }
        : sent;
    switch (call.kind) {
      case "range":
        return recorded(await this.#unary(KV.Range, rangeRequest(call)), rangeResult);
      case "put":
        return recorded(await this.#unary(KV.Put, putRequest(call)), putResult);
      case "delete":
        return recorded(await this.#unary(KV.DeleteRange, deleteRequest(call)), deleteResult);
      case "txn":
        return recorded(await this.#unary(KV.Txn, txnRequest(call)), txnResult);
    }
  }

  /** Sends and records a lease request whose response has a TTL. */
  async #ttl(
    lease: string,
    action: LeaseRecord["action"],
    send: () => Promise<Outcome<{ readonly ttl: number; readonly attached?: readonly string[] }>>,
  ): Promise<LeaseRecord["outcome"]> {
    const { recorder, nowNs } = this.#context;
    const startNs = nowNs();
    const sent = await send();
    const keys = sent.kind === "ok" ? sent.response.attached : undefined;
    const outcome =
      sent.kind === "ok" ? { kind: sent.kind, ttlSeconds: sent.response.ttl, ...(keys && { keys }) } : sent;
    recorder.lease(this.#leaseRecord({ lease, action, startNs, outcome }));
    return outcome;
  }

  /** The record of a request that has just ended. */
  #leaseRecord(request: Pick<LeaseRecord, "lease" | "action" | "startNs" | "outcome">): LeaseRecord {
    const { lease, action, startNs, outcome } = request;
    const { nowNs, isProbe } = this.#context;
    const { member } = this;
    return { type: "lease", lease, action, member, startNs, endNs: nowNs(), ...(isProbe && { isProbe }), outcome };
  }

  #unrecorded<Response>(start: (connection: Connection, done: Done<Response>) => void): Promise<Sent<Response>> {
    const { connection } = this;
    return new Promise((resolve) => {
      if (connection === null) return resolve(NOT_CONNECTED);
      start(connection, (error, response) => {
        if (error === null) resolve({ kind: "ok", response: response as Response });
        else resolve({ kind: outcomeOf(error), reason: reasonOf(error) });
      });
    });
  }

  /** Sends one request on a stream of its own. */
  #streamOnce<Request, Response>(
    connection: Connection,
    method: Method<Request, Response>,
    request: Request,
    done: Done<Response>,
    hold?: () => Promise<void>,
  ): void {
    let received: Response | null = null;
    const stream = connection.stream(
      method,
      { timeoutMs: this.#context.deadlineMs },
      {
        message: (response) => {
          if (received !== null) return;
          received = response;
          if (hold === undefined) stream.cancel();
          else void hold().then(() => stream.cancel());
        },
        closed: (error) => {
          if (received !== null) done(null, received);
          else done(error ?? new GrpcError(StatusCode.INTERNAL, EMPTY_STREAM), null);
        },
      },
    );
    stream.send(request);
    if (!method.requestStream) stream.end();
  }

  #unary<Request, Response extends Headed>(
    method: Method<Request, Response>,
    request: Request,
  ): Promise<Outcome<Response>> {
    const options = { timeoutMs: this.#context.deadlineMs };
    return this.#send(method, request, (connection, done) => connection.unary(method, request, options, done));
  }

  #send<Request, Response extends Headed>(
    method: Method<Request, Response>,
    request: Request,
    start: (connection: Connection, done: Done<Response>) => void,
  ): Promise<Outcome<Response>> {
    const { recorder, nowNs } = this.#context;
    const connection = this.#link.connectionFor(method, request);
    const startNs = nowNs();
    return new Promise((resolve) => {
      const end = (outcome: Outcome<Response>): void => {
        this.tally[outcome.kind]++;
        resolve(outcome);
      };
      if (connection === null) return end(NOT_CONNECTED);
      start(connection, (error, response) => {
        if (error !== null) return end({ kind: outcomeOf(error), reason: reasonOf(error) });
        if (response?.header == null) return end({ kind: "unknown", reason: "response without a header" });
        recorder.identity(this.member, response.header, startNs, nowNs());
        end({ kind: "ok", response, revision: response.header.revision });
      });
    });
  }
}
