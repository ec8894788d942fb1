/** `faultline check`: checks a run folder (rewriting its verdict.json) or a history file, also another tool's. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { checkPath } from "../harness/run/check-path.ts";
import { wasNotStored } from "../harness/run/layouts.ts";
import { redact } from "../harness/secrets/known.ts";
import { HISTORY_FORMATS } from "../harness/stored/import/formats.ts";
import { RUN_FILES } from "../harness/stored/run-files.ts";
import { checkDocument } from "./run/verdict-document.ts";
import { type Command, defineCommand } from "./shared/command.ts";
import { argument, choice, option } from "./shared/option.ts";
import { outputOptions } from "./shared/outputs.ts";
import { PLUGIN_OPTIONS, registryOf } from "./shared/plugin-options.ts";
import { Progress } from "./shared/progress.ts";

export const CHECK: Command = defineCommand({
  name: "check",
  options: {
    path: argument(
      "<path>",
      "a run folder, a history file, a folder from Jepsen or etcd's robustness tests, or - for standard input",
    ),
    format: choice("<format>", "the format of the history; by default, faultline detects it", HISTORY_FORMATS),
    initial: option("<value>", "the initial value of the registers in a Jepsen history, such as 0 (default: nil)"),
    ...outputOptions("print the verdict as JSON"),
    ...PLUGIN_OPTIONS,
  },
  async run(options) {
    const registry = await registryOf(options);
    const progress = new Progress(process.stderr, { isUsuallyQuick: true });
    const onProgress = (text: string): void => progress.status(text);
    const checking = checkPath(options.path, registry, options.trust === true, { ...options, onProgress });
    const verdict = redact(await checking.finally(() => progress.end()));
    const folder = existsSync(join(options.path, RUN_FILES.samples)) ? options.path : null;
    return checkDocument(verdict, folder, !wasNotStored(verdict));
  },
});
