/** Runs a suite on each patch of a folder. Each result is stored in the work folder, and no stored run is repeated. */
import { readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { formatTable } from "../../../src/commands/shared/table.ts";
import { clip } from "../../../src/harness/model/format.ts";
import type { Interruption } from "../../../src/harness/run/hooks.ts";
import { digest, type Entry, type EntryResult, resultText, runEntry } from "./entries.ts";
import { buildPatched, whyNotApplicable } from "./mutant-build.ts";
import { type Fate, fateOf, likeliestFirst, type Runs } from "./planted-search.ts";
import type { WorkFolder } from "./work-folder.ts";

const SUFFIX = ".patch";
const REASON_MAX = 110;

interface Piece {
  /** The beginnings of the names of the patches that may run. Empty for all. */
  readonly patches: readonly string[];
  /** The entries that may run. */
  readonly entries: readonly Entry[];
  /** No run starts later than this, on the clock of `performance.now()`. */
  readonly untilMs: number;
}

/** Makes the runs that `piece` allows. The report covers all of the folder's patches, and all entries of the suite. */
export async function measurePlanted(
  work: WorkFolder,
  folder: string,
  suite: readonly Entry[],
  piece: Piece,
  interruption: Interruption,
): Promise<string> {
  const names = readdirSync(folder).filter((name) => name.endsWith(SUFFIX));
  const unknown = piece.patches.find((start) => !names.some((name) => name.startsWith(start)));
  if (names.length === 0 || unknown !== undefined) throw new Error(`${folder} has no file ${unknown ?? ""}*${SUFFIX}`);
  const fates: (Fate & { readonly patch: string })[] = [];
  for (const name of names.sort()) {
    const [file, patch] = [join(folder, name), basename(name, SUFFIX)];
    const isChosen = piece.patches.length === 0 || piece.patches.some((start) => name.startsWith(start));
    let building: Promise<void> | undefined;
    const runsOf = (entry: Entry, build: "planted" | "plain"): Runs => {
      const label = build === "plain" ? "plain" : `${patch}-${digest(readFileSync(file, "utf8"))}`;
      const record = `planted/${label}/${entry.key}.json`;
      const stored = (): readonly EntryResult[] => work.read<EntryResult[]>(record) ?? [];
      const runAgain = async (): Promise<EntryResult | null> => {
        if (!isChosen || !piece.entries.includes(entry) || performance.now() >= piece.untilMs) return null;
        if (build === "planted") building ??= buildPatched(work, file, interruption.signal);
        await building;
        const result = await runEntry(work, build === "plain" ? work.plain : work.mutant, entry, interruption);
        work.write(record, [...stored(), result]);
        console.error(`${entry.name} with ${build === "plain" ? "no patch" : patch}: ${resultText(result)}`);
        return result;
      };
      return { stored: stored(), runAgain };
    };
    const obstacle = whyNotApplicable(work, file);
    const fate: Fate =
      obstacle === null ? await fateOf(likeliestFirst(suite), runsOf) : { status: "OPEN", reason: obstacle };
    fates.push({ patch, ...fate });
  }
  const summary = `planted-${basename(folder)}.json`;
  work.write(summary, fates);
  const rows = fates.map(({ patch, status, entry = "", reason }) => [patch, status, entry, clip(reason, REASON_MAX)]);
  const count = (wanted: Fate["status"]): number => fates.filter(({ status }) => status === wanted).length;
  return [
    formatTable([["patch", "suite", "entry", "why"], ...rows], () => true),
    "",
    `Of ${fates.length} bugs, the suite fails ${count("FAIL")}, is inconclusive for ${count("INCONCLUSIVE")}, and passes ${count("PASS")}. Still open: ${count("OPEN")}.`,
    `The whole reasons are in ${join(work.path, summary)}`,
  ].join("\n");
}
