/**
 * `npm run program -- harness/report/renew-example` re-checks reports/example and rewrites its verdict and report after
 * an intended change. It never records the run again, because each recording would add 6.5 MB to the git history.
 * Each option renews only one of the README's pictures instead: `-- --first-screen RUN` that of a run of `read-heavy`,
 * `-- --counterexample RUN` that of a failed run, `-- --read-modes PAGE` that of `bench read-modes`, and
 * `-- --regression PAGE` that of `compare etcd@3.5.12 etcd@3.5.13 --plan costs --set 'costs.cases=[keepalive]'`.
 * `-- --library RUN` renews a picture of the library's guide, from a failed or a passed run of its example.
 */

import { writeFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { checkRunFolder } from "../../../src/harness/run/layouts.ts";
import { writeRunReport } from "../../../src/harness/run/report.ts";
import { readVerdict, writeVerdict } from "../../../src/harness/stored/run-files.ts";
import { chromiumPath, Page } from "../../support/chromium.ts";
import "../../support/no-downloads.ts";

export const EXAMPLE = "reports/example";

/**
 * Rewrites the verdict and the report. Each check keeps its stored duration, so that the files change only if the
 * product does.
 */
export async function renew(folder: string): Promise<void> {
  const before = new Map(readVerdict(folder).checks.map((check) => [check.check, check.tookMs]));
  const verdict = await checkRunFolder(folder, BUILT_IN);
  const checks = verdict.checks.map((check) => ({ ...check, tookMs: before.get(check.check) ?? check.tookMs }));
  writeVerdict(folder, { ...verdict, checks });
  await writeRunReport(folder);
}

/** Saves a picture for the README: the part of a report from the element `first` to the element `last`. */
async function takeScreenshot(report: string, picture: string, first: string, last: string): Promise<void> {
  const browser = chromiumPath();
  if (browser === null) return console.error(`no Chromium on this machine: ${picture} is unchanged`);
  const page = new Page(browser);
  try {
    await page.open(pathToFileURL(report).href, { width: 1100, height: 900, dark: false });
    await page.until(
      "document.querySelector('[data-plots]') === null || document.documentElement.classList.contains('scripted')",
    );
    await page.evaluate("document.documentElement.style.scrollbarWidth = 'none'");
    await page.evaluate("document.querySelector('nav')?.style.setProperty('position', 'static')");
    await page.evaluate("document.querySelector('.surroundings')?.setAttribute('open', '')");
    await page.showOnly(first, last);
    writeFileSync(picture, await page.screenshot("window", "webp"));
  } finally {
    await page.close();
  }
}

if (process.argv[1] === import.meta.filename) {
  const { values } = parseArgs({
    options: {
      "first-screen": { type: "string" },
      counterexample: { type: "string" },
      "read-modes": { type: "string" },
      regression: { type: "string" },
      library: { type: "string" },
    },
  });
  if (values["first-screen"] !== undefined)
    await takeScreenshot(await writeRunReport(values["first-screen"]), "docs/report.webp", "header", "header .tiles");
  else if (values.counterexample !== undefined)
    await takeScreenshot(
      await writeRunReport(values.counterexample),
      "docs/counterexample.webp",
      "#incident-1",
      "#incident-1 :is(.surroundings, .proof:not(:has(+ .surroundings)))",
    );
  else if (values["read-modes"] !== undefined)
    await takeScreenshot(values["read-modes"], "docs/read-modes.webp", "header", "header .answer");
  else if (values.regression !== undefined)
    await takeScreenshot(values.regression, "docs/regression.webp", "header", "header figure");
  else if (values.library !== undefined) {
    const name = readVerdict(values.library).outcome.status === "PASS" ? "fix" : "bug";
    await takeScreenshot(await writeRunReport(values.library), `docs/library-${name}.webp`, "header", "header figure");
  } else await renew(EXAMPLE);
}
