/** The watch check as a whole: missing events, unknown outcomes, the final wait, and mutated histories. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import type { WatchEventRecord, WatcherRecord } from "../../../src/harness/model/history.ts";
import type { CheckResult } from "../../../src/harness/model/verdict.ts";
import fc from "../../support/fast-check.ts";
import { HistoryBuilder, kv } from "./builder.ts";
import { checkOne, type RuleAnomaly, ruleAnomalyOf, toleranceOf } from "./check-one.ts";
import { type Simulated, simulate } from "./simulated.ts";

/**
 * The run did not wait for watchers, so changes after their last event are not checked.
 * The simulated store omits some prev_kv, as after a compaction.
 */
function check(
  { operations, watchEvents, watchers }: Pick<HistoryBuilder, "operations" | "watchEvents" | "watchers">,
  header = {},
): CheckResult {
  return checkOne("watch", { operations, watchEvents, watchers, header }, { hasUnrecordedCompactions: true });
}

function expect(history: HistoryBuilder, verdict: string, finding?: RuleAnomaly): void {
  const result = check(history);
  equal(result.verdict, verdict, JSON.stringify(result, null, 1));
  if (finding !== undefined) deepEqual(ruleAnomalyOf(result.findings[0]), finding);
}

/** Three acknowledged writes: revisions 2 and 3 put a, 4 deletes it. */
const written = (): HistoryBuilder =>
  new HistoryBuilder()
    .put("a", "1", 2, { at: [0, 10] })
    .put("a", "2", 3, { at: [20, 30] })
    .delete("a", 1, 4, { at: [40, 50] });

test("a complete, ordered event stream is valid, and a late watcher need not see earlier events", () => {
  const all = written()
    .opened(1, 2, 0)
    .event(1, "a", "1", 2, 1, 11)
    .event(1, "a", "2", 3, 2, 31)
    .event(1, "a", null, 4, 0, 51);
  expect(all, "valid");
  expect(written().opened(1, 4, 35).event(1, "a", null, 4, 0, 51), "valid");
  expect(written().opened(1, 2, 0).event(1, "a", "1", 2, 1, 11), "valid");
});

test("an acknowledged write missing between two events, or before a progress notification, is reported", () => {
  const gap = written().opened(1, 2, 0).event(1, "a", "1", 2, 1, 11).event(1, "a", null, 4, 0, 51);
  expect(gap, "invalid", [
    "Reliable",
    "missed event",
    "it jumped from revision 2 to 4, and never received a = 2 (mod revision 3, version 2)",
  ]);
  const first = written().opened(1, 2, 0).event(1, "a", "2", 3, 2, 31);
  expect(first, "invalid", [
    "Resumable",
    "missed event",
    "it jumped from its start at revision 2 to 3, and never received a = 1 (mod revision 2, version 1)",
  ]);
  const progress = written().opened(1, 2, 0).event(1, "a", "1", 2, 1, 11).progress(1, 3, 60);
  expect(progress, "invalid", ["Reliable", "missed event", "it never received a = 2 (mod revision 3, version 2)"]);
  deepEqual(
    [gap, progress].map((one) => check(one).findings[0]?.shape),
    [undefined, "progress notification"],
  );
});

test("a missing write of unknown outcome is reported if another watcher received it", () => {
  const history = new HistoryBuilder()
    .put("a", "1", "unknown", { at: [0, 10] })
    .put("b", "2", 3, { at: [20, 30] })
    .opened(1, 2, 0)
    .opened(2, 2, 0)
    .event(1, "a", "1", 2, 1, 11)
    .event(1, "b", "2", 3, 1, 31);
  expect(history, "valid");
  expect(history.event(2, "b", "2", 3, 1, 32), "invalid", [
    "Resumable",
    "missed event",
    "it jumped from its start at revision 2 to 3, and never received a = 1 (mod revision 2, version 1)",
  ]);
});

/** Revision 3 is a put of b with an unknown outcome, which `sentTheRest` does not deliver. */
const unacknowledged = (): HistoryBuilder =>
  new HistoryBuilder()
    .put("a", "1", 2, { at: [0, 10] })
    .put("b", "2", "unknown", { at: [20, 30] })
    .put("a", "3", 4, { at: [40, 50] });
