/** Each of the nine watch guarantees, upheld and violated in isolation: the result names exactly the violated rule. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { WATCH } from "../../../src/harness/checks/watch.ts";
import { packDeliveries } from "../../../src/harness/history/deliveries.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import type { ObservedKeyValue, WatchSelection } from "../../../src/harness/model/history.ts";
import type { CheckResult } from "../../../src/harness/model/verdict.ts";
import { HistoryBuilder, kv } from "./builder.ts";
import { checkOne, type RuleAnomaly, ruleAnomalyOf } from "./check-one.ts";

type Make = (history: HistoryBuilder) => HistoryBuilder;

/** Revisions 2 and 3 put a, 4 puts b, 5 deletes a, and 6 recreates a. */
const written = (): HistoryBuilder =>
  new HistoryBuilder()
    .put("a", "1", 2, { at: [0, 10] })
    .put("a", "2", 3, { at: [20, 30] })
    .put("b", "3", 4, { at: [40, 50] })
    .delete("a", 1, 5, { at: [60, 70] })
    .put("a", "4", 6, { at: [80, 90] });

const EVENTS: readonly Make[] = [
  (to) => to.event(0, "a", "1", 2, 1, 11, { response: 1, createRevision: 2, previous: null }),
  (to) => to.event(0, "a", "2", 3, 2, 31, { response: 2, createRevision: 2, previous: kv("1", 2) }),
  (to) => to.event(0, "b", "3", 4, 1, 51, { response: 3, createRevision: 4, previous: null }),
  (to) => to.event(0, "a", null, 5, 0, 71, { response: 4, createRevision: 0, previous: kv("2", 3, 2, 2) }),
  (to) => to.event(0, "a", "4", 6, 1, 91, { response: 5, createRevision: 6, previous: null }),
];

/**
 * A watch from revision 2 that receives every event. `changes` replaces the event of a revision, or omits it (null).
 */
function sent(
  changes: Readonly<Record<number, Make | null>> = {},
  history = written().opened(0, 2, 0),
): HistoryBuilder {
  for (const [index, make] of EVENTS.entries())
    (changes[index + 2] === undefined ? make : changes[index + 2])?.(history);
  return history;
}

/** A compaction lets etcd omit a prev_kv or the delete of a rewrite. */
function check(history: HistoryBuilder, hasUnrecordedCompactions = false): CheckResult {
  return checkOne("watch", { ...history, header: { watchers: 1 } }, { hasUnrecordedCompactions });
}

const event = (position: number): Make => EVENTS[position - 2] as Make;
const only = (from: string, to: string | null, kinds: WatchSelection["kinds"]): HistoryBuilder =>
  written().opened(0, 2, 0, { from, to, kinds });

/** The delete at revision 5, without a prev_kv. */
const bareDelete: Make = (to) => to.event(0, "a", null, 5, 0, 71);

interface Cases {
  readonly upheld: readonly HistoryBuilder[];
  /** Each history with its first finding. */
  readonly violated: readonly (readonly [HistoryBuilder, RuleAnomaly])[];
}

