/**
 * Runs faults beside a disturbance, as table.ts lists them. Exits with 1 unless each fault has its effect, is healed,
 * and passes.
 *   npm run program -- system/fault-pairs [--target TARGET] [--only PATTERN] [--draw N] [--seed N] [--jobs N]
 *     [--out DIR]
 * `--target` is ts (the default) or etcd@VERSION. `--only` selects the pairs whose name, such as "compact partitioned",
 * matches a regular expression, and `--draw` takes that many of them at random. `--jobs` (default: 1) run at once. A
 * pair that ends wrongly keeps its folder under `--out`. Needs Linux and root, and Go for Go etcd.
 */
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { Prng } from "../../../src/base/prng.ts";
import { shuffled } from "../../../src/harness/faults/members/choose.ts";
import { readEvents } from "../../../src/harness/stored/run-files.ts";
import { faultline } from "../../support/faultline.ts";
import { DISTURBANCES, type Disturbance, planOf, ROWS, type Row, TESTED } from "./table.ts";

const { values } = parseArgs({
  options: {
    target: { type: "string", default: "ts" },
    only: { type: "string", default: "" },
    draw: { type: "string" },
    seed: { type: "string", default: "1" },
    jobs: { type: "string", default: "1" },
    out: { type: "string", default: tmpdir() },
  },
});
const { target, seed } = values;

function selectedPairs(): string[] {
  const store = target === "ts" ? "ts" : "go";
  const pairs = Object.entries(ROWS)
    .filter(([, { only = store }]) => only === store)
    .flatMap(([name, { cannot = {} }]) =>
      Object.keys(DISTURBANCES).flatMap((disturbance) => (disturbance in cannot ? [] : `${name} ${disturbance}`)),
    )
    .filter((pair) => new RegExp(values.only).test(pair));
  if (pairs.length === 0) throw new Error(`no pair matches ${values.only}`);
  return values.draw === undefined ? pairs : shuffled(pairs, new Prng(Number(seed))).slice(0, Number(values.draw));
}

/** How the events of a run that has passed fall short of the row. */
function shortfallsOf({ effect = {} }: Row, runFolder: string): string[] {
  const events = readEvents(runFolder).filter(({ fault }) => fault === TESTED);
  const figures = events.flatMap((event) => (event.kind === "fault-measured" ? event.figures : []));
  const shortfalls = events.some(({ kind }) => kind === "fault-healed") ? [] : ["the fault was not healed"];
  for (const [name, least] of Object.entries(effect)) {
    const value = figures.find((figure) => figure.name === name)?.value ?? 0;
    if (value < least) shortfalls.push(`${name}: ${value} instead of at least ${least}`);
  }
  return [...shortfalls, ...figures.flatMap(({ warning }) => warning ?? [])];
}

async function runPair(pair: string): Promise<void> {
  const [name, disturbance] = pair.split(" ");
  const row = ROWS[name];
  const folder = mkdtempSync(resolve(values.out, "faultline-pair-"));
  const [plan, reports] = [join(folder, "plan.yaml"), join(folder, "reports")];
  writeFileSync(plan, JSON.stringify(planOf(row, disturbance as Disturbance, target), null, 2));
  const startMs = performance.now();
  const { code, stdout, stderr } = await faultline("run", plan, "--trust", "--seed", seed, "--out", reports);
  const [run] = existsSync(reports) ? readdirSync(reports) : [];
  const headline = /^VERDICT .*/m.exec(stdout)?.[0] ?? stderr.trim().split("\n").at(-1);
  const problems = code === 0 ? shortfallsOf(row, join(reports, run)) : [`exit code ${code}: ${headline}`];
  const seconds = Math.round((performance.now() - startMs) / 1000);
  console.log(`${pair} on ${target}: ${problems.length === 0 ? "ok" : "WRONG"} after ${seconds} s`);
  if (problems.length === 0) return rmSync(folder, { recursive: true });
  writeFileSync(join(folder, "output.txt"), stderr + stdout);
  console.log(`  ${problems.join("; ")}; see ${folder}`);
  console.log(`  again: npm run program -- system/fault-pairs --target ${target} --seed ${seed} --only '^${pair}$'`);
  process.exitCode = 1;
}

const left = selectedPairs();

async function work(): Promise<void> {
  for (let pair = left.shift(); pair !== undefined; pair = left.shift()) await runPair(pair);
}

await Promise.all(Array.from({ length: Number(values.jobs) }, work));
