/** The model of etcd's authorization: what each request needs, and whether a user's permissions cover that. */
import type { Call, KeyRange } from "../../model/calls.ts";
import type { AttemptEntry, Caller, Grant } from "../../model/permissions.ts";
import type { AnomalyClass } from "../../policy/anomaly-classes.ts";
import { inRange, precedes } from "../model/store.ts";

/**
 * The classes of a request that was served without something that it needs. A store checks each in another place. A
 * request that lacks several things gets the earliest class, so that a known hole cannot hide a more basic one.
 */
const BREACHES: readonly AnomalyClass[] = [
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
  | { readonly right: "login" }
  | { readonly right: "root" }
);

const UNBOUNDED = "\0";
const LOGIN: Need = { right: "login", breach: "unguarded call" };

/** What the attempt needs and its caller lacks, if the restricted user has `grants`. Null if it is permitted. */
export function unmetNeed(attempt: AttemptEntry, grants: readonly Grant[]): Need | null {
  const unmet = needsOf(attempt).filter((need) => !isMet(need, attempt.caller, grants));
  return unmet.sort(byBreach)[0] ?? null;
}

/** Of the needs that were unmet under different rights, the one that takes the smallest hole to overlook. */
export function narrowest(needs: readonly Need[]): Need | null {
  return needs.toSorted(byBreach).at(-1) ?? null;
}

function byBreach(a: Need, b: Need): number {
  return BREACHES.indexOf(a.breach) - BREACHES.indexOf(b.breach);
}

function needsOf({ request, leasedKey }: AttemptEntry): readonly Need[] {
  switch (request.kind) {
    case "range":
    case "put":
    case "delete":
    case "txn":
      return needsOfCall(request, 0, leasedKey);
    case "range-stream":
    case "election-leader":
      return [{ right: "read", range: request, breach: "forbidden read" }];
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
    case "member-list":
    case "alarm-list":
      return [LOGIN];
    case "compact":
      return [{ right: "root", breach: "unguarded call" }];
    case "snapshot":
    case "hash":
    case "hash-kv":
    case "user-list":
    case "grant-root":
      return [{ right: "root", breach: "forbidden administration" }];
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

function isMet(need: Need, caller: Caller, grants: readonly Grant[]): boolean {
  if (caller === "anonymous" || need.right === "root") return false;
  if (need.right === "login") return true;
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
