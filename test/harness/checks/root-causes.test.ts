/** One root cause is one finding, with its class, its counts and a counterexample. */

import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { runChecks } from "../../../src/harness/checks/run-checks.ts";
import type { Call, CallResult } from "../../../src/harness/model/calls.ts";
import { CLOCK_RATE_ENTRY } from "../../../src/harness/model/clock.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import type { CallRecord, CustomRecord, LeaseRecord } from "../../../src/harness/model/history.ts";
import { readTables } from "../../../src/harness/run/evaluate/read-tables.ts";
import { synthesize } from "../../bench/checks/synthetic.ts";
import { slowTest } from "../../support/effort.ts";
import { HistoryBuilder, kv } from "./builder.ts";
import { checkOne, checkSome, type PartialHistory } from "./check-one.ts";

const CHECKS = ["linearizable", "serializable", "watch", "lists"];
const MS = 1e6;

function findingsOf(history: PartialHistory) {
  return checkSome(CHECKS, history).checks.flatMap(({ findings }) => findings);
}

function call(atMs: number, request: Call, response: CallResult & { revision: number }): CallRecord {
  const times = { startNs: atMs * MS, endNs: (atMs + 1) * MS };
  return { type: "call", client: 0, member: "n1", request, ...times, outcome: { kind: "ok", response } };
}

/** Twenty puts on four keys, each read back twice. The store applies every fifth put twice. */
function doubledPuts(isWatched: boolean): HistoryBuilder {
  const history = isWatched ? new HistoryBuilder().opened(0, 2, 0) : new HistoryBuilder();
  const held = new Map<string, ReturnType<typeof kv>>();
  let revision = 1;
  for (let i = 0; i < 20; i++) {
    const [key, value, at] = [`k${i % 4}`, `v${i}`, 10 * i];
    for (let times = i % 5 === 4 ? 2 : 1; times > 0; times--) {
      const old = held.get(key);
      const now = kv(value, ++revision, (old?.version ?? 0) + 1, old?.createRevision ?? revision);
      held.set(key, now);
      if (isWatched)
        history.event(0, key, value, revision, now.version, at + 1, { createRevision: now.createRevision });
    }
    history.put(key, value, revision, { at: [at, at + 2] });
    history.get(key, held.get(key)!, revision, { at: [at + 3, at + 4] });
    history.get(key, held.get(key)!, revision, { at: [at + 5, at + 6], serializable: true });
  }
  return history;
}

for (const isWatched of [true, false])
  test(`four doubled puts are one finding, ${isWatched ? "with" : "without"} a watcher`, () => {
    const findings = findingsOf(doubledPuts(isWatched));
    deepEqual(
      findings.map((finding) => [finding.class, finding.count]),
      [["duplicate write", 4]],
    );
  });

test("a check that only sees the consequences fails, and names the cause", () => {
  const watch = checkSome(CHECKS, doubledPuts(true)).checks.find(({ check }) => check === "watch")!;
  deepEqual([watch.verdict, watch.findings], ["invalid", []]);
  match(watch.summary, /\(see the duplicate write under linearizable\)/);
  equal(checkOne("watch", doubledPuts(true)).findings[0]?.class, "duplicate write");
});

test("a finding counts its class by member and fault, and proves the earliest anomaly", () => {
  const history = new HistoryBuilder().put("a", "1", 2, { at: [0, 1] }).put("a", "2", 3, { at: [2, 3], member: "n3" });
  for (const [at, member] of [
    [10, "n1"],
    [20, "n1"],
    [30, "n2"],
  ] as const)
    history.get("a", kv("1", 2), 2, { at: [at, at + 1], member });
  const events: RunEvent[] = [
    { atNs: 5 * MS, kind: "fault-injected", fault: "split", members: [], description: "" },
    { atNs: 25 * MS, kind: "fault-healed", fault: "split" },
  ];
  const [finding, ...others] = findingsOf({ ...history, events });
  deepEqual(others, []);
  deepEqual(
    [finding!.class, finding!.count, finding!.byMember, finding!.byFault],
    ["stale read", 3, { n1: 2, n2: 1 }, { split: 2, none: 1 }],
  );
  const { steps, conflict } = finding!.counterexample!;
  deepEqual(
    steps.map(({ operation, member, startNs, revision, entries }) => [
      operation,
      member,
      startNs / MS,
      revision,
      entries,
    ]),
    [
      [1, "n3", 2, 3, [{ key: "a", value: "2" }]],
      [2, "n1", 10, 2, [{ key: "a", value: "1" }]],
    ],
  );
  deepEqual(conflict, { wrong: 1, against: 0, reason: "revision 3 was known 7.0 ms before the request" });
});

