/** `faultline pack <run>`: exports a run as one plan file with its evidence, small enough to attach to a bug report. */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import { RUN_FILES } from "../harness/history/run-files.ts";
import { packRun } from "../harness/run/pack.ts";
import { CommandError } from "./shared/exit.ts";
import { print } from "./shared/print.ts";

export function addPack(program: Command): void {
  program
    .command("pack")
    .argument("<run>", "a run folder")
    .option("--out <file>", "output file (default: standard output)")
    .action(async (folder: string, { out }: { readonly out?: string }) => {
      if (!existsSync(join(folder, RUN_FILES.verdict)))
        throw new CommandError(`${folder} has no ${RUN_FILES.verdict}: expected the folder of a finished run`);
      const text = await packRun(folder);
      if (out === undefined) return await print(text.trimEnd());
      try {
        writeFileSync(out, text);
      } catch (error) {
        throw new CommandError(`cannot write ${out}: ${(error as Error).message}`);
      }
    });
}
