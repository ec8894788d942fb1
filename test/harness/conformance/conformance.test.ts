/** Tests conformance without a server: the scope, missing responses, the verdicts and the report. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { Method } from "../../../src/base/codec.ts";
import type { Input } from "../../../src/client/request.ts";
import { compare, op } from "../../../src/client/txn.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { completeRows, ROWS, selectRows } from "../../../src/harness/conformance/catalogue.ts";
import { observeRows, runOnCluster } from "../../../src/harness/conformance/clusters.ts";
import { evidenceOfTarget, type TargetConformance } from "../../../src/harness/conformance/conformance.ts";
import { conformanceDocument } from "../../../src/harness/conformance/document.ts";
import { atLeast } from "../../../src/harness/conformance/pattern.ts";
import { exemptUnchanged } from "../../../src/harness/conformance/previous-build.ts";
import type { Difference, RowObservation, RowStatus } from "../../../src/harness/conformance/result.ts";
import type { Row } from "../../../src/harness/conformance/row.ts";
import { COMPACTED, FUTURE_REVISION } from "../../../src/harness/conformance/rows/errors.ts";
import { runRows } from "../../../src/harness/conformance/runner.ts";
import { Scope } from "../../../src/harness/conformance/scope.ts";
import { type Channel, requestOf, Store } from "../../../src/harness/conformance/store.ts";
import { resultOf, type StoreFacts, verdictOf } from "../../../src/harness/conformance/verdict.ts";
import { createRequest } from "../../../src/harness/conformance/watcher.ts";
import { decideOutcome } from "../../../src/harness/model/outcome.ts";
import { DEVIATIONS, type Profile } from "../../../src/harness/model/store-traits.ts";
import { resultPage } from "../../../src/harness/report/document/page.ts";
import { Auth, Cluster, Election, KV, Lease, Lock, Maintenance, Watch } from "../../../src/proto/gen/rpc.ts";
import { differenceOf, wrongVersion } from "./differences.ts";

/** A store whose every call ends with `error`. */
function failing(error: GrpcError, isDisposable = true) {
  const sent: string[] = [];
  const channel = {
    callUnary({ path }: Method<unknown, unknown>) {
      sent.push(path);
      return Promise.reject(error);
    },
    stream(_method: unknown, _options: unknown, handler: { closed(error: GrpcError): void }) {
      queueMicrotask(() => handler.closed(error));
      return { send() {}, end() {}, cancel() {} };
    },
    close() {},
  } as unknown as Channel;
  const store = new Store({ channels: [channel], scope: new Scope("/own/"), isDisposable, timeoutMs: 1000 });
  return { sent, context: { store, loadMs: 0, outage: async () => {}, signal: new AbortController().signal } };
}

/** The rows of the group "member" reserve a port, which the unit tier forbids, and those of "tls" dial one. */
const WITHOUT_SOCKETS = selectRows({ skip: ["member", "tls"], powerLoss: true });

test("a timeout or a lost connection leaves every row not tested, even one that expects an error", async () => {
  for (const error of [
    new GrpcError(StatusCode.DEADLINE_EXCEEDED, "deadline exceeded"),
    new GrpcError(StatusCode.UNAVAILABLE, "connection closed"),
    new GrpcError(StatusCode.UNKNOWN, "context deadline exceeded"),
  ])
    for (const row of WITHOUT_SOCKETS) {
      const { status, cause } = (await runRows([row], failing(error).context)).get(row) as RowObservation;
      assert.deepEqual([row.id, status, cause], [row.id, "not-tested", "no-response"]);
    }
});

test("after five rows without a response, the others are not attempted", async () => {
  const { context, sent } = failing(new GrpcError(StatusCode.UNAVAILABLE, "connection closed"));
  const target = { plan: { target: { kind: "external", endpoints: [] } } };
  const setup = { target, context: { interruption: context }, loadMs: 0, repeatsIncidents: true, onRow() {} };
  const begun = await runOnCluster(WITHOUT_SOCKETS, { ...context, exits: () => [] }, setup);
  const causes = [...(await observeRows(WITHOUT_SOCKETS, setup, begun)).values()].map(({ cause }) => cause);
  assert.deepEqual(causes.slice(4, 6), ["no-response", "stopped"]);
  assert.equal(sent.length, 5);
});