test("a check whose anomaly is listed under another check's finding still has its class", () => {
  const history = new HistoryBuilder()
    .put("a", "1", 2, { at: [0, 1] })
    .put("b", "2", 3, { at: [2, 3] })
    .get("a", kv("1", 2, 0), 3, { at: [4, 5] })
    .get("b", kv("2", 3, 0), 3, { at: [6, 7], serializable: true });
  const serializable = checkSome(CHECKS, history).checks.find(({ check }) => check === "serializable")!;
  deepEqual([serializable.findings, serializable.unlisted?.map((kind) => kind.class)], [[], ["wrong metadata"]]);
});

test("two causes are two findings", () => {
  const history = doubledPuts(true).get("k0", null, 1, { at: [900, 901] });
  deepEqual(
    findingsOf(history).map((finding) => finding.class),
    ["duplicate write", "stale read"],
  );
});

test("a log that was rolled back is one lost write, whatever follows from it", () => {
  const history = new HistoryBuilder()
    .put("a", "1", 2, { at: [0, 1] })
    .put("b", "2", 3, { at: [2, 3] })
    .get("a", null, 1, { at: [10, 11] })
    .put("c", "3", 2, { at: [12, 13] })
    .put("c", "4", 3, { at: [14, 15] })
    .get("c", kv("4", 3, 2, 2), 3, { at: [16, 17] })
    .get("b", null, 3, { at: [18, 19] });
  deepEqual(
    findingsOf(history).map((finding) => finding.class),
    ["lost write"],
  );
});

test("a transaction of which only one put is visible is not atomic", () => {
  const success = ["a", "b"].map((key) => ({ kind: "put", key, value: "x" }) as const);
  const responses = [{ kind: "put" }, { kind: "put" }] as const;
  const txn = call(
    0,
    { kind: "txn", compare: [], success, failure: [] },
    { kind: "txn", succeeded: true, responses, revision: 2 },
  );
  const history = new HistoryBuilder().get("a", kv("x", 2), 2, { at: [5, 6] }).get("b", null, 2, { at: [7, 8] });
  deepEqual(
    findingsOf({ ...history, calls: [txn] }).map((finding) => finding.class),
    ["non-atomic transaction"],
  );
});

test("a lease takes all its keys in one revision, and not before its TTL", () => {
  const outcome = { kind: "ok", ttlSeconds: 1 } as const;
  const leases: LeaseRecord[] = [
    { type: "lease", lease: "7", action: "grant", member: "n1", startNs: 0, endNs: MS, outcome },
  ];
  const calls = ["a", "b"].map((key, i) =>
    call(2 + 2 * i, { kind: "put", key, value: "x", lease: "7" }, { kind: "put", revision: 2 + i }),
  );
  const classes = (atMs: number, revisionOfB: number, custom: readonly CustomRecord[] = []) => {
    const history = new HistoryBuilder()
      .opened(0, 4, 0)
      .event(0, "a", null, 4, 0, atMs)
      .event(0, "b", null, revisionOfB, 0, atMs);
    return findingsOf({ ...history, calls, leases, custom }).map((finding) => finding.class);
  };
  const data = { member: "n1", rate: 4 };
  const fast = [{ type: "custom", name: CLOCK_RATE_ENTRY, startNs: 0, endNs: 0, data }] as const;
  deepEqual([classes(251, 4, fast), classes(249, 4, fast)], [[], ["premature expiry"]]);
  deepEqual(classes(1001, 4), []);
  deepEqual(classes(999, 4), ["premature expiry"]);
  equal(classes(1001, 5).length > 0, true);
});

