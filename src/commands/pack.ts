import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import { RUN_FILES } from "../harness/history/run-files.ts";
import { packRun } from "../harness/run/pack.ts";
import { CommandError } from "./shared/exit.ts";
import { print } from "./shared/print.ts";

/** `faultline pack <run>`: a plan file that says what it did, small enough for an issue or a mail. */
export function addPack(program: Command): void {
  program
    .command("pack")
    .argument("<run>", "the folder of a run")
    .option("--out <file>", "where it goes; by itself to standard output")
    .action(async (folder: string, { out }: { readonly out?: string }) => {
      if (!existsSync(join(folder, RUN_FILES.verdict)))
        throw new CommandError(
          `${folder} has no ${RUN_FILES.verdict}: name the folder of a run that wrote its verdict`,
        );
      const text = await packRun(folder);
      if (out === undefined) return await print(text.trimEnd());
      try {
        writeFileSync(out, text);
      } catch (error) {
        throw new CommandError(`${out} cannot be written: ${(error as Error).message}`);
      }
    });
}
