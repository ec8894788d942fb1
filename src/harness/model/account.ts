/**
 * The account of a run's requests (requests.jsonl.gz), which the liveness check reads. The history has what the store
 * answered; the account has how each request ended. It covers every request that is not an operation in the history.
 */
import type { OperationClass } from "./operations.ts";

/** What a shape of request asks of the store. */
interface Demands {
  /**
   * What its response waits for. `member`: only its own member. `quorum`: a leader that a majority confirms. `commit`:
   * its own commit, and nothing else. `more`: a commit, and then other clients or a scan of the store.
   */
  readonly waitsFor: "member" | "quorum" | "commit" | "more";
  /** Whether every request of the shape is meant to change keys. */
  readonly changesKeys: boolean;
  /** Whether a store over its quota may refuse it. */
  readonly needsSpace: boolean;
}

const LOCAL: Demands = { waitsFor: "member", changesKeys: false, needsSpace: false };
const READ: Demands = { waitsFor: "quorum", changesKeys: false, needsSpace: false };
const PUT: Demands = { waitsFor: "commit", changesKeys: true, needsSpace: true };
const DELETE: Demands = { waitsFor: "commit", changesKeys: true, needsSpace: false };
/** Also a nested transaction, which may only read. */
const UNKNOWN: Demands = { waitsFor: "quorum", changesKeys: false, needsSpace: true };

/** The shapes that the recovery probe can send. Any other request has its method's name as its shape. */
export type KnownShape =
  | OperationClass
  | "put-with-lease"
  | "range-delete"
  | "count"
  | "first-page"
  | "later-page"
  | "historical-read"
  | "range-stream"
  | "read-only-txn"
  | "multi-write-txn"
  | "nested-txn"
  | "lease-grant"
  | "lease-keepalive"
  | "lease-time-to-live"
  | "lease-revoke"
  | "watch-from-now"
  | "watch-from-revision"
  | "watch-cancel"
  | "watch-progress"
  | "lock"
  | "unlock"
  | "campaign"
  | "proclaim"
  | "leader"
  | "observe"
  | "resign"
  | "compaction";

/** A store can serve one shape and fail another. */
const SHAPES: Readonly<Record<KnownShape, Demands>> = {
  "get-linearizable": READ,
  "get-serializable": LOCAL,
  put: PUT,
  delete: DELETE,
  update: PUT,
  remove: DELETE,
  range: READ,
  "range-serializable": LOCAL,
  connect: READ,
  "look-back": PUT,
  rewrite: PUT,
  "put-with-lease": PUT,
  "range-delete": DELETE,
  count: READ,
  "first-page": READ,
  "later-page": READ,
  "historical-read": READ,
  "range-stream": READ,
  "read-only-txn": READ,
  "multi-write-txn": PUT,
  "nested-txn": UNKNOWN,
  "lease-grant": { ...PUT, changesKeys: false },
  "lease-keepalive": READ,
  "lease-time-to-live": READ,
  "lease-revoke": { ...DELETE, changesKeys: false },
  "watch-from-now": LOCAL,
  "watch-from-revision": LOCAL,
  "watch-cancel": LOCAL,
  "watch-progress": LOCAL,
  lock: { ...PUT, waitsFor: "more" },
  unlock: DELETE,
  campaign: { ...PUT, waitsFor: "more" },
  proclaim: PUT,
  leader: READ,
  observe: READ,
  resign: DELETE,
  compaction: { waitsFor: "more", changesKeys: false, needsSpace: false },
};

export function demandsOf(shape: string): Demands {
  if (shape === WATCH_STREAM) return LOCAL;
  return Object.hasOwn(SHAPES, shape) ? SHAPES[shape as KnownShape] : UNKNOWN;
}

/** Whether a store over its quota may refuse these requests. */
export function needsSpace({ shape, hasNoPut }: Pick<AccountEntry, "shape" | "hasNoPut">): boolean {
  return demandsOf(shape).needsSpace && hasNoPut !== true;
}