test("another client's key is not checked, and its write of one of the run's keys makes the check inconclusive", () => {
  const header = { exclusive: false };
  const written = () => new HistoryBuilder().put("a", "1", 2, { at: [0, 1] });
  const foreign = checkOne("linearizable", { ...written().get("z", kv("theirs", 3), 3, { at: [5, 6] }), header });
  equal(foreign.verdict, "valid");
  match(foreign.unchecked!.join("\n"), /^1 response not checked in full/);
  const overwritten = checkOne("linearizable", {
    ...written().get("a", kv("theirs", 3, 2, 2), 3, { at: [5, 6] }),
    header,
  });
  deepEqual([overwritten.verdict, /another client wrote a/.test(overwritten.summary)], ["unknown", true]);
});

test("a key that existed before the history is followed from its first version on", () => {
  const verdict = (version: number) => {
    const history = new HistoryBuilder()
      .put("a", "1", 8, { at: [0, 1] })
      .get("a", kv("1", 8, 4, 3), 8, { at: [2, 3] })
      .put("a", "2", 9, { at: [4, 5] })
      .get("a", kv("2", 9, version, 3), 9, { at: [6, 7] });
    return checkOne("linearizable", { ...history, header: { initialRevision: 7 } }).verdict;
  };
  deepEqual([verdict(5), verdict(6)], ["valid", "invalid"]);
});

test("a revision far beyond the history's writes is reported without visiting every gap", () => {
  const history = new HistoryBuilder().put("a", "1", 2, { at: [0, 1] }).put("a", "2", "unknown", { at: [2, 3] });
  history.get("b", null, 2 ** 50, { at: [4, 5] });
  equal(checkOne("linearizable", history).findings[0]?.class, "unexplained revision");
  equal(checkOne("linearizable", { ...history, header: { exclusive: false } }).verdict, "valid");
});

slowTest("hundreds of unobserved timeouts are decided, with and without a violation", () => {
  for (const keys of [1, 16])
    for (const outage of [false, true])
      for (const violation of [null, "lost write"] as const) {
        const shape = { operations: 1200, keys, clients: 10, unknown: 300, outage, violation };
        const history = synthesize(new Prng(1), { ...shape, writes: ["put", "put", "delete", "swap"] });
        equal(
          checkOne("linearizable", history).verdict,
          violation === null ? "valid" : "invalid",
          JSON.stringify(shape),
        );
      }
});

test("a revision needs a write that fits the responses, however many other gaps the history has", () => {
  const history = new HistoryBuilder();
  for (let i = 0; i < 40; i++)
    history
      .put(`k${i}`, "1", "unknown", { at: [10 * i, 10 * i + 1] })
      .get("z", null, 2 + i, { at: [10 * i + 2, 10 * i + 3] });
  equal(checkOne("linearizable", history).verdict, "valid");
  equal(checkOne("linearizable", history.get("k39", null, 41, { at: [900, 901] })).verdict, "invalid");
});

test('after "lease not found", the lease takes no key and keeps none', () => {
  const outcome = { kind: "ok", ttlSeconds: 1 } as const;
  const leases: LeaseRecord[] = [
    { type: "lease", lease: "7", action: "grant", member: "n1", startNs: 0, endNs: MS, outcome },
  ];
  const put = (atMs: number) =>
    call(atMs, { kind: "put", key: "a", value: "x", lease: "7" }, { kind: "put", revision: 2 });
  const notFound = {
    ...put(2000),
    outcome: { kind: "failed", reason: "not found: etcdserver: requested lease not found" },
  } as const;
  deepEqual(
    findingsOf({ leases, calls: [notFound, put(3000)] }).map((finding) => finding.class),
    ["put on a dead lease"],
  );
  const read = new HistoryBuilder().get("a", { ...kv("x", 2), lease: "7" }, 2, { at: [3000, 3001] });
  deepEqual(
    findingsOf({ ...read, leases, calls: [put(5), notFound] }).map((finding) => finding.class),
    ["lost revocation"],
  );
});

