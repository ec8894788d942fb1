/** Writes the HTML report of a run folder. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { RUN_FILES, readEvents, readPlan, readSamples, readVerdict } from "../history/run-files.ts";
import { charts } from "./charts.ts";
import { type LeaseEvidence, readLeaseEvidence } from "./lease-evidence.ts";
import { page } from "./page.ts";
import { renderChart } from "./render.ts";
import { pageScripts } from "./scripts.ts";

/**
 * Writes report.html from the files in `folder`, and returns its path. Pass `leases` if `readLeaseEvidence` has already
 * run.
 */
export async function writeReport(folder: string, leases?: LeaseEvidence | null): Promise<string> {
  const run = {
    plan: readPlan(folder),
    events: readEvents(folder),
    samples: readSamples(folder),
    verdict: readVerdict(folder),
    leases: leases === undefined ? await readLeaseEvidence(folder) : leases,
  };
  const rendered = await Promise.all(charts(run.samples, run.events).map(renderChart));
  const path = join(folder, RUN_FILES.report);
  writeFileSync(path, page(run, rendered, pageScripts()));
  return path;
}
