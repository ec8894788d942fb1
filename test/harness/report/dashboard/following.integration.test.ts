/** Following a regression from the dashboard to its reports and back, in headless Chromium. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { cpSync, readFileSync, rmSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";
import { CARRY_OVER_FILE } from "../../../../src/harness/stored/reports-folder.ts";
import { chromiumPath, Page } from "../../../support/chromium.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { fakeSuiteRunner } from "../../suite/fake-runner.ts";
import { NO_BROWSER } from "../in-browser.ts";
import { addPages, quiet, runNights } from "./nights.ts";

/** Copies what a CI job carries over into a subfolder of a new site, and deletes the original. */
function publish(t: TestContext, reports: string): string {
  const site = temporaryFolder(t);
  for (const path of readFileSync(join(reports, CARRY_OVER_FILE), "utf8").trim().split("\n"))
    cpSync(join(reports, path), join(site, "my store", path));
  rmSync(reports, { recursive: true });
  return site;
}

async function serve(t: TestContext, site: string): Promise<string> {
  const server = createServer(({ url }, response) => {
    readFile(join(site, decodeURIComponent(url))).then(
      (page) => response.writeHead(200, { "content-type": "text/html" }).end(page),
      () => response.writeHead(url === "/favicon.ico" ? 204 : 404).end(),
    );
  });
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${server.address().port}`;
}

function linkNamed(text: string, within = "body"): string {
  return `[...document.querySelectorAll("${within} a")].find((a) => a.textContent.startsWith("${text}"))`;
}

/** Clicks with the mouse, so that an element that another one covers does not count. */
async function click(page: Page, element: string): Promise<void> {
  await page.until(element);
  const centre = await page.evaluate(`(async () => {
    ${element}.scrollIntoView({ block: "center" });
    await new Promise(requestAnimationFrame);
    const { x, y, width, height } = ${element}.getClientRects()[0];
    return [x + width / 2, y + height / 2];
  })()`);
  await page.drag(centre as [number, number]);
}

// Chromium does not keep a page from a file for Back, so there the selection must come from the history.
for (const medium of ["HTTP", "files"])
  test(`a copied folder leads from a regression to its reports and back, over ${medium}`, {
    skip: NO_BROWSER,
  }, async (t) => {
    const fake = fakeSuiteRunner(t);
    const nights = await runNights(fake, [...quiet(10), 6, 6, 6], "keep: { suiteRuns: 5 }");
    await addPages(fake, nights.slice(-5));
    const site = publish(t, fake.reports);
    const root = `${medium === "HTTP" ? await serve(t, site) : pathToFileURL(site).href}/my%20store`;
    const [good, bad] = nights.slice(9).map(({ runs }) => runs[0].report);
    const page = new Page(chromiumPath());
    t.after(() => page.close());
    const arrive = (path: string): Promise<void> =>
      page.until(`location.href === "${root}/${path}" && document.documentElement?.classList.contains("scripted")`);
    const goTo = async (path: string, action: () => Promise<void>): Promise<void> => {
      await page.leaveBy(action);
      await arrive(path);
    };
    const follow = (link: string, path: string): Promise<void> => goTo(path, () => click(page, link));
    const back = async (path: string): Promise<void> => {
      // A pointer over a chart would move its cursor.
      await page.movePointer(0, 0);
      await goTo(path, () => page.back());
    };
    await page.open(`${root}/index.html`, { width: 1366, height: 720, dark: false });
    await arrive("index.html");

    await follow(linkNamed("first bad run"), bad);
    await follow(linkNamed("Suite own, Sun 11 Jan 2026"), `index.html#run-${nights[10].night}`);
    assert.match(await page.evaluate(`document.querySelector("li:target").textContent`), /Far from its baseline/);
    await follow(linkNamed("report", "li:target"), bad);
    await follow(linkNamed("Trend dashboard"), "index.html");

    const points = `[...document.querySelectorAll("#chart-1 .point")]`;
    assert.equal(await page.evaluate(`${points}.length`), 5, "a deleted run has no link");
    await follow(`${points}[1]`, good);
    await back("index.html");
    await page.evaluate(`document.querySelector("#chart-1 .canvas").focus()`);
    for (const key of ["Escape", "ArrowLeft", "ArrowLeft", "ArrowLeft"]) await page.press(key);
    await goTo(bad, () => page.press("Enter"));
    await back("index.html");

    const rows = `[...document.querySelectorAll("#chosen tr")].map((row) => row.innerText)`;
    for (const column of [11, 10]) {
      await page.evaluate(`document.querySelector(".grid tbody tr").cells[${column}].click()`);
      await page.until(`document.querySelector(".grid tbody tr").cells[${column}].matches(".chosen")`);
    }
    const compared = await page.evaluate(rows);
    assert.match(compared.at(-1), /2\.00 ms\s+6\.00 ms\s+3\.00 times$/, "the older run comes first");
    await follow(linkNamed("open", "#chosen"), good);
    await back("index.html");
    await page.until(`!document.getElementById("chosen").hidden`);
    assert.deepEqual(await page.evaluate(rows), compared);
    assert.deepEqual(
      page.errors.filter((error) => !error.startsWith(`network request for ${new URL(root).origin}/`)),
      [],
    );
  });
