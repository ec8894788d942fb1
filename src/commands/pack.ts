import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import { stringify } from "yaml";
import { RUN_FILES, readPlan } from "../harness/history/run-files.ts";
import { planText } from "../harness/plan/plan.ts";
import { BUILT_IN } from "../harness/registry.ts";
import { readEvidence } from "../harness/report/evidence.ts";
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
      const text = await packed(folder);
      if (out === undefined) return await print(text.trimEnd());
      try {
        writeFileSync(out, text);
      } catch (error) {
        throw new CommandError(`${out} cannot be written: ${(error as Error).message}`);
      }
    });
}

/** The plan, and what happened under a key that a plan's reader passes over. */
async function packed(folder: string): Promise<string> {
  const evidence = await readEvidence(folder);
  const comment = `${evidence.headline}\n\`faultline run FILE\` runs this plan again; what it did is below.`;
  const plan = planText(readPlan(folder), BUILT_IN, { comment, seeded: true });
  return `${plan}\n${stringify({ "x-evidence": evidence }, { lineWidth: 0 })}`;
}
