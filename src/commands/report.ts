/**
 * `faultline report <folder> [run]`: generates HTML from stored files: a run's report, a comparison of two runs, or a
 * suite's trend dashboard.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { RUN_FILES } from "../harness/history/run-files.ts";
import { SUITE_HISTORY_FILE } from "../harness/history/suite-history.ts";
import { type Command, defineCommand } from "./shared/command.ts";
import { CommandError } from "./shared/exit.ts";
import { argument, toggle } from "./shared/option.ts";

export const REPORT: Command = defineCommand({
  name: "report",
  options: {
    folder: argument("<folder>", `a run folder, or a folder with a suite's ${SUITE_HISTORY_FILE}`),
    second: argument("[run]", "a second run folder, to compare the two runs side by side"),
    csv: toggle("instead of a page, write one run's metrics and time series into its folder as CSV"),
  },
  async run({ folder, second, csv }) {
    if (csv) {
      if (second !== undefined) throw new CommandError("--csv takes one run");
      requireFinishedRun(folder);
      const { writeCsv } = await import("../harness/report/csv.ts");
      return { text: writeCsv(folder).join("\n") };
    }
    if (second === undefined && isSuiteFolder(folder)) {
      const { writeDashboard } = await import("../harness/report/dashboard/write.ts");
      return { text: writeDashboard(folder) };
    }
    for (const run of [folder, ...(second === undefined ? [] : [second])]) requireFinishedRun(run);
    if (second === undefined) {
      const { writeReport } = await import("../harness/report/run/write.ts");
      return { text: await writeReport(folder) };
    }
    const { writePair } = await import("../harness/report/pair/write.ts");
    return { text: writePair(folder, second) };
  },
});

/**
 * Whether the folder holds a suite history. A run folder can have a file of the same name: its own history,
 * decompressed.
 */
function isSuiteFolder(folder: string): boolean {
  return existsSync(join(folder, SUITE_HISTORY_FILE)) && !existsSync(join(folder, RUN_FILES.plan));
}

function requireFinishedRun(folder: string): void {
  for (const name of [RUN_FILES.plan, RUN_FILES.events, RUN_FILES.samples, RUN_FILES.verdict])
    if (!existsSync(join(folder, name)))
      throw new CommandError(`${join(folder, name)} is missing: expected the folder of a finished run`);
}
