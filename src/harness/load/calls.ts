/** Tracks the operations in flight: starts them, enforces their deadline, and records their outcomes. */
import type { GrpcError } from "../../grpc/status.ts";
import type { Account } from "../history/account.ts";
import type { OperationLog } from "../history/recorder.ts";
import { MIX } from "../model/account.ts";
import { DEADLINE_REASON, NOT_CONNECTED_REASON } from "../model/history.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../model/operations.ts";
import type { CallHandle, KvResponse, KvWorkload } from "./kv.ts";
import type { Connection, Link } from "./link.ts";
import { NoSpaceTracker } from "./no-space.ts";
import { lacksSpace, outcomeOf, reasonOf } from "./outcomes.ts";
import type { WriteBudget } from "./write-budget.ts";

/** The limit on operations in flight. With more, the load generator would mostly measure its own queue. */
export const IN_FLIGHT_MAX = 10_000;

const CONNECT = OPERATION_CLASSES.indexOf("connect");
const NEEDS_SPACE = OPERATION_CLASSES.map((name) => OPERATIONS[name].request === "put");
const IS_CONDITIONAL = OPERATION_CLASSES.map((name) => OPERATIONS[name].conditional);

/** Called when an operation has finished. `sent` is false if it was never sent because there was no connection. */
type CallEnded = (lane: number, endNs: number, sent: boolean) => void;

/**
 * The lane number of an operation outside a closed loop's lanes (its concurrent workers): nothing is started when it
 * finishes.
 */
export const NO_LANE = -1;

/** The number of operations so far, by outcome. */
export interface OutcomeCounts {
  ok: number;
  failed: number;
  unknown: number;
}

interface Call {
  readonly id: number;
  readonly client: number;
  readonly kind: number;
  readonly key: number;
  readonly lane: number;
  readonly startNs: number;
  /** The scheduling delay. */
  readonly lateNs: number;
  /** What the call counts in the write budget, or 0. */
  readonly writeBytes: number;
  handle: CallHandle | null;
  /** A dedicated connection that is closed with this call. Null if the call uses its client's connection. */
  own: Connection | null;
  open: boolean;
  older: Call | null;
  newer: Call | null;
}

interface CallsOptions {
  readonly links: readonly (Link | undefined)[];
  /** The name of each client's member. */
  readonly members: readonly string[];
  readonly account: Account;
  readonly workload: KvWorkload;
  readonly recorder: OperationLog;
  readonly nowNs: () => number;
  readonly deadlineNs: number;
  /** Default: IN_FLIGHT_MAX. */
  readonly inFlightMax?: number;
  /** Default: a tracker that no other thread shares. */
  readonly refusals?: NoSpaceTracker;
  readonly writeBudget?: WriteBudget | undefined;
}

/**
 * The operations in flight. Each finishes exactly once, with its response, its error or its deadline, whichever comes
 * first. They form a linked list in start order: all have the same timeout, so the oldest expires first.
 */
export class Calls {
  readonly tally: OutcomeCounts = { ok: 0, failed: 0, unknown: 0 };
  /** Called when an operation has finished. The loop of the running phase sets it. */
  ended: CallEnded = () => {};
  /** Called instead of `ended` for an operation that has no lane. */
  endedOutsideLanes: () => void = () => {};
  /** The timeout of all calls. May be changed only while none is in flight. */
  deadlineNs: number;
  readonly #options: CallsOptions;
  readonly #inFlightMax: number;
  readonly #refusals: NoSpaceTracker;
  #oldest: Call | null = null;
  #newest: Call | null = null;
  #inFlight = 0;
  #outsideLanes = 0;
  /** Over the calls in flight, the sum of the times at which each has waited as long as it was started late. */
  #breakEvenSumNs = 0;

