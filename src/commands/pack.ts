/** `faultline pack [run]`: exports a run as one plan file with its evidence, small enough to attach to a bug report. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { EXIT } from "../harness/model/exit.ts";
import { packRun } from "../harness/reproduce/pack/pack.ts";
import { concludeIfKilled } from "../harness/run/layouts.ts";
import { readShrunkRun } from "../harness/run/pack/shrunk-run.ts";
import { RUN_FILES, readSamples } from "../harness/stored/run-files.ts";
import { type Command, defineCommand } from "./shared/command.ts";
import { CommandError, cannotWrite } from "./shared/exit.ts";
import { FINISHED_RUN, latestRun } from "./shared/latest-run.ts";
import { argument, option, toggle } from "./shared/option.ts";
import { packedRunOf, refuseToReplace, writeOutput } from "./shared/output-files.ts";
import { printable } from "./shared/printable.ts";

export const PACK: Command = defineCommand({
  name: "pack",
  options: {
    folder: argument("[run]", "a run folder (default: the latest run in reports/)"),
    out: option("<file>", "output file (default: standard output)"),
    original: toggle("export the original run, even if shrink has found a smaller plan for it"),
    trust: toggle("also include the files that the plan's applications name in their commands, such as scripts"),
  },
  async run({ out, original, trust, folder = latestRun(FINISHED_RUN, trust) }) {
    await concludeIfKilled(folder);
    if (!existsSync(join(folder, RUN_FILES.verdict))) {
      const pack = join(folder, RUN_FILES.pack);
      const advice = existsSync(pack) ? `use the pack that it has, ${pack}` : "expected the folder of a finished run";
      throw new CommandError(`${folder} has no ${RUN_FILES.verdict}: ${advice}`);
    }
    if (out !== undefined && !isPackOf(folder, out)) refuseToReplace("--out", out, []);
    const text = await packRun(folder, trust === true, (line) => console.error(printable(line)), {
      original: original === true,
    });
    if (out === undefined) return { text: text.trimEnd() };
    try {
      writeOutput(out, text);
      console.error(printable(`wrote ${out}`));
      return EXIT.pass;
    } catch (error) {
      throw cannotWrite(out, error);
    }
  },
});

/** Whether `file` is an earlier pack of this run, which can be made again. */
function isPackOf(folder: string, file: string): boolean {
  const packed = packedRunOf(file);
  return (
    packed !== null && [folder, readShrunkRun(folder)?.folder ?? folder].some((one) => readSamples(one).run === packed)
  );
}