test("an error makes a row unsupported, wrong or not tested, according to what the row sent", async () => {
  for (const [id, code, message, expected] of [
    ["put.create", StatusCode.UNIMPLEMENTED, "no", "unsupported"],
    ["put.create", StatusCode.PERMISSION_DENIED, "etcdserver: permission denied", "not-tested"],
    ["range.key", StatusCode.UNIMPLEMENTED, "its setup fails", "not-tested"],
    ["lease.revoke-unknown", StatusCode.UNKNOWN, "lease revoke is not supported", "unsupported"],
    ["range.future-revision", StatusCode.UNKNOWN, FUTURE_REVISION.message, "supported"],
    ["range.error-code", StatusCode.UNKNOWN, FUTURE_REVISION.message, "wrong"],
    ["lease.revoke-unknown", StatusCode.NOT_FOUND, "no such lease", "wrong"],
    ["lease.revoke-unknown", StatusCode.NOT_FOUND, "etcdserver: requested lease not found", "supported"],
  ] as const) {
    const [observation] = (
      await runRows(selectRows({ only: [id] }), failing(new GrpcError(code, message)).context)
    ).values();
    assert.equal(observation?.status, expected, `${id}: ${message}`);
  }
});

test("a compaction that the row did not ask for is wrong, unless other clients share the cluster", async () => {
  const row: Row = { id: "range.past", title: "", run: (t) => t.call(KV.Range, { ...t.all, revision: 2 }) };
  const error = new GrpcError(StatusCode.OUT_OF_RANGE, COMPACTED.message);
  assert.equal((await runRows([row], failing(error, true).context)).get(row)?.status, "wrong");
  assert.equal((await runRows([row], failing(error, false).context)).get(row)?.status, "not-tested");
});

test("the scope allows only the run's own keys and leases", () => {
  const scope = new Scope("/own/");
  scope.leases.add(5n);
  const allows = <Request>(method: Method<Request, unknown>, input: Input<Request>): boolean =>
    scope.allows(method.path, requestOf(method, input));
  const key = "/own/a";
  const inside = [
    allows(KV.DeleteRange, { key: "/own/", rangeEnd: "/own0" }),
    allows(KV.Txn, { compare: [compare(key, { version: 0 })], success: [op.put({ key, lease: 5n })] }),
    allows(Lease.LeaseRevoke, { id: 5n }),
  ];
  assert.deepEqual(inside, [true, true, true]);
  const outside = [
    allows(KV.Put, { key: "/own0" }),
    allows(KV.Put, { key: "/own" }),
    allows(KV.Put, {}),
    allows(KV.Put, { key, lease: 6n }),
    allows(KV.DeleteRange, { key, rangeEnd: "\0" }),
    allows(KV.DeleteRange, { key, rangeEnd: "/own0\0" }),
    allows(KV.Txn, { compare: [compare("/other", { version: 0 })] }),
    allows(KV.Txn, { failure: [op.txn({ success: [op.deleteRange({ key: "/other" })] })] }),
    allows(Watch.Watch, createRequest({ key: "/", rangeEnd: "0" })),
    allows(Lock.Lock, { name: "/other", lease: 5n }),
    allows(Election.Resign, { leader: { name: key, key: "/other" } }),
    allows(Lease.LeaseRevoke, { id: 6n }),
    allows(Lease.LeaseLeases, {}),
    allows(KV.Compact, {}),
    ...[Auth, Cluster, { ...Maintenance, Status: KV.Compact }]
      .flatMap((service) => Object.values(service))
      .map(({ path }) => scope.allows(path, {})),
  ];
  assert.equal(outside.indexOf(true), -1);
});

test("a row that leaves the scope without saying so is stopped before its request is sent", async () => {
  const { context, sent } = failing(new GrpcError(StatusCode.UNKNOWN, "sent"), false);
  const row: Row = { id: "compact.unmarked", title: "", run: (t) => t.call(KV.Compact, { revision: 1 }) };
  await assert.rejects(runRows([row], context), /not disposable/);
  assert.deepEqual(sent, []);
});