/** The shapes whose requests change keys. */
export const WRITING_SHAPES: readonly KnownShape[] = (Object.keys(SHAPES) as KnownShape[]).filter(
  (shape) => SHAPES[shape].changesKeys,
);

/**
 * The shape under which the account has open watch streams, which are not requests. Each second that a stream is open
 * counts as a success, and each break as an error. Breaks per stream would grow with the length of a run, and breaks
 * per event would vanish under load.
 */
export const WATCH_STREAM = "watch-stream";

/** The `workload` of the operation mix, and of the watchers that `clients.watchersPerMember` adds. */
export const MIX = "mix";
export const WATCHERS = "watchers";

/** The `workload` of the requests that faults send. No plugin's workload has a space in its name. */
export const ADMIN_CLIENT = "admin client";

/** Whether these requests count towards error rates and recovery. Those of faults have a rule of their own. */
export function isOfLoad({ workload }: Pick<AccountEntry, "workload">): boolean {
  return workload !== ADMIN_CLIENT;
}

/**
 * How a request ended. `expected` is an error that its request can get from a correct store, such as "compacted", or
 * silence that etcd permits, such as that of a waiting Lock. `failed` and `unknown` are as in the history.
 */
export const ACCOUNT_OUTCOMES = ["ok", "expected", "failed", "unknown", "not-sent"] as const;
export type AccountOutcome = (typeof ACCOUNT_OUTCOMES)[number];

/** Requests that started at about the same time, and agree in every other field. */
export interface AccountEntry {
  readonly workload: string;
  readonly shape: string;
  readonly member: string;
  readonly outcome: AccountOutcome;
  /** Absent for `ok`. */
  readonly reason?: string;
  /** Set for transactions that were refused for lack of space, although no branch has a put at any depth. */
  readonly hasNoPut?: true;
  /** For `not-sent`: who held up the requests that filled the load generator's limit. */
  readonly heldUpBy?: "store" | "generator";
  readonly count: number;
  /** The earliest start, and the latest end. */
  readonly startNs: number;
  readonly endNs: number;
}

/** The number of requests of one workload and shape by outcome, over the whole run. */
export interface ShapeTotal {
  readonly workload: string;
  readonly shape: string;
  readonly outcomes: Readonly<Record<AccountOutcome, number>>;
}

/** A shape as messages name it: "put" in the operation mix, "put (api)" in a workload. */
export function shapeLabel({ workload, shape }: Pick<AccountEntry, "workload" | "shape">): string {
  return workload === MIX ? shape : `${shape} (${workload})`;
}

/**
 * The number of consecutive successes that shows recovery. At an error rate of 20 %, one attempt in 1.6 million gets
 * that far, and a run has time for about 200.
 */
export const RECOVERY_STREAK = 64;

/** A request shape that one member did not serve again, or something that it left undone. */
export interface RecoveryFailure {
  readonly shape: string;
  readonly member: string;
  /** The last error. */
  readonly reason: string;
  /** The most frequent error. Absent for a stream, and up to 0.3.0. */
  readonly frequentReason?: string;
  /** The attempts of the same probe on this member that succeeded. Absent for a stream, and in earlier releases. */
  readonly successes?: number;
  /** The key of the load that could not be read or written again. Absent for a key of the probe's own. */
  readonly key?: string;
}

/** Requests that take far longer after the faults than before them. */
export interface Slowdown {
  /** The requests' operation class, the member that they went to, or both: "put on n2", "watch delivery on n2". */
  readonly subject: string;
  /** Their median latencies. */
  readonly beforeNs: number;
  readonly afterNs: number;
}

/** Whether the latency of the operation mix fell again after the faults. */
export interface LatencyAfterFaults {
  /** For how long the load was continued to find out, at the end of the recovery probe. */
  readonly continuedNs: number;
  /** The slowdowns that remained. */
  readonly slowdowns: readonly Slowdown[];
  /** The measure `degradation`. Where a stored run lacks it, the measure was the largest of the slowdowns. */
  readonly degradationNs?: number;
}
