/** The run report in Chromium: zoom, keyboard, tooltips and narrow screens, with and without scripts. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { writeReport } from "../../../src/harness/report/run/write.ts";
import { chromiumPath, Page } from "../../support/chromium.ts";
import { HOSTILE } from "./example.ts";
import { fitsItsWindow, inBrowser, NO_BROWSER } from "./in-browser.ts";
import { folderOf } from "./pages.ts";
import { failedCheck, partitionedRun, STALE_READ } from "./partitioned-run.ts";

test("the report works in a browser, without errors or network requests", { skip: NO_BROWSER }, async (t) => {
  const run = partitionedRun([failedCheck("linearizable", [STALE_READ])], (id) => (id % 23 === 3 ? "k3" : HOSTILE));
  const threshold = { text: "put.run.p99 < 5ms", figure: "put.run.p99", comparison: "<", limit: 5e6 } as const;
  const thresholds = [{ ...threshold, verdict: "missed", value: 9e6, unit: "ns", samples: 1312 } as const];
  const logs = { n1: [[7, "x".repeat(300)]] } as const;
  const file = await writeReport(await folderOf({ ...run, verdict: { ...run.verdict, thresholds } }, logs));
  await inBrowser(file, { width: 1200, dark: false }, async (page) => {
    await page.until("document.documentElement.classList.contains('scripted')");
    const text = async (selector: string): Promise<string> =>
      String(await page.evaluate(`document.querySelector('${selector}').innerText`))
        .replace(/\s+/g, " ")
        .trim();
    /** Scrolls to an element, and returns the point at the given share of its width. */
    const pointIn = async (selector: string, share = 0.5): Promise<[number, number]> =>
      (await page.evaluate(`(async () => {
        const element = document.querySelector('${selector}');
        element.scrollIntoView({ block: "center" });
        await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
        const { x, y, width, height } = element.getBoundingClientRect();
        return [x + ${share} * width, y + height / 2];
      })()`)) as [number, number];
    const range = (): Promise<string> => text("#time + .plots output");
    const WHOLE = "1.000 s to 12.000 s";

    await t.test("a link opens its folded section, and the navigation stays in view", async () => {
      for (const id of ["distribution", "members"]) await page.drag(await pointIn(`nav a[href="#${id}"]`));
      assert.equal(await page.evaluate("document.querySelectorAll('section > details[open]').length"), 2);
      await pointIn("#environment");
      assert.equal(await page.evaluate("document.querySelector('nav').getBoundingClientRect().top"), 0);
    });

    await t.test("the UTC button switches all time charts to wall-clock time and back", async () => {
      await page.drag(await pointIn('#time + .plots [data-action="clock"]'));
      assert.match(await text("#lanes .x"), /^(\d\d:\d\d:\d\d ?)+$/);
      await page.drag(await pointIn('#time + .plots [data-action="clock"]'));
      assert.match(await text("#lanes .x"), /^2 s 4 s/);
    });

    await t.test("dragging in one chart zooms all time charts, and Reset undoes it", async () => {
      assert.equal(await range(), WHOLE);
      await page.drag(await pointIn("#errors .area", 3.75 / 11), await pointIn("#errors .area", 6.25 / 11));
      assert.match(await range(), /^4\.7\d\d s to 7\.2\d\d s$/);
      for (const id of ["throughput", "heat-map", "member-latency"])
        assert.equal(await text(`#${id} .x`), "5 s 5.5 s 6 s 6.5 s 7 s", id);
      await page.drag(await pointIn('summary:has(#members) + .plots [data-action="reset"]'));
      assert.equal(await range(), WHOLE);
    });

    await t.test("hovering shows the values and the fault, and a cursor in the other charts", async () => {
      await page.movePointer(...(await pointIn("#member-errors .area", 6.375 / 11)));
      assert.match(await text(".tip"), /^7\.375 s n1 [1-9][\d.]+ % n2 0 % n3 0 % partition \(n1\)$/);
      assert.equal(await page.evaluate("document.querySelectorAll('.cursor').length"), 10);
    });

    await t.test("the keyboard reaches the legend, reads values, zooms and pans", async () => {
      await page.movePointer(0, 0);
      await pointIn("#throughput");
      await page.evaluate("document.querySelector('#throughput .keys [role=button]').focus({ preventScroll: true })");
      await page.press("Enter");
      assert.equal(await page.evaluate("document.querySelectorAll('#throughput .curve').length"), 2);
      for (let i = 0; i < 3; i++) await page.press("Tab");
      await page.press("ArrowRight");
      await page.press("ArrowRight");
      assert.equal(await text(".tip"), "2.375 s serializable get 80/s put 160/s");
      await page.press("Escape");
      assert.equal(await text(".tip"), "");
      const ranges: string[] = [];
      for (const key of ["+", "ArrowRight", "ArrowRight", "ArrowRight", "-", "+", "0"]) {
        await page.press(key, { shift: key === "ArrowRight" });
        ranges.push(await range());
      }
      const [middle, end] = ["3.750 s to 9.250 s", "6.500 s to 12.000 s"];
      assert.deepEqual(ranges, [middle, "5.125 s to 10.625 s", end, end, WHOLE, middle, WHOLE]);
    });

    await t.test("a violation's mark leads to its counterexample, which zooms on its own", async () => {
      await page.drag(await pointIn("#latency .of-alerts a"));
      assert.equal(await page.evaluate("location.hash"), "#incident-1");
      await page.drag(await pointIn(".surroundings summary", 0.1));
      await page.movePointer(...(await pointIn(".surroundings .number")));
      assert.match(await text(".tip"), /client 0 · n1: linearizable get k3 → k3 = 7 .* took 400 µs/);
      for (let i = 0; i < 2; i++)
        await page.drag(await pointIn(".surroundings .area", 0.47), await pointIn(".surroundings .area", 0.53));
      assert.match(await text(".surroundings output"), /^6\.64\d s to 6\.65\d s$/);
      assert.ok((await text(".surroundings .area")).includes(HOSTILE), "a hostile key is shown as text");
      assert.equal(await range(), WHOLE);
    });

    await t.test("at 400 px, no label of a phase, a fault or a mark is cut or covers another", async () => {
      await page.open(pathToFileURL(file).href, { width: 400, height: 800, dark: false });
      await page.until("document.documentElement.classList.contains('scripted')");
      const broken = `[...document.querySelectorAll("#lanes .span, #lanes .labels span, #latency .labels span")].filter((one, _, all) => {
        const a = one.getBoundingClientRect();
        const covers = (b) => a.left < b.right - 1 && b.left < a.right - 1 && Math.abs(a.top - b.top) < 8;
        return one.scrollWidth > one.clientWidth || all.some((other) => other !== one && covers(other.getBoundingClientRect()));
      }).map((one) => one.innerText)`;
      assert.deepEqual(await page.evaluate(broken), []);
      assert.match(await text("#lanes .area"), /most .*steady .*partition \(n1\)/);
    });

    await t.test(
      "at 400 px and without scripts, every chart and value is there without scrolling sideways",
      async () => {
        await page.open(pathToFileURL(file).href, { width: 400, height: 800, dark: true, scripts: false });
        await page.evaluate("for (const details of document.querySelectorAll('details')) details.open = true");
        assert.equal(await page.evaluate("document.documentElement.classList.contains('scripted')"), false);
        await fitsItsWindow(page);
        const overflowing = `[...document.querySelectorAll(".scroll, pre, td, .tile, .proof p, .logs, .commands, .plot")]
        .filter((one) => one.scrollWidth > one.clientWidth + 1 || one.getBoundingClientRect().right > 400)
        .map((one) => one.outerHTML.slice(0, 120))`;
        assert.deepEqual(await page.evaluate(overflowing), []);
        const drawn =
          "[...document.querySelectorAll('.area svg')].filter((svg) => svg.clientWidth > 200 && svg.children.length > 1).length";
        assert.equal(await page.evaluate(drawn), await page.evaluate("document.querySelectorAll('.plot').length"));
        assert.equal(
          await page.evaluate("document.querySelector('.proof').getBoundingClientRect().bottom < 800"),
          true,
        );
      },
    );

    await t.test("under Jenkins's content policy, and only there, the page begins with what to do", async (t) => {
      assert.doesNotMatch(await text("body"), /Download this file/);
      const policy = "sandbox allow-same-origin; default-src 'none'; img-src 'self'; style-src 'self'";
      const server = createServer((_request, response) => {
        response.writeHead(200, {
          "content-type": "text/html",
          "content-security-policy": policy,
          connection: "close",
        });
        response.end(readFileSync(file));
      });
      t.after(() => server.close());
      await once(server.listen(0, "127.0.0.1"), "listening");
      // The browser reports each blocked style as an error, so this page is kept apart from the other.
      const served = new Page(chromiumPath() as string);
      t.after(() => served.close());
      const { port } = server.address() as AddressInfo;
      await served.open(`http://127.0.0.1:${port}/`, { width: 1366, height: 768, dark: false });
      const shown = String(await served.evaluate("document.body.innerText"));
      assert.match(shown, /^Download this file and open it from your disk\s.*Resource Root URL.*\sFAIL /s);
    });
  });
});