const PLAIN: StoreFacts = { version: "3.7.0", knownIssues: [], deviations: [] };

const OTHER_ERROR = differenceOf(COMPACTED, new GrpcError(StatusCode.UNKNOWN, "oops"));

function wrongRevision(expected: unknown, revision: number): Difference | undefined {
  return differenceOf({ header: { revision: expected } }, { header: { revision } });
}

/** A target whose rows are all supported, apart from `statuses`. */
function targetWith(
  statuses: Readonly<Record<string, RowStatus>>,
  {
    profile = "etcd" as Profile,
    facts = PLAIN,
    selected = completeRows({}),
    crashed = [] as string[],
    text = "why",
    difference = undefined as Difference | undefined,
  } = {},
) {
  const exchanges = [{ method: text, request: { [text]: text }, expected: text, actual: text }];
  const rows = selected.map((row) =>
    resultOf(
      row,
      { status: statuses[row.id] ?? "supported", difference, detail: text, exchanges, durationMs: 1 },
      facts,
    ),
  );
  const verdicts = (["etcd", "kubernetes"] as const).map((one) => verdictOf(one, rows, completeRows({}), crashed));
  const about = { target: text, description: text, version: text, disposable: true, deviations: facts.deviations };
  const target: TargetConformance = { ...about, profile, crashed, verdicts, rows };
  const outcome = decideOutcome([text], evidenceOfTarget(target, false));
  return { target, outcome, summary: [outcome.exitCode, ...verdicts.map(({ answer }) => answer)] };
}

test("the exit code follows the chosen profile, and each verdict follows its own rows", () => {
  const profile = "kubernetes";
  const old: StoreFacts = { version: "3.4.23", knownIssues: ["lock-without-lease"], deviations: ["no-key-version"] };
  const granted = { facts: old, difference: differenceOf(COMPACTED, {}, Lock.Lock) };
  const unlocked = { facts: old, difference: differenceOf(COMPACTED, {}, Lock.Unlock) };
  for (const [i, [{ summary }, ...expected]] of (
    [
      [targetWith({}), 0, "yes", "yes"],
      [targetWith({ "txn.update": "wrong" }), 2, "no", "no"],
      [targetWith({ "delete.key": "unsupported" }), 1, "no", "yes"],
      [targetWith({ "delete.key": "wrong" }, { profile }), 0, "no", "yes"],
      [targetWith({ "txn.update": "not-tested" }, { profile }), 3, "unknown", "unknown"],
      [targetWith({ "txn.update": "not-tested", "put.create": "wrong" }), 2, "no", "unknown"],
      [targetWith({}, { crashed: ["n1"] }), 1, "no", "no"],
      [targetWith({}, { selected: selectRows({ only: ["range"] }) }), 0, "unknown", "unknown"],
      [targetWith({}, { selected: selectRows({ only: ["lock"] }), profile }), 3, "unknown", "unknown"],
      [targetWith({ "range.stream": "unsupported" }), 1, "no", "yes"],
      [targetWith({ "range.stream": "wrong" }, { facts: old }), 2, "no", "no"],
      [targetWith({ "range.stream": "unsupported", "lock.lost-lease": "wrong" }, granted), 0, "yes", "yes"],
      [targetWith({ "lock.lost-lease": "wrong" }, unlocked), 2, "no", "yes"],
      [targetWith({ "lock.lost-lease": "not-tested" }, { facts: old }), 3, "unknown", "yes"],
      [targetWith({ "lock.lost-lease": "wrong" }), 2, "no", "yes"],
      [targetWith({ "key.version": "wrong" }, { facts: old, difference: wrongVersion(0) }), 0, "no", "yes"],
      [targetWith({ "key.version": "wrong" }, { facts: old, difference: wrongVersion(3) }), 2, "no", "yes"],
    ] as const
  ).entries())
    assert.deepEqual(summary, expected, `case ${i}`);
  assert.equal(targetWith({}).target.verdicts[1]?.summary, "safe under Kubernetes: yes (power loss not tested)");
  assert.equal(
    targetWith({ "range.key": "unsupported", "txn.update": "wrong", "txn.delete": "wrong" }).target.verdicts[1]
      ?.summary,
    "safe under Kubernetes: no, because txn.update and txn.delete are wrong, and range.key is unsupported",
  );
});

