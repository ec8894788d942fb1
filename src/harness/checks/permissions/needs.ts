/** The model of etcd's authorization: what each request needs, and whether a user's permissions cover that. */
import type { Call, KeyRange } from "../../model/calls.ts";
import type { AttemptEntry, ClusterKind, FormerKind, Grant } from "../../model/permissions.ts";
import type { AnomalyClass } from "../../policy/anomaly-classes.ts";
import { inRange, precedes } from "../model/store.ts";

/**
 * The classes of a request that was served without something that it needs. A store checks each in another place. A
 * request that lacks several things gets the earliest class, so that a known hole cannot hide a more basic one.
 */
const BREACHES: readonly AnomalyClass[] = [
  "forbidden login",
  "forbidden write",
  "forbidden read",
  "forbidden administration",
  "forbidden nested operation",
  "forbidden put option",
  "forbidden open-ended watch",
  "leaked lease keys",
  "unguarded call",
];

export type Need = { readonly breach: AnomalyClass } & (
  | { readonly right: "read" | "write"; readonly range: KeyRange }
  | { readonly right: "login" | "root" | "password" }
);

type Attempt = Omit<AttemptEntry, "kind" | "denial">;

const UNBOUNDED = "\0";
const LOGIN: Need = { right: "login", breach: "unguarded call" };
const ROOT: Need = { right: "root", breach: "forbidden administration" };
/** Root, for the calls that Go etcd did not authorize before 3.4.42, 3.5.28 and 3.6.9. */
const ROOT_SINCE_FIX: Need = { right: "root", breach: "unguarded call" };
const OWN_LOGIN: Need = { right: "login", breach: "forbidden administration" };
const PASSWORD: Need = { right: "password", breach: "forbidden login" };

/**
 * What the most lenient release of Go etcd without a known bug requires: see `needAdminPermission`,
 * `checkMembershipOperationPermission` and `authMaintenanceServer` in its source.
 */
const CLUSTER_NEEDS: Readonly<Record<ClusterKind | FormerKind, readonly Need[]>> = {
  compact: [ROOT_SINCE_FIX],
  members: [LOGIN],
  "member-list": [LOGIN],
  "member-add": [ROOT],
  "member-remove": [ROOT],
  "member-update": [ROOT],
  "member-promote": [ROOT],
  alarms: [LOGIN],
  "alarm-list": [LOGIN],
  "alarm-disarm": [ROOT_SINCE_FIX],
  status: [LOGIN],
  defragment: [ROOT],
  hash: [ROOT],
  "hash-kv": [ROOT],
  snapshot: [ROOT],
  "move-leader": [ROOT_SINCE_FIX],
  downgrade: [ROOT_SINCE_FIX],
  "auth-enable": [ROOT],
  "auth-disable": [ROOT],
  "auth-status": [],
  login: [],
  "login-with-wrong-password": [PASSWORD],
  "login-with-empty-password": [PASSWORD],
  "user-add": [ROOT],
  "user-get": [ROOT],
  "get-own-user": [OWN_LOGIN],
  "user-list": [ROOT],
  "user-delete": [ROOT],
  "change-own-password": [ROOT],
  "user-grant-role": [ROOT],
  "grant-root": [ROOT],
  "user-revoke-role": [ROOT],
  "role-add": [ROOT],
  "role-get": [ROOT],
  "get-own-role": [OWN_LOGIN],
  "role-list": [ROOT],
  "role-delete": [ROOT],
  "role-grant-permission": [ROOT],
  "role-revoke-permission": [ROOT],
  "health-check": [],
  "health-watch": [],
};

/** The requests that may be denied although their caller has all that they need here. */
const DENIABLE: readonly AttemptEntry["request"]["kind"][] = [
  // It also needs rights on the keys of all other leases, which the model does not know.
  "lease-list",
  // These need root in some releases, such as 3.5.28 and 3.6.9.
  "members",
  "alarms",
  "status",
  // It needs root before 3.7.
  "auth-status",
];

export function mayBeDenied(attempt: AttemptEntry): boolean {
  // A store may be stricter than etcd about a certificate that names no user.
  if (attempt.hasCertificate === true && needsOf(attempt).includes(LOGIN)) return true;
  return DENIABLE.includes(attempt.request.kind);
}