test("keys are ordered by their bytes, not by UTF-16 code units", () => {
  const keys = ["b\uffee", "b\u{1f600}"];
  const history = new HistoryBuilder().put(keys[0]!, "1", 2, { at: [0, 1] }).put(keys[1]!, "1", 3, { at: [2, 3] });
  const kvs = keys.map((key, i) => ({ key, ...kv("1", 2 + i) }));
  const list = (shown: typeof kvs) => [
    call(
      5,
      { kind: "range", key: "b", rangeEnd: "c" },
      { kind: "range", revision: 3, kvs: shown, count: 2, more: false },
    ),
  ];
  deepEqual(
    [kvs, kvs.toReversed()].map((shown) => checkOne("lists", { ...history, calls: list(shown) }).verdict),
    ["valid", "invalid"],
  );
});

test("a counterexample lists the events of one response in their order of delivery", () => {
  const history = new HistoryBuilder()
    .put("a", "1", 2, { at: [0, 1] })
    .put("b", "\0", 3, { at: [2, 3] })
    .opened(0, 2, 0);
  const [finding] = findingsOf(history.event(0, "b", "\0", 3, 1, 5).event(0, "a", "1", 2, 1, 5));
  deepEqual(
    finding!.counterexample!.steps.map(({ revision }) => revision),
    [3, 2],
  );
  match(finding!.text, /b = \\x00 /);
});

test("a history of mostly timeouts passes, and without a search budget its guesses are no violation", async () => {
  // Recorded from a correct etcd-ts on an overloaded host: most writes timed out, and a watch covers only some keys.
  const history = await readTables("test/harness/checks/overloaded.jsonl.gz", []);
  const verdicts = (steps: number) =>
    runChecks(history, { checks: CHECKS, windows: [], interruptedBy: null, nowMs: () => 0, steps }).checks.map(
      ({ verdict }) => verdict,
    );
  deepEqual(verdicts(1e6), ["valid", "valid", "valid", "valid"]);
  equal(verdicts(0).includes("invalid"), false);
});

test("of several stale reads, the finding shows one whose value is wrong, and keeps the time of the first", () => {
  const headerOnly = (): HistoryBuilder =>
    new HistoryBuilder()
      .put("k05", "a", 2, { at: [0, 1] })
      .put("k10", "b", 3, { at: [2, 3] })
      .get("k05", kv("a", 2, 1, 2), 2, { at: [4, 5] });
  const shown = (history: HistoryBuilder): unknown[] =>
    findingsOf(history).map(({ count, atNs, shownNs, counterexample }) => {
      return [count, atNs, shownNs, counterexample?.steps.map(({ request }) => request)];
    });
  deepEqual(shown(headerOnly()), [[1, 4 * MS, undefined, ["put k10 = b", "get k05"]]]);
  const overwritten = (endMs: number): HistoryBuilder =>
    headerOnly()
      .put("k05", "c", 4, { at: [6, endMs] })
      .put("k10", "d", 5, { at: [8, 9] })
      .get("k05", kv("a", 2, 1, 2), 3, { at: [10, 11] });
  deepEqual(shown(overwritten(7)), [[2, 4 * MS, 10 * MS, ["put k05 = c", "get k05"]]]);
  // A put that is still in flight does not contradict the read on its own.
  deepEqual(shown(overwritten(20)), [[2, 4 * MS, undefined, ["put k10 = b", "get k05"]]]);
});

for (const fate of ["failed", "unknown"] as const)
  test(`if members disagree on a revision, a finding cites the ${fate} write only for its own key`, () => {
    for (const keys of ["ab", "ba"]) {
      const history = new HistoryBuilder();
      history.put("a", "1", fate, { at: [0, 1] });
      for (const [i, key] of [...keys].entries())
        history.get(key, kv("1", 2, 1, 2), 2, { at: [10 + i, 20 + i], member: `n${i + 1}` });
      const conflicts = findingsOf(history).map(({ counterexample }) => {
        const { steps, conflict } = counterexample!;
        return `${steps[conflict!.wrong]!.request} against ${steps[conflict!.against ?? -1]?.request ?? "nothing"}`;
      });
      deepEqual(conflicts.sort(), ["get a against put a = 1", "get b against nothing"]);
    }
  });
