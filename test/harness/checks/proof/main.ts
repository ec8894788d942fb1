/**
 * Compares the checks with brute force on 100,000 random small histories, 20,000 single-field mutations, and 20,000
 * histories of sessions.
 *
 *   npm run test:checker [-- --histories N] [-- --mutations N] [-- --sessions N] [-- --seed FIRST] [-- --show 3]
 *
 * Naming one family runs only that family. `--show` is the number of disagreements to print for each. Exits with 1 if
 * there is a disagreement, and with 64 on a bad option.
 */
import { parseArgs } from "node:util";
import { compareCases, explain } from "./compare.ts";

const DEFAULT_CASES = { histories: 100_000, mutations: 20_000, sessions: 20_000 } as const;

function exitWithUsage(message: string): never {
  console.error(message);
  process.exit(64);
}

function readOptions(): Partial<Record<keyof typeof DEFAULT_CASES | "seed" | "show", number>> {
  const text = { type: "string" } as const;
  try {
    const { values } = parseArgs({
      options: { histories: text, mutations: text, sessions: text, seed: text, show: text },
    });
    const numbers = Object.entries(values).map(([name, value]) =>
      /^[1-9]\d{0,14}$/.test(value) ? [name, Number(value)] : exitWithUsage(`--${name}: expected a positive integer`),
    );
    return Object.fromEntries(numbers);
  } catch (error) {
    return exitWithUsage((error as Error).message);
  }
}

const { seed = 1, show = 3, ...named } = readOptions();
const cases = Object.keys(named).length > 0 ? named : DEFAULT_CASES;
for (const family of ["histories", "mutations", "sessions"] as const) {
  const count = cases[family];
  if (count === undefined) continue;
  const startCpu = process.cpuUsage();
  const { legal, violations, disagreements } = compareCases(family, seed, count);
  const { user, system } = process.cpuUsage(startCpu);
  for (const disagreement of disagreements.slice(0, show)) console.log(`${explain(disagreement)}\n`);
  console.log(
    `${count} ${family} (${legal} legal, ${violations} with a violation): ${disagreements.length} disagreements, ${((user + system) / 1e6).toFixed(1)} s CPU`,
  );
  for (const kind of new Set(disagreements.map((one) => one.kind))) {
    const seeds = disagreements.filter((one) => one.kind === kind).map((one) => one.seed);
    console.log(`  ${kind}: ${seeds.length}, first with seeds ${seeds.slice(0, 10).join(", ")}`);
    process.exitCode = 1;
  }
}
