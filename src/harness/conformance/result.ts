/** The result of one conformance row, as the reports show it and `--json` prints it. */

export type Json = string | number | boolean | null | readonly Json[] | { readonly [field: string]: Json };

/** One request with etcd's response and the store's. Fields have their .proto names, and bytes are shown as text. */
export interface Exchange {
  /** The gRPC method, such as "KV.Range". */
  readonly method: string;
  readonly request: Json;
  /** The fields that were compared. Null if any successful response would do. */
  readonly expected: Json;
  readonly actual: Json;
}

/**
 * - `supported`: every response was etcd's.
 * - `unsupported`: the store returned an error for a request that etcd accepts, or does not implement the call.
 * - `wrong`: the store accepted a request and then responded differently from etcd, or ignored it.
 */
export type RowStatus = "supported" | "unsupported" | "wrong" | "not-tested";

export const ROW_STATUSES: readonly RowStatus[] = ["supported", "unsupported", "wrong", "not-tested"];

/** Why a row was not tested. `no-response` covers timeouts, lost connections and errors that ask for a retry. */
export type NotTestedCause = "not-disposable" | "no-response" | "prerequisite" | "stopped";

export interface RowObservation {
  readonly status: RowStatus;
  /** Present exactly if the row was not tested. */
  readonly cause?: NotTestedCause;
  /** The row is wrong, but only in what kube-apiserver does not read. */
  readonly unread?: true;
  /** One line: the first difference, the error, or the amount of load that a guarantee held under. May be empty. */
  readonly detail: string;
  /** The row's last exchanges. Unless the row is supported, the final one shows why not. */
  readonly exchanges: readonly Exchange[];
  readonly durationMs: number;
}

/** Ends a row with any status but `supported`. */
export class RowEnded extends Error {
  override readonly name = "RowEnded";
  readonly status: Exclude<RowStatus, "supported">;
  override readonly cause: NotTestedCause | undefined;
  readonly exchange: Exchange | null;

  constructor(how: "unsupported" | "wrong" | NotTestedCause, detail: string, exchange: Exchange | null = null) {
    super(detail);
    const isTested = how === "unsupported" || how === "wrong";
    this.status = isTested ? how : "not-tested";
    this.cause = isTested ? undefined : how;
    this.exchange = exchange;
  }
}

export function statusText(status: RowStatus): string {
  return status.replace("-", " ");
}
