/** What a plan with `costs` measures: the size of its store, its cases, and the names of their metrics. */
import { splitMetricName } from "./metric.ts";

export interface CostSettings {
  readonly keys: number;
  /** How often each key is written, so all but one of its versions are old revisions. */
  readonly versions: number;
  readonly valueBytes: number;
  readonly leases: number;
  /** The keys of the one large lease. */
  readonly leaseKeys: number;
  readonly watches: number;
  readonly users: number;
  /** Names from `COST_CASES`. Default: all. */
  readonly cases?: readonly string[] | undefined;
}

export const DEFAULT_COSTS: CostSettings = {
  keys: 20_000,
  versions: 3,
  valueBytes: 512,
  leases: 1000,
  leaseKeys: 10_000,
  watches: 2000,
  users: 200,
};

/** These three tables hold the requests that are sent both without authentication and as an ordinary user. */
const KV_REQUESTS = {
  get: "get",
  "get-serializable": "serializable get",
  "get-follower": "get through a follower",
  "get-old": "get at an old revision",
  list: "list",
  "list-stream": "streamed list",
  "list-keys": "list of keys without values",
  "list-old": "list at an old revision",
  "list-sorted": "list sorted by revision",
  "list-filtered": "list with a revision filter",
  page: "limited list",
  "page-ascending": "limited list in ascending order",
  "page-descending": "limited list in descending order",
  count: "count",
  put: "put",
  "put-follower": "put through a follower",
  "put-large": "put of a large value",
  "put-prev-kv": "put with prev_kv",
  "put-ignore-value": "put that keeps the value and lease",
  "put-lease": "put with a lease",
  delete: "delete",
  "delete-range": "range delete",
  "delete-prev-kv": "range delete with prev_kv",
  "txn-create": "conditional create",
  "txn-update": "conditional update",
  "txn-conflict": "conflicting update",
  "txn-delete": "conditional delete",
  "txn-lease": "transaction with a lease",
  "txn-read": "read-only transaction",
  "txn-batch": "transaction of many puts",
  "txn-nested": "nested transaction",
  "txn-compare-range": "transaction that compares a range",
} as const;

const LEASE_REQUESTS = {
  grant: "lease grant",
  revoke: "lease revocation",
  keepalive: "keepalive",
  "keepalive-follower": "keepalive through a follower",
  "time-to-live": "time-to-live request",
  "time-to-live-follower": "time-to-live request through a follower",
  "time-to-live-keys": "list of a lease's keys",
  leases: "list of leases",
} as const;

const WATCH_REQUESTS = {
  watch: "new watch of a key",
  "watch-range": "new watch of a range",
  "watch-cancel": "watch cancellation",
  "watch-stream": "new watch stream",
  "watch-drop": "dropped watch stream",
  "watch-old": "watch from an old revision",
  "watch-progress": "progress request",
  "watch-event": "put with many watchers",
  "watch-prev-kv": "put with many watchers of prev_kv",
  "watch-filtered": "put that many watchers filter out",
  "watch-fragment": "fragmented watch response",
} as const;

/** Root sends these, because an ordinary user may send few of them. */
const ADMIN_REQUESTS = {
  login: "login",
  "auth-status": "request for the auth status",
  "get-user": "request for a user's roles",
  "get-role": "request for a role's permissions",
  "list-users": "list of users",
  "list-roles": "list of roles",
  "add-user": "new user",
  "delete-user": "deletion of a user",
  "change-password": "password change",
  "add-role": "new role",
  "delete-role": "deletion of a role",
  "grant-role": "grant of a role",
  "revoke-role": "revocation of a role",
  "grant-permission": "grant of a permission",
  "revoke-permission": "revocation of a permission",
} as const;

/** The commonest requests, which are also sent by many clients at once. */
const CONCURRENT_REQUESTS = {
  get: "get",
  "get-serializable": "serializable get",
  put: "put",
  "txn-update": "conditional update",
  keepalive: "keepalive",
  "watch-event": "put with watchers",
} as const;

/** In the order in which they run: a compaction removes the old revisions that the earlier ones read. */
const JOBS = {
  logins: "series of logins",
  "large-lists": "series of lists of all keys",
  "watch-history": "watch of the whole history",
  "large-revoke": "revocation of a large lease",
  hash: "hash of the store",
  snapshot: "snapshot",
  compaction: "compaction",
  defragment: "defragmentation",
} as const;

/** These jobs run last, because they make the store grow. */
const WRITING_JOBS = {
  "many-writes": "series of many single writes",
  "heavy-writes": "series of heavy concurrent writes",
} as const;

