/** The finding of a watcher's gaps, and the counts of the check `watch`, in whole histories and in epochs. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { mergeEpochs } from "../../../src/harness/checks/epochs/merge.ts";
import { findingLines } from "../../../src/harness/checks/findings.ts";
import type { CheckResult } from "../../../src/harness/model/verdict.ts";
import { runs } from "../../support/effort.ts";
import { HistoryBuilder } from "./builder.ts";
import { checkOne } from "./check-one.ts";
import { TINY_MARGINS } from "./epochs/cases.ts";
import { checkInEpochs } from "./epochs/equivalence.ts";

const LAST = 60;
const STEP_MS = 10;
const HEADER = {
  type: "history",
  version: 1,
  run: "test",
  members: [],
  initialRevision: 1,
  watchers: 0,
  watchEventsLost: 0,
};

type Delivery = "event" | "none" | "progress" | "twice" | "altered" | "other key";

/** Puts to seven keys make the revisions 2 to `LAST`. The put of revision 30 times out, and watcher 0 gets all. */
function historyWith(deliveryOf: (watcher: number, revision: number) => Delivery) {
  const history = new HistoryBuilder().opened(0, 2, 0).opened(1, 2, 0).opened(2, 2, 0);
  for (let revision = 2; revision <= LAST; revision++) {
    const [key, value, atMs] = [`k${revision % 7}`, `v${revision}`, revision * STEP_MS];
    const version = Math.floor((revision - 2) / 7) + 1;
    history.put(key, value, revision === 30 ? "unknown" : revision, { at: [atMs, atMs + 1] });
    for (const watcher of [0, 1, 2]) {
      const delivery = watcher === 0 ? "event" : deliveryOf(watcher, revision);
      const send = (shown: string, afterMs: number) =>
        history.event(watcher, delivery === "other key" ? "k9" : key, shown, revision, version, atMs + afterMs);
      if (delivery === "progress") history.progress(watcher, revision, atMs + 2);
      else if (delivery !== "none") send(delivery === "altered" ? "other" : value, 2);
      if (delivery === "twice") send(value, 3);
    }
  }
  const { operations, watchEvents, watchers } = history;
  return { header: HEADER, operations, watchEvents, watchers, leases: [], events: [] };
}

function wholeAndInEpochs(history: ReturnType<typeof historyWith>, epochs = 12): readonly CheckResult[] {
  const { results } = checkInEpochs({ history, epochs, margins: TINY_MARGINS, options: { checks: ["watch"] } });
  const merged = results
    .map((result) => ({ checks: [result], staleness: [], stretchStaleness: [] }))
    .reduce((earlier, later) => mergeEpochs(earlier, later));
  return [checkOne("watch", history), merged.checks[0]];
}

test("a finding tells the jump and an acknowledged write of its gap, and counts all missed events and gaps", () => {
  const isLost = (watcher: number, revision: number) =>
    watcher === 1 ? (revision >= 11 && revision <= 30) || revision === 50 : revision >= 40 && revision <= 44;
  for (const { summary, findings } of wholeAndInEpochs(historyWith((...at) => (isLost(...at) ? "none" : "event")))) {
    match(summary, /: 26 anomalies against Reliable\.$/);
    deepEqual(
      findings.map((one) => [one.rule, one.class, one.shape, one.count, one.gaps, one.related]),
      [["Reliable", "missed event", undefined, 26, 3, undefined]],
    );
    const lines = findingLines(findings[0]);
    match(
      lines[0],
      /but it jumped from revision 10 to 31, and missed 20 events, such as k1 = v29 .* returned revision 29$/,
    );
    match(lines.at(-1), /^ {2}26 missed events in 3 gaps\. Members: /);
  }
});

test("a watcher that got a wrong event among the missed ones is not said to have jumped over it", () => {
  const deliveries = { 11: "none", 12: "none", 13: "other key", 14: "none" };
  const history = historyWith((watcher, revision) => (watcher === 1 && deliveries[revision]) || "event");
  const missed = checkOne("watch", history).findings.find(({ gaps }) => gaps !== undefined);
  match(missed.text, /but it missed 3 events/);
});

test("an event that several progress notifications pass over counts once", () => {
  const history = historyWith((watcher, revision) =>
    watcher === 1 && revision >= 35 && revision < 55 ? "progress" : "event",
  );
  for (const { summary, findings } of wholeAndInEpochs(history, 40)) {
    match(summary, /: 20 anomalies /);
    equal(findings[0].count, 20);
  }
});

test("whatever goes wrong, the findings account for every anomaly of the summary, and for every missed event", () => {
  for (let seed = 0; seed < runs(30); seed++) {
    const prng = new Prng(seed);
    // In an epoch, a wrong event may stand for the missed events of its key, which then count as related.
    const altered = seed % 2 === 0 ? [] : ["altered"];
    let missed = 0;
    const history = historyWith((_, revision) => {
      const delivery =
        revision < LAST && prng.pick([true, false, false])
          ? prng.pick(["none", "none", "progress", "twice", ...altered])
          : "event";
      if (delivery === "none" || delivery === "progress") missed++;
      return delivery;
    });
    for (const { summary, findings } of wholeAndInEpochs(history)) {
      const total = findings.reduce((sum, { count, related = 0 }) => sum + count + related, 0);
      match(summary, new RegExp(`: ${total} anomalies `), `seed ${seed}`);
      for (const { count, byMember } of findings)
        equal(
          Object.values(byMember).reduce((sum, times) => sum + times),
          count,
        );
      if (altered.length === 0) equal(findings.find(({ gaps }) => gaps !== undefined).count, missed, `seed ${seed}`);
    }
  }
});