const sentTheRest = (history: HistoryBuilder): HistoryBuilder =>
  history.event(1, "a", "1", 2, 1, 11).event(1, "a", "3", 4, 2, 51);

test("a missing write of unknown outcome is reported if a read or a prev_kv observed it", () => {
  const read = unacknowledged()
    .get("b", kv("2", 3), 4, { at: [60, 70], client: 7 })
    .opened(1, 2, 0);
  const shown: RuleAnomaly = [
    "Reliable",
    "missed event",
    "it jumped from revision 2 to 4, and never received b = 2 (mod revision 3, version 1)",
  ];
  expect(sentTheRest(read), "invalid", shown);
  const withPrevKv = unacknowledged()
    .delete("b", 1, 5, { at: [60, 70] })
    .opened(1, 2, 0)
    .opened(2, 5, 0)
    .event(2, "b", null, 5, 0, 71, { previous: kv("2", 3) });
  const before: RuleAnomaly = [
    "Reliable",
    "missed event",
    "it jumped from revision 2 to 4, and never received b = 2 (mod revision 3, version 1)",
  ];
  expect(sentTheRest(withPrevKv), "invalid", before);
  // An impossible value is the read's anomaly, not the watcher's.
  const phantom = unacknowledged()
    .get("b", kv("never put", 3), 4, { at: [60, 70] })
    .opened(1, 2, 0, { from: "a", to: "b", kinds: "all" });
  expect(sentTheRest(phantom), "valid");
});

test("a gap in the revisions is reported if the store is exclusive and the watch covers every key", () => {
  const gap: RuleAnomaly = [
    "Reliable",
    "missed event",
    "it jumped from revision 2 to 4, and never received b = 2 (mod revision 3, version 1)",
  ];
  expect(sentTheRest(unacknowledged().opened(1, 2, 0)), "invalid", gap);
  expect(sentTheRest(unacknowledged().opened(1, 2, 0, { from: "", to: null, kinds: "all" })), "invalid", gap);
  // The only write that can have made revision 3 is a put of b.
  expect(sentTheRest(unacknowledged().opened(1, 2, 0, { from: "", to: null, kinds: "puts" })), "invalid", [
    "Reliable",
    "missed event",
    `no order of the writes of unknown outcome explains it; in the closest, ${gap[2]}`,
  ]);
  expect(sentTheRest(unacknowledged().opened(1, 2, 0, { from: "", to: "b", kinds: "all" })), "valid");
  const upper = unacknowledged()
    .put("c", "4", 5, { at: [60, 70] })
    .opened(1, 2, 0, { from: "c", to: null, kinds: "all" });
  expect(upper.event(1, "c", "4", 5, 1, 71), "valid");
  const { operations, watchEvents, watchers } = sentTheRest(unacknowledged().opened(1, 2, 0));
  equal(check({ operations, watchEvents, watchers }, { exclusive: false }).verdict, "valid");
  const late = unacknowledged().opened(1, 2, 0).event(1, "a", "3", 4, 2, 51);
  expect(late, "invalid", [
    "Resumable",
    "missed event",
    "it jumped from its start at revision 2 to 4, and missed 2 events, such as a = 1 (mod revision 2, version 1)",
  ]);
  const progress = unacknowledged().opened(1, 5, 0).progress(1, 7, 60).opened(2, 4, 0).event(2, "a", "3", 4, 2, 51);
  expect(progress, "invalid", [
    "Reliable",
    "unexplained revision",
    "no write that had started by then can have created revisions 5 to 6",
  ]);
});

test("an event out of order, twice, below the start or after a progress notification", () => {
  const base = (): HistoryBuilder =>
    written().opened(1, 2, 0).event(1, "a", "1", 2, 1, 11).event(1, "a", "2", 3, 2, 31);
  expect(base().event(1, "a", "2", 3, 2, 32), "invalid", [
    "Unique",
    "duplicate event",
    "it had been delivered already",
  ]);
  expect(base().event(1, "a", "1", 2, 1, 32), "invalid", [
    "Unique",
    "duplicate event",
    "it had been delivered already",
  ]);
  const below = written().opened(1, 3, 0).event(1, "a", "1", 2, 1, 11);
  expect(below, "invalid", ["Resumable", "early event", "the watch starts at revision 3"]);
  const behind = base().progress(1, 4, 52).event(1, "a", null, 4, 0, 53);
  expect(behind, "invalid", [
    "Bookmarkable",
    "premature progress notification",
    "a progress notification had covered revision 4",
  ]);
  expect(base().progress(1, 2, 52), "invalid", [
    "Bookmarkable",
    "stale progress notification",
    "revision 3 had been delivered",
  ]);
});

