/**
 * Runs the tests of some tiers, of some files and folders, or of both:
 *
 *   npm run program -- run [TIER...] [PATH...] [--nightly] [--verbose] [--test-name-pattern=TEXT]
 *     [--test-concurrency=N]
 *
 * `--nightly` selects the files that have nightly cases, and runs those too.
 * `--verbose`, the default for a single file, also prints passed tests and their output. Other options go to Node.
 * A run of whole tiers leaves the elapsed time and the CPU time of each file in .build/test-times/.
 * Exits with 1 if a test fails or a file exceeds its deadline, and with 64 if an argument selects no test.
 */
import { readdirSync } from "node:fs";
import { availableParallelism } from "node:os";
import { basename } from "node:path";
import { exitAfterOutput, exitNow } from "../src/env/node/exit.ts";
import { deadlineMsOf } from "./support/runner/deadlines.ts";
import type { Launch } from "./support/runner/file-process.ts";
import { type Limits, runGroups } from "./support/runner/processes.ts";
import { groupsOf, hasNightlyCases } from "./support/runner/sources.ts";
import { Summary } from "./support/runner/summary.ts";
import { TestProcess, waitUntil } from "./support/runner/test-process.ts";
import { slowestFirst, writeTimes } from "./support/runner/times.ts";
import { createUnitEnvironment } from "./support/runner/unit-environment.ts";
import { isInTier, isTier, NONE_SELECTED, selectTests, TIERS, type Tier, tierOf } from "./support/tiers.ts";
import "./support/no-downloads.ts";

/** Concurrency for tiers whose tests mostly wait for sockets and timers: even two cores can run three files at once. */
const WAITING = Math.max(3, availableParallelism() - 1);

/** Tiers whose files share the processes. */
interface Pool extends Limits {
  readonly tiers: readonly Tier[];
}

const poolOf = (tiers: readonly Tier[], concurrency: number, idleConcurrency = concurrency): Pool => ({
  tiers,
  concurrency,
  idleConcurrency,
});

/** The pools, which run one after the other. A slow or busy machine does not reach the idle concurrency. */
const POOLS: readonly Pool[] = [
  poolOf(["unit"], availableParallelism()),
  poolOf(["smoke"], 1),
  poolOf(["thorough"], availableParallelism()),
  poolOf(["integration", "e2e"], WAITING, WAITING + 2),
  // These tiers compare measurements or share an engine, so they run one file at a time.
  poolOf(["gate"], 1),
  poolOf(["docker"], 1),
  poolOf(["package"], 1),
  poolOf(["kubernetes"], 1),
];

/**
 * Tiers that download nothing, and so run without NODE_EXTRA_CA_CERTS. With it, every Node process that loads
 * `node:tls` parses all root certificates, which takes about 25 ms of CPU time.
 */
const OFFLINE: readonly Tier[] = ["unit", "smoke", "thorough", "integration"];

/**
 * Tiers whose tests end before inlined code has repaid the time that V8 takes to compile it, so they run without
 * inlining. The programs that they start keep it.
 */
const WITHOUT_INLINING: readonly Tier[] = ["unit", "thorough", "integration"];

const UNIT_GUARD = new URL("./support/unit-guard.js", import.meta.url).href;
const PROGRESS_MS = 10_000;
/** How long the program of the tier `kubernetes` gets to take its cluster down. */
const CLUSTER_GRACE_MS = 120_000;
const OWN_OPTION = /^--(nightly|verbose|test-concurrency=[1-9]\d*)$/;

/** The selected files of one tier. */
interface Batch {
  readonly tier: Tier;
  readonly files: readonly string[];
}

const options = process.argv.slice(2).filter((word) => word.startsWith("-"));
const nodeOptions = options.filter((option) => !OWN_OPTION.test(option));
const words = process.argv.slice(2).filter((word) => !word.startsWith("-"));
const namedTiers = words.filter(isTier);
const isNightly = options.includes("--nightly");

function selectedFiles(): readonly string[] {
  const files = readdirSync("test", { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".test.ts"))
    .map((file) => `test/${file}`);
  try {
    if (words.length === 0) throw new Error(`name paths under test/, or tiers (${TIERS.join(", ")})`);
    return selectTests(files.sort(), words).filter((file) => !isNightly || hasNightlyCases(file));
  } catch (error) {
    return exitNow(NONE_SELECTED, (error as Error).message);
  }
}

/** If no tier is named, each file runs once, and in full. */
function runsIn(file: string, tier: Tier): boolean {
  return namedTiers.length === 0 ? tierOf(file) === tier : namedTiers.includes(tier) && isInTier(file, tier);
}

const isUnitTier = (tier: Tier): boolean => tier === "unit" || tier === "thorough";