test("the verdicts and the headline name the most harmful difference first", () => {
  const wrong = [
    "range.key",
    "range.interval",
    "txn.update",
    "delivery.complete",
    "maintenance.status",
    "durability.kill",
  ];
  const rows = targetWith(Object.fromEntries(wrong.map((id) => [id, "wrong"]))).target.rows.map((row) =>
    row.id === "range.key" ? { ...row, unread: true as const } : row,
  );
  const target = { ...targetWith({}).target, rows };
  const outcome = decideOutcome(["why"], evidenceOfTarget(target, false));
  assert.deepEqual(
    outcome.reasons.map(({ subject }) => subject),
    ["durability.kill", "delivery.complete", "txn.update", "range.interval", "maintenance.status", "range.key"],
  );
  const { proof } = conformanceDocument({ outcome, targets: [target] }, "");
  assert.match(JSON.stringify(proof?.[0]), /\(durability\.kill\)/);
  assert.equal(
    verdictOf("kubernetes", rows, completeRows({})).summary,
    "safe under Kubernetes: no, because durability.kill, delivery.complete, txn.update and 1 more are wrong",
  );
});

test("a row that was harmless in the previous build does not excuse a harmful difference", () => {
  const harmful = targetWith({ "range.key": "wrong" }).target.rows.slice(0, 1);
  const harmless = harmful.map((row) => ({ ...row, unread: true as const }));
  const kinds = [harmless, harmful].map((rows) => exemptUnchanged(rows, harmless, "old")[0]?.exemption?.kind);
  assert.deepEqual(kinds, ["previous-build", undefined]);
});

test("a row that only worded its error differently excuses neither a success nor a refusal or silence", () => {
  for (const row of ["txn.update", "maintenance.status"]) {
    const rowsOf = (status: RowStatus, difference?: Difference) =>
      targetWith({ [row]: status }, { difference }).target.rows.filter(({ id }) => id === row);
    const worded = rowsOf("wrong", OTHER_ERROR);
    const later = [worded, rowsOf("wrong"), rowsOf("unsupported"), rowsOf("not-tested")];
    const kinds = later.map((rows) => exemptUnchanged(rows, worded, "old")[0].exemption?.kind);
    assert.deepEqual(kinds, ["previous-build", undefined, undefined, undefined], row);
  }
});

test("a known bug is unsafe under Kubernetes, unless kube-apiserver avoids it", () => {
  const facts: StoreFacts = { ...PLAIN, knownIssues: ["watch-start-revision", "progress-overtakes-events"] };
  const summaryOf = (id: string, difference?: Difference) =>
    targetWith({ [id]: "wrong" }, { facts, difference }).summary;
  const oneEvent = differenceOf({ events: [{}, {}] }, { events: [{}] }, Watch.Watch);
  assert.deepEqual(summaryOf("compact.watch-delete", oneEvent), [0, "yes", "no"]);
  assert.deepEqual(summaryOf("delivery.progress-not-ahead", wrongRevision(8, 9)), [0, "yes", "yes"]);
});

test("waiver outside-profile stops at a row of the profile, and at a crash", () => {
  const profile = "kubernetes";
  const outside = { "delete.key": "wrong" } as const;
  assert.deepEqual(targetWith(outside, { profile }).outcome.waived, [{ by: "outside-profile", count: 1 }]);
  assert.equal(targetWith({ ...outside, "txn.update": "wrong" }, { profile }).outcome.exitCode, 2);
  assert.equal(targetWith(outside, { profile, crashed: ["n1"] }).outcome.exitCode, 1);
});

