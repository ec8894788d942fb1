/** `faultline check`: checks a run folder (rewriting its verdict.json) or a history file, also another tool's. */

import { checkPath } from "../harness/run/check-path.ts";
import { redact } from "../harness/secrets/known.ts";
import { HISTORY_FORMATS } from "../harness/stored/import/formats.ts";
import { verdictLines } from "./run/summary.ts";
import { type Command, defineCommand } from "./shared/command.ts";
import { argument, choice, option } from "./shared/option.ts";
import { jsonOption } from "./shared/options.ts";
import { PLUGIN_OPTIONS, registryOf } from "./shared/plugin-options.ts";

export const CHECK: Command = defineCommand({
  name: "check",
  options: {
    path: argument(
      "<path>",
      "a run folder, a history file, a folder from Jepsen or etcd's robustness tests, or - for standard input",
    ),
    format: choice("<format>", "the history's format; guessed by default", HISTORY_FORMATS),
    initial: option("<value>", "the initial value of the registers in a Jepsen history, such as 0; default: nil"),
    json: jsonOption("print the verdict as JSON"),
    ...PLUGIN_OPTIONS,
  },
  async run(options) {
    const verdict = redact(await checkPath(options.path, await registryOf(options), options.trust === true, options));
    return {
      text: verdictLines(verdict, Number.POSITIVE_INFINITY).join("\n"),
      json: verdict,
      exitCode: verdict.exitCode,
    };
  },
});
