/** Each of the nine watch guarantees, upheld and violated in isolation: the result names exactly the violated rule. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { checkWatch, WATCH_CHECKS } from "../../../../src/harness/checks/watch/watch.ts";
import type { ObservedKeyValue, WatchSelection } from "../../../../src/harness/model/history.ts";
import type { CheckResult } from "../../../../src/harness/model/verdict.ts";
import { HistoryBuilder, kv } from "../builder.ts";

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

function check({ operations, watchEvents, watchers }: HistoryBuilder): CheckResult {
  const options = { initialRevision: 1, exclusive: true, watchers: 1, eventsLost: 0, waited: null };
  return checkWatch(operations, watchEvents, watchers, options);
}

const event = (position: number): Make => EVENTS[position - 2] as Make;
const only = (from: string, to: string | null, kinds: WatchSelection["kinds"]): HistoryBuilder =>
  written().opened(0, 2, 0, { from, to, kinds });

/** The delete at revision 5, without a prev_kv. */
const bareDelete: Make = (to) => to.event(0, "a", null, 5, 0, 71);

interface Cases {
  readonly upheld: readonly HistoryBuilder[];
  /** Each history with a pattern for its first finding. */
  readonly violated: readonly (readonly [HistoryBuilder, RegExp])[];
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
      [
        sent({}, only("a", "b", "all")),
        /watcher 0 on n0 received rev 4 \(put of b = 3\), which does not match its filter/,
      ],
      [sent({ 2: null }, only("b", null, "all")), /rev 3 \(put of a = 2\), which does not match/],
      [sent({}, only("a", null, "puts")), /rev 5 \(delete of a\), which does not match/],
      [sent({ 2: null, 3: null, 4: null }, only("", null, "deletes")), /rev 6 \(put of a = 4\), which does not match/],
    ],
  },
  Ordered: {
    upheld: [sent()],
    violated: [
      [sent({ 3: null }).event(0, "a", "2", 3, 2, 92), /n0 received rev 3 .* after rev 6/],
      [sent({ 4: null, 6: (to) => to.event(0, "b", "3", 4, 1, 91) }), /rev 4 \(put of b = 3\) after rev 5/],
    ],
  },
  Unique: {
    upheld: [sent(), sent().opened(0, 6, 95).event(0, "a", "4", 6, 1, 96)],
    violated: [
      [sent().event(0, "a", "4", 6, 1, 92), /rev 6 \(put of a = 4\) twice, the second time at 0.092 s/],
      [sent({ 4: (to) => event(4)(event(4)(to)) }), /rev 4 \(put of b = 3\) twice/],
    ],
  },
  Atomic: {
    upheld: [transaction({ 7: 6, 8: 6 }), transaction({ 7: 6, 8: 6 }).progress(0, 7, 99, 8)],
    violated: [
      [transaction({ 7: 6, 8: 7 }), /rev 7 \(put of b = y\) in a separate response, split from rev 7's change of a/],
      [transaction({ 7: 6, 8: 9 }), /in a separate response/],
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
      [sent({ 6: (to) => event(6)(to.progress(0, 6, 85)) }), /rev 6 .* after a progress notification for rev 6/],
      [sent().progress(0, 5, 92), /received a progress notification for rev 5 after rev 6/],
      [
        sent({ 4: null }, only("a", "b", "all"))
          .progress(0, 9, 92)
          .progress(0, 8, 93),
        /received a progress notification for rev 8 after rev 9/,
      ],
      [sent().progress(0, 5, 91, 6), /progress notification for rev 5 after rev 6/],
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
      [sent({ 2: null }), /started at rev 2 and first received rev 3, skipping rev 2: client 0/],
      [sent({}, written().opened(0, 4, 0)), /rev 2 \(put of a = 1\), below its start at rev 4/],
      // A dropped delete at the start revision, as in etcd issue 18089.
      [sent({ 2: null, 3: null, 4: null, 5: null }, written().opened(0, 5, 75)), /skipping rev 5: client 3's delete/],
      [
        written()
          .put("b", "9", "unknown", { at: [81, 99] })
          .opened(0, 7, 0)
          .opened(1, 7, 0)
          .put("b", "10", 8, { at: [100, 110] })
          .event(0, "b", "9", 7, 2, 99)
          .event(1, "b", "10", 8, 3, 111),
        /n1 started at rev 7 .* skipping rev 7 \(put of b = 9\), which watcher 0 on n0 received/,
      ],
    ],
  },
  Reliable: {
    upheld: [sent(), sent({ 5: null, 6: null }), sent({ 4: null }, only("a", "b", "all")).progress(0, 6, 99)],
    violated: [
      [sent({ 4: null }), /covered rev 2 to 6 but never received rev 4: client 2's put of b = 3/],
      [sent({ 6: null }).progress(0, 6, 99), /never received rev 6/],
      [written().opened(0, 4, 0).progress(0, 4, 99).event(1, "b", "3", 4, 1, 51), /n0 .* never received rev 4/],
      [
        sent({ 4: (to) => to.event(0, "b", "x", 4, 1, 51) }),
        /rev 4 \(put of b = x\) .* but that revision belongs to client 2/,
      ],
      [sent().event(1, "b", "3", 4, 2, 51), /n1 received rev 4 .* but watcher 0 on n0 received rev 4/],
      [sent({ 5: bareDelete, 3: (to) => to.event(0, "a", "2", 3, 3, 31) }), /with version 3 after version 1/],
      [sent().event(0, "c", "z", 7, 1, 95), /that value was never written/],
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
        /creation, but the key had existed/,
      ],
      [
        written()
          .rewrite("a", "y", 7, { at: [92, 93] })
          .opened(0, 6, 0)
          .event(0, "a", "4", 6, 1, 94)
          .event(0, "a", "y", 7, 1, 95, { createRevision: 7 }),
        /creation, but the key had existed/,
      ],
      [
        sent({ 5: bareDelete, 3: (to) => to.event(0, "a", "2", 3, 1, 31, { createRevision: 3 }) }),
        /creation, but the key had existed/,
      ],
      [
        sent({ 6: (to) => to.event(0, "a", "4", 6, 3, 91) }),
        /with version 3 as an update, but the key was deleted at rev 5/,
      ],
      [
        sent({ 2: (to) => to.event(0, "a", "1", 2, 2, 11), 3: null, 4: null, 5: null, 6: null }),
        /the key had never been written/,
      ],
      [
        sent({ 5: bareDelete, 3: (to) => to.event(0, "a", "2", 3, 2, 31, { createRevision: 3 }) }),
        /version 2, created at rev 3: these/,
      ],
      [
        sent({ 5: bareDelete, 3: (to) => to.event(0, "a", "2", 3, 2, 31, { createRevision: 1 }) }),
        /as created at rev 1, but at rev 2/,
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
      [previous(3, kv("2", 2)), /rev 3 .* with prev_kv a = 2 \(rev 2, version 1\), but that revision put 1/],
      [previous(3, kv("2", 3, 1, 2)), /that is not an earlier revision/],
      [previous(3, kv("1", 2, 2, 2)), /the event has version 2/],
      [previous(5, kv("1", 2, 1, 2)), /the key was changed again at rev 3/],
      [previous(5, kv("2", 3, 3, 2)), /that was version 2 of the key created at rev 2/],
      [previous(6, kv("2", 3, 2, 2)), /the event creates the key/],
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
  return sent()
    .put("a", "x", "unknown", { at: [0, 5] })
    .put("b", "y", "unknown", { at: [0, 5] })
    .event(0, "a", "x", 7, 2, 92, { response: responses[7] })
    .event(0, "b", "y", 7, 2, 92, { response: responses[8] });
}

for (const { name } of WATCH_CHECKS) {
  const { upheld, violated } = CASES[name] as Cases;
  test(`${name}: upheld`, () => {
    for (const history of upheld) {
      const result = check(history);
      deepEqual([result.verdict, result.findings], ["valid", []]);
    }
  });
  for (const [index, [history, evidence]] of violated.entries()) {
    test(`${name}: violated in isolation, case ${index + 1}`, () => {
      const result = check(history);
      equal(result.verdict, "invalid");
      match(result.findings[0]?.text ?? "", evidence);
      const names = new Set(result.findings.map(({ text }) => text.slice(0, text.indexOf(":"))));
      deepEqual([...names], [name], JSON.stringify(result.findings, null, 1));
      deepEqual(result.rules, [name]);
      match(result.summary, new RegExp(`: violated ${name} \\(${result.findingsTotal}\\)\\.$`));
    });
  }
}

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
  match(half.findings[0]?.text ?? "", /^IsCreate: .* as a creation, but the key had existed since rev 2$/);
  const history = new HistoryBuilder().rewrite("a", "1", 2, { at: [0, 10] }).opened(0, 2, 0);
  const invented = check(history.event(0, "a", "1", 2, 1, 11, { createRevision: 2, anew: true }));
  match(invented.findings[0]?.text ?? "", /^IsCreate: .* after a delete of the key, but the key did not exist$/);
});

test("the summary lists the rules that were not exercised", () => {
  const bare = written().event(0, "a", "1", 2, 1, 11).event(0, "a", "2", 3, 2, 31);
  match(check(bare).summary, /not exercised: Atomic, Bookmarkable, Resumable, PrevKV\.$/);
  match(
    check(sent().progress(0, 6, 92)).summary,
    /in order, no duplicates, none missing up to each watcher's last event\.$/,
  );
});
