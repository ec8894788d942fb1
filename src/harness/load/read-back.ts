/**
 * Reads the keys back through every member while the load runs, so that a lost key shows before the load overwrites it.
 * The reads are recorded as calls: they are checked like any other, but are no part of the mix's metrics.
 */
import type { GrpcError } from "../../grpc/status.ts";
import type { RangeResponse, TxnResponse } from "../../proto/gen/etcdserverpb.ts";
import { KV } from "../../proto/gen/rpc.ts";
import type { Recorder } from "../history/recorder.ts";
import type { KnownShape } from "../model/account.ts";
import type { CallResult, RangeCall, TxnCall } from "../model/calls.ts";
import type { CallRecord } from "../model/history.ts";
import { rangeRequest, txnRequest, txnResult } from "./call-messages.ts";
import type { LoadClient } from "./clients.ts";
import type { Keys } from "./keys.ts";
import type { KvWorkload } from "./kv.ts";
import type { Connection } from "./link.ts";
import { outcomeOf, reasonOf } from "./outcomes.ts";

/** The most pages of one round, which bounds its load and its records. The next round continues after them. */
const PAGES_PER_ROUND = 20;
const decoder = new TextDecoder();

interface ReadBackOptions {
  readonly keys: Keys;
  readonly keysPerPage: () => number;
  /** The store refuses a transaction that only reads. Default: false. */
  readonly lacksTransactions?: boolean;
  readonly workload: Pick<KvWorkload, "observed">;
  readonly recorder: Pick<Recorder, "reserve" | "account" | "addClient">;
  /** One client of each current member. */
  readonly clients: () => readonly Pick<LoadClient, "member" | "link">[];
  readonly timeoutMs: number;
  readonly nowNs: () => number;
}

export class ReadBack {
  readonly #options: ReadBackOptions;
  readonly #client: number;
  #nextKey = 0;

  constructor(options: ReadBackOptions) {
    this.#options = options;
    this.#client = options.recorder.addClient();
  }

  /** Reads the next pages, at most up to the last key, through the members that `mustServe`. Errors are recorded. */
  async round(mustServe: (member: string) => boolean): Promise<void> {
    const { keys, keysPerPage, clients } = this.#options;
    for (let page = 0; page < PAGES_PER_ROUND; page++) {
      const end = Math.min(this.#nextKey + keysPerPage(), keys.count);
      const rangeEnd = end === keys.count ? decoder.decode(keys.rangeEnd()) : keys.text(end);
      const range = { kind: "range", key: keys.text(this.#nextKey), rangeEnd } as const;
      for (const { member, link } of clients()) {
        // The operation mix reports a member that should be connected and is not.
        if (mustServe(member) && link.connection !== null) await this.#read(range, member, link.connection);
      }
      if (!clients().some(({ member }) => mustServe(member))) return;
      this.#nextKey = end % keys.count;
      if (this.#nextKey === 0) return;
    }
  }

  /** A bare range belongs to the check `lists`, which few plans have, so it is used only for lack of transactions. */
  async #read(range: RangeCall, member: string, connection: Connection): Promise<void> {
    const { lacksTransactions, recorder, timeoutMs, nowNs } = this.#options;
    const txn: TxnCall = { kind: "txn", compare: [], success: [range], failure: [] };
    const request = lacksTransactions === true ? range : txn;
    const startNs = nowNs();
    const record = recorder.reserve(startNs);
    const outcome = await new Promise<CallRecord["outcome"]>((resolve) => {
      const done = (error: GrpcError | null, response: RangeResponse | TxnResponse | null): void => {
        if (error !== null) resolve({ kind: outcomeOf(error), reason: reasonOf(error) });
        else if (response?.header == null) resolve({ kind: "unknown", reason: "response without a header" });
        else resolve({ kind: "ok", response: { ...this.#resultOf(response), revision: response.header.revision } });
      };
      if (request === txn) connection.unary(KV.Txn, txnRequest(txn), { timeoutMs }, done);
      else connection.unary(KV.Range, rangeRequest(range), { timeoutMs }, done);
    });
    const sent = { member, startNs, endNs: nowNs() };
    record({ type: "call", client: this.#client, request, outcome, ...sent });
    const shape: KnownShape = request === txn ? "read-only-txn" : "first-page";
    const reason = outcome.kind === "ok" ? {} : { reason: outcome.reason };
    recorder.account.add({ workload: "read-back", shape, outcome: outcome.kind, count: 1, ...reason, ...sent });
  }

  /** The history has the mix's values without their padding. */
  #resultOf(response: RangeResponse | TxnResponse): CallResult {
    if ("kvs" in response) {
      const kvs = response.kvs.map((kv) => ({ key: decoder.decode(kv.key), ...this.#options.workload.observed(kv) }));
      return { kind: "range", kvs, count: response.count, more: response.more };
    }
    const [first, ...extra] = response.responses;
    if (first?.response?.kind !== "responseRange" || extra.length > 0) return txnResult(response);
    return { kind: "txn", succeeded: response.succeeded, responses: [this.#resultOf(first.response.value)] };
  }
}