  constructor(options: CallsOptions) {
    this.#options = options;
    this.deadlineNs = options.deadlineNs;
    this.#inFlightMax = options.inFlightMax ?? IN_FLIGHT_MAX;
    this.#refusals = options.refusals ?? new NoSpaceTracker();
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  /** The number of operations in flight that no closed-loop worker (lane) started. */
  get outsideLanes(): number {
    return this.#outsideLanes;
  }

  /** Whether another operation may start. If not, an open loop counts it as dropped. */
  get hasCapacity(): boolean {
    return this.#inFlight < this.#inFlightMax;
  }

  /**
   * Starts an operation. `intendedNs` is its scheduled start, or null for now. `ended` may be called before this
   * returns.
   */
  begin(phase: number, client: number, wanted: number, key: number, intendedNs: number | null, lane: number): void {
    const { recorder, links, workload, writeBudget, nowNs } = this.#options;
    const kind = workload.kindFor(wanted, key);
    const startNs = nowNs();
    if (lane === NO_LANE) this.#outsideLanes++;
    const id = recorder.begin(phase, client, kind, key, intendedNs ?? startNs, startNs);
    const link = links[client];
    const own = kind === CONNECT ? (link?.openExtra() ?? null) : null;
    const connection = own ?? link?.connection ?? null;
    if (connection === null) {
      // Without its condition, an `update` would be counted as a `put`.
      if (IS_CONDITIONAL[kind] === true) recorder.condition(id, "mod-revision", 0);
      recorder.fail(id, startNs, "failed", NOT_CONNECTED_REASON);
      this.tally.failed++;
      this.#notifyEnded(lane, startNs, false);
      return;
    }
    const call: Call = {
      id,
      client,
      kind,
      key,
      lane,
      startNs,
      lateNs: startNs - (intendedNs ?? startNs),
      writeBytes: writeBudget !== undefined && NEEDS_SPACE[kind] === true ? workload.bytesOfPut(id) : 0,
      handle: null,
      own,
      open: true,
      older: this.#newest,
      newer: null,
    };
    if (this.#newest === null) this.#oldest = call;
    else this.#newest.newer = call;
    this.#newest = call;
    this.#inFlight++;
    this.#breakEvenSumNs += startNs + call.lateNs;
    if (call.writeBytes > 0) writeBudget?.send(call.writeBytes);
    call.handle = workload.send(connection, kind, key, id, (error, response) => this.#finish(call, error, response));
  }

  /**
   * Accounts for an operation that was due at `dueNs` but could not start. The store is the cause if the operations in
   * flight have on average waited longer for it than for the load generator, which starts a burst after a stall.
   */
  drop(client: number, kind: number, dueNs: number): void {
    const { account, members, nowNs } = this.#options;
    const isStore = nowNs() * this.#inFlight > this.#breakEvenSumNs;
    account.add({
      workload: MIX,
      shape: OPERATION_CLASSES[kind] as string,
      member: members[client] as string,
      outcome: "not-sent",
      reason: "dropped: too many requests were in flight",
      heldUpBy: isStore ? "store" : "generator",
      count: 1,
      startNs: dueNs,
      endNs: dueNs,
    });
  }

  /** Times out overdue operations. Their outcome is unknown: they may have taken effect, or still may. */
  expire(): void {
    const { recorder, nowNs } = this.#options;
    const { deadlineNs } = this;
    const endNs = nowNs();
    for (let call = this.#oldest; call !== null && endNs - call.startNs >= deadlineNs; call = this.#oldest) {
      this.#remove(call);
      recorder.fail(call.id, endNs, "unknown", DEADLINE_REASON);
      this.tally.unknown++;
      call.handle?.cancel();
      this.#notifyEnded(call.lane, endNs, true);
    }
  }

  #finish(call: Call, error: GrpcError | null, response: KvResponse | null): void {
    if (!call.open) return;
    const { recorder, workload, nowNs } = this.#options;
    const endNs = nowNs();
    this.#remove(call);
    if (error === null && response !== null && response.header !== null) {
      workload.record(call.kind, call.key, call.id, endNs, response);
      if (NEEDS_SPACE[call.kind] === true) this.#refusals.accepted();
      this.tally.ok++;
    } else if (error === null) {
      recorder.fail(call.id, endNs, "unknown", "response without a header");
      this.tally.unknown++;
    } else {
      const isRefused = lacksSpace(error) && this.#refusals.refused(call.client, call.startNs, endNs);
      const outcome = isRefused ? "failed" : outcomeOf(error);
      recorder.fail(call.id, endNs, outcome, reasonOf(error));
      this.tally[outcome]++;
    }
    if (call.writeBytes > 0 && (error === null || outcomeOf(error) === "failed"))
      this.#options.writeBudget?.end(call.writeBytes);
    this.#notifyEnded(call.lane, endNs, error === null || error.reached);
  }

  #notifyEnded(lane: number, endNs: number, sent: boolean): void {
    if (lane === NO_LANE) {
      this.#outsideLanes--;
      this.endedOutsideLanes();
    } else this.ended(lane, endNs, sent);
  }

  #remove(call: Call): void {
    call.open = false;
    call.own?.close();
    this.#inFlight--;
    // Starting again from zero discards the rounding errors of a large sum.
    this.#breakEvenSumNs = this.#inFlight === 0 ? 0 : this.#breakEvenSumNs - call.startNs - call.lateNs;
    if (call.older === null) this.#oldest = call.newer;
    else call.older.newer = call.newer;
    if (call.newer === null) this.#newest = call.older;
    else call.newer.older = call.older;
    // Unlink, so that a finished call that the connection still references does not retain its neighbours.
    call.older = null;
    call.newer = null;
  }
}
