/**
 * Benchmark of the checks.
 *
 *   npm run bench:checks [-- --only hour,million,hot-key,porcupine] [-- --seed 1] [-- --smoke]
 *
 *   hour       time and peak memory for an hour's run (`--long`: its operations)
 *   million    a million operations with 0, 1 and 5 % unknown outcomes, with and without a watcher (`--operations`)
 *   hot-key    one key with 1,500 writes of unknown outcome, with and without a violation (`--unknown`)
 *   porcupine  the same histories through Porcupine and through the checks. Needs Go, and is not part of `--smoke`.
 *              `--porcupine-operations` is the largest size; Porcupine gives up after `--porcupine-seconds` or at
 *              `--porcupine-megabytes`.
 *
 * Times exclude building the in-memory tables, which a run fills as it records. Exits with 1 after a wrong verdict.
 */
import { parseArgs } from "node:util";
import { Prng } from "../../src/base/prng.ts";
import { formatTable } from "../../src/commands/shared/table.ts";
import { runChecks } from "../../src/harness/checks/run-checks.ts";
import { Operations } from "../../src/harness/history/operations.ts";
import type { RunHistory, RunRecords } from "../../src/harness/history/run-history.ts";
import { WatchEvents } from "../../src/harness/history/watch-events.ts";
import { CHECK_STATUS } from "../../src/harness/model/verdict.ts";
import { runPorcupine } from "./checks/porcupine.ts";
import { type Shape, synthesize, type Write } from "./checks/synthetic.ts";
import { computeSamples, recordLongRun } from "./long-run.ts";

const SECTIONS = { hour, million, "hot-key": hotKey, porcupine } as const;
const MIXED: readonly Write[] = ["put", "put", "put", "delete", "swap"];

const { values } = parseArgs({
  options: {
    smoke: { type: "boolean", default: false },
    only: { type: "string" },
    seed: { type: "string", default: "1" },
    long: { type: "string", default: "8640000" },
    operations: { type: "string", default: "1000000" },
    unknown: { type: "string", default: "1500" },
    "porcupine-operations": { type: "string", default: "100000" },
    "porcupine-seconds": { type: "string", default: "60" },
    "porcupine-megabytes": { type: "string", default: "4096" },
  },
});

function exitWithUsage(message: string): never {
  console.error(message);
  process.exit(64);
}

function numberOf(option: Exclude<keyof typeof values, "smoke" | "only">): number {
  const isValid = /^[1-9]\d{0,14}$/.test(values[option]);
  return isValid ? Number(values[option]) : exitWithUsage(`--${option}: expected a positive integer`);
}

function whole(value: number): string {
  return Math.round(value).toLocaleString("en-US");
}

function timed<Result>(run: () => Result): { result: Result; wallMs: number; cpuMs: number } {
  const [startMs, startCpu] = [performance.now(), process.cpuUsage()];
  const result = run();
  const { user, system } = process.cpuUsage(startCpu);
  return { result, wallMs: performance.now() - startMs, cpuMs: (user + system) / 1e3 };
}

function timeChecks(history: RunHistory, checks: readonly string[]) {
  const windows = [{ name: "during", startNs: 0, endNs: Number.MAX_SAFE_INTEGER }] as const;
  return timed(() => runChecks(history, { checks, windows, interruptedBy: null, nowMs: () => performance.now() }));
}

/** `text`, marked if `verdict` contradicts how the history was made. Giving up is not a wrong verdict. */
function marked(text: string, verdict: string, hasViolation: boolean): string {
  if (verdict !== (hasViolation ? "valid" : "invalid")) return text;
  process.exitCode = 1;
  return `${text} (WRONG)`;
}

function measure(shape: Shape): { records: RunRecords; cpuMs: number; isDecided: boolean; cells: string[] } {
  const records = synthesize(new Prng(numberOf("seed")), shape);
  const operations = Operations.of(records.operations);
  const history = { ...records, operations, watchEvents: WatchEvents.of(records.watchEvents, operations.texts) };
  const { result, wallMs, cpuMs } = timeChecks(history, shape.watched ? ["linearizable", "watch"] : ["linearizable"]);
  const status = marked(CHECK_STATUS[result.verdict], result.verdict, Boolean(shape.violation));
  return { records, cpuMs, isDecided: result.verdict !== "unknown", cells: [status, whole(wallMs), whole(cpuMs)] };
}

