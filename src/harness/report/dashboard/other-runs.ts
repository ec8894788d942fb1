/** Finds and lists the runs and hunts in a reports folder that no suite made, and the pages of other commands. */

import { type Dirent, existsSync, readdirSync } from "node:fs";
import { join, posix } from "node:path";
import { labelledBuildText, testedStoreOf, testedStoreText } from "../../model/build.ts";
import { isSystemError } from "../../model/exit.ts";
import { formatCount } from "../../model/format.ts";
import { redact } from "../../secrets/known.ts";
import { HUNT_FILES, readHuntSummary } from "../../stored/hunt-files.ts";
import { addSecretsOfRun } from "../../stored/quoted-secrets.ts";
import { RunFileError } from "../../stored/run-file-error.ts";
import { isUnfinished, RUN_FILES, readSamples, readVerdict } from "../../stored/run-files.ts";
import { statusBadge } from "../document/badge.ts";
import { type Html, hrefOf, html } from "../document/html.ts";
import type { Provenance } from "../document/provenance.ts";
import { dataTable, folded, type Row } from "../document/table.ts";
import { qualifiedHeadline } from "../text/caveats.ts";
import { startTimeOf } from "../text/dates.ts";

/** Only the newest are read. The name of a run folder starts with its date. */
const RUNS_MAX = 300;
/** Reaches the runs of `--out reports/NAME`, and those of a benchmark there. */
const DEPTH_MAX = 3;
const EXPANDED = 20;

/** Paths relative to the reports folder, newest first. */
interface OtherRuns {
  readonly runs: readonly string[];
  readonly hunts: readonly string[];
  readonly pages: readonly string[];
}

/** Skips hidden and unreadable folders, links, and the folders named in `ofSuites`. */
export function findOtherRuns(reportsDir: string, ofSuites: ReadonlySet<string>): OtherRuns {
  const [runs, pages]: [string[], string[]] = [[], []];
  const hunts: string[] = [];
  const visit = (path: string, depth: number): void => {
    const entries = entriesOf(join(reportsDir, path));
    const names = entries.map(({ name }) => name);
    if (depth > 0 && (names.includes(RUN_FILES.verdict) || names.includes(RUN_FILES.unfinished))) runs.push(path);
    else if (depth > 0 && Object.values(HUNT_FILES).every((file) => names.includes(file))) hunts.push(path);
    else if (depth === 0 || !names.includes(RUN_FILES.plan)) {
      if (depth > 0) pages.push(...names.filter((name) => name.endsWith(".html")).map((name) => `${path}/${name}`));
      for (const entry of depth < DEPTH_MAX ? entries : [])
        if (entry.isDirectory() && !/^(\.|node_modules$)/.test(entry.name) && !ofSuites.has(entry.name))
          visit(posix.join(path, entry.name), depth + 1);
    }
  };
  visit("", 0);
  const newestFirst = (a: string, b: string): number => posix.basename(b).localeCompare(posix.basename(a));
  return { runs: runs.sort(newestFirst), hunts: hunts.sort(newestFirst), pages: pages.sort().reverse() };
}

function entriesOf(folder: string): readonly Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch {
    return [];
  }
}

/** Tables of the hunts and the runs, and a list of the pages; null if there are none. */
export function otherRunsList(reportsDir: string, { runs, hunts, pages }: OtherRuns): Html | null {
  if (runs.length + hunts.length + pages.length === 0) return null;
  const table = (
    noun: string,
    paths: readonly string[],
    read: (reportsDir: string, path: string) => Row,
  ): Html | null => {
    const columns = [
      { title: noun, kind: "name" },
      { title: "result", kind: "text" },
      { title: "target", kind: "text" },
    ] as const;
    const rows = paths.slice(0, RUNS_MAX).map((path) => read(reportsDir, path));
    return rows.length === 0 ? null : folded(rows, EXPANDED, `${noun}s`, (some) => dataTable(columns, some));
  };
  const links = pages.slice(0, RUNS_MAX).map((page) => html`<li><a href="${hrefOf(page)}">${page}</a></li>`);
  return html`<div class="other-runs">${table("hunt", hunts, huntRow)}${table("run", runs, runRow)}
${runs.length > RUNS_MAX ? html`<p class="soft">${formatCount(runs.length - RUNS_MAX)} older runs are not listed.</p>` : null}
${links.length === 0 ? null : html`<h3>Other results</h3>${folded(links, EXPANDED, "results", (some) => html`<ul>${some}</ul>`)}`}</div>`;
}

/** That of the newest run, or else of the newest hunt. Null if there is neither, or it cannot be read. */
export function newestProvenance(reportsDir: string, { runs: [run], hunts: [hunt] }: OtherRuns): Provenance | null {
  try {
    if (run !== undefined) {
      addSecretsOfRun(join(reportsDir, run));
      const { environment, startedAt } = readSamples(join(reportsDir, run));
      return redact({ stores: [testedStoreOf(environment)], about: "newest run", startedAt });
    }
    if (hunt === undefined) return null;
    const { target, stores = [{ name: target }], startedAt } = readHuntSummary(join(reportsDir, hunt));
    return redact({ stores, about: "newest hunt", startedAt });
  } catch (error) {
    // Its row says why it cannot be read.
    if (!(error instanceof RunFileError) && !isSystemError(error)) throw error;
    return null;
  }
}

function huntRow(reportsDir: string, hunt: string): Row {
  const name = html`<a href="${hrefOf(`${hunt}/${HUNT_FILES.page}`)}">${hunt}</a>`;
  try {
    const summary = redact(readHuntSummary(join(reportsDir, hunt)));
    return [
      html`${name}<div class="soft">${startTimeOf(summary)}</div>`,
      html`${statusBadge(summary.outcome.status)} ${summary.title}`,
      html`${summary.target}${(summary.stores ?? []).map((store) => html`<div class="soft">${testedStoreText(store)}</div>`)}`,
    ];
  } catch (error) {
    return [name, whyUnreadable(error)];
  }
}

function runRow(reportsDir: string, run: string): Row {
  const folder = join(reportsDir, run);
  const report = `${run}/${RUN_FILES.report}`;
  const name = existsSync(join(reportsDir, report)) ? html`<a href="${hrefOf(report)}">${run}</a>` : run;
  if (isUnfinished(folder) && !existsSync(join(folder, RUN_FILES.verdict)))
    return [name, html`Still running, or killed. <code>faultline report</code> on its folder checks a killed run.`];
  try {
    addSecretsOfRun(folder);
    const verdict = redact(readVerdict(folder));
    const { outcome } = verdict;
    const headline = qualifiedHeadline(verdict, outcome.reasons);
    const samples = readSamples(folder);
    const environment = redact(samples.environment);
    return [
      html`${name}<div class="soft">${startTimeOf(samples)}</div>`,
      html`${statusBadge(outcome.status)} ${headline}`,
      html`${environment.target}<div class="soft">${labelledBuildText(environment)}</div>`,
    ];
  } catch (error) {
    return [name, whyUnreadable(error)];
  }
}

/** Rethrows an error that no file has caused. */
function whyUnreadable(error: unknown): Html {
  if (!(error instanceof RunFileError) && !isSystemError(error)) throw error;
  return html`<span class="soft">Cannot be read: ${(error as Error).message}</span>`;
}
