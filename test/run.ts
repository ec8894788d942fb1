/**
 * Runs the tests of some tiers, of some files and folders, or of both:
 *
 *   npm run test:only -- [TIER...] [PATH...] [--test-name-pattern=PATTERN]
 *
 * Options go to Node's test runner. Exits with 1 if a test fails, and with 64 if an argument selects no test.
 */
import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { availableParallelism } from "node:os";
import { basename } from "node:path";
import { NONE_SELECTED, selectTests, TIERS, type Tier, tierOf } from "./support/tiers.ts";

/** Concurrency for tiers whose tests mostly wait for sockets and timers: even two cores can run three files at once. */
const WAITING = Math.max(3, availableParallelism() - 1);

/** How many files run at once. The other tiers compare measurements or share an engine, and run one at a time. */
const CONCURRENCY: Partial<Record<Tier, number>> = { unit: availableParallelism(), integration: WAITING, e2e: WAITING };

/**
 * Tiers that download nothing, and so run without NODE_EXTRA_CA_CERTS. With it, every Node process parses all root
 * certificates when it starts, which takes longer than the rest of Node's start.
 */
const OFFLINE: readonly Tier[] = ["unit", "smoke", "integration"];

const UNIT_GUARD = new URL("./support/unit-guard.js", import.meta.url).href;
const REPORTERS = ["spec", new URL("./support/file-reporter.js", import.meta.url).href];

const options = process.argv.slice(2).filter((word) => word.startsWith("-"));
const words = process.argv.slice(2).filter((word) => !word.startsWith("-"));

function selectedFiles(): readonly string[] {
  const files = readdirSync("test", { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".test.ts"))
    .map((file) => `test/${file}`);
  try {
    if (words.length === 0) throw new Error(`name paths under test/, or tiers (${TIERS.join(", ")})`);
    return selectTests(files.sort(), words);
  } catch (error) {
    console.error((error as Error).message);
    process.exit(NONE_SELECTED);
  }
}

function nodeArguments(tier: Tier, files: readonly string[]): readonly string[] {
  // These need a cluster, which their own program starts.
  if (tier === "kubernetes")
    return ["dist/test/system/kubernetes/main.js", ...options, ...files.map((file) => basename(file))];
  return [
    ...(tier === "unit" ? ["--import", UNIT_GUARD] : []),
    "--enable-source-maps",
    "--test",
    `--test-concurrency=${CONCURRENCY[tier] ?? 1}`,
    ...REPORTERS.flatMap((reporter) => [`--test-reporter=${reporter}`, "--test-reporter-destination=stdout"]),
    ...options,
    ...files.map((file) => `dist/${file.replace(/ts$/, "js")}`),
  ];
}

const selected = selectedFiles();
let hasRunTests = false;
for (const tier of TIERS) {
  const files = selected.filter((file) => tierOf(file) === tier);
  if (files.length === 0) continue;
  const env = { ...process.env, ...(OFFLINE.includes(tier) && { NODE_EXTRA_CA_CERTS: undefined }) };
  const { status } = spawnSync(process.execPath, nodeArguments(tier, files), { stdio: "inherit", env });
  // A pattern need not match in every tier. The program of the tier kubernetes has its own exit codes.
  if (status === NONE_SELECTED && tier !== "kubernetes") continue;
  hasRunTests = true;
  if (status !== 0) process.exitCode = 1;
}
if (!hasRunTests) {
  console.error(`"${[...words, ...options].join(" ")}" selects no test`);
  process.exitCode = NONE_SELECTED;
}