test("waiver exempt-row stops at any other difference than that of the deviation", () => {
  const facts: StoreFacts = { ...PLAIN, deviations: DEVIATIONS };
  const ofWatch = (actual: object) => differenceOf({ canceled: true, compactRevision: 4 }, actual, Watch.Watch);
  const ofHeader = (actual: object) => differenceOf({ header: { memberId: 2n } }, actual);
  for (const [id, named, other] of [
    ["compact.range", differenceOf(COMPACTED, {}), OTHER_ERROR],
    ["compact.watch", ofWatch({}), ofWatch({ canceled: true, compactRevision: 99 })],
    ["compact.invalid", differenceOf(COMPACTED, {}), differenceOf(FUTURE_REVISION, {})],
    ["key.consecutive-revisions", wrongRevision(8, 9), wrongRevision(atLeast(8), 7)],
    ["consistency.serializable", wrongRevision(atLeast(8), 7), differenceOf({ kvs: [{}] }, { kvs: [{}, {}] })],
    ["maintenance.header", ofHeader({ header: { memberId: 1n } }), ofHeader({})],
  ] as const) {
    const codeOf = (difference?: Difference) => targetWith({ [id]: "wrong" }, { facts, difference }).outcome.exitCode;
    assert.deepEqual([named, other, undefined].map(codeOf), [0, 2, 2], id);
  }
  assert.deepEqual(
    ROWS.filter(({ bug, deviation, symptom }) => (bug ?? deviation) && !symptom),
    [],
  );
});

test("waiver unchanged-row stops at a row that has become worse, at a crash, and where no row passes", () => {
  const exitCodeOf = (now: RowStatus, before: RowStatus, options = {}) => {
    const { target } = targetWith({ "txn.update": now }, options);
    const rows = exemptUnchanged(target.rows, targetWith({ "txn.update": before }).target.rows, "last");
    return decideOutcome([target.target], evidenceOfTarget({ ...target, rows }, false)).exitCode;
  };
  const statuses = ["wrong", "unsupported", "not-tested"] as const;
  const codesAfter = (before: RowStatus) => statuses.map((now) => exitCodeOf(now, before));
  assert.deepEqual(codesAfter("supported"), [2, 1, 3]);
  assert.deepEqual(codesAfter("not-tested"), [2, 1, 0]);
  assert.deepEqual(codesAfter("unsupported"), [2, 0, 3]);
  assert.deepEqual(codesAfter("wrong"), [0, 0, 0]);
  const old: StoreFacts = { ...PLAIN, version: "3.4.23" };
  const { rows } = targetWith({ "range.stream": "unsupported" }, { facts: old }).target;
  const exemptionsIn = (some: typeof rows) => some.flatMap(({ exemption }) => exemption?.kind ?? []);
  assert.deepEqual(exemptionsIn(rows), ["newer-call"]);
  assert.deepEqual(exemptionsIn(exemptUnchanged(rows, targetWith({}).target.rows, "last")), []);
  assert.equal(exitCodeOf("wrong", "wrong", { crashed: ["n1"] }), 1);
  assert.equal(exitCodeOf("wrong", "wrong", { selected: selectRows({ only: ["txn.update"] }) }), 3);
});

test("a store's text stays text in the report", async () => {
  const { target, outcome } = targetWith({ "txn.update": "wrong" }, { text: '"><img src=x>' });
  const page = await resultPage(conformanceDocument({ outcome, targets: [target, target] }, target.target));
  assert.ok(page.includes("&lt;img src=x&gt;") && !page.includes("<img"));
});

test("a misspelt or empty selection is an error", () => {
  assert.throws(() => selectRows({ only: ["wach"] }), /no row or group "wach"; did you mean watch\?/);
  assert.throws(() => selectRows({ only: ["lock"], skip: ["lock"] }), /leave no row/);
  assert.throws(() => selectRows({ only: ["durability.power-loss"] }), /requires --power-loss/);
});

test("the results in the docs cover the catalogue's groups and name only its rows", () => {
  const page = readFileSync("docs/results/stores.md", "utf8");
  const ids = ROWS.map(({ id }) => id);
  const documented = [...page.matchAll(/^\| ([a-z]+) \| (\d+) \|/gm)].flatMap(([, group, count]) =>
    Array(Number(count)).fill(group),
  );
  assert.deepEqual(
    documented.sort(),
    ids.map((id) => id.split(".")[0]).sort(),
    "run npm run program -- docs/conformance-table",
  );
  for (const [, id = ""] of page.matchAll(/`([a-z]+\.[a-z-]+)`/g)) assert.ok(ids.includes(id), id);
});
