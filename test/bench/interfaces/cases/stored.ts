/** The commands that read histories, run folders and reports folders. */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PACKAGE_FOLDER } from "../../../../src/harness/host/package.ts";
import { RUN_FILES } from "../../../../src/harness/stored/run-files.ts";
import { FakeSuiteRunner, suiteOf } from "../../../harness/suite/fake-runner.ts";
import type { Shape } from "../../checks/synthetic.ts";
import { type Call, type Case, countOf, type Place, times } from "../case.ts";
import { failedRun, type RunShape, suiteHistory } from "../inputs/folders.ts";
import { drawHistory, drawRegisters, LINE_FORMATS, stepsOf, writeOwn, writeRobustness } from "../inputs/histories.ts";
import { wideSuite } from "../inputs/plans.ts";

const PASSED = /^VERDICT +PASS/m;
const LOST_WRITE = /linearizable/;

const HISTORIES: Readonly<Record<string, Partial<Shape>>> = {
  "a watched history": { watched: true },
  "a history of one key": { keys: 1, watched: true },
};

/** The dimensions in which a run folder grows, each with its small size and its unit. */
const RUNS: readonly (readonly [keyof RunShape, number, string])[] = [
  ["operations", 100_000, "operations"],
  ["failovers", 1000, "failovers"],
  ["logLines", 20_000, "lines in each log"],
];

/** A command that prints the path of the page that it has written. */
function writesPage(place: Place, args: Call["args"], isComplete: (page: string) => boolean): Call {
  return { args, proof: (stdout) => isComplete(readFileSync(place.path(stdout.trim()), "utf8")) };
}

async function dashboard(place: Place, suiteRuns: number): Promise<Call> {
  return writesPage(place, [await suiteHistory(place, suiteRuns)], (page) => page.includes("watch-fan-out"));
}

/** The reports folder of one of two shards. The first has run all entries. */
async function shard(place: Place, entries: number, index: number): Promise<string> {
  const runner = new FakeSuiteRunner();
  place.after(async () => runner.remove());
  runner.startMs = Date.now();
  const suite = await suiteOf(JSON.stringify({ ...wideSuite(place, entries), known: [], search: ["safety"] }));
  runner.spendsBudget = true;
  await runner.run(suite, (run) => ({ tookMs: run.startsWith("safety") ? 4e7 : 1 }), { shard: { index, of: 2 } });
  return runner.reports;
}

export const STORED_CASES: readonly Case[] = [
  ...Object.entries(HISTORIES).map(([variant, shape]) => ({
    name: `faultline check: ${variant}`,
    small: [20_000, "operations"],
    prepare: async (place, size) => ({
      args: [await place.copy(`${variant} ${size}`, (file) => writeOwn(file, drawHistory(place, size, shape)))],
      proof: PASSED,
    }),
  })),
  ...Object.entries(LINE_FORMATS).map(([format, lineOf]) => ({
    name: `faultline check: ${format}`,
    small: [20_000, "operations"],
    async prepare(place, size) {
      const lines = () => stepsOf(drawRegisters(place, size)).map((step) => `${lineOf(step)}\n`);
      const file = await place.copy(`${format}-${size}`, (path) => writeFileSync(path, lines().join("")));
      return { args: [file, "--format", format], proof: PASSED };
    },
  })),
  {
    name: "faultline check: etcd-robustness",
    small: [10_000, "operations"],
    prepare: async (place, size) => ({
      args: [await place.copy(`robustness-${size}`, (folder) => writeRobustness(folder, drawRegisters(place, size)))],
      proof: PASSED,
    }),
  },
  {
    // A live soak would need days for these failovers. Its summary of each epoch is the one that `check` takes again if
    // a threshold needs the outages, and the samples are from a release that had no idle gaps.
    name: "faultline check: the summary of a soak",
    small: [1000, "failovers"],
    async prepare(place, failovers) {
      const run = await failedRun(place, { failovers });
      const samples = `${run}/${RUN_FILES.samples}`;
      const earlier = (key: string, value: unknown): unknown => (key === "idleGapsNs" ? undefined : value);
      place.write(samples, JSON.parse(readFileSync(place.path(samples), "utf8"), earlier));
      return { args: [run, "--verbose"], exitCodes: [2], proof: /put\.run\.outage/ };
    },
  },
  ...RUNS.flatMap(([dimension, size, unit]) => {
    const onRun = (command: string, call: (place: Place, run: string) => Call): Case => ({
      name: `faultline ${command}: ${unit}`,
      small: [size, unit],
      prepare: async (place, count) => call(place, await failedRun(place, { [dimension]: count })),
    });
    return [
      onRun("check", (_, run) => ({ args: [run], exitCodes: [2], proof: LOST_WRITE })),
      onRun("report", (place, run) => writesPage(place, [run], (page) => LOST_WRITE.test(page))),
      onRun("pack", (_, run) => ({ args: [run], proof: LOST_WRITE })),
    ];
  }),
  {
    name: "faultline report: --csv",
    small: [1000, "failovers"],
    prepare: async (place, failovers) => ({ args: [await failedRun(place, { failovers }), "--csv"], proof: /\.csv/ }),
  },
  {
    name: "faultline report: two runs",
    small: [1000, "failovers"],
    async prepare(place, failovers) {
      const runs = [await failedRun(place, { failovers }), await failedRun(place, { failovers: 2 })];
      return writesPage(place, runs, (page) => page.includes("failover"));
    },
  },
  {
    name: "faultline report: an index",
    small: [30, "runs"],
    async prepare(place, runs) {
      // An index reads neither histories nor logs, so a real run is cheap to copy without them.
      const options = { recursive: true, filter: (path) => !/\.(gz|log|html)$/.test(path) };
      times(runs, (i) => cpSync(join(PACKAGE_FOLDER, "reports/example"), place.path(`reports/run-${i}`), options));
      return writesPage(place, ["reports"], (page) => countOf(page, ">run-") === runs);
    },
  },
  { name: "faultline report: a dashboard", small: [365, "suite runs"], prepare: dashboard },
  {
    name: "faultline report: 9,500 suite runs in 256 MB",
    prepare: async (place) => ({ ...(await dashboard(place, 9500)), nodeArgs: ["--max-old-space-size=256"] }),
  },
  {
    name: "faultline merge",
    small: [10, "entries"],
    prepare: async (place, entries) => ({
      args: [await shard(place, entries, 1), await shard(place, entries, 2), "--json"],
      proof: (stdout) => JSON.parse(stdout).runs.length > entries,
    }),
  },
];
