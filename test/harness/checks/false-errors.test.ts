/** Where a cancellation as compacted and the error "future revision" turn from right to wrong, whole and in epochs. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { ETCD_MESSAGES } from "../../../src/harness/model/etcd-errors.ts";
import type { CallRecord, WatcherRecord, WatchSelection } from "../../../src/harness/model/history.ts";
import type { Deviation } from "../../../src/harness/model/store-traits.ts";
import { HistoryBuilder } from "./builder.ts";
import { TINY_MARGINS } from "./epochs/cases.ts";
import { compare, describe } from "./epochs/equivalence.ts";
import { recordsOf } from "./proof/compare.ts";
import type { SmallHistory } from "./proof/records.ts";

const ONLY_A: WatchSelection = { from: "a", to: "b", kinds: "all" };
const OK = { kind: "ok" } as const;

/** Client 1 puts `a` at the revisions 2 and 3, and client 2 then puts `b` every 10 ms, in steps of `step` revisions. */
function written(step = 1): HistoryBuilder {
  const history = new HistoryBuilder();
  history.put("a", "1", 2, { at: [1, 2], client: 1 }).put("a", "2", 3, { at: [3, 4], client: 1 });
  for (let i = 1; i <= 20; i++) history.put("b", `b${i}`, 3 + i * step, { at: [10 * i, 10 * i + 1], client: 2 });
  return history;
}

function watched(step = 1): HistoryBuilder {
  return written(step).opened(0, 2, 0, ONLY_A).event(0, "a", "1", 2, 1, 3).event(0, "a", "2", 3, 2, 5);
}

function verdictOf(builder: HistoryBuilder, more: SmallHistory, deviations: readonly Deviation[]): string {
  const records = recordsOf([...builder.operations, ...builder.watchers, ...builder.watchEvents, ...more]);
  const header = { ...records.header, traits: { profile: "etcd", deviations } } as const;
  const compared = compare({ history: { ...records, header }, epochs: 10, margins: TINY_MARGINS });
  equal(compared.inEpochs, compared.whole, describe(compared));
  ok(compared.cuts > 0);
  return compared.whole;
}

/** The verdict if the store is compacted to `revision`, and the watch then ends. */
function ended(builder: HistoryBuilder, revision: number, end: Partial<WatcherRecord>, ...deviations: Deviation[]) {
  const compaction = { type: "compaction", member: "n1", revision, startNs: 152e6, endNs: 153e6, outcome: OK } as const;
  const closed = { type: "watcher", watcher: 0, member: "n0", atNs: 155e6, what: "closed", revision: 3 } as const;
  return verdictOf(builder, [compaction, { ...closed, reason: "canceled: ", ...end }], deviations);
}

function cancelled(builder: HistoryBuilder, revision: number, ...deviations: Deviation[]): string {
  return ended(builder, revision, { compactRevision: revision }, ...deviations);
}

test("a cancellation is wrong up to one revision above the watch's last event", () => {
  const verdicts = [3, 4, 5].map((revision) => cancelled(watched(), revision));
  deepEqual(verdicts, ["invalid", "invalid", "valid"]);
  const withGaps = [3, 8].map((revision) => cancelled(watched(5), revision, "revision-gaps"));
  deepEqual(withGaps, ["invalid", "valid"]);
});

test("progress notifications, filtered changes and the events of an earlier watch do not count", () => {
  equal(cancelled(watched().progress(0, 8, 55), 5), "valid");
  equal(cancelled(written().opened(0, 2, 0, { ...ONLY_A, kinds: "deletes" }), 3), "valid");
  equal(cancelled(watched().opened(0, 2, 154, ONLY_A), 3), "valid");
  equal(ended(watched(), 3, { what: "refused", revision: 2, compactRevision: 3 }), "valid");
});

test("a watch from now cannot be refused as compacted", () => {
  equal(ended(watched(), 5, { what: "refused", revision: 0, compactRevision: 5 }), "invalid");
});

test("a watch from now needs the revision of its confirmation, until it has an event", () => {
  const confirmedAt = (revision: number, atMs: number): HistoryBuilder => {
    const history = written().opened(0, revision + 1, atMs, ONLY_A);
    history.watchers[0] = { ...history.watchers[0]!, fromNow: true };
    return history;
  };
  deepEqual([cancelled(confirmedAt(4, 11), 4), cancelled(confirmedAt(4, 11), 5)], ["invalid", "valid"]);
  equal(cancelled(confirmedAt(3, 4).event(0, "a", "2", 3, 2, 5), 4), "invalid");
  equal(cancelled(written().opened(0, 5, 11, ONLY_A), 5), "invalid");
});

test("etcd's message claims a compaction as a compact revision does, except for a negative start", () => {
  for (const reason of [`canceled: ${ETCD_MESSAGES.compacted}`, `out of range: ${ETCD_MESSAGES.compacted}`]) {
    deepEqual([ended(watched(), 4, { reason }), ended(watched(), 5, { reason })], ["invalid", "valid"]);
    equal(ended(watched(), 4, { reason, what: "refused", revision: -1 }), "valid");
  }
});

test("shared-watches still needs the compaction", () => {
  equal(cancelled(watched(), 3, "shared-watches"), "valid");
  equal(ended(watched(), 3, { compactRevision: 4 }, "shared-watches"), "invalid");
});

test('"future revision" is wrong for a revision that the member has shown to the client', () => {
  const refused = (revision: number, sender: Partial<CallRecord> = {}, ...deviations: Deviation[]): string => {
    const history = written();
    const { client, member } = history.operations[0]!;
    const request = { kind: "range", key: "a", revision, serializable: true } as const;
    const outcome = { kind: "failed", reason: `out of range: ${ETCD_MESSAGES.futureRevision}` } as const;
    const call = { type: "call", client, member, request, startNs: 152e6, endNs: 153e6, outcome } as const;
    return verdictOf(history, [{ ...call, ...sender }], deviations);
  };
  deepEqual([refused(3), refused(4)], ["invalid", "valid"]);
  for (const sender of [{ client: 7 }, { member: "n7" }, { startNs: 4e6, endNs: 5e6 }])
    equal(refused(3, sender), "valid", JSON.stringify(sender));
  const cached = [1, 3].map((revision) => refused(revision, {}, "cached-serializable-reads"));
  deepEqual(cached, ["invalid", "valid"]);
});
