/**
 * Tests the checker on generated histories.
 *
 *   npm run program -- harness/checks/proof [FAMILY N]... [--seed FIRST] [--show 3]
 *
 * Naming families runs only those, each on N cases with consecutive seeds. These are compared with brute force:
 *
 *   --histories 100000   small histories, some of them corrupted
 *   --mutations 20000    small histories in which one field is changed
 *   --sessions 20000     small histories with watches that end and reopen
 *
 * These are correct by construction, so every violation is false:
 *
 *   --correct 20000      mostly short histories, of which three in a hundred have over 100 requests
 *   --long 500           histories of 101 to 400 requests
 *
 * This one runs only if it is named. It saves the histories that the other build fails and this one does not:
 *
 *   --mutated N --against CHECKOUT   corrupted histories of 200 requests and 30 timeouts, half of them in a used store
 *
 * The last three families take these options, and `--mutated` ignores the first two:
 *
 *   --modes LIST         some of whole, epochs, kubernetes, kubernetes-epochs and robustness (default: all)
 *   --size MIN-MAX       the number of requests
 *   --with LIST          features of shape.ts that every history has; --without names those that none has
 *   --steps N            the budget of each search
 *   --out FOLDER         where to save files for `faultline check` (default: a new temporary folder)
 *
 * `--show` is the number of cases to shrink: for each family's disagreements, and for each class of false violation.
 * Exits with 1 if there is a disagreement or a false violation, if too many correct histories are undecided, or if
 * violations were lost against the other build. Exits with 64 on a bad option.
 */
import { existsSync, mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { Family } from "./cases.ts";
import { compareCases, explain } from "./compare.ts";
import { type Campaign, checkCorrect, isMostlyDecided, LONG_SIZE, shrunkCase, totalOf } from "./correct.ts";
import type { Generated } from "./generate.ts";
import { filesIn, type Mode, type Outcome, THREW } from "./modes.ts";
import { compareBuilds, type Failed, mutatedCase, STORE_KINDS } from "./mutated.ts";
import { exitWithUsage, readOptions, type Sizes } from "./options.ts";

const DEFAULT_SIZES: Sizes = { histories: 100_000, mutations: 20_000, sessions: 20_000, correct: 20_000, long: 500 };
/** Of another build's violations, the share that must remain. Old keys may explain more, so they are exempt. */
const KEPT_SHARE_MIN = 0.99;

const options = readOptions();
const { seed: firstSeed, show, steps, wishes } = options;
let folder = options.out;

/** Returns the result of `work`, and the CPU time that it took in seconds. */
function timed<Result>(work: () => Result): [Result, number] {
  const startCpu = process.cpuUsage();
  const result = work();
  const { user, system } = process.cpuUsage(startCpu);
  return [result, (user + system) / 1e6];
}

function printSeeds(label: string, seeds: readonly number[]): void {
  console.log(`  ${label}: ${seeds.length}, first with seeds ${seeds.slice(0, 10).join(", ")}`);
}

/** Returns the path to give to `faultline check`. */
function save(mode: Mode, name: string, generated: Generated): string {
  folder ??= mkdtempSync(join(tmpdir(), "faultline-checker-"));
  const { path, files } = filesIn(mode, name, generated);
  for (const [file, text] of files) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), `${text}\n`);
  }
  return join(folder, path);
}

function runSmall(family: Family, count: number): void {
  const [{ legal, violations, disagreements }, seconds] = timed(() => compareCases(family, firstSeed, count));
  for (const disagreement of disagreements.slice(0, show)) console.log(`${explain(disagreement)}\n`);
  console.log(
    `${count} ${family} (${legal} legal, ${violations} with a violation): ${disagreements.length} disagreements, ${seconds.toFixed(1)} s CPU`,
  );
  for (const kind of new Set(disagreements.map((one) => one.kind))) {
    const seeds = disagreements.filter((one) => one.kind === kind).map((one) => one.seed);
    printSeeds(kind, seeds);
    process.exitCode = 1;
  }
}