test("an event that was never written, differs from its write, or precedes it", () => {
  const one = (): HistoryBuilder => new HistoryBuilder().put("a", "1", 2, { at: [100, 110] }).opened(1, 2, 0);
  expect(one().event(1, "a", "1", 2, 1, 105), "valid");
  expect(one().event(1, "a", "x", 2, 1, 105), "invalid", ["Reliable", "wrong event", "its value should be 1, not x"]);
  expect(one().event(1, "b", "1", 2, 1, 105), "invalid", ["Reliable", "wrong event", "revision 2 made no such change"]);
  expect(one().event(1, "a", null, 2, 0, 105), "invalid", [
    "Reliable",
    "wrong event",
    "revision 2 made no such change",
  ]);
  expect(one().event(1, "a", "1", 2, 1, 99), "invalid", [
    "Reliable",
    "future revision",
    "revision 2 was written by a request that had not started yet",
  ]);
  expect(one().event(1, "a", "1", 2, 1, 105).event(1, "c", "z", 3, 1, 106), "invalid", [
    "Reliable",
    "phantom write",
    "no request wrote that",
  ]);
  expect(one().event(1, "a", "1", 2, 1, 105).event(1, "a", null, 3, 0, 106), "invalid", [
    "Reliable",
    "phantom write",
    "no request can have deleted a at revision 3",
  ]);
});

test("watchers and reads agree on each revision", () => {
  const history = new HistoryBuilder()
    .put("a", "1", "unknown", { at: [0, 10] })
    .put("a", "2", "unknown", { at: [0, 10] })
    .opened(1, 2, 0)
    .opened(2, 2, 0)
    .event(1, "a", "1", 2, 1, 11);
  expect(history, "valid");
  expect(history.event(2, "a", "2", 2, 1, 12), "invalid", ["Reliable", "wrong event", "its value should be 1, not 2"]);
  const read = written()
    .opened(1, 2, 0)
    .event(1, "a", "1", 2, 5, 11)
    .get("a", kv("1", 2), 2, { at: [12, 13] });
  expect(read, "invalid", ["IsCreate", "wrong event", "its version should be 1, not 5"]);
});

test("a key's versions must be consecutive in a watcher's events", () => {
  const jump = written().opened(1, 2, 0).event(1, "a", "1", 2, 1, 11).event(1, "a", "2", 3, 3, 31);
  expect(jump, "invalid", ["Reliable", "wrong event", "its version should be 2, not 3"]);
});

test("a reopened watcher is checked from its new start revision", () => {
  const again = written().opened(1, 2, 0).event(1, "a", "1", 2, 1, 11).opened(1, 4, 45).event(1, "a", null, 4, 0, 51);
  expect(again, "valid");
});

test("unrecorded events make the check inconclusive", () => {
  const { operations, watchEvents, watchers } = written().opened(1, 2, 0).event(1, "a", "1", 2, 1, 11);
  equal(check({ operations, watchEvents, watchers }).verdict, "valid");
  equal(check({ operations, watchEvents, watchers }, { watchEventsLost: 1 }).verdict, "unknown");
});

