/** `faultline check`: checks a run folder (rewriting its verdict.json) or a history file. */
import type { Command } from "commander";
import type { Verdict } from "../harness/model/verdict.ts";
import { checkPath } from "../harness/run/check-path.ts";
import { verdictLines } from "./run/summary.ts";
import { addPluginOptions, type PluginOptions, registryOf } from "./shared/plugin-options.ts";
import { print } from "./shared/print.ts";

export function addCheck(program: Command, exit: (code: number) => void): void {
  addPluginOptions(program.command("check"))
    .argument("<path>", "a run folder, a history file, or - for standard input")
    .option("--json", "print the verdict as JSON")
    .action(async (path: string, options: PluginOptions & { readonly json?: true }) => {
      const verdict = await checkPath(path, await registryOf(options), options.trust === true);
      await print(options.json ? JSON.stringify(verdict, null, 2) : verdictText(verdict));
      exit(verdict.exitCode);
    });
}

function verdictText(verdict: Verdict): string {
  const findings = verdict.checks.flatMap((check) =>
    check.findings.map((finding) => `    ${check.check}: ${finding.text}`),
  );
  return [...verdictLines(verdict), ...findings].join("\n");
}
