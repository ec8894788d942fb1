import { cpSync, existsSync, realpathSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import { appendNight, readNights } from "../harness/history/nights.ts";
import type { Night, NightRun } from "../harness/model/night.ts";
import { writeIndex } from "../harness/report/nights/write.ts";
import { checkReportsDir, makeRunFolder } from "../harness/run/folder.ts";
import { mergeNights } from "../harness/series/suite/merge.ts";
import { annotationsOfNight, junitOfNight, markdownOfNight } from "../harness/series/suite/outputs.ts";
import { CommandError } from "./exit.ts";
import { addOutputOptions, checkOutputs, type OutputOptions, writeTexts } from "./outputs.ts";
import { print } from "./print.ts";
import { nightText } from "./suite-text.ts";

interface MergeOptions extends OutputOptions {
  readonly out: string;
  readonly json?: true;
}

/** `faultline merge <folders>`: the last night of each machine's reports becomes one night; the exit code is that of its worst run. */
export function addMerge(program: Command, exit: (code: number) => void): void {
  addOutputOptions(program.command("merge"))
    .argument("<reports...>", "folders that `faultline suite --shard i/n` wrote, the first machine's first")
    .option("--out <dir>", "where the night's folder and the history go", "reports")
    .option("--json", "print the night as JSON instead of the table")
    .action(async (folders: readonly string[], options: MergeOptions) => exit(await run(folders, options)));
}

async function run(folders: readonly string[], options: MergeOptions): Promise<number> {
  const { out } = options;
  const found = folders.map((folder) => ({ folder, last: lastNight(folder) }));
  const [first] = found as [(typeof found)[number]];
  const places = found.map(({ folder }) => realpathSync(folder));
  for (const [i, { folder, last }] of found.entries()) {
    if (places.indexOf(places[i] as string) < i) throw new CommandError(`${folder} stands here twice`);
    if (last.suite !== first.last.suite || last.faultlineVersion !== first.last.faultlineVersion)
      throw new CommandError(`${folder}: ${nameOf(last)}, and ${first.folder} has ${nameOf(first.last)}`);
  }
  checkReportsDir(out);
  checkOutputs(options);
  const name = makeRunFolder(out, first.last.suite, new Date(first.last.startedAt));
  const moved = found.map(({ folder, last }, i) => ({
    ...last,
    runs: last.runs.map((one) => withReport(one, folder, last, out, join(name, `machine-${i + 1}`))),
  }));
  const night = mergeNights(name, moved);
  appendNight(out, night);
  writeIndex(out);
  writeTexts(
    { junit: junitOfNight(night), markdown: markdownOfNight(night), annotations: annotationsOfNight(night) },
    options,
    process.env,
  );
  await print(options.json ? JSON.stringify(night, null, 2) : nightText(night, out));
  return night.exitCode;
}

function lastNight(folder: string): Night {
  const last = readNights(folder).nights.at(-1);
  if (last === undefined) throw new CommandError(`${folder}: no night has ended there; name a folder of reports`);
  return last;
}

function nameOf({ suite, faultlineVersion }: Night): string {
  return `a night of ${suite} by faultline ${faultlineVersion}`;
}

/** Copies what a machine kept of a run, and says where it lies now. */
function withReport(run: NightRun, from: string, { night }: Night, out: string, into: string): NightRun {
  const { report } = run;
  const folder = report === null ? null : report.split("/").slice(0, -1).join("/");
  if (report === null || folder === null || !existsSync(join(from, report))) return { ...run, report: null };
  const place = join(into, folder.slice(night.length + 1));
  cpSync(join(from, folder), join(out, place), { recursive: true });
  return { ...run, report: join(place, report.slice(folder.length + 1)) };
}