function runCorrect(family: "correct" | "long", campaign: Campaign, count: number): void {
  const { mode } = campaign;
  const [counts, seconds] = timed(() => checkCorrect(campaign, firstSeed, count));
  const { long, passed, undecided, violations } = counts;
  const longUndecided = [...undecided.values()].flat().filter((seed) => long.has(seed)).length;
  console.log(
    `${count} ${family}, ${mode}: ${passed} PASS, ${totalOf(undecided)} undecided, ${totalOf(violations)} violations; ` +
      `${long.size} have over 100 requests, of which ${longUndecided} are undecided; ` +
      `${seconds.toFixed(1)} s CPU, ${Math.round(count / seconds)} per second`,
  );
  for (const [cause, seeds] of undecided) printSeeds(`undecided (${cause})`, seeds);
  if (!isMostlyDecided(counts)) {
    console.log("  Too many histories are undecided.");
    process.exitCode = 1;
  }
  for (const [label, seeds] of violations) {
    process.exitCode = 1;
    printSeeds(label, seeds);
    for (const seed of seeds.slice(0, show)) {
      const { generated, outcome, epochs } = shrunkCase(campaign, seed);
      const path = save(mode, `${family}-${mode}-${seed}`, generated);
      const inEpochs = mode.endsWith("epochs") ? ` in ${epochs} epochs` : "";
      console.log(`    ${path} (${generated.records.length} records${inEpochs}): ${outcome.text}`);
    }
  }
}

async function runMutated(checkout: string, count: number): Promise<void> {
  const file = resolve(checkout, "dist/src/harness/checks/run-checks.js");
  if (!existsSync(file)) exitWithUsage(`--against: expected a checkout that is built, but ${file} does not exist`);
  const { runChecks: other } = await import(pathToFileURL(file).href);
  const [{ failed, gained }, seconds] = timed(() => compareBuilds(other, { ...wishes, steps }, firstSeed, count));
  console.log(`${count} mutated: the other build fails ${failed.length}, ${seconds.toFixed(1)} s CPU`);
  const trusted = failed.filter(({ failsOriginal }) => !failsOriginal);
  for (const store of STORE_KINDS) {
    const own = trusted.filter((one) => one.store === store);
    const kept = printFates(store, own);
    if (store !== "used store with old keys" && kept < KEPT_SHARE_MIN * own.length) process.exitCode = 1;
    const doubtful = failed.filter((one) => one.store === store && one.failsOriginal);
    printFates(`${store}, where it fails the correct original too`, doubtful);
  }
  if (trusted.some(({ ours }) => ours.verdict === "pass" || ours.label === THREW) || gained.has(THREW))
    process.exitCode = 1;
  console.log("Classes where it does not fail the original (the other build, this one):");
  const labels = new Set(
    trusted.flatMap(({ theirs, ours }) => [theirs, ours].filter(isViolation)).map(({ label }) => label),
  );
  for (const label of [...labels].sort()) {
    const [theirs, ours] = (["theirs", "ours"] as const).map(
      (side) => trusted.filter((one) => isViolation(one[side]) && one[side].label === label).length,
    );
    console.log(`  ${label}: ${theirs}, ${ours}`);
    if (ours === 0) process.exitCode = 1;
  }
  if (gained.size > 0) console.log("Only this checker fails:");
  for (const [label, seeds] of gained) printSeeds(label, seeds);
  const lost = failed.filter(({ ours }) => !isViolation(ours));
  if (lost.length > 0) console.log("Only the other build fails:");
  for (const { seed, store, theirs, ours, failsOriginal } of lost) {
    const { original, mutated, change } = mutatedCase(wishes, seed);
    const name = `${failsOriginal ? "original-fails" : "lost"}/${ours.verdict}-${seed}`;
    save("whole", `${name}-original`, original);
    const path = save("whole", name, mutated);
    if (!failsOriginal) console.log(`  ${path} (${store}; changed: ${change}): was ${theirs.label}`);
  }
  if (lost.some(({ failsOriginal }) => failsOriginal))
    console.log(`  Those whose original it fails too are in ${join(folder!, "original-fails")}.`);
}

function isViolation({ verdict }: Outcome): boolean {
  return verdict === "violation";
}

/** Prints what this checker makes of histories that the other build fails, and returns how many still fail. */
function printFates(label: string, failed: readonly Failed[]): number {
  const count = (verdict: Outcome["verdict"]): number => failed.filter(({ ours }) => ours.verdict === verdict).length;
  const share = failed.length === 0 ? "" : ` (${((100 * count("violation")) / failed.length).toFixed(1)} %)`;
  console.log(
    `  ${label}: of ${failed.length}, ${count("violation")} still fail${share}, ${count("undecided")} are INCONCLUSIVE, ${count("pass")} pass`,
  );
  return count("violation");
}

const sizes = Object.keys(options.sizes).length > 0 ? options.sizes : DEFAULT_SIZES;
for (const family of ["histories", "mutations", "sessions"] as const)
  if (sizes[family] !== undefined) runSmall(family, sizes[family]);
for (const family of ["correct", "long"] as const) {
  const size = wishes.size ?? (family === "long" ? LONG_SIZE : undefined);
  if (sizes[family] !== undefined)
    for (const mode of options.modes) runCorrect(family, { ...wishes, size, mode, steps }, sizes[family]);
}
if (sizes.mutated !== undefined) await runMutated(options.against!, sizes.mutated);
