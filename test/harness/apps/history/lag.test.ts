/** The lag of a view, and the changes that a view cannot hide, on timelines that are known by construction. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { LagMeter } from "../../../../src/harness/apps/history/lag.ts";
import { StoredKeys } from "../../../../src/harness/apps/history/stored-keys.ts";
import { PrintedView } from "../../../../src/harness/apps/history/view.ts";
import { viewMatchOf } from "../../patterns/inline.ts";

const VIEW = { prefix: "k", put: "(?<key>k)(?<value>.)", withinMs: 1 };

/** One step a second: `s1` stores the value 1, `v1` shows it, `r` restarts the instance, and `x` loses its output. */
function lagsOf(steps: string): string[] {
  const view = new PrintedView(VIEW, 10);
  const store = new StoredKeys();
  const meter = new LagMeter(view, store, { perKey: 4, unmatched: 100, lags: 3 });
  let atNs = 0;
  for (const [action, value = ""] of steps.split(" ")) {
    if (action === "s" && store.set("k", value, atNs)) meter.storeChanged("k", atNs);
    if (action === "v") view.read(viewMatchOf(VIEW, `k${value}`), atNs);
    if (action === "r") view.restart(atNs);
    if (action === "x") view.isIncomplete = true;
    atNs += 1e9;
  }
  meter.ended(atNs);
  const lags = meter.lags.map(({ state, startNs, endNs }) => `${state} ${startNs / 1e9}-${endNs / 1e9}`);
  return meter.isComplete ? lags : [...lags, "incomplete"];
}

test("a change lags until the view shows it or a later one, even if the two are never equal", () => {
  deepEqual(lagsOf("s0 v0 s1 s2 s3 v3"), ["behind 2-5"]);
  deepEqual(lagsOf("s0 v0 s1 s2 v1 s3 v2"), ["behind 2-4", "behind 3-6", "behind 5-7"]);
});

test("a view that is ahead of faultline's watch does not lag, but one that goes back does", () => {
  deepEqual(lagsOf("s0 v0 v1 v2 s1 v3 s2 s3"), []);
  deepEqual(lagsOf("s0 v0 s1 v2 - - s2"), ["behind 2-3"]);
  deepEqual(lagsOf("s0 s1 v1 v0 - v1"), ["diverged 3-5"]);
});

test("an exit ends a lag, and the startup is none", () => {
  deepEqual(lagsOf("s0 v0 s1 r s2 - v2"), ["behind 2-3"]);
});

test("lost output and too many changes make the measurement incomplete, and the longest lags are kept", () => {
  deepEqual(lagsOf("s0 v0 s1 x - -"), ["incomplete"]);
  deepEqual(lagsOf("s0 v0 s1 s2 s3 s4 s5 - v5"), ["behind 2-6", "incomplete"]);
  deepEqual(lagsOf("s0 v0 s1 - v1 s2 v2 s3 - v3 s4 - v4"), ["behind 2-4", "behind 7-9", "behind 10-12"]);
});

test("a change that is undone, or that a view cannot show, is not a lasting one", () => {
  const isLasting = (values: (string | null)[], hasValues = true): boolean => {
    const store = new StoredKeys();
    for (const [atNs, value] of values.entries()) store.set("k", value, atNs);
    return store.hasLastingChange(0, 100, hasValues);
  };
  equal(isLasting(["a", "b"]), true);
  equal(isLasting(["a", "a"]), false);
  equal(isLasting(["a", "b", "a", "b"]), false);
  equal(isLasting([null, "a", null]), false);
  equal(isLasting(["a", "b"], false), false);
  equal(isLasting(["a", "b", null], false), true);
  equal(isLasting(Array.from({ length: 50 }, (_, i) => String(i))), true);
});

test("for the metric, a view also lags until it is first reported, and until a probe shows a change", () => {
  const waitsOf = (isProbed: boolean, report: (view: PrintedView) => void) => {
    const view = new PrintedView(VIEW, 10, isProbed);
    const store = new StoredKeys();
    const meter = new LagMeter(view, store);
    view.restart(0);
    store.set("k", "0", 1);
    meter.storeChanged("k", 1);
    report(view);
    store.set("k", "1", 4e9);
    meter.storeChanged("k", 4e9);
    if (isProbed) view.readProbe([viewMatchOf(VIEW, "k1")], 8e9, 8.1e9);
    meter.finish(9e9);
    return meter.waits;
  };
  deepEqual(
    waitsOf(false, () => undefined),
    [{ startNs: 1, endNs: 9e9, isUnended: true }],
  );
  deepEqual(waitsOf(false, (view) => view.read(viewMatchOf(VIEW, "k0"), 2e9)).at(-1), {
    startNs: 4e9,
    endNs: 9e9,
    isUnended: true,
  });
  deepEqual(
    waitsOf(true, (view) => view.readProbe([viewMatchOf(VIEW, "k0")], 1.9e9, 2e9)),
    [
      { startNs: 1, endNs: 2e9 },
      { startNs: 4e9, endNs: 8.1e9 },
    ],
  );
});
