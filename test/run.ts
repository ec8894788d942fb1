/**
 * Runs the tests of some tiers, of some files and folders, or of both:
 *
 *   npm run test:only -- [TIER...] [PATH...] [--nightly] [--verbose] [--test-name-pattern=TEXT] [--test-concurrency=N]
 *
 * `--nightly` selects the files that have nightly cases, and runs those too.
 * `--verbose`, the default for a single file, also prints passed tests and their output. Other options go to Node.
 * A run of whole tiers leaves the time of each file in .build/test-times/.
 * Exits with 1 if a test fails or a file exceeds its deadline, and with 64 if an argument selects no test.
 */
import { setMaxListeners } from "node:events";
import { mkdirSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { basename } from "node:path";
import { exitAfterOutput, exitNow } from "../src/env/node/exit.ts";
import { deadlineMsOf } from "./support/runner/deadlines.ts";
import { runGroups } from "./support/runner/processes.ts";
import { groupsOf, hasNightlyCases } from "./support/runner/sources.ts";
import { Summary } from "./support/runner/summary.ts";
import { TestProcess, waitUntil } from "./support/runner/test-process.ts";
import { createUnitEnvironment } from "./support/runner/unit-environment.ts";
import { isInTier, isTier, NONE_SELECTED, selectTests, TIERS, type Tier, tierOf } from "./support/tiers.ts";
import "./support/no-downloads.ts";

/** Concurrency for tiers whose tests mostly wait for sockets and timers: even two cores can run three files at once. */
const WAITING = Math.max(3, availableParallelism() - 1);

/** How many processes run at once. The other tiers compare measurements or share an engine, and run one at a time. */
const CONCURRENCY: Partial<Record<Tier, number>> = {
  unit: availableParallelism(),
  thorough: availableParallelism(),
  integration: WAITING,
  e2e: WAITING,
};

/** How many may run while they leave the cores idle. A slow or busy machine does not get there. */
const IDLE_CONCURRENCY: Partial<Record<Tier, number>> = { integration: WAITING + 3, e2e: WAITING + 2 };

/**
 * Tiers that download nothing, and so run without NODE_EXTRA_CA_CERTS. With it, every Node process parses all root
 * certificates when it starts, which takes longer than the rest of Node's start.
 */
const OFFLINE: readonly Tier[] = ["unit", "smoke", "thorough", "integration"];

/** Quick tests end before inlined code has repaid the time that V8 takes to compile it. */
const QUICK_V8_FLAGS = ["--no-turbo-inlining"];

const TIMES_FOLDER = ".build/test-times";
const UNIT_GUARD = new URL("./support/unit-guard.js", import.meta.url).href;
const PROGRESS_MS = 10_000;
/** How long the program of the tier `kubernetes` gets to take its cluster down. */
const CLUSTER_GRACE_MS = 120_000;
const OWN_OPTION = /^--(nightly|verbose|test-concurrency=[1-9]\d*)$/;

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

/** Large files tend to take long, and one that started last would leave the other cores idle. */
function largestFirst(files: readonly string[]): readonly string[] {
  return files.toSorted((first, second) => statSync(second).size - statSync(first).size);
}

function runTier(tier: Tier, files: readonly string[], summary: Summary, signal: AbortSignal): Promise<void> {
  const isUnit = tier === "unit" || tier === "thorough";
  const isQuick = tier === "unit" && namedTiers.includes(tier);
  const concurrency = /--test-concurrency=([1-9]\d*)/.exec(options.join(" "))?.[1];
  const launch = {
    tier,
    nodeOptions: [
      ...(isUnit ? ["--import", UNIT_GUARD] : []),
      ...(isQuick ? QUICK_V8_FLAGS : []),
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
    concurrency: Number(concurrency ?? CONCURRENCY[tier] ?? 1),
    idleConcurrency: Number(concurrency ?? IDLE_CONCURRENCY[tier] ?? CONCURRENCY[tier] ?? 1),
    signal,
  };
  return runGroups(isUnit ? groupsOf(files) : largestFirst(files).map((file) => [file]), launch, summary);
}

/** These tests need a cluster, which their own program starts. It lists them itself, and counts as one test here. */
async function runKubernetes(files: readonly string[], summary: Summary, signal: AbortSignal): Promise<void> {
  const args = ["dist/test/system/kubernetes/main.js", ...nodeOptions, ...files.map((file) => basename(file))];
  const run = summary.begin(files.join(" "));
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
const batches = TIERS.map((tier) => ({ tier, files: selected.filter((file) => runsIn(file, tier)) }));
const fileCount = batches.flatMap(({ files }) => files).length;
const summary = new Summary(fileCount, selected.length === 1 || options.includes("--verbose"));
const interruption = new AbortController();
setMaxListeners(0, interruption.signal);
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => interruption.abort());

const progress = setInterval(() => summary.printProgress(), PROGRESS_MS);
for (const { tier, files } of batches) {
  if (files.length === 0 || interruption.signal.aborted) continue;
  console.log(`${tier}: ${files.length} ${files.length === 1 ? "file" : "files"}`);
  if (tier === "kubernetes") await runKubernetes(files, summary, interruption.signal);
  else await runTier(tier, files, summary, interruption.signal);
}
clearInterval(progress);

if (interruption.signal.aborted) console.log("interrupted: the remaining files did not run");
summary.printEnd();
if (words.every(isTier)) {
  mkdirSync(TIMES_FOLDER, { recursive: true });
  writeFileSync(`${TIMES_FOLDER}/${words.join("-")}.tsv`, summary.times());
}
if (summary.count("failed") > 0 || interruption.signal.aborted) process.exitCode = 1;
else if (summary.count("passed") + summary.count("skipped") === 0) {
  console.error(`"${[...words, ...options].join(" ")}" selects no test`);
  process.exitCode = NONE_SELECTED;
}
await exitAfterOutput();
