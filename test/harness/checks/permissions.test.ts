/** The model of denials: what each request needs, and which responses are accepted around a change of rights. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { AUTH } from "../../../src/harness/checks/auth.ts";
import { Findings } from "../../../src/harness/checks/findings.ts";
import { checkAttempts, NO_ATTEMPTS } from "../../../src/harness/checks/permissions/attempts.ts";
import type { Call } from "../../../src/harness/model/calls.ts";
import type { CustomRecord } from "../../../src/harness/model/history.ts";
import {
  type AttemptEntry,
  type Grant,
  type GuardedRequest,
  PERMISSIONS_ENTRY,
} from "../../../src/harness/model/permissions.ts";

const GRANTS: readonly Grant[] = [
  { access: "readwrite", key: "a", rangeEnd: "c" },
  { access: "read", key: "c", rangeEnd: "e" },
  { access: "write", key: "w" },
  { access: "read", key: "y", rangeEnd: "\0" },
];
const DENIED = { denial: "etcdserver: permission denied" };

function entry(startNs: number, endNs: number, data: object): CustomRecord {
  return { type: "custom", name: PERMISSIONS_ENTRY, startNs, endNs, data };
}

function rights(atNs: number, grants: readonly Grant[], changing?: Grant): CustomRecord {
  return entry(atNs, atNs, { kind: "rights", grants, changing });
}

function attempt(startNs: number, request: GuardedRequest, fields: Partial<AttemptEntry> = {}): CustomRecord {
  return entry(startNs, startNs + 2, {
    kind: "attempt",
    caller: "restricted",
    member: "n1",
    request,
    denial: null,
    ...fields,
  });
}

/** The classes found, which must be the same if every record is an epoch of its own. */
function classesOf(...records: CustomRecord[]): string {
  const ordered = records.toSorted((a, b) => a.endNs - b.endNs);
  const whole = new Findings();
  const inEpochs = new Findings();
  checkAttempts(ordered, NO_ATTEMPTS, Infinity, whole);
  let state = NO_ATTEMPTS;
  for (const record of ordered)
    state = JSON.parse(JSON.stringify(checkAttempts([record], state, record.endNs - 2, inEpochs)));
  assert.deepEqual(inEpochs.foremost(), whole.foremost());
  return whole
    .foremost()
    .map((finding) => finding.class)
    .join();
}

const put = (key: string, options = {}): Call => ({ kind: "put", key, value: "v", ...options });
const get = (key: string, rangeEnd = ""): Call => ({ kind: "range", key, rangeEnd });
const untaken = (...failure: Call[]): Call => ({ kind: "txn", compare: [], success: [], failure });
const comparing = (key: string): Call => ({
  kind: "txn",
  compare: [{ key, target: "version", result: "=", operand: 0 }],
  success: [],
  failure: [],
});

/** A request, and the class of its success: none if it is permitted. */
const CASES: readonly (readonly [GuardedRequest, string, Partial<AttemptEntry>?])[] = [
  [get("b", "e"), ""],
  [get("b", "e\0"), "forbidden read"],
  [get("b", "z"), "forbidden read"],
  [get("z", "\0"), ""],
  [get("a"), "forbidden read", { caller: "anonymous" }],
  [put("w"), ""],
  [put("w0"), "forbidden write"],
  [put("w", { prevKv: true }), "forbidden read"],
  [{ kind: "delete", key: "w", prevKv: true }, "forbidden read"],
  [{ kind: "delete", key: "b", rangeEnd: "d" }, "forbidden write"],
  [comparing("c"), ""],
  [comparing("w"), "forbidden read"],
  [untaken(put("c")), "forbidden write"],
  [untaken(comparing("w")), "forbidden nested operation"],
  [untaken(untaken(put("c")), put("d")), "forbidden write"],
  [untaken(put("w", { prevKv: true })), "forbidden put option"],
  [untaken(put("a", { lease: "1" })), "forbidden put option", { leasedKey: "c" }],
  [put("a", { lease: "1" }), "", { leasedKey: "w" }],
  [{ kind: "watch", key: "a", rangeEnd: "\0" }, "forbidden open-ended watch"],
  [{ kind: "watch", key: "w", rangeEnd: "\0" }, "forbidden read"],
  [{ kind: "unlock", key: "c" }, "forbidden write"],
  [{ kind: "lease-revoke", lease: "1" }, "forbidden write", { leasedKey: "c" }],
  [{ kind: "lease-keepalive", lease: "1" }, "unguarded call", { leasedKey: "c" }],
  [{ kind: "lease-keys", lease: "1" }, "leaked lease keys", { leasedKey: "w" }],
  [{ kind: "lease-time-to-live", lease: "1" }, "", { leasedKey: "w" }],
  [{ kind: "lease-grant", lease: "1" }, "unguarded call", { caller: "anonymous" }],
  [{ kind: "compact" }, "unguarded call"],
  [{ kind: "snapshot" }, "forbidden administration"],
  [{ kind: "lock", key: "a/", rangeEnd: "a0" }, ""],
  [{ kind: "election-campaign", key: "c/", rangeEnd: "c0" }, "forbidden write"],
  [{ kind: "election-observe", key: "a", rangeEnd: "z" }, "forbidden read"],
  [{ kind: "member-remove" }, "forbidden administration"],
  [{ kind: "auth-disable" }, "forbidden administration", { caller: "anonymous" }],
  [{ kind: "move-leader" }, "unguarded call"],
  [{ kind: "status" }, "unguarded call", { caller: "anonymous" }],
  [{ kind: "get-own-user" }, ""],
  [{ kind: "get-own-user" }, "forbidden administration", { caller: "anonymous" }],
  [{ kind: "login" }, "", { caller: "anonymous" }],
  [{ kind: "login-with-wrong-password" }, "forbidden login"],
  // Stored histories have these two.
  [{ kind: "member-list" }, ""],
  [{ kind: "alarm-list" }, "unguarded call", { caller: "anonymous" }],
];

