/** The progress of a conformance run. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { row } from "../../../src/harness/conformance/row.ts";
import { runRows } from "../../../src/harness/conformance/runner.ts";
import { Scope } from "../../../src/harness/conformance/scope.ts";
import { Store } from "../../../src/harness/conformance/store.ts";

test("a row is reported for as long as it runs", async (t) => {
  t.mock.timers.enable({ apis: ["setInterval"] });
  const store = new Store({ channels: [], scope: new Scope("/test/"), isDisposable: true, timeoutMs: 1000 });
  const slow = row("durability.kill", "Takes three seconds", {}, async () => {
    for (let second = 0; second < 3; second++) t.mock.timers.tick(1000);
  });
  let reports = 0;
  await runRows([slow], { store, outage: null, loadMs: 0, signal: new AbortController().signal }, () => reports++);
  t.mock.timers.tick(1000);
  equal(reports, 4);
});