function launchOf(tier: Tier, signal: AbortSignal): Launch {
  const isUnit = isUnitTier(tier);
  const isQuick = tier === "unit" && namedTiers.includes(tier);
  return {
    tier,
    nodeOptions: [
      ...(isUnit ? ["--import", UNIT_GUARD] : []),
      ...(WITHOUT_INLINING.includes(tier) ? ["--no-turbo-inlining"] : []),
      "--enable-source-maps",
      ...nodeOptions,
    ],
    env: {
      ...(isUnit ? createUnitEnvironment() : process.env),
      ...(OFFLINE.includes(tier) && { NODE_EXTRA_CA_CERTS: undefined }),
      FAULTLINE_TEST_QUICK: isQuick ? "1" : undefined,
      FAULTLINE_TEST_NIGHTLY: namedTiers.length > 0 && !isNightly ? "0" : undefined,
      // Under another test runner, this would replace the reporter.
      NODE_TEST_CONTEXT: undefined,
    },
    signal,
  };
}

function runPool(pool: Pool, batches: readonly Batch[], summary: Summary, signal: AbortSignal): Promise<void> {
  const launches = new Map<string, Launch>();
  for (const { tier, files } of batches) {
    const launch = launchOf(tier, signal);
    for (const file of files) launches.set(file, launch);
  }
  const files = [...launches.keys()];
  const grouped = pool.tiers.every(isUnitTier) ? groupsOf(files) : slowestFirst(files).map((file) => [file]);
  const groups = grouped.map((group) => ({ files: group, launch: launches.get(group[0]!)! }));
  const concurrency = /--test-concurrency=([1-9]\d*)/.exec(options.join(" "))?.[1];
  return runGroups(groups, concurrency === undefined ? pool : poolOf(pool.tiers, Number(concurrency)), summary);
}

/** These tests need a cluster, which their own program starts. It lists them itself, and counts as one test here. */
async function runKubernetes(files: readonly string[], summary: Summary, signal: AbortSignal): Promise<void> {
  const args = ["dist/test/system/kubernetes/main.js", ...nodeOptions, ...files.map((file) => basename(file))];
  const run = summary.begin(files.join(" "), "kubernetes");
  const deadlineMs = deadlineMsOf(files[0]!, "kubernetes", process.env, nodeOptions);
  const program = new TestProcess(args, process.env, "inherit");
  await waitUntil(() => program.exit !== null || signal.aborted, deadlineMs);
  const { exit } = program;
  const name = "the scenarios on Kubernetes";
  if (exit === 0) summary.addResult(run, { kind: "passed", name });
  else if (exit !== null)
    summary.addResult(run, {
      kind: "failed",
      name,
      error: `ended with ${program.child.signalCode ?? `exit code ${exit}`}`,
    });
  else {
    const problem = signal.aborted ? "interrupted" : `exceeded their deadline of ${deadlineMs / 60_000} min`;
    summary.addResult(run, { kind: "failed", name, error: [problem, ...program.offspringLines()].join("\n") });
    await program.end(CLUSTER_GRACE_MS);
  }
  summary.end(run);
}

const selected = selectedFiles();
const batchOf = (tier: Tier): Batch => ({ tier, files: selected.filter((file) => runsIn(file, tier)) });
const batches = TIERS.map(batchOf).filter(({ files }) => files.length > 0);
const fileCount = batches.flatMap(({ files }) => files).length;
const summary = new Summary(fileCount, selected.length === 1 || options.includes("--verbose"));
const interruption = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => interruption.abort());

const progress = setInterval(() => summary.printProgress(), PROGRESS_MS);
for (const pool of POOLS) {
  const pooled = batches.filter(({ tier }) => pool.tiers.includes(tier));
  const [first] = pooled;
  if (first === undefined || interruption.signal.aborted) continue;
  for (const { tier, files } of pooled)
    console.log(`${tier}: ${files.length} ${files.length === 1 ? "file" : "files"}`);
  if (first.tier === "kubernetes") await runKubernetes(first.files, summary, interruption.signal);
  else await runPool(pool, pooled, summary, interruption.signal);
}
clearInterval(progress);

if (interruption.signal.aborted) console.log("interrupted: the remaining files did not run");
summary.printEnd();
// The times of any other selection could not be compared with a tier's budget.
const ranWholeTiers = words.every(isTier) && !isNightly && nodeOptions.length === 0 && !interruption.signal.aborted;
if (ranWholeTiers) for (const { tier } of batches) writeTimes(tier, summary.timesOf(tier));
if (summary.count("failed") > 0 || interruption.signal.aborted) process.exitCode = 1;
else if (summary.count("passed") + summary.count("skipped") === 0) {
  console.error(`"${[...words, ...options].join(" ")}" selects no test`);
  process.exitCode = NONE_SELECTED;
}
await exitAfterOutput();
