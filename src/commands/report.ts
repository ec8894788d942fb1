import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import { RUN_FILES } from "../harness/history/run-files.ts";
import { SUITE_HISTORY_FILE } from "../harness/history/suite-history.ts";
import { CommandError } from "./shared/exit.ts";
import { print } from "./shared/print.ts";

/** `faultline report <folder> [run]`: writes a page from what lies there: of a run, of two side by side, or of all nights. */
export function addReport(program: Command): void {
  program
    .command("report")
    .argument("<folder>", `of a run, reports/..., or of ${SUITE_HISTORY_FILE}`)
    .argument("[run]", "folder of a second run, to lay both side by side")
    .action(async (folder: string, second?: string) => {
      if (second === undefined && isOfNights(folder)) {
        const { writeIndex } = await import("../harness/report/dashboard/write.ts");
        await print(writeIndex(folder));
        return;
      }
      for (const run of [folder, ...(second === undefined ? [] : [second])]) checkRun(run);
      if (second === undefined) {
        const { writeReport } = await import("../harness/report/write.ts");
        await print(await writeReport(folder));
      } else {
        const { writePair } = await import("../harness/report/pair/write.ts");
        await print(await writePair(folder, second));
      }
    });
}

/** A run's folder may hold a file of that name, too: its own history, unpacked. */
function isOfNights(folder: string): boolean {
  return existsSync(join(folder, SUITE_HISTORY_FILE)) && !existsSync(join(folder, RUN_FILES.plan));
}

function checkRun(folder: string): void {
  for (const name of [RUN_FILES.plan, RUN_FILES.events, RUN_FILES.samples, RUN_FILES.verdict])
    if (!existsSync(join(folder, name)))
      throw new CommandError(`${join(folder, name)} is missing: name the folder of a run that wrote its verdict`);
}
