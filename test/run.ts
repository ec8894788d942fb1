/**
 * Runs the tests of the tiers that are named as arguments. A file's tier is part of its name:
 * `wal.integration.test.ts`.
 */
import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { availableParallelism } from "node:os";

interface Tier {
  /** How many files run at once. */
  readonly concurrency: number;
  readonly nodeOptions?: readonly string[];
}

/** Concurrency for tiers whose tests mostly wait for sockets and timers: even two cores can run three files at once. */
const WAITING = Math.max(3, availableParallelism() - 1);

const TIERS: Readonly<Record<string, Tier>> = {
  unit: {
    concurrency: availableParallelism(),
    nodeOptions: ["--import", new URL("./support/unit-guard.js", import.meta.url).href],
  },
  smoke: { concurrency: 1 },
  integration: { concurrency: WAITING },
  e2e: { concurrency: WAITING },
  // Gate tests compare measurements, so they run one file at a time.
  gate: { concurrency: 1 },
  docker: { concurrency: 1 },
  package: { concurrency: 1 },
  // system/kubernetes/main.ts runs these, on a cluster that it starts.
  kubernetes: { concurrency: 1 },
};

function tierOf(file: string): string {
  const tier = /\.(\w+)\.test\.ts$/.exec(file)?.[1] ?? "unit";
  if (!(tier in TIERS)) throw new Error(`test/${file}: unknown tier ${tier}`);
  return tier === "e2e" && file.startsWith("system/gate/") ? "gate" : tier;
}

const files = readdirSync("test", { recursive: true, encoding: "utf8" })
  .filter((file) => file.endsWith(".test.ts"))
  .sort();

for (const name of process.argv.slice(2)) {
  const tier = TIERS[name];
  const built = files.filter((file) => tierOf(file) === name).map((file) => `dist/test/${file.replace(/ts$/, "js")}`);
  if (tier === undefined || built.length === 0) throw new Error(`no tests in the tier ${name}`);
  const options = ["--enable-source-maps", "--test", "--test-reporter=spec", `--test-concurrency=${tier.concurrency}`];
  const { status } = spawnSync(process.execPath, [...(tier.nodeOptions ?? []), ...options, ...built], {
    stdio: "inherit",
  });
  if (status !== 0) process.exitCode = 1;
}