test("each request has exactly one right response", () => {
  for (const [request, breach, fields] of CASES) {
    const found = [{}, DENIED].map((response) =>
      classesOf(rights(0, GRANTS), attempt(1, request, { ...fields, ...response })),
    );
    assert.deepEqual(found, [breach, breach === "" ? "wrong denial" : ""], JSON.stringify(request));
  }
});

test("either response is accepted where releases of etcd differ", () => {
  for (const kind of ["members", "alarms", "status", "auth-status"] as const) {
    assert.equal(classesOf(rights(0, GRANTS), attempt(1, { kind }), attempt(5, { kind }, DENIED)), "", kind);
  }
  assert.equal(classesOf(rights(0, GRANTS), attempt(1, { kind: "auth-status" }, { caller: "anonymous" })), "");
});

test("a list of leases may be denied for another lease's keys, but not served with a hidden key", () => {
  const list = { kind: "lease-list", lease: "1" } as const;
  assert.equal(classesOf(rights(0, GRANTS), attempt(1, list, { leasedKey: "a", ...DENIED })), "");
  assert.equal(classesOf(rights(0, GRANTS), attempt(1, list, { leasedKey: "w" })), "unguarded call");
});

test("either response is accepted only while an attempt overlaps a change that concerns it", () => {
  const grant: Grant = { access: "read", key: "k" };
  const changes = [rights(0, []), rights(10, [], grant), rights(20, [grant]), rights(30, [], grant), rights(40, [])];
  const wrongAt = (request: Call, response: Partial<AttemptEntry>): number[] =>
    [7, 9, 19, 21, 27, 29, 39, 41].filter((ns) => classesOf(...changes, attempt(ns, request, response)) !== "");
  assert.deepEqual(wrongAt(get("k"), {}), [7, 41]);
  assert.deepEqual(wrongAt(get("k"), DENIED), [21, 27]);
  assert.equal(wrongAt(put("k"), {}).length, 8);
});

test("in a history without a final state, a forbidden success is not summarized as a rejection", () => {
  const history = { operations: [], events: [], custom: [rights(0, GRANTS), attempt(1, put("c"))] };
  assert.equal(AUTH.check(history as never, {} as never).summary, "1 access control violation.");
});

test("a certificate without a common name may count as a login, but has no rights", () => {
  const certified = { caller: "anonymous", hasCertificate: true } as const;
  const classOf = (request: GuardedRequest, fields: Partial<AttemptEntry>): string =>
    classesOf(rights(0, GRANTS), attempt(10, request, fields));
  const grant = { kind: "lease-grant", lease: "1" } as const;
  assert.equal(classOf(grant, { caller: "anonymous" }), "unguarded call");
  assert.equal(classOf(grant, certified), "");
  assert.equal(classOf(grant, { ...certified, ...DENIED }), "");
  assert.equal(classOf({ kind: "health-check" }, { ...certified, ...DENIED }), "wrong denial");
  assert.equal(classOf(get("a"), certified), "forbidden read");
  assert.equal(classOf({ kind: "lease-revoke", lease: "1" }, { ...certified, leasedKey: "a" }), "forbidden write");
  assert.equal(classOf({ kind: "get-own-user" }, certified), "forbidden administration");
  assert.equal(classOf({ kind: "compact" }, certified), "unguarded call");
});