const CASES: Readonly<Record<string, Cases>> = {
  Filter: {
    upheld: [
      sent({ 4: null }, only("a", "b", "all")),
      sent({ 2: null, 3: null, 5: null, 6: null }, only("b", null, "all")),
      sent({ 5: null }, only("a", null, "puts")),
      sent({ 2: null, 3: null, 4: null, 6: null }, only("", null, "deletes")),
    ],
    violated: [
      [sent({}, only("a", "b", "all")), ["Filter", "unrequested event", "the watch does not select that"]],
      [sent({ 2: null }, only("b", null, "all")), ["Filter", "unrequested event", "the watch does not select that"]],
      [sent({}, only("a", null, "puts")), ["Filter", "unrequested event", "the watch does not select that"]],
      [
        sent({ 2: null, 3: null, 4: null }, only("", null, "deletes")),
        ["Filter", "unrequested event", "the watch does not select that"],
      ],
    ],
  },
  Ordered: {
    upheld: [sent()],
    violated: [
      [
        sent({ 3: null }).event(0, "a", "2", 3, 2, 92),
        ["Ordered", "reordered event", "a later change had been delivered"],
      ],
      [
        sent({ 4: null, 6: (to) => to.event(0, "b", "3", 4, 1, 91) }),
        ["Ordered", "reordered event", "a later change had been delivered"],
      ],
    ],
  },
  Unique: {
    upheld: [sent(), sent().opened(0, 6, 95).event(0, "a", "4", 6, 1, 96)],
    violated: [
      [sent().event(0, "a", "4", 6, 1, 92), ["Unique", "duplicate event", "it had been delivered already"]],
      [sent({ 4: (to) => event(4)(event(4)(to)) }), ["Unique", "duplicate event", "it had been delivered already"]],
    ],
  },
  Atomic: {
    upheld: [transaction({ 7: 6, 8: 6 }), transaction({ 7: 6, 8: 6 }).progress(0, 7, 99, 8)],
    violated: [
      [transaction({ 7: 6, 8: 7 }), ["Atomic", "split revision", "the rest of revision 7 came in another response"]],
      [transaction({ 7: 6, 8: 9 }), ["Atomic", "split revision", "the rest of revision 7 came in another response"]],
    ],
  },
  Bookmarkable: {
    upheld: [
      sent().progress(0, 6, 92).progress(0, 6, 99),
      // On equal timestamps, the response numbers give the order.
      sent({ 6: (to) => event(6)(to.progress(0, 5, 91, 4)) }),
      sent().progress(0, 6, 92).opened(0, 4, 95).progress(0, 3, 96),
    ],
    violated: [
      [
        sent({ 6: (to) => event(6)(to.progress(0, 6, 85)) }),
        ["Bookmarkable", "premature progress notification", "a progress notification had covered revision 6"],
      ],
      [sent().progress(0, 5, 92), ["Bookmarkable", "stale progress notification", "revision 6 had been delivered"]],
      [
        sent({ 4: null }, only("a", "b", "all"))
          .put("b", "8", 7, { at: [91, 92] })
          .progress(0, 7, 92)
          .progress(0, 6, 93),
        ["Bookmarkable", "stale progress notification", "revision 7 had been delivered"],
      ],
      [sent().progress(0, 5, 91, 6), ["Bookmarkable", "stale progress notification", "revision 6 had been delivered"]],
    ],
  },
  Resumable: {
    upheld: [
      sent(),
      sent({ 2: null, 3: null }, written().opened(0, 4, 0)),
      sent({ 2: null, 3: null, 4: null, 6: null }, only("a", "b", "deletes")),
      written().opened(0, 2, 0).opened(1, 2, 0).event(1, "a", "1", 2, 1, 11),
    ],
    violated: [
      [
        sent({ 2: null }),
        [
          "Resumable",
          "missed event",
          "it jumped from its start at revision 2 to 3, and never received a = 1 (mod revision 2, version 1)",
        ],
      ],
      [sent({}, written().opened(0, 4, 0)), ["Resumable", "early event", "the watch starts at revision 4"]],
      // A dropped delete at the start revision, as in etcd issue 18089.
      [
        sent({ 2: null, 3: null, 4: null, 5: null }, written().opened(0, 5, 75)),
        [
          "Resumable",
          "missed event",
          "it jumped from its start at revision 5 to 6, and never received the delete of a (revision 5)",
        ],
      ],
      [
        written()
          .put("b", "9", "unknown", { at: [81, 99] })
          .opened(0, 7, 0)
          .opened(1, 7, 0)
          .put("b", "10", 8, { at: [100, 110] })
          .event(0, "b", "9", 7, 2, 99)
          .event(1, "b", "10", 8, 3, 111),
        [
          "Resumable",
          "missed event",
          "it jumped from its start at revision 7 to 8, and never received b = 9 (mod revision 7, version 2)",
        ],
      ],
    ],
  },
  Reliable: {
    upheld: [sent(), sent({ 5: null, 6: null }), sent({ 4: null }, only("a", "b", "all")).progress(0, 6, 99)],
    violated: [
      [
        sent({ 4: null }),
        [
          "Reliable",
          "missed event",
          "it jumped from revision 3 to 5, and never received b = 3 (mod revision 4, version 1)",
        ],
      ],
      [
        sent({ 6: null }).progress(0, 6, 99),
        ["Reliable", "missed event", "it never received a = 4 (mod revision 6, version 1)"],
      ],
      [
        written().opened(0, 4, 0).progress(0, 4, 99).event(1, "b", "3", 4, 1, 51),
        ["Reliable", "missed event", "it never received b = 3 (mod revision 4, version 1)"],
      ],
      [
        sent({ 4: (to) => to.event(0, "b", "x", 4, 1, 51) }),
        ["Reliable", "wrong event", "its value should be 3, not x"],
      ],
      [
        sent({ 5: bareDelete, 3: (to) => to.event(0, "a", "2", 3, 3, 31) }),
        ["Reliable", "wrong event", "its version should be 2, not 3"],
      ],
      [sent().event(0, "c", "z", 7, 1, 95), ["Reliable", "phantom write", "no request wrote that"]],
    ],
  },
  IsCreate: {
    upheld: [
      sent(),
      // The key's state before the watch's start revision is not checked.
      written()
        .put("b", "y", 7, { at: [92, 93] })
        .opened(0, 7, 0)
        .event(0, "b", "y", 7, 2, 95, { createRevision: 4 }),
      // Compaction at revision 7 removed the delete that preceded the put.
      written()
        .rewrite("a", "y", 7, { at: [92, 93] })
        .opened(0, 7, 0)
        .event(0, "a", "y", 7, 1, 95, { createRevision: 7 }),
    ],
    violated: [
      [
        written()
          .put("a", "y", 7, { at: [92, 93] })
          .opened(0, 7, 0)
          .event(0, "a", "y", 7, 1, 95, { createRevision: 7 }),
        ["IsCreate", "wrong event", "its version should be 2, not 1"],
      ],
      [
        written()
          .rewrite("a", "y", 7, { at: [92, 93] })
          .opened(0, 6, 0)
          .event(0, "a", "4", 6, 1, 94)
          .event(0, "a", "y", 7, 1, 95, { createRevision: 7 }),
        ["IsCreate", "wrong event", "the key existed, and its delete was not delivered"],
      ],
      [
        sent({ 5: bareDelete, 3: (to) => to.event(0, "a", "2", 3, 1, 31, { createRevision: 3 }) }),
        ["IsCreate", "wrong event", "its version should be 2, not 1"],
      ],
      [sent().event(1, "b", "3", 4, 2, 51), ["IsCreate", "wrong event", "its version should be 1, not 2"]],
      [
        sent({ 6: (to) => to.event(0, "a", "4", 6, 3, 91) }),
        ["IsCreate", "wrong event", "its version should be 1, not 3"],
      ],
      [
        sent({ 2: (to) => to.event(0, "a", "1", 2, 2, 11), 3: null, 4: null, 5: null, 6: null }),
        ["IsCreate", "wrong event", "its version should be 1, not 2"],
      ],
      [
        sent({ 5: bareDelete, 3: (to) => to.event(0, "a", "2", 3, 2, 31, { createRevision: 3 }) }),
        ["IsCreate", "wrong event", "its create revision should be 2, not 3"],
      ],
      [
        sent({ 5: bareDelete, 3: (to) => to.event(0, "a", "2", 3, 2, 31, { createRevision: 1 }) }),
        ["IsCreate", "wrong event", "its create revision should be 2, not 1"],
      ],
    ],
  },
  PrevKV: {
    upheld: [
      sent(),
      // A missing prev_kv is allowed, as after a compaction.
      sent({ 3: (to) => to.event(0, "a", "2", 3, 2, 31, { createRevision: 2, previous: null }) }),
    ],
    violated: [
      [
        sent({ 3: (to) => to.event(0, "a", "2", 3, 2, 31, { previous: null }) }),
        ["PrevKV", "wrong prev_kv", "the store had a = 1 (mod revision 2, version 1) before"],
      ],
      [previous(3, kv("2", 2)), ["PrevKV", "wrong prev_kv", "prev_kv's value should be 1, not 2"]],
      [previous(3, kv("2", 3, 1, 2)), ["PrevKV", "wrong prev_kv", "prev_kv's value should be 1, not 2"]],
      [previous(3, kv("1", 2, 2, 2)), ["PrevKV", "wrong prev_kv", "prev_kv's version should be 1, not 2"]],
      [previous(5, kv("1", 2, 1, 2)), ["PrevKV", "wrong prev_kv", "prev_kv's value should be 2, not 1"]],
      [previous(5, kv("2", 3, 3, 2)), ["PrevKV", "wrong prev_kv", "prev_kv's version should be 2, not 3"]],
      [previous(6, kv("2", 3, 2, 2)), ["PrevKV", "wrong prev_kv", "the store had no a before"]],
    ],
  },
};

