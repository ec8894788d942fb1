/** The real runs of a search. Each result is stored in the work folder, and no stored run is repeated. */
import type { Interruption } from "../../../src/harness/run/hooks.ts";
import type { Drawn } from "./draw.ts";
import { digest, type Entry, type EntryResult, resultText, runEntry, subsumes } from "./entries.ts";
import { buildMutant } from "./mutant-build.ts";
import { type Reach, storedReach } from "./reach.ts";
import type { Trials } from "./search.ts";
import { type Reached, SourceCoverage } from "./source-coverage.ts";
import type { WorkFolder } from "./work-folder.ts";

export class StoredTrials implements Trials {
  /** The entries that stop nothing, because they do not pass without a mutation. */
  readonly unusable = new Set<Entry>();
  readonly #work: WorkFolder;
  readonly #interruption: Interruption;
  readonly #source: SourceCoverage;
  readonly #reached = new Map<string, Reached>();

  constructor(work: WorkFolder, interruption: Interruption) {
    this.#work = work;
    this.#interruption = interruption;
    this.#source = new SourceCoverage(work.plain);
  }

  reaches(entry: Entry, mutation: Drawn): boolean {
    const reached = this.#reached.get(entry.key) ?? this.#source.reached(this.#reachOf(entry).coverage);
    this.#reached.set(entry.key, reached);
    return reached.line(mutation);
  }

  /** Recording slows the members, so an entry that did not pass with it gets a run without. */
  async passesUnmutated(entry: Entry): Promise<boolean> {
    const reach = this.#reachOf(entry);
    if (reach.result.status === "PASS" && subsumes(reach.entry, entry)) return true;
    const { status } = await this.run(entry, [], 1);
    if (status !== "PASS") this.unusable.add(entry);
    return status === "PASS";
  }

  async run(entry: Entry, mutations: readonly Drawn[], attempt: number): Promise<EntryResult> {
    const edits = mutations.map(({ file, line, after }) => ({ file, line, after }));
    const name = `runs/${entry.key}-${digest([entry.comparesPrevious, edits, attempt])}.json`;
    let result = this.#work.read<{ result: EntryResult }>(name)?.result;
    if (result === undefined) {
      await buildMutant(this.#work, mutations, this.#interruption.signal);
      result = await runEntry(this.#work, this.#work.mutant, entry, this.#interruption);
      this.#work.write(name, { entry, edits, result });
    }
    const ids = mutations.map(({ id }) => id).join(", ") || "no mutation";
    console.error(`${entry.name} with ${ids}: ${resultText(result)} (${name})`);
    return result;
  }

  #reachOf(entry: Entry): Reach {
    const reach = storedReach(this.#work, entry);
    if (reach === null) throw new Error(`the reach of ${entry.name} has not been measured`);
    return reach;
  }
}
