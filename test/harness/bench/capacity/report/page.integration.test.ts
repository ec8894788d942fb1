/** Tests of the capacity report's content, which must be complete without scripts, and of its layout. */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { curveOf } from "../../../../../src/harness/bench/capacity/report/curves.ts";
import type { Capacity } from "../../../../../src/harness/model/capacity.ts";
import { temporaryFolder } from "../../../../support/resources.ts";
import { inBrowser, NO_BROWSER } from "../../../report/in-browser.ts";
import { queue, simulate } from "../simulated.ts";
import { capacityPage, withoutScripts } from "./pages.ts";

test("each read mode has a curve for each target, and a target's name stays text", async () => {
  const names = ["ts", "etcd=<img src=x>"];
  const result = await simulate((rate, { target }) => queue(target === "ts" ? 10_000 : 4000)(rate), { names });
  const page = withoutScripts(await capacityPage(result));
  for (const mode of ["get-linearizable", "get-serializable"]) {
    const figure = new RegExp(`<figure[^>]* id="latency-${mode}">.*?</figure>`, "s").exec(page)?.[0] ?? "";
    assert.equal(figure.match(/<path class="curve"/g)?.length, 2);
  }
  assert.match(page, /<h1>ts sustains 8,720\/s \(missed at 9,110\/s\); etcd=&lt;img src=x&gt; sustains 3,510\/s/);
  assert.match(page, /WAL fsync on n1: mean 500 µs, p99 ≤ 2\.00 ms/);
  assert.doesNotMatch(page, /<img|NaN|undefined|Infinity|Heat maps/);
});

test("a curve has one point for each rate, and does not turn back under overload", async () => {
  const { searches } = await simulate((rate) => (rate < 7000 ? queue(5000)(rate) : { p99Ms: 900, timeouts: 0.9 }));
  const curve = curveOf(searches[0] as Capacity);
  assert.ok(curve.length >= 5 && curve.every((step, i) => step.throughput > (curve[i - 1]?.throughput ?? 0)));
  assert.ok(!curve.some(({ rate }) => rate === 8000));
});

test("a heat map has every cell's rate as text, marks lower bounds, and shades higher rates more", async () => {
  const varied = { "value-bytes": [64, 4096], "read-mode": ["serializable", "linearizable"] };
  const result = await simulate(
    (rate, { plan }) =>
      plan.keys.valueBytes === 64 ? { p99Ms: rate > 16_000 ? 99 : 5, busy: 1 } : { p99Ms: rate > 2000 ? 99 : 5 },
    { varied },
  );
  const rows = [...withoutScripts(await capacityPage(result)).matchAll(/<th scope="row">(\w+)<\/th>(.*?)<\/tr>/gs)];
  const cells = (row: string) => [...row.matchAll(/--shade:(\d+)%"><a [^>]*>(.*?)<\/a>/g)].map(([, ...cell]) => cell);
  const expected = [
    ["50", "≥ 16,000/s"],
    ["6", "2,000/s"],
  ];
  assert.deepEqual(
    rows.map(([, mode, row]) => [mode, cells(row ?? "")]),
    varied["read-mode"].map((mode) => [mode, expected]),
  );
});

test("on a narrow screen, no value needs scrolling sideways", { skip: NO_BROWSER }, async (t) => {
  const folder = temporaryFolder(t);
  const varied = { "value-bytes": [64, 1024, 16_384], clients: [1] };
  const result = await simulate((rate) => ({ ...queue(60_000)(rate), busy: 1 }), { varied, budgetMs: 200_000 });
  const file = join(folder, "capacity.html");
  writeFileSync(file, await capacityPage(result));
  await inBrowser(file, { width: 400, dark: true }, async (page) => {
    await page.evaluate("document.querySelectorAll('details').forEach((one) => { one.open = true; })");
    const overflowing = `[...document.querySelectorAll("html, .scroll, .map td")]
      .filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.textContent.slice(0, 40))`;
    assert.deepEqual(await page.evaluate(overflowing), []);
  });
});
