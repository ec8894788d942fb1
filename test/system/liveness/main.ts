/**
 * Runs a plan of `suite release`, with that suite's thresholds, on each broken store. Exits with 1 if one passes, or if
 * one of the `AILMENTS` fails for another cause than its own.
 *   npm run program -- system/liveness [--only TEXT] [--jobs N] [-- FLAG...]
 * `--only` selects the breakages whose name, such as "lock silence start", has TEXT. `--jobs` (default: 2) run at once.
 * The flags are those of `faultline run`. The plan `failover` runs without them, because its rates are under test too.
 */
import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { parse } from "yaml";
import { AILMENTS, type Ailment } from "./ailments.ts";
import { BREAKAGES, type Breakage } from "./breakages.ts";
import { nameOf, planOf, runOnBroken } from "./broken-store.ts";

const { values, positionals } = parseArgs({
  options: { only: { type: "string", default: "" }, jobs: { type: "string", default: "2" } },
  allowPositionals: true,
});
const { thresholds } = parse(readFileSync("workloads/release.yaml", "utf8"));
const gate = thresholds.flatMap((text) => ["--threshold", text]);
const left = [...Object.keys(AILMENTS), ...BREAKAGES].filter((breakage) => nameOf(breakage).includes(values.only));
if (left.length === 0) throw new Error(`no breakage has "${values.only}" in its name`);
const codes = new Map<number | null, number>();

function isExposed(breakage: Breakage | Ailment, code: number | null, stdout: string): boolean {
  // 69: the store is too broken for the load to start. Any other code is a pass, or a fault of this test.
  if (typeof breakage !== "string") return [1, 2, 3, 69].includes(code);
  // A stall of the host turns the same evidence into INCONCLUSIVE.
  return [1, 3].includes(code) && AILMENTS[breakage].cause.test(stdout);
}

async function work(): Promise<void> {
  for (let breakage = left.shift(); breakage !== undefined; breakage = left.shift()) {
    const flags = planOf(breakage) === "failover" ? [] : positionals;
    // This folder's own plans are not in the suite, and may lack the metrics of its thresholds.
    const limits = planOf(breakage).endsWith(".yaml") ? [] : gate;
    const { code, stdout, stderr } = await runOnBroken(breakage, "--verbose", ...limits, ...flags);
    codes.set(code, (codes.get(code) ?? 0) + 1);
    console.log(
      `${nameOf(breakage)}: exit code ${code}: ${/^VERDICT .*/m.exec(stdout)?.[0] ?? stderr.trim().split("\n").at(-1)}`,
    );
    if (!isExposed(breakage, code, stdout)) {
      console.log(`  again: npm run program -- system/liveness --only '${nameOf(breakage)}'`);
      process.exitCode = 1;
    }
  }
}

await Promise.all(Array.from({ length: Number(values.jobs) }, work));
console.log([...codes].map(([code, runs]) => `${runs} with exit code ${code}`).join(", "));
