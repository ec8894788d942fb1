/** Decides how each request of one workload ended, and adds it to the run's account. */
import type { Clock } from "../../../env/clock.ts";
import type { StreamAddress } from "../../../env/streams.ts";
import { type GrpcError, StatusCode } from "../../../grpc/status.ts";
import type { Account } from "../../history/account.ts";
import { type AccountOutcome, WATCH_STREAM } from "../../model/account.ts";
import { classifyError } from "../../model/etcd-errors.ts";
import { DEADLINE_REASON, NOT_CONNECTED_REASON } from "../../model/history.ts";
import { outcomeOf, reasonOf } from "../outcomes.ts";
import type { WriteBudget } from "../write-budget.ts";
import { type FailedRead, isStoreFailure, readMethodOf } from "./failed-reads.ts";
import { isExpectedError, isRejection, isTxnWithoutPut, mayBeSilent, shapeOf } from "./shapes.ts";
import { WatchStreams } from "./watch-streams.ts";

const ABANDONED_REASON = "the client stopped waiting";

export interface AccountantOptions {
  readonly account: Account;
  readonly writeBudget?: WriteBudget | undefined;
  readonly workload: string;
  readonly members: readonly { readonly name: string; readonly address: StreamAddress }[];
  readonly clock: Clock;
  readonly nowNs: () => number;
  /** The plan's request timeout. */
  readonly deadlineMs: number;
  /** The timeout of the workload's reads. Default: `deadlineMs`. */
  readonly readDeadlineMs?: number | undefined;
  /** Whether faultline does not know what the workload expects, so that any rejection may be intended. */
  readonly mayProvokeErrors?: boolean;
  /** Whether an error with this message is expected too. */
  readonly expects?: (message: string) => boolean;
}

/** A request that has been sent. */
export interface OpenRequest {
  readonly member: string;
  readonly shape: string;
  readonly startNs: number;
  /** The gRPC method's path, and the message. */
  readonly path: string;
  readonly message: unknown;
}

export class Accountant {
  /** Counts the workload's puts, if the store's quota is guarded. */
  readonly writeBudget: WriteBudget | undefined;
  readonly watchStreams: WatchStreams;
  readonly #options: AccountantOptions;
  readonly #failedReads = new Map<string, FailedRead>();

  constructor(options: AccountantOptions) {
    const { account, workload, clock, nowNs } = options;
    this.#options = options;
    this.writeBudget = options.writeBudget;
    this.watchStreams = new WatchStreams(clock, (entry) => {
      const atNs = nowNs();
      account.add({ workload, shape: WATCH_STREAM, ...entry, startNs: atNs, endNs: atNs });
    });
  }

  /** The last read of each shape that failed through each member. */
  get failedReads(): readonly FailedRead[] {
    return [...this.#failedReads.values()];
  }

  /** The name of the member at this address. One that is not among the members goes by the address. */
  memberAt({ host, port }: StreamAddress): string {
    const member = this.#options.members.find(({ address }) => address.host === host && address.port === port);
    return member?.name ?? `${host}:${port}`;
  }

  open(member: string, path: string, message: unknown, shape: string = shapeOf(path, message)): OpenRequest {
    return { member, shape, startNs: this.#options.nowNs(), path, message };
  }

  /** Ends a request with its response (`error` is null), or with an error. `timeoutMs` is that of its call. */
  ended(request: OpenRequest, error: GrpcError | null, timeoutMs: number = Number.POSITIVE_INFINITY): void {
    const { deadlineMs, mayProvokeErrors = false, expects } = this.#options;
    if (error === null) {
      this.record(request, "ok");
      return;
    }
    // A timeout of under half the plan's deadline is the workload's own choice, and says nothing about the store.
    const isImpatient =
      error.code === StatusCode.DEADLINE_EXCEEDED && (timeoutMs < deadlineMs / 2 || mayBeSilent(request.shape));
    const isExpected =
      isImpatient ||
      expects?.(error.message) ||
      isExpectedError(request.path, request.message, error) ||
      (mayProvokeErrors && isRejection(error));
    this.record(request, isExpected ? "expected" : outcomeOf(error), reasonOf(error));
    if (!isExpected && isStoreFailure(reasonOf(error))) this.#keepIfRead(request);
  }

  /** Ends a request that its client no longer waits for. It timed out if the store had its time to respond. */
  abandoned(request: OpenRequest): void {
    const { nowNs, deadlineMs: planDeadlineMs, readDeadlineMs = planDeadlineMs } = this.#options;
    const deadlineMs = readMethodOf(request.path, request.shape) === null ? planDeadlineMs : readDeadlineMs;
    const endNs = Math.min(nowNs(), request.startNs + deadlineMs * 1e6);
    // A client's own timer may start before this request does, so it does not always wait for the whole timeout.
    const isTimeout = endNs - request.startNs >= deadlineMs * 0.9e6 && !mayBeSilent(request.shape);
    this.record(request, isTimeout ? "unknown" : "expected", isTimeout ? DEADLINE_REASON : ABANDONED_REASON, endNs);
    if (isTimeout) this.#keepIfRead(request);
  }

  /** Whether the request timeout has passed since `request` was sent. */
  isOverdue({ startNs }: OpenRequest): boolean {
    return this.#options.nowNs() - startNs >= this.#options.deadlineMs * 1e6;
  }

  /** Counts a request that was due while there was no connection to its member. */
  notConnected(request: OpenRequest): void {
    this.record(request, "failed", NOT_CONNECTED_REASON);
  }

  /** Adds a request that does not go through an `AccountedChannel`, or whose outcome its sender has decided. */
  record(
    {
      member,
      shape,
      startNs,
      path = "",
      message,
    }: Pick<OpenRequest, "member" | "shape" | "startNs"> & Partial<OpenRequest>,
    outcome: Exclude<AccountOutcome, "not-sent">,
    reason?: string,
    endNs: number = this.#options.nowNs(),
  ): void {
    const { account, workload } = this.#options;
    const why = reason === undefined ? {} : { reason };
    const hasNoPut = reason !== undefined && classifyError(reason) === "no-space" && isTxnWithoutPut(path, message);
    account.add({ workload, shape, member, outcome, ...why, ...(hasNoPut && { hasNoPut }), count: 1, startNs, endNs });
  }

  #keepIfRead({ member, shape, path, message }: OpenRequest): void {
    const method = readMethodOf(path, shape);
    if (method === null) return;
    const request = message as FailedRead["request"];
    const mayBeRejected = this.#options.mayProvokeErrors === true;
    const { readDeadlineMs: deadlineMs } = this.#options;
    const read = { member, method, request, mayBeRejected, ...(deadlineMs !== undefined && { deadlineMs }) };
    this.#failedReads.set(`${shape} ${member}`, read);
  }
}
