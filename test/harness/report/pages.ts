/** Writes reports into temporary folders, and extracts text and plot data from them. */

import { mkdtempSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import type { Invocation } from "../../../src/harness/invocation.ts";
import type { Plot, PlotData } from "../../../src/harness/report/plot/model.ts";
import { writeReport } from "../../../src/harness/report/run/write.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { writeRun } from "./partitioned-run.ts";

const root = temporaryFolder();

type Run = Parameters<typeof writeRun>[1];
type Logs = Parameters<typeof writeRun>[2];

export function folderOf(run: Run, logs?: Logs): Promise<string> {
  return writeRun(mkdtempSync(join(root, "run-")), run, logs);
}

export async function pageOf(run: Run, logs?: Logs, invocation?: Invocation): Promise<string> {
  return readFileSync(await writeReport(await folderOf(run, logs), { invocation }), "utf8");
}

/** The section whose heading has this id; empty if there is none. */
export function sectionOf(page: string, id: string): string {
  return new RegExp(`<section>(?:<details><summary>)?<h2 id="${id}">[\\s\\S]*?</section>`).exec(page)?.[0] ?? "";
}

export function headerOf(page: string): string {
  return /<header>[\s\S]*<\/header>/.exec(page)?.[0] ?? "";
}

/** Markup as a reader sees it, with one space for any tags and white space. */
export function textOf(markup: string): string {
  const entities: Record<string, string> = { lt: "<", gt: ">", quot: '"', "#39": "'", amp: "&" };
  return markup
    .replace(/(<[^>]*>|\s)+/g, " ")
    .replace(/&(#?\w+);/g, (_, name: string) => entities[name] ?? "")
    .trim();
}

/** The page with its plots' data as JSON, since base64 can spell any word. */
export function unpackedPage(page: string): string {
  return page.replace(/(?<=data-plots=")[^"]+/g, (data) => gunzipSync(Buffer.from(data, "base64")).toString());
}

export function plotsOf(markup: string): readonly (Plot & Pick<PlotData, "axis">)[] {
  return [...markup.matchAll(/data-plots="([^"]*)"/g)].flatMap(([, packed = ""]) => {
    const { axis, plots } = JSON.parse(gunzipSync(Buffer.from(packed, "base64")).toString()) as PlotData;
    return plots.map((plot) => ({ ...plot, axis }));
  });
}

/** The labels in the legend of one figure. */
export function legendOf(page: string, id: string): readonly string[] {
  const list = new RegExp(`<figure [^>]*id="${id}">[\\s\\S]*?<ul class="keys">(.*?)</ul>`).exec(page)?.[1] ?? "";
  return list.split("</li>").slice(0, -1).map(textOf);
}
