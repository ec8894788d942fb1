/** The result of one conformance row, as the reports show it and `--json` prints it. */

export type Json = string | number | boolean | null | readonly Json[] | { readonly [field: string]: Json };

/** One request with etcd's response and the store's. Fields have their .proto names, and bytes are shown as text. */
export interface Exchange {
  /** The gRPC method, such as "KV.Range", or an HTTP request. */
  readonly method: string;
  readonly request: Json;
  /** The fields that were compared. Null if any successful response would do. */
  readonly expected: Json;
  readonly actual: Json;
}

/**
 * - `supported`: every response was etcd's.
 * - `unsupported`: the store does not implement the call, or refuses a form of request that etcd accepts.
 * - `wrong`: the store accepted a request and then responded differently from etcd, or ignored it. Or it failed
 *   one request of a call that works.
 */
export type RowStatus = "supported" | "unsupported" | "wrong" | "not-tested";

/** Why a row was not tested. `no-response` covers timeouts, lost connections and errors that ask for a retry. */
export type NotTestedCause = "not-disposable" | "no-response" | "prerequisite" | "stopped";

/** The first field in which a response differs from etcd's. `path` is like "kvs[1].value". */
export type FieldDifference =
  /** `value`: etcd sends one certain value. `condition`: it sends any that meets a condition, such as a minimum. */
  | { readonly kind: "value" | "condition"; readonly path: string; readonly actual: Json }
  | { readonly kind: "length"; readonly path: string; readonly actual: number };

/**
 * How the result of a call differs from etcd's. `success` and `other-error` came in place of `expectedError`,
 * `odd-error` in place of a response, `admitted` in place of a refused connection, and `exit` ended a process.
 */
export type Difference = Pick<Exchange, "method"> &
  (
    | FieldDifference
    | { readonly kind: "success" | "other-error"; readonly expectedError: string }
    | { readonly kind: "admitted" | "odd-error" }
    | { readonly kind: "exit"; readonly reason: string }
  );

/** The path of a request's method, and the options that it sets. */
export type RequestForm = readonly string[];

export interface Crash {
  readonly member: string;
  /** The crash signature, or else the exit code or signal. */
  readonly reason: string;
}

export interface RowObservation {
  readonly status: RowStatus;
  /** Present exactly if the row was not tested. */
  readonly cause?: NotTestedCause;
  /** The row is wrong, but only in what kube-apiserver does not read. */
  readonly unread?: true;
  /** The row is wrong and stopped at a difference, so any later steps did not run. */
  readonly isCutShort?: true;
  /** Present if the row is wrong because of one response. No bug or deviation excuses a row without it. */
  readonly difference?: Difference;
  /** Present if the row was not tested because its last exchange, which only prepared it, ended like this. */
  readonly setup?: Pick<RowObservation, "status" | "difference">;
  /** What the store served during the row, and its `Refused` request. Only present until `withOddErrors` has run. */
  readonly forms?: { readonly served: readonly RequestForm[]; readonly refused?: RequestForm };
  /** The process that exited during the row, if that is a row for certificates or tokens. */
  readonly exited?: string;
  /** The crashes during any try of the row. Absent if there were none. */
  readonly crashes?: readonly Crash[];
  /** Present if a new cluster crashed too, or gave no response either. `after` has the rows that it ran first. */
  readonly repeated?: { readonly after: readonly string[] };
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
  readonly difference: Difference | undefined;

  constructor(
    how: "unsupported" | "wrong" | NotTestedCause,
    detail: string,
    exchange: Exchange | null = null,
    difference?: Difference,
  ) {
    super(detail);
    const isTested = how === "unsupported" || how === "wrong";
    this.status = isTested ? how : "not-tested";
    this.cause = isTested ? undefined : how;
    this.exchange = exchange;
    this.difference = difference;
  }
}

/** Ends a row as unsupported, with an error that does not say whether the store lacks the call. */
export class Refused extends RowEnded {
  readonly form: RequestForm;

  constructor(detail: string, exchange: Exchange, form: RequestForm) {
    super("unsupported", detail, exchange);
    this.form = form;
  }
}

/** Ends a row as not tested, because a step that only prepares it was wrong or unsupported. */
export class SetupFailed extends RowEnded {
  readonly setup: NonNullable<RowObservation["setup"]>;

  constructor({ status, message, exchange, difference }: RowEnded) {
    super("prerequisite", `its setup failed: ${message}`, exchange);
    this.setup = { status, ...(difference && { difference }) };
  }
}

/** Whether the row is wrong because a call that works has failed one request. */
export function hasOddError({ difference }: RowObservation): boolean {
  return difference?.kind === "odd-error";
}

/** Whether the row got no response on two clusters, whose members kept running. */
export function hangs({ cause, crashes, repeated }: RowObservation): boolean {
  return cause === "no-response" && crashes === undefined && repeated !== undefined;
}

/** A row's status as it is shown. In JSON, a row that hangs or crashes has the status of its responses. */
export type RowState = RowStatus | "hanging" | "crashing";

export const ROW_STATES: readonly RowState[] = [
  "supported",
  "unsupported",
  "wrong",
  "hanging",
  "crashing",
  "not-tested",
];

export function stateOf(observation: RowObservation): RowState {
  const { status, crashes, difference } = observation;
  if (crashes !== undefined && difference?.kind !== "exit") return "crashing";
  return hangs(observation) ? "hanging" : status;
}

export function statusText(status: RowState): string {
  return status.replace("-", " ");
}
