/**
 * Measures the peak memory of checking a generated history in epochs, with recurring bursts of unknown writes.
 *
 *   npm run program -- bench/epochs [--operations 100000000] [--baseline 10000000] [--watched] [--smoke]
 *
 * The history streams, so the peak after `baseline` operations is that of a history of this length. Exits with 1 unless
 * every epoch passes, and the final peak is within 1.5 times that one and under 1 GB.
 */
import { setImmediate } from "node:timers/promises";
import { parseArgs } from "node:util";
import { checkEpoch } from "../../src/harness/checks/epochs/step.ts";
import { ArchiveFiles } from "../../src/harness/run/epochs/archive-files.ts";
import { asStored, MODEL_OPTIONS } from "../harness/checks/epochs/equivalence.ts";
import { streamOf } from "../harness/checks/epochs/stream.ts";
import { temporaryFolder } from "../support/resources.ts";

const GROWTH_MAX = 1.5;
const PEAK_MEGABYTES_MAX = 1000;
const PROGRESS_LINES = 10;

const { values } = parseArgs({
  options: {
    operations: { type: "string" },
    baseline: { type: "string" },
    watched: { type: "boolean", default: false },
    smoke: { type: "boolean", default: false },
  },
});
const operations = Number(values.operations ?? (values.smoke ? 1.5e6 : 100e6));
const baseline = Number(values.baseline ?? (values.smoke ? 1e6 : operations / 10));
if (!(baseline > 0 && baseline <= operations)) throw new Error("expected 0 < --baseline <= --operations");

const folder = temporaryFolder();

const archive = new ArchiveFiles(folder);
const checks = ["linearizable", "serializable", ...(values.watched ? ["watch"] : [])];
const peakMegabytes = (): number => Math.round((process.resourceUsage().maxRSS * 1024) / 1e6);
let stored: ReturnType<typeof asStored> | undefined;
let checked = 0;
let archived = 0;
let printed = 0;
let baselineMegabytes = 0;
for (const segment of streamOf({ operations, ratePerSecond: 5000, keys: 1000, isWatched: values.watched })) {
  const result = checkEpoch(stored?.carry ?? null, segment, { ...MODEL_OPTIONS, checks, archive });
  const failed = result.checks.find(({ verdict }) => verdict !== "valid");
  if (failed !== undefined)
    throw new Error(`after ${checked} operations: ${failed.findings[0]?.text ?? failed.summary}`);
  archive.add(result.archived);
  stored = asStored(result.carry);
  checked += segment.operations.length;
  archived += result.archived.length;
  if (checked >= baseline) baselineMegabytes ||= peakMegabytes();
  if (segment.isLast || checked - printed >= operations / PROGRESS_LINES) {
    printed = checked;
    const sizes = `peak ${peakMegabytes()} MB, carry ${(stored.bytes / 1e6).toFixed(1)} MB, ${archived} writes archived`;
    console.log(`${checked} operations: ${sizes}, ${(process.cpuUsage().user / 1e6).toFixed(0)} s CPU`);
  }
  // Lets a signal through.
  await setImmediate();
}
const growth = peakMegabytes() / baselineMegabytes;
console.log(`The peak is ${growth.toFixed(2)} times the ${baselineMegabytes} MB for ${baseline} operations.`);
if (growth > GROWTH_MAX || peakMegabytes() >= PEAK_MEGABYTES_MAX) process.exitCode = 1;