/** An hour at 2,400 requests per second. Metrics and checks read it from memory, as they do at the end of a run. */
function hour(): void {
  const run = recordLongRun(new Prng(numberOf("seed")), values.smoke ? 20_000 : numberOf("long"));
  const { operations, watchEvents, watchers } = run;
  const recordedBytes = process.memoryUsage().rss;
  const metrics = timed(() => computeSamples(run));
  const members = ["n1", "n2", "n3"];
  const header = { type: "history", version: 1, run: "long", members, initialRevision: 1 } as const;
  const history = { operations, watchEvents, watchers, leases: [], events: [] };
  const { result, wallMs, cpuMs } = timeChecks(
    { ...history, header: { ...header, watchers: members.length, watchEventsLost: 0 } },
    ["linearizable", "serializable", "watch"],
  );
  console.log(`A long run: ${whole(operations.length)} operations, ${whole(watchEvents.length)} watch events`);
  for (const { check, verdict, tookMs, summary } of result.checks) {
    const status = marked(CHECK_STATUS[verdict], verdict, false);
    console.log(`${check.padEnd(14)}${status.padEnd(13)}${whole(tookMs).padStart(7)} ms  ${summary}`);
  }
  console.log(`checked in ${whole(wallMs)} ms (${whole(cpuMs)} ms CPU); metrics took ${whole(metrics.cpuMs)} ms CPU`);
  const peakBytes = process.resourceUsage().maxRSS * 1024;
  console.log(`RSS ${whole(recordedBytes / 2 ** 20)} MB after recording, peak ${whole(peakBytes / 2 ** 20)} MB`);
}

function million(): void {
  const operations = values.smoke ? 2_000 : numberOf("operations");
  const rows = [
    [`${whole(operations)} operations on 512 keys from 30 clients`],
    ["unknown outcomes", "watcher", "verdict", "ms", "CPU ms"],
  ];
  for (const watched of [false, true])
    for (const percent of [0, 1, 5]) {
      const unknown = Math.floor((operations * percent) / 100);
      const shape = { operations, keys: 512, clients: 30, writes: MIXED, unknown, watched, swapsSeenRevisions: true };
      const { cells } = measure(shape);
      rows.push([`${percent} %`, watched ? "yes" : "no", ...cells]);
    }
  console.log(formatTable(rows));
}

function hotKey(): void {
  const unknown = values.smoke ? 5 : numberOf("unknown");
  const mixes: Readonly<Record<string, readonly Write[]>> = {
    puts: ["put"],
    "puts, deletes": ["put", "put", "delete"],
    "puts, swaps": ["put", "swap"],
    "puts, deletes, swaps": MIXED,
  };
  const rows = [
    [`One key, ${whole(unknown)} writes of unknown outcome among ${whole(4 * unknown)} operations, no watcher`],
    ["writes", "timeouts", "violation", "verdict", "ms", "CPU ms"],
  ];
  for (const [name, writes] of Object.entries(mixes))
    for (const outage of [false, true])
      for (const violation of [null, "lost write", "wrong version"] as const) {
        const shape = { operations: 4 * unknown, keys: 1, clients: 10, writes, unknown, outage, violation };
        rows.push([name, outage ? "in a row" : "scattered", violation ?? "none", ...measure(shape).cells]);
      }
  console.log(formatTable(rows));
}

function porcupine(): void {
  const largest = numberOf("porcupine-operations");
  const limits = { seconds: numberOf("porcupine-seconds"), megabytes: numberOf("porcupine-megabytes") };
  const histories = [
    [largest / 100, 30, 0, null],
    [largest / 10, 10, 0, null],
    [largest / 10, 10, 0, "lost write"],
    [largest / 10, 10, 1, null],
    [largest / 10, 10, 5, null],
    [largest, 5, 1, null],
    [largest, 10, 0, null],
  ] as const;
  const rows = [
    ["The checks and Porcupine on the same histories of 16 keys; the ratio is of CPU times"],
    ["operations", "clients", "unknown", "violation", "verdict", "ms", "CPU ms", "Porcupine", "CPU ms", "MB", "ratio"],
  ];
  for (const [size, clients, percent, violation] of histories) {
    const [operations, unknown] = [Math.ceil(size), Math.floor((size * percent) / 100)];
    const ours = measure({ operations, keys: 16, clients, writes: MIXED, unknown, violation });
    const theirs = runPorcupine(ours.records.operations, limits);
    if (theirs === null) {
      console.log("The comparison with Porcupine was skipped: it needs Go on the PATH.");
      return;
    }
    const { verdict, cpuMs, megabytes } = theirs;
    const isDecided = verdict === "valid" || verdict === "invalid";
    const status = marked(isDecided ? CHECK_STATUS[verdict] : verdict, verdict, violation !== null);
    const ratio = ours.isDecided ? `${isDecided ? "" : "> "}${(cpuMs / ours.cpuMs).toFixed(1)}` : "";
    const history = [whole(operations), String(clients), `${percent} %`, violation ?? "none"];
    rows.push([...history, ...ours.cells, status, whole(cpuMs), whole(megabytes), ratio]);
  }
  console.log(formatTable(rows));
}

const names = Object.keys(SECTIONS);
const selected = values.only?.split(",") ?? names.filter((name) => !values.smoke || name !== "porcupine");
if (!selected.every((name) => names.includes(name))) exitWithUsage(`--only: expected some of ${names.join(", ")}`);
// The hour always comes first, because the peak memory is that of the whole process.
for (const [name, section] of Object.entries(SECTIONS))
  if (selected.includes(name)) {
    section();
    console.log();
  }
