/**
 * Reads the times that test/run.ts has left in .build/test-times/:
 *
 *   times.js [--since FILE]   prints each tier's CPU time beside its budget; only for the tiers that ran after FILE
 *   times.js --slow-files     rewrites test/slow-files.txt, which is `npm run program -- times --slow-files`
 */
import { statSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { exitAfterOutput, exitNow } from "../src/env/node/exit.ts";
import { budgetReport } from "./support/runner/budgets.ts";
import { readTimes, SLOW_FILES, timesFileOf } from "./support/runner/times.ts";
import { NONE_SELECTED, TIERS, type Tier } from "./support/tiers.ts";

/** The tiers whose files start in the order of the list. */
const ORDERED: readonly Tier[] = ["integration", "e2e"];
/** A quicker file delays the end of its pool by little, wherever it starts. */
const SLOW_SECONDS = 10;

const { values } = parseArgs({ options: { since: { type: "string" }, "slow-files": { type: "boolean" } } });

function hasRun(tier: Tier): boolean {
  const times = statSync(timesFileOf(tier), { throwIfNoEntry: false });
  return times !== undefined && (values.since === undefined || times.mtimeMs >= statSync(values.since).mtimeMs);
}

function writeSlowFiles(): void {
  if (!ORDERED.every(hasRun))
    exitNow(NONE_SELECTED, `run the tiers first: npm run program -- run ${ORDERED.join(" ")}`);
  const slow = ORDERED.flatMap(readTimes).filter(({ seconds }) => seconds >= SLOW_SECONDS);
  const paths = slow.sort((first, second) => second.seconds - first.seconds).map(({ path }) => `${path}\n`);
  writeFileSync(SLOW_FILES, paths.join(""));
}

if (values["slow-files"]) writeSlowFiles();
else
  for (const line of budgetReport(TIERS.filter(hasRun).map((tier) => ({ tier, files: readTimes(tier) }))))
    console.log(line);
await exitAfterOutput();
