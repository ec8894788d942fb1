/**
 * Measures how much of etcd-ts a suite runs, and how many random one-line mutations and planted bugs it stops.
 * README.md has the results. Allow three hours on an idle machine: a stalled host can block a harmless
 * mutation.
 *
 *   npm run bench:gate -- draw --seed 4                    then label each mutation in the file that it names
 *   npm run bench:gate -- reach --skip soak --skip hunt    also lists the unreached code
 *   npm run bench:gate -- rate --seed 4 --skip soak --skip hunt
 *   npm run bench:gate -- planted --patches DIR            planted/README.md has the method
 *
 *   --work DIR                  the work folder, of about 500 MB (default: .build/gate)
 *   --from DIR, --from COMMIT   the built checkout to measure (default: this one), or a commit to build
 *   --suite NAME                a suite instead of pull-request and release; repeatable. `planted` takes the first
 *   --only ENTRY, --skip ENTRY  choose entries; repeatable
 *   --count N                   the number of mutations to draw; a larger one extends the draw (default: 40)
 *   --patch NAME                with `planted`: run only the patches whose names begin like this; repeatable
 *   --minutes N                 with `planted`: start no run after this time. With 0, it only reports
 *
 * A mutation is stopped if an entry of the suite blocks with this mutation alone, and passes without it. The previous
 * build is the one without mutations. The draw is uniform over all mutations that compile, whether or not a suite
 * reaches their lines. Those with which no member starts, and those that no client or operator can observe, are
 * labelled before any suite runs. The suites run with them too, so there is a rate with them and a rate without them.
 *
 * The first command freezes a copy of the build in the work folder, so another build needs a new folder. Every result
 * is stored there, and an interrupted command resumes. To repeat one run, delete its file in reach/ or runs/.
 */
import { existsSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { Interrupt, stoppedBy } from "../../../src/commands/shared/interrupt.ts";
import { lockDirectory } from "../../../src/env/node/directory-lock.ts";
import { contextFile, drawFile, extendDraw, labelledMutations } from "./draw.ts";
import { type Entry, entriesOf, resultText, subsumes } from "./entries.ts";
import { placeOf } from "./mutation.ts";
import { measurePlanted } from "./planted.ts";
import { rateTables } from "./rate-report.ts";
import { measureReach, type Reach, storedReach } from "./reach.ts";
import { reachTables, unreachedList } from "./reach-report.ts";
import { search, stopOf } from "./search.ts";
import { ServerSource } from "./server-source.ts";
import { SourceCoverage } from "./source-coverage.ts";
import { regionsOf } from "./syntax.ts";
import { StoredTrials } from "./trials.ts";
import { WorkFolder } from "./work-folder.ts";

interface ChosenSuite {
  readonly name: string;
  /** The name, and the entries that the options leave out. */
  readonly title: string;
  readonly entries: readonly Entry[];
  /** Also has those that the options leave out. */
  readonly all: readonly Entry[];
}

const ROOT = join(import.meta.dirname, "..", "..", "..", "..");
const OPTIONS = {
  work: { type: "string", default: join(ROOT, ".build", "gate") },
  from: { type: "string", default: ROOT },
  suite: { type: "string", multiple: true, default: ["pull-request", "release"] },
  only: { type: "string", multiple: true, default: [] },
  skip: { type: "string", multiple: true, default: [] },
  seed: { type: "string", default: "" },
  count: { type: "string", default: "40" },
  patches: { type: "string", default: "" },
  patch: { type: "string", multiple: true, default: [] },
  minutes: { type: "string", default: "Infinity" },
} as const;

const interrupt = new Interrupt(() => console.error("stopping: the same command resumes"));

async function main(): Promise<void> {
  const { values, positionals } = parseArgs({ allowPositionals: true, options: OPTIONS });
  const step = positionals.join(" ");
  if (!["reach", "draw", "rate", "planted"].includes(step))
    throw new Error("expected one step: reach, draw, rate or planted");
  if (step === "planted" && !existsSync(values.patches)) throw new Error("--patches: expected a folder of patches");
  if (!(Number(values.minutes) >= 0)) throw new Error("--minutes: expected a number");
  const seed = step === "draw" || step === "rate" ? positiveInteger("--seed", values.seed) : 0;
  const count = positiveInteger("--count", values.count);
  const work = new WorkFolder(values.work);
  const commit = existsSync(values.from) ? work.freeze(resolve(values.from)) : work.freezeCommit(ROOT, values.from);
  console.error(`measuring the build of ${commit} that is frozen in ${work.path}`);
  // A second command would replace the mutant under a running entry.
  const lock = await lockDirectory(work.path);
  try {
    if (step === "draw") return await draw(work, commit, seed, count);
    const names = step === "planted" ? values.suite.slice(0, 1) : values.suite;
    const suites = await chooseSuites(work, names, values.only, values.skip, step === "planted");
    if (step === "planted") {
      const [{ all, entries }] = suites;
      const piece = { patches: values.patch, entries, untilMs: Number(values.minutes) * 60_000 };
      return console.log(await measurePlanted(work, resolve(values.patches), all, piece, interrupt));
    }
    await (step === "reach" ? reach(work, suites) : rate(work, suites, seed));
  } finally {
    await lock.release();
  }
}

function positiveInteger(option: string, text: string): number {
  if (!/^[1-9]\d{0,14}$/.test(text)) throw new Error(`${option}: expected a positive integer`);
  return Number(text);
}

async function chooseSuites(
  work: WorkFolder,
  names: readonly string[],
  only: readonly string[],
  skip: readonly string[],
  withSimulation: boolean,
): Promise<readonly ChosenSuite[]> {
  const lists = await Promise.all(names.map((name) => entriesOf(work, name)));
  const known = new Set(lists.flat().map(({ name }) => name));
  const unknown = [...only, ...skip].find((name) => !known.has(name));
  if (unknown !== undefined) throw new Error(`there is no entry "${unknown}" (${[...known].join(", ")})`);
  // Coverage is recorded only in servers, so the simulation has no reach by which to choose its mutations.
  const isChosen = ({ name }: Entry): boolean =>
    (only.length === 0 || only.includes(name)) && !skip.includes(name) && (withSimulation || name !== "simulation");
  return names.map((name, i) => {
    const omitted = lists[i].filter((entry) => !isChosen(entry)).map((entry) => entry.name);
    const title = `suite ${name}${omitted.length === 0 ? "" : `, without ${omitted.join(", ")}`}`;
    return { name, title, entries: lists[i].filter(isChosen), all: lists[i] };
  });
}

async function measureMissingReach(work: WorkFolder, suites: readonly ChosenSuite[]): Promise<void> {
  const all = suites.flatMap(({ entries }) => entries);
  for (const entry of all) {
    if (storedReach(work, entry) !== null) continue;
    // If the stricter form of a shared entry passes, both do.
    const stricter = all.find((other) => other.comparesPrevious && subsumes(other, entry));
    const { result } = await measureReach(work, stricter ?? entry, interrupt);
    console.error(`reach of ${entry.name}: ${resultText(result)}`);
  }
}

async function reach(work: WorkFolder, suites: readonly ChosenSuite[]): Promise<void> {
  await measureMissingReach(work, suites);
  const regions = await withSource(work, async (source) => source.collect(regionsOf));
  const sourceCoverage = new SourceCoverage(work.plain);
  for (const { name, title, entries } of suites) {
    const reaches = entries.map((entry) => {
      const { result, coverage } = storedReach(work, entry) as Reach;
      return { name: entry.name, result, regions: new Set(regions.filter(sourceCoverage.reached(coverage).region)) };
    });
    const list = join(work.path, `unreached-${basename(name)}.txt`);
    writeFileSync(list, unreachedList(regions, reaches));
    console.log(`\nReach of ${title}\n\n${reachTables(regions, reaches)}\n\nUnreached code: ${list}`);
  }
}

async function draw(work: WorkFolder, commit: string, seed: number, count: number): Promise<void> {
  await withSource(work, async (source) => {
    for await (const mutation of extendDraw(work, source, { commit, seed, count }, interrupt.signal))
      console.error(`mutation ${mutation.id}: ${placeOf(mutation)} ${mutation.label ?? "starts"}`);
  });
  console.log(`Read the mutations in ${join(work.path, contextFile(seed))}`);
  console.log(`Give each a label (observable or unobservable) and a reason in ${join(work.path, drawFile(seed))}`);
}

async function rate(work: WorkFolder, suites: readonly ChosenSuite[], seed: number): Promise<void> {
  const mutations = labelledMutations(work, seed);
  await measureMissingReach(work, suites);
  const trials = new StoredTrials(work, interrupt);
  const lists = suites.map(({ entries }) => entries);
  const findings = await search(lists, mutations, trials);
  for (const { title, entries } of suites) {
    const timeouts = findings.filter(({ entry, result }) => entries.includes(entry) && result.status === "TIMEOUT");
    const fates = mutations.map((mutation) => ({
      mutation,
      stop: stopOf(findings, entries, mutation),
      isReached: entries.some((entry) => trials.reaches(entry, mutation)),
      hasTimedOut: timeouts.some((finding) => finding.mutation === mutation),
    }));
    console.log(`\nRate of ${title}\n\n${rateTables(fates)}`);
    for (const { name } of entries.filter((entry) => trials.unusable.has(entry)))
      console.log(`warning: ${name} does not pass without a mutation, so it stops none`);
  }
}

async function withSource<Result>(work: WorkFolder, use: (source: ServerSource) => Promise<Result>): Promise<Result> {
  const source = new ServerSource(work.plain);
  try {
    return await use(source);
  } finally {
    source.close();
  }
}

try {
  await main();
} catch (error) {
  if (interrupt.by === null) console.error(`bench:gate: ${(error as Error).message}`);
  process.exitCode = interrupt.by === null ? 1 : stoppedBy(interrupt.by);
} finally {
  interrupt.close();
}
