/** `faultline check`: checks a run folder (rewriting its verdict.json) or a history file, also another tool's. */
import { type Command, Option } from "commander";
import { HISTORY_FORMATS } from "../harness/history/import/formats.ts";
import { checkPath, type HistoryOptions } from "../harness/run/check-path.ts";
import { verdictLines } from "./run/summary.ts";
import { addPluginOptions, type PluginOptions, registryOf } from "./shared/plugin-options.ts";
import { print } from "./shared/print.ts";

export function addCheck(program: Command, exit: (code: number) => void): void {
  addPluginOptions(program.command("check"))
    .argument(
      "<path>",
      "a run folder, a history file, a folder from Jepsen or etcd's robustness tests, or - for standard input",
    )
    .addOption(new Option("--format <format>", "the history's format; guessed by default").choices(HISTORY_FORMATS))
    .option("--initial <value>", "the initial value of the registers in a Jepsen history, such as 0; default: nil")
    .option("--json", "print the verdict as JSON")
    .action(async (path: string, options: PluginOptions & HistoryOptions & { readonly json?: true }) => {
      const verdict = await checkPath(path, await registryOf(options), options.trust === true, options);
      await print(
        options.json ? JSON.stringify(verdict, null, 2) : verdictLines(verdict, Number.POSITIVE_INFINITY).join("\n"),
      );
      exit(verdict.exitCode);
    });
}