test("after the final wait every watcher must have every acknowledged write, unless its member was unresponsive", () => {
  const early = (): HistoryBuilder =>
    written().opened(0, 2, 0).event(0, "a", "1", 2, 1, 11).event(0, "a", "2", 3, 2, 31);
  const tail = early();
  const whole = early().event(0, "a", null, 4, 0, 51);
  const resultOf = (history: HistoryBuilder, { revision = 4, waited = true, watchers = 1 }): CheckResult => {
    const events = [
      { atNs: 1e9, kind: "converged", converged: true, revisions: { n0: revision } },
      { atNs: 1e9, kind: "watchers-waited", caughtUp: false },
    ] as const;
    return checkOne("watch", { ...history, events: waited ? events : [], header: { watchers, members: ["n0"] } });
  };
  equal(resultOf(whole, {}).verdict, "valid");
  const short = resultOf(tail, {});
  equal(short.verdict, "invalid");
  deepEqual(ruleAnomalyOf(short.findings[0]), [
    "Reliable",
    "stalled watch",
    "it never received the delete of a (revision 4)",
  ]);
  equal(resultOf(tail, { revision: -1 }).verdict, "unknown");
  equal(resultOf(tail, { waited: false }).verdict, "valid");
  match(resultOf(tail, { waited: false }).summary, /none missing up to each watcher's last/);
  const missing = resultOf(whole, { watchers: 2 });
  equal(missing.verdict, "unknown");
  match(missing.summary, /the history has no record of watcher 1/);
});

test("a watch that starts after the final wait need not catch up, unless the watcher was behind", () => {
  const verdictOf = (history: HistoryBuilder, waitedMs: number): string => {
    const events = [
      { atNs: 60e6, kind: "converged", converged: true, revisions: { n0: 4 } },
      { atNs: waitedMs * 1e6, kind: "watchers-waited", caughtUp: true },
    ] as const;
    return checkOne("watch", { ...history, events, header: { watchers: 1, members: ["n0"] } }).verdict;
  };
  const behind = (): HistoryBuilder => written().opened(0, 3, 0).event(0, "a", "2", 3, 2, 31);
  const replaying = behind().event(0, "a", null, 4, 0, 51).opened(0, 2, 80).event(0, "a", "1", 2, 1, 81);
  equal(verdictOf(replaying, 70), "valid");
  equal(verdictOf(replaying, 90), "invalid");
  equal(verdictOf(behind().opened(0, 4, 80), 70), "invalid");
});

test("the check is inconclusive without any event", () => {
  expect(written().opened(1, 2, 0), "unknown");
});

const SHAPE = {
  operations: 200,
  keys: 5,
  clients: 6,
  members: 3,
  watchers: 3,
  unknown: 10,
  serializable: 30,
  writes: 60,
};

const MUTATIONS: Readonly<Record<string, (events: WatchEventRecord[], at: number) => void>> = {
  drop: (events, at) => events.splice(at, 1),
  duplicate: (events, at) => events.splice(at, 0, events[at] as WatchEventRecord),
  "wrong value": (events, at) =>
    events.splice(at, 1, { ...(events[at] as WatchEventRecord), kind: "put", value: "phantom" }),
  "wrong key": (events, at) => events.splice(at, 1, { ...(events[at] as WatchEventRecord), key: "elsewhere" }),
  "wrong create revision": (events, at) => {
    const event = events[at] as WatchEventRecord;
    const createRevision = event.kind === "delete" ? event.revision : (event.createRevision as number) + 1;
    events.splice(at, 1, { ...event, kind: "put", createRevision });
  },
  "wrong prev_kv": (events, at) => {
    const event = events[at] as WatchEventRecord;
    const { createRevision = 0, revision: modRevision } = event;
    events.splice(at, 1, { ...event, previous: { value: "phantom", createRevision, modRevision, version: 1 } });
  },
  reorder: (events, at) => {
    const [one, two] = [events[at], events[at + 1]] as [WatchEventRecord, WatchEventRecord];
    const [first, second] = [responseOf(one), responseOf(two)];
    events.splice(at, 2, { ...two, atNs: one.atNs, ...first }, { ...one, atNs: two.atNs, ...second });
  },
};

function responseOf({ response }: WatchEventRecord): Pick<WatchEventRecord, "response"> {
  return response === undefined ? {} : { response };
}

function simulated(seed: number): Simulated {
  return simulate(new Prng(seed), SHAPE);
}

test("watchers of a correct store are valid", async () => {
  await fc.assert(
    fc.property(fc.nat(), (seed) => {
      const result = check(simulated(seed));
      deepEqual(result.findings, []);
      equal(result.verdict, "valid");
    }),
    { numRuns: 60 },
  );
});

for (const [name, mutate] of Object.entries(MUTATIONS)) {
  test(`seeded mutation is caught: ${name}`, async () => {
    await fc.assert(
      fc.property(fc.nat(), (seed) => {
        const history = simulated(seed);
        // Mutate the first watcher, which sees everything, but not its last event: dropping that one is undetectable.
        const first = history.watchEvents.filter((event) => event.watcher === 0);
        const others = history.watchEvents.filter((event) => event.watcher !== 0);
        mutate(first, new Prng(seed).below(first.length - 1));
        equal(check({ ...history, watchEvents: [...first, ...others] }).verdict, "invalid");
      }),
      { numRuns: 30 },
    );
  });
}

test("a watch from a future revision must receive nothing below it", () => {
  expect(written().opened(1, 1000, 0), "valid");
  expect(written().opened(1, 1000, 0).event(1, "a", "2", 3, 2, 31), "invalid", [
    "Resumable",
    "early event",
    "the watch starts at revision 1000",
  ]);
  expect(written().opened(1, 5, 60), "unknown");
});

function notice(what: WatcherRecord["what"], atMs: number, reason = ""): WatcherRecord {
  return { type: "watcher", watcher: 0, member: "n0", atNs: atMs * 1e6, what, revision: 3, reason };
}

/** Checks a history of one watcher, for which the run waited until 1,000 ms. */
function afterWait(history: HistoryBuilder, ...notices: readonly WatcherRecord[]): CheckResult {
  const events = [
    { atNs: 1e9, kind: "converged", converged: true, revisions: { n0: 4 } },
    { atNs: 1e9, kind: "watchers-waited", caughtUp: false },
  ] as const;
  const watchers = [...history.watchers, ...notices];
  return checkOne("watch", { ...history, watchers, events, header: { watchers: 1, members: ["n0"] } });
}

const DENIED = "canceled: permission denied";
const afterFirstEvent = (): HistoryBuilder => written().opened(0, 2, 0).event(0, "a", "1", 2, 1, 11);

test("a watch that stays refused is inconclusive with the member's reason, and not a loss of events", () => {
  for (const { verdict, cause, summary } of [
    afterWait(afterFirstEvent(), notice("closed", 12), notice("refused", 13, DENIED)),
    afterWait(afterFirstEvent(), notice("closed", 12, DENIED)),
    afterWait(written(), notice("refused", 13, DENIED)),
  ]) {
    deepEqual([verdict, cause], ["unknown", "watch-refused"]);
    match(summary, /n0 refused watcher 0 \(canceled: permission denied\)/);
  }
});

test("a refusal excuses neither a watch that was open and silent, nor a false claim of compaction", () => {
  const stalled = ["invalid", "stalled watch"];
  deepEqual(toleranceOf(afterWait(afterFirstEvent(), notice("closed", 1001, DENIED))), stalled);
  deepEqual(toleranceOf(afterWait(afterFirstEvent().opened(0, 3, 14), notice("closed", 12, DENIED))), stalled);
  const skipping = afterFirstEvent().opened(0, 4, 60).event(0, "a", null, 4, 0, 61);
  const compacted = { ...notice("refused", 55, "canceled: "), compactRevision: 4 };
  deepEqual(toleranceOf(afterWait(skipping, notice("closed", 12), compacted)), ["invalid", "wrong cancellation"]);
});

test("a watcher that catches up after a refusal passes with a warning", () => {
  const history = afterFirstEvent().opened(0, 3, 14).event(0, "a", "2", 3, 2, 31).event(0, "a", null, 4, 0, 51);
  const { verdict, warnings } = afterWait(history, notice("closed", 12, DENIED));
  deepEqual(
    [verdict, warnings],
    ["valid", [`Watches were refused at least 1 time: n0 refused watcher 0 (${DENIED}).`]],
  );
});

test("only Go etcd may omit a prev_kv, and only once the cancellation is sent", () => {
  const history = afterFirstEvent().event(0, "a", "2", 3, 2, 31, { previous: null });
  const checked = (cancelMs: number, implementation: "go-etcd" | "other") => {
    const watchers = [...history.watchers, notice("cancel-requested", cancelMs)];
    return toleranceOf(checkOne("watch", { ...history, watchers, header: { implementation } }));
  };
  deepEqual(checked(30, "go-etcd"), ["valid", "prev-kv-after-cancel 1"]);
  deepEqual(checked(32, "go-etcd"), ["invalid", "wrong prev_kv"]);
  deepEqual(checked(30, "other"), ["invalid", "wrong prev_kv"]);
});