export type KvRequest = keyof typeof KV_REQUESTS | "compact";
export type LeaseRequest = keyof typeof LEASE_REQUESTS;
export type WatchRequestName = keyof typeof WATCH_REQUESTS;
export type AdminRequest = keyof typeof ADMIN_REQUESTS;
export type CostRequest = KvRequest | LeaseRequest | WatchRequestName | AdminRequest;
export type ConcurrentRequest = keyof typeof CONCURRENT_REQUESTS;
export type CostJob = keyof typeof JOBS | keyof typeof WRITING_JOBS;

/** Who sends a case's requests. Authentication is disabled for `anonymous`. */
export type Caller = "anonymous" | "user" | "root";

export type CostCase = {
  readonly name: string;
  /** A noun with its article, such as "a user's keepalive". */
  readonly label: string;
  readonly caller: Caller;
} & (
  | { readonly kind: "idle" }
  | { readonly kind: "request"; readonly request: CostRequest }
  | { readonly kind: "concurrent"; readonly request: ConcurrentRequest }
  | { readonly kind: "job"; readonly job: CostJob }
);

function requestCases(labels: Partial<Record<CostRequest, string>>, caller: Caller): readonly CostCase[] {
  return Object.entries(labels).map(([request, label]) => ({
    kind: "request",
    request: request as CostRequest,
    caller,
    name: caller === "user" ? `user-${request}` : request,
    label: caller === "user" ? `a user's ${label}` : `a ${label}`,
  }));
}

function concurrentCase([request, label]: readonly [string, string]): CostCase {
  return {
    kind: "concurrent",
    request: request as ConcurrentRequest,
    caller: "anonymous",
    name: `concurrent-${request}`,
    label: `a ${label} under load`,
  };
}

function jobCase([name, label]: readonly [string, string]): CostCase {
  return {
    kind: "job",
    job: name as CostJob,
    name,
    label: `a ${label}`,
    caller: name === "logins" ? "user" : "anonymous",
  };
}

const REQUESTS = { ...KV_REQUESTS, ...LEASE_REQUESTS, ...WATCH_REQUESTS };

/** Every case, in the order in which they run. Each needs only the filled store, so any selection of them can run. */
export const COST_CASES: readonly CostCase[] = [
  { kind: "idle", name: "idle", label: "the idle store", caller: "anonymous" },
  ...requestCases(REQUESTS, "anonymous"),
  ...requestCases(REQUESTS, "user"),
  ...requestCases(ADMIN_REQUESTS, "root"),
  ...Object.entries(JOBS).map(jobCase),
  ...requestCases({ compact: "compaction of one revision" }, "anonymous"),
  ...Object.entries(CONCURRENT_REQUESTS).map(concurrentCase),
  ...Object.entries(WRITING_JOBS).map(jobCase),
];

/**
 * The revision of the method that all cases share. Raise it with any edit that changes the values of all cases, so that
 * a suite does not compare them with older ones. Release 0.7.0 had revision 1, without a warm-up.
 */
export const COSTS_REVISION = 2;
/** How often each case has changed on its own since release 0.8.0, by its name. No entry is ever removed. */
export const CASE_REVISIONS: Readonly<Record<string, number>> = {};

/** The revision of one case's method. It is a sum, so that it rises with both kinds of change. */
export function revisionOfCase({ name }: CostCase): number {
  return COSTS_REVISION + (CASE_REVISIONS[name] ?? 0);
}

export const COST_MEASURE_NAMES = [
  "cpu",
  "latency",
  "allocated",
  "peer-bytes",
  "wal-bytes",
  "syncs",
  "commits",
  "duration",
  "put-latency",
  "get-latency",
  "keepalive-latency",
  "watch-latency",
  "heap",
  "goroutines",
  "open-files",
] as const;
export type CostMeasureName = (typeof COST_MEASURE_NAMES)[number];

/** A ratio is only a "lower" bound if the old build's value was at its floor, and an "upper" if the new build's was. */
export type RatioBound = "lower" | "upper";

export interface CostMetric {
  readonly costCase: CostCase;
  readonly measure: CostMeasureName;
}

const SUBJECT = "cost";

/** For example `cost.user-keepalive.cpu`. */
export function costMetricName({ name }: CostCase, measure: CostMeasureName): string {
  return `${SUBJECT}.${name}.${measure}`;
}

/** Null for any other metric. */
export function splitCostMetric(metric: string): CostMetric | null {
  const parts = splitMetricName(metric);
  if (parts?.what !== SUBJECT || parts.place !== undefined) return null;
  const costCase = COST_CASES.find(({ name }) => name === parts.where);
  const measure = COST_MEASURE_NAMES.find((name) => name === parts.measure);
  return costCase === undefined || measure === undefined ? null : { costCase, measure };
}

export function casesOf({ cases }: CostSettings): readonly CostCase[] {
  return COST_CASES.filter(({ name }) => cases === undefined || cases.includes(name));
}
