import { existsSync, statSync } from "node:fs";
import type { Command } from "commander";
import { STANDARD_INPUT } from "../env/node/text-files.ts";
import { HistoryError } from "../harness/history/reader.ts";
import { RUN_FILES } from "../harness/history/run-files.ts";
import type { Verdict } from "../harness/model/verdict.ts";
import { BUILT_IN } from "../harness/registry.ts";
import { checkHistory, checkRunFolder, isRunFolder } from "../harness/run/evaluate.ts";
import { verdictLines } from "./run/summary.ts";
import { CommandError } from "./shared/exit.ts";
import { print } from "./shared/print.ts";

/** `faultline check <file>`: the verdict of a run's folder (verdict.json is written again) or of a history alone. */
export function addCheck(program: Command, exit: (code: number) => void): void {
  program
    .command("check")
    .argument("<path>", "reports/RUN, a history file, or - for standard input")
    .option("--json", "print the verdict as JSON")
    .action(async (path: string, options: { readonly json?: true }) => {
      if (path !== STANDARD_INPUT && !existsSync(path))
        throw new CommandError(`${path} does not exist: name a run's folder or a history file`);
      const verdict = await judged(path);
      await print(options.json ? JSON.stringify(verdict, null, 2) : verdictText(verdict));
      exit(verdict.exitCode);
    });
}

async function judged(path: string): Promise<Verdict> {
  try {
    if (isRunFolder(path)) return await checkRunFolder(path, BUILT_IN);
    if (path !== STANDARD_INPUT && statSync(path).isDirectory())
      throw new HistoryError(`${path} has no ${RUN_FILES.history}: name the folder of one run whose load began`);
    return await checkHistory(path, BUILT_IN);
  } catch (error) {
    if (error instanceof HistoryError) throw new CommandError(error.message);
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== undefined) throw new CommandError(`${path} cannot be read: ${message}`);
    throw error;
  }
}

function verdictText(verdict: Verdict): string {
  const findings = verdict.checks.flatMap((check) =>
    check.findings.map((finding) => `    ${check.check}: ${finding.text}`),
  );
  return [...verdictLines(verdict), ...findings].join("\n");
}
