/**
 * Puts a line at the top of each page of a suite run, which names the suite run and links to it on the dashboard. The
 * commands that write those pages do not know the suite, and `merge` moves them, so the line is added afterwards.
 */

import { closeSync, constants, openSync, readFileSync, readSync, statSync } from "node:fs";
import { dirname, relative, resolve, sep } from "node:path";
import { replaceFile } from "../../../env/node/replace-file.ts";
import { isSystemError } from "../../model/exit.ts";
import type { SuiteRun } from "../../model/suite-run.ts";
import { redact } from "../../secrets/known.ts";
import { type ConfinedPath, filesIn, findConfined } from "../../stored/confined-path.ts";
import { DASHBOARD_FILE } from "../../stored/reports-folder.ts";
import { findSuiteRun, SUITE_HISTORY_FILE } from "../../stored/suite-history.ts";
import { html } from "../document/html.ts";
import { suiteRunId } from "./links.ts";
import { labelledTimeOf } from "./text.ts";

/** How every release has begun its pages. A page of another program in a suite run's folder is left alone. */
const OWN_HEAD = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none';`;
/** The start of a page, up to where the line belongs, and then the line if the page has one. */
const PAGE_START = new RegExp(`^(${RegExp.escape(OWN_HEAD)}.*?</head>\\s*<body>)(<nav id="suite-run".*?</nav>)?`, "s");
/** Covers the style sheet and the line, so that the pages that are up to date need not be read whole every night. */
const START_BYTES = 64 * 1024;
/** The deepest page is that of a hunt's run after a merge: SUITE-RUN/MACHINE/HUNT/RUN/report.html. */
const DEPTH_MAX = 5;

/** The pages in a suite run's folder. Throws system errors. */
export function pagesOf(reportsDir: string, { night }: Pick<SuiteRun, "night">): readonly ConfinedPath[] {
  const folder = findConfined(reportsDir, night, "folder");
  return folder === null ? [] : filesIn(folder).filter((file) => file.endsWith(".html"));
}

/**
 * Adds or corrects the line in every page of the suite run that can be written, and changes nothing else in it. The
 * pages of releases up to 0.9.0 were written without it.
 */
export function linkPages(reportsDir: string, suiteRun: SuiteRun): void {
  ifPossible(() => {
    for (const page of pagesOf(reportsDir, suiteRun)) ifPossible(() => linkPage(reportsDir, suiteRun, page));
  });
}

/**
 * A full disk, a read-only folder or the runs of another user must not cost a suite its verdict for the sake of a link.
 * The page stays as it was, and the next dashboard tries again.
 */
function ifPossible(link: () => void): void {
  try {
    link();
  } catch (error) {
    if (!isSystemError(error)) throw error;
  }
}

/** Restores the line in a page that was written again, if that belongs to a suite run. Throws system errors. */
export function relinkPage(path: string): void {
  const page = resolve(path);
  for (let depth = 1, folder = dirname(page); depth <= DEPTH_MAX; depth++, folder = dirname(folder)) {
    if ([DASHBOARD_FILE, SUITE_HISTORY_FILE].some((name) => findConfined(folder, name, "file") === null)) continue;
    const [night = ""] = relative(folder, page).split(sep);
    const suiteRun = findSuiteRun(folder, night);
    if (suiteRun !== undefined) linkPage(folder, redact(suiteRun), page);
  }
}

function linkPage(reportsDir: string, suiteRun: SuiteRun, page: string): void {
  const dashboard = `${relative(dirname(page), reportsDir)}/${DASHBOARD_FILE}`;
  // The style is inline, because the page may be that of an earlier release.
  const { markup } =
    html`<nav id="suite-run" aria-label="Suite run" style="margin:-10px 0 8px;font-size:13px;overflow-wrap:anywhere"><a href="${dashboard}">Trend dashboard</a> › <a href="${dashboard}#${suiteRunId(suiteRun)}">Suite ${suiteRun.suite}, ${labelledTimeOf(suiteRun)}</a></nav>`;
  // Latin-1 maps each byte to one character, so the rest of the page stays the same whatever has edited it.
  const line = Buffer.from(markup).toString("latin1");
  const found = PAGE_START.exec(startOf(page));
  if (found === null || found[2] === line) return;
  const { mode } = statSync(page);
  if ((mode & constants.S_IWUSR) === 0) return;
  const linked = readFileSync(page, "latin1").replace(PAGE_START, (_, start: string) => start + line);
  replaceFile(page, Buffer.from(linked, "latin1"), mode & 0o777);
}

function startOf(path: string): string {
  const file = openSync(path, "r");
  try {
    const buffer = Buffer.allocUnsafe(START_BYTES);
    return buffer.toString("latin1", 0, readSync(file, buffer));
  } finally {
    closeSync(file);
  }
}