/** All events delivered, but with a different prev_kv at revision `at`. */
function previous(at: 3 | 5 | 6, held: ObservedKeyValue): HistoryBuilder {
  const makes: Readonly<Record<number, Make>> = {
    3: (to) => to.event(0, "a", "2", 3, 2, 31, { createRevision: 2, previous: held }),
    5: (to) => to.event(0, "a", null, 5, 0, 71, { previous: held }),
    6: (to) => to.event(0, "a", "4", 6, 1, 91, { createRevision: 6, previous: held }),
  };
  return sent({ [at]: makes[at] as Make });
}

/** Revision 7 puts two keys; `responses` gives the response number of each event. */
function transaction(responses: { readonly 7: number; readonly 8: number }): HistoryBuilder {
  const success = [
    { kind: "put", key: "a", value: "x" },
    { kind: "put", key: "b", value: "y" },
  ] as const;
  const request = { kind: "txn", compare: [], success, failure: [] } as const;
  const outcome = { kind: "unknown", reason: "by hand" } as const;
  const calls = [{ type: "call", client: 9, member: "n1", startNs: 0, endNs: 5, request, outcome }];
  return Object.assign(sent(), { calls })
    .event(0, "a", "x", 7, 2, 92, { response: responses[7] })
    .event(0, "b", "y", 7, 2, 92, { response: responses[8] });
}