/** What the attempt needs and its caller lacks, if the restricted user has `grants`. Null if it is permitted. */
export function unmetNeed(attempt: Attempt, grants: readonly Grant[]): Need | null {
  const unmet = needsOf(attempt).filter((need) => !isMet(need, attempt, grants));
  return unmet.sort(byBreach)[0] ?? null;
}

/** Of the needs that were unmet under different rights, the one that takes the smallest hole to overlook. */
export function narrowest(needs: readonly Need[]): Need | null {
  return needs.toSorted(byBreach).at(-1) ?? null;
}

function byBreach(a: Need, b: Need): number {
  return BREACHES.indexOf(a.breach) - BREACHES.indexOf(b.breach);
}

function needsOf({ request, leasedKey }: Attempt): readonly Need[] {
  switch (request.kind) {
    case "range":
    case "put":
    case "delete":
    case "txn":
      return needsOfCall(request, 0, leasedKey);
    case "range-stream":
    case "election-leader":
    case "election-observe":
      return [{ right: "read", range: request, breach: "forbidden read" }];
    case "lock":
    case "election-campaign":
    case "election-proclaim":
    case "election-resign":
      return [
        { right: "write", range: request, breach: "forbidden write" },
        { right: "read", range: request, breach: "forbidden read" },
      ];
    case "unlock":
      return onKey("write", request.key, "forbidden write");
    case "watch": {
      const breach = request.rangeEnd === UNBOUNDED ? "forbidden open-ended watch" : "forbidden read";
      return [...onKey("read", request.key, "forbidden read"), { right: "read", range: request, breach }];
    }
    case "lease-revoke":
      return [LOGIN, ...onKey("write", leasedKey, "forbidden write")];
    case "lease-keepalive":
      return [LOGIN, ...onKey("write", leasedKey, "unguarded call")];
    case "lease-keys":
      return [LOGIN, ...onKey("read", leasedKey, "leaked lease keys")];
    case "lease-list":
      return [LOGIN, ...onKey("read", leasedKey, "unguarded call")];
    case "lease-grant":
    case "lease-time-to-live":
      return [LOGIN];
    default:
      return CLUSTER_NEEDS[request.kind];
  }
}

/** `depth` counts the transactions around the call. Both branches are authorized, whichever is taken. */
function needsOfCall(call: Call, depth: number, leasedKey: string | undefined): readonly Need[] {
  if (call.kind === "txn") {
    const compared = call.compare.map((range): Call => ({ ...range, kind: "range" }));
    return [...compared, ...call.success, ...call.failure].flatMap((part) => needsOfCall(part, depth + 1, leasedKey));
  }
  const need = (right: "read" | "write"): Need => ({
    right,
    range: call,
    breach: depth > 1 ? "forbidden nested operation" : `forbidden ${right}`,
  });
  if (call.kind === "range") return [need("read")];
  if (call.kind === "delete") return call.prevKv ? [need("write"), need("read")] : [need("write")];
  const option = (right: "read" | "write", key: string | undefined): readonly Need[] =>
    onKey(right, key, depth > 0 ? "forbidden put option" : `forbidden ${right}`);
  return [
    need("write"),
    ...(call.prevKv ? option("read", call.key) : []),
    ...(call.lease ? option("write", leasedKey) : []),
  ];
}

function onKey(right: "read" | "write", key: string | undefined, breach: AnomalyClass): readonly Need[] {
  return key === undefined ? [] : [{ right, range: { key }, breach }];
}

function isMet(need: Need, { caller, hasCertificate }: Attempt, grants: readonly Grant[]): boolean {
  // etcd takes any verified certificate for a login (`AuthInfoFromTLS`). Without a common name, it has no rights.
  if (caller === "anonymous") return need === LOGIN && hasCertificate === true;
  if (!("range" in need)) return need.right === "login";
  const relevant = grants.filter(({ access }) => access === need.right || access === "readwrite");
  return covers(relevant, need.range);
}

/** Whether the permissions together contain every possible key of `range`, whether or not it exists. */
function covers(grants: readonly Grant[], range: KeyRange): boolean {
  const first = grants.find((grant) => inRange(range.key, grant));
  if (first === undefined) return false;
  const reach = endOf(first);
  const end = endOf(range);
  if (reach === UNBOUNDED || (end !== UNBOUNDED && !precedes(reach, end))) return true;
  return covers(grants, { key: reach, rangeEnd: end });
}

function endOf({ key, rangeEnd }: KeyRange): string {
  return rangeEnd || `${key}\0`;
}
