/**
 * Times each command and each entry of the library as a child process, on a small input and on one ten times as large.
 *
 *   npm run program -- bench/interfaces [--seed 1] [--only REGEXP] [--against CHECKOUT] [--list] [--smoke]
 *
 * The seed draws the shapes of the inputs. `--only` selects cases by name, and `--against` also times another built
 * checkout on the same inputs. `--smoke` runs each case once, on its least input. It needs Linux.
 *
 * CPU time and peak memory are those of the program's own process. `total` adds the CPU time of its child processes and
 * of the server that it talks to. `growth` is the ratio of the CPU times without the fixed cost, so 10 is linear, and
 * more is marked. Exits with 1 if a case of this checkout does not do its work, or grows over 20 times.
 */
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { PACKAGE_FOLDER } from "../../../src/harness/host/package.ts";
import { formatBytes, formatCount, NO_VALUE } from "../../../src/harness/model/format.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { type Case, Place } from "./case.ts";
import { CASES, UNTIMED } from "./catalogue.ts";
import { FACTOR, GROWTH_MAX, type Growth, growthOf } from "./growth.ts";
import { type Measurement, measure } from "./measure.ts";

/** A quick case is repeated until it has taken this long, and its cheapest measurements count. */
const REPEAT_MS = 1500;
const ROUNDS_MAX = 5;
/** The widths of the columns. The rows are printed as they are measured, so they cannot be fitted. */
const WIDTHS = [-48, -26, 8, 8, 8, 8, 9, 9, 7, -1];

const { values } = parseArgs({
  options: {
    seed: { type: "string", default: "1" },
    only: { type: "string", default: "" },
    against: { type: "string" },
    list: { type: "boolean", default: false },
    smoke: { type: "boolean", default: false },
  },
});
const only = new RegExp(values.only);
const cases = CASES.filter(({ name }) => only.test(name));
const untimed = Object.entries(UNTIMED).filter(([name]) => only.test(name));
if (cases.length + untimed.length === 0) throw new Error(`no case matches ${only}: --list names them`);
if (process.platform !== "linux") throw new Error("bench/interfaces needs Linux, whose /proc has the peak memory");
const root = temporaryFolder();

type Role = "fixed" | "small" | "large";

/** The measurements of one case on one checkout. */
class Side {
  readonly best: Partial<Record<Role, Measurement>> = {};
  readonly #checkout: string;
  error: string | null = null;

  constructor(checkout: string) {
    this.#checkout = checkout;
  }

  get growth(): Growth | null {
    const { fixed, small, large } = this.best;
    return small && large ? growthOf(fixed?.cpuSeconds ?? 0, small.cpuSeconds, large.cpuSeconds) : null;
  }

  outgrows(limit: number): boolean {
    return this.growth !== null && this.growth.atLeast > limit;
  }

  async add(one: Case, role: Role, size: number): Promise<void> {
    if (this.error !== null) return;
    const place = new Place(root, Number(values.seed));
    try {
      const measurement = await measure(this.#checkout, one, size, place);
      if (measurement.cpuSeconds < (this.best[role]?.cpuSeconds ?? Infinity)) this.best[role] = measurement;
    } catch (error) {
      this.error = `at size ${formatCount(size)}: ${(error as Error).message}`;
    } finally {
      await place.run();
    }
  }
}

function sizesOf({ small, least = 1 }: Case): readonly (readonly [Role, number])[] {
  if (small === undefined) return [["small", 1]];
  if (values.smoke) return [["small", least ?? small[0]]];
  const both = [["small", small[0]] as const, ["large", FACTOR * small[0]] as const];
  return least === null ? both : [["fixed", least], ...both];
}

/** The checkouts take turns, so that a change in the host's speed affects them alike. */
async function measureSides(one: Case, sides: readonly Side[]): Promise<void> {
  const startMs = performance.now();
  for (let round = 1; round <= (values.smoke ? 1 : ROUNDS_MAX); round++) {
    for (const [role, size] of sizesOf(one)) for (const side of sides) await side.add(one, role, size);
    // One disturbed measurement must not fail a case.
    const isSuspect = round === 1 && sides[0].outgrows(GROWTH_MAX);
    if (!isSuspect && performance.now() - startMs > REPEAT_MS * sides.length) return;
  }
}

function print(...cells: readonly string[]): void {
  const padded = cells.map((cell, i) => (WIDTHS[i] < 0 ? cell.padEnd(-WIDTHS[i]) : cell.padStart(WIDTHS[i])));
  console.log(padded.join(" ").trimEnd());
}

function printSide(name: string, input: string, side: Side, note = ""): void {
  const { best, growth, error } = side;
  const { fixed, small, large } = best;
  const seconds = [fixed?.cpuSeconds, small?.cpuSeconds, large?.cpuSeconds, (large ?? small)?.totalSeconds];
  print(
    name,
    input,
    ...seconds.map((value) => (value === undefined ? NO_VALUE : `${value.toFixed(2)} s`)),
    ...[small, large].map((one) => (one === undefined ? NO_VALUE : formatBytes(one.peakBytes))),
    growth?.ratio == null ? NO_VALUE : `${growth.isLowerBound ? ">" : ""}${growth.ratio.toFixed(1)}`,
    [side.outgrows(FACTOR) && "WORSE THAN LINEAR", error !== null && "FAILED", note].filter(Boolean).join(", "),
  );
  if (error !== null) console.log(error.trimEnd().replace(/^/gm, "    "));
}

function inputOf(one: Case): string {
  const sizes = sizesOf(one).filter(([role]) => role !== "fixed");
  return one.small === undefined ? "" : `${formatCount(sizes.at(-1)![1])} ${one.small[1]}`;
}

function comparison(own: Side, other: Side): string {
  const role = own.best.large === undefined ? "small" : "large";
  const [ours, theirs] = [own.best[role], other.best[role]];
  return ours && theirs ? `this checkout takes ${(ours.cpuSeconds / theirs.cpuSeconds).toFixed(2)} of that` : "";
}

const failed: string[] = [];
if (!values.list) {
  print(`seed ${values.seed}`, "", "CPU", "", "", "total", "peak", "");
  print("case", "largest input", "fixed", "small", "large", "", "small", "large", "growth");
}
for (const one of cases) {
  if (values.list) {
    print(one.name, inputOf(one));
    continue;
  }
  const own = new Side(PACKAGE_FOLDER);
  const others = values.against === undefined ? [] : [new Side(resolve(values.against))];
  await measureSides(one, [own, ...others]);
  printSide(one.name, inputOf(one), own);
  for (const other of others) printSide("  the other checkout", "", other, comparison(own, other));
  if (own.error !== null || own.outgrows(GROWTH_MAX)) failed.push(one.name);
}
for (const [name, reason] of untimed) print(name, `not timed: ${reason}`);
if (failed.length > 0) {
  console.log(`\nFailed, or grew over ${GROWTH_MAX} times, with --seed ${values.seed}:\n  ${failed.join("\n  ")}`);
  process.exitCode = 1;
}