for (const name of WATCH.rules!) {
  const { upheld, violated } = CASES[name] as Cases;
  test(`${name}: upheld`, () => {
    for (const history of upheld) {
      const result = check(history, true);
      deepEqual([result.verdict, result.findings], ["valid", []]);
    }
  });
  for (const [index, [history, evidence]] of violated.entries()) {
    test(`${name}: violated in isolation, case ${index + 1}`, () => {
      const result = check(history);
      equal(result.verdict, "invalid");
      deepEqual(ruleAnomalyOf(result.findings[0]), evidence);
      const names = new Set(result.findings.map(({ rule }) => rule));
      deepEqual([...names], [name], JSON.stringify(result.findings, null, 1));
      deepEqual(result.rules, [name]);
      match(result.summary, new RegExp(` against ${name}\\.$`));
    });
  }
}

/** Checks a second watcher that receives what `wrong` did, in a history that stores equal events once. */
function checkBeside(right: HistoryBuilder, wrong: HistoryBuilder): CheckResult {
  const second = (record) => ({ ...record, watcher: 1 });
  const table = WatchEvents.of([...right.watchEvents, ...wrong.watchEvents.map(second)], new Operations().texts);
  const rows = Array.from({ length: table.length }, (_, row) => row);
  const watchers = [...right.watchers, ...wrong.watchers.map(second)];
  return checkOne("watch", { ...right, watchers, watchEvents: packDeliveries(table, rows), header: { watchers: 2 } });
}

test("an event that was right for one watcher is still checked for its place among another's responses", () => {
  const whole = transaction({ 7: 6, 8: 6 });
  equal(checkBeside(whole, whole).verdict, "valid");
  deepEqual(checkBeside(whole, transaction({ 7: 6, 8: 7 })).rules, ["Atomic"]);
  deepEqual(checkBeside(sent(), sent({ 6: (to) => event(6)(to.progress(0, 6, 85)) })).rules, ["Bookmarkable"]);
});

/** Revision 2 puts a, and revision 3 deletes it and puts it again. */
function rewritten(make: Make): CheckResult {
  const history = new HistoryBuilder().put("a", "1", 2, { at: [0, 10] }).rewrite("a", "2", 3, { at: [20, 30] });
  return check(make(history.opened(0, 2, 0).event(0, "a", "1", 2, 1, 11)));
}

test("a delete-and-put delivers the delete too, and only if the key existed", () => {
  const [detail, before] = [{ createRevision: 3 }, { previous: kv("1", 2) }];
  const whole = rewritten((to) => to.event(0, "a", "2", 3, 1, 31, { ...detail, ...before, anew: true }));
  equal(whole.verdict, "valid", JSON.stringify(whole.findings));
  const half = rewritten((to) => to.event(0, "a", "2", 3, 1, 31, detail));
  deepEqual(ruleAnomalyOf(half.findings[0]), [
    "IsCreate",
    "wrong event",
    "the key existed, and its delete was not delivered",
  ]);
  const history = new HistoryBuilder().rewrite("a", "1", 2, { at: [0, 10] }).opened(0, 2, 0);
  const invented = check(history.event(0, "a", "1", 2, 1, 11, { createRevision: 2, anew: true }));
  deepEqual(ruleAnomalyOf(invented.findings[0]), [
    "IsCreate",
    "wrong event",
    "that revision did not delete the key first",
  ]);
});

test("the result lists the rules that were not exercised", () => {
  const bare = written().event(0, "a", "1", 2, 1, 11).event(0, "a", "2", 3, 2, 31);
  deepEqual(check(bare).notExercised, ["Filter", "Atomic", "Bookmarkable", "Resumable", "PrevKV"]);
  deepEqual(check(sent().progress(0, 6, 92)).notExercised, ["Filter", "Atomic"]);
  match(
    check(sent().progress(0, 6, 92)).summary,
    /in order, no duplicates, none missing up to each watcher's last event\.$/,
  );
});

test("a finding is charged to the watcher that received the event, and its text starts with the rule", () => {
  const [finding] = check(sent().event(1, "b", "3", 4, 2, 51)).findings;
  const { steps = [], conflict } = finding?.counterexample ?? {};
  equal(steps[conflict?.wrong ?? -1]?.actor, "watcher 1");
  match(finding?.text ?? "", /^IsCreate: wrong event: watcher 1 .*, but its version should be 1, not 2/);
});
