/**
 * Takes real clients through faults, and prints faultline's count of their failed calls beside their own. Exits with 1
 * unless every cell is true by the rule in rule.ts.
 *   npm run program -- system/real-clients [--target TARGET] [--request get|put] [--only PATTERN] [--seed N] [--jobs N]
 *     [--out DIR]
 * `--only` selects the runs whose name, such as "kill, retries off", matches a regular expression. `--jobs` (default:
 * 1) run at once. A run with a wrong cell keeps its folder under `--out`. Needs Go, a `python3` with
 * programs/requirements.txt, and npm's etcd3 on NODE_PATH. `.ci/nightly real-clients` installs the packages.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { sum } from "../../../src/base/sum.ts";
import { WHOLE_RUN } from "../../../src/harness/model/metric.ts";
import { RUN_FILES, readEvents, readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { faultline } from "../../support/faultline.ts";
import { CLIENTS, FAULTS, INTERVAL_MS, type LoggedCall, PROGRAMS, planOf, type Setting } from "./plan.ts";
import { type Cell, findingOf, isTrue } from "./rule.ts";

const { values } = parseArgs({
  options: {
    target: { type: "string", default: "ts" },
    request: { type: "string", default: "get" },
    only: { type: "string", default: "" },
    seed: { type: "string", default: "1" },
    jobs: { type: "string", default: "1" },
    out: { type: "string", default: tmpdir() },
  },
});
const { target, request, seed } = values;
if (request !== "get" && request !== "put") throw new Error(`--request is get or put, not ${request}`);

const RETRIES = ["off", "on"] as const;
const nameOf = ({ fault, retries }: Pick<Setting, "fault" | "retries">): string => `${fault}, retries ${retries}`;

/** The cell of each client, in the order of CLIENTS. */
function cellsOf(run: string): Cell[] {
  const events = readEvents(run);
  assert.ok(
    events.some(({ kind }) => kind === "fault-healed") && !events.some(({ kind }) => kind === "fault-unproven"),
    `the fault of ${run} did not take effect, or was not healed`,
  );
  const { startedAt, applications } = readSamples(run);
  const { thresholds } = readVerdict(run);
  const timeOf = (wanted: string): number =>
    Date.parse(startedAt) + events.find(({ kind }) => kind === wanted)!.atNs / 1e6;
  // An application is measured until the fault has healed, which on a slow host can be after the phase.
  const [startMs, endMs] = [timeOf("phase-started"), Math.max(timeOf("phase-ended"), timeOf("fault-healed"))];
  return CLIENTS.map(({ app }) => {
    const { instances } = applications!
      .find((each) => each.app === app)!
      .intervals.find(({ name }) => name === WHOLE_RUN)!;
    const calls = instances
      .flatMap(({ instance }) => readFileSync(join(run, RUN_FILES.logs, `${instance}.log`), "utf8").split("\n"))
      .flatMap((line): LoggedCall[] => (line.startsWith("{") ? [JSON.parse(line)] : []))
      .filter((call) => call.startMs >= startMs && call.startMs < endMs);
    const isDecided = (measure: string): boolean =>
      thresholds!.find(({ figure }) => figure === `${app}.run.${measure}`)!.verdict !== "inconclusive";
    return {
      planned: (endMs - startMs) / INTERVAL_MS,
      calls: calls.length,
      failures: calls.filter(({ error }) => error !== null).length,
      retries: sum(calls.map(({ attempts }) => Math.max(0, attempts - 1))),
      errors: sum(instances.map(({ errors }) => errors)),
      areErrorsDecided: isDecided("call-errors"),
      isOutageDecided: isDecided("call-outage"),
    };
  });
}

async function measure(setting: Setting, goProgram: string): Promise<Cell[]> {
  const folder = mkdtempSync(resolve(values.out, "faultline-clients-"));
  const [plan, reports] = [join(folder, "plan.yaml"), join(folder, "reports")];
  writeFileSync(plan, JSON.stringify(planOf(setting, goProgram), null, 2));
  const { code, stdout, stderr } = await faultline("run", plan, "--trust", "--seed", seed, "--out", reports);
  writeFileSync(join(folder, "output.txt"), stderr + stdout);
  // An undecided threshold makes the run INCONCLUSIVE.
  assert.ok(code === 0 || code === 3, `${nameOf(setting)}: exit code ${code}; see ${folder}\n${stderr}${stdout}`);
  const cells = cellsOf(join(reports, readdirSync(reports)[0]));
  const wrong = cells.flatMap((cell, i) =>
    isTrue(findingOf(cell)) ? [] : `  ${CLIENTS[i].label}: ${findingOf(cell)}, ${JSON.stringify(cell)}`,
  );
  console.log([`${nameOf(setting)}: ${wrong.length === 0 ? "ok" : `WRONG; see ${folder}`}`, ...wrong].join("\n"));
  if (wrong.length === 0) rmSync(folder, { recursive: true });
  else process.exitCode = 1;
  return cells;
}

function textOf(cell: Cell): string {
  const { failures, retries, errors, areErrorsDecided } = cell;
  const counts = `${errors} / ${failures}${retries > 0 ? ` + ${retries}` : ""}`;
  return `${counts}${areErrorsDecided ? "" : ", undecided"}${isTrue(findingOf(cell)) ? "" : ", WRONG"}`;
}

function printTable(cells: ReadonlyMap<string, readonly Cell[]>): void {
  const faults = Object.keys(FAULTS);
  const rows = CLIENTS.flatMap(({ label }, i) =>
    RETRIES.map((retries) => [
      label,
      retries,
      ...faults.map((fault) => {
        const cell = cells.get(nameOf({ fault, retries }))?.[i];
        return cell === undefined ? "not run" : textOf(cell);
      }),
    ]),
  );
  const head = ["client", "retries", ...faults];
  console.log(`\nFailed ${request}s on ${target}: faultline's count / the client's own + its retries\n`);
  for (const row of [head, head.map(() => "---"), ...rows]) console.log(`| ${row.join(" | ")} |`);
}

const left = Object.keys(FAULTS)
  .flatMap((fault) => RETRIES.map((retries): Setting => ({ target, request, fault, retries })))
  .filter((setting) => new RegExp(values.only).test(nameOf(setting)));
if (left.length === 0) throw new Error(`no run matches ${values.only}`);

const build = mkdtempSync(resolve(values.out, "faultline-clients-"));
try {
  const goProgram = join(build, "caller");
  const module = join(PROGRAMS, "../../../../workloads/apps/go");
  execFileSync("go", ["-C", module, "build", "-o", goProgram, join(PROGRAMS, "caller.go")], { stdio: "inherit" });
  const cells = new Map<string, readonly Cell[]>();
  const work = async (): Promise<void> => {
    for (let setting = left.shift(); setting !== undefined; setting = left.shift())
      cells.set(nameOf(setting), await measure(setting, goProgram));
  };
  // Every run must have ended before its program is removed.
  const ends = await Promise.allSettled(Array.from({ length: Number(values.jobs) }, work));
  printTable(cells);
  for (const end of ends) if (end.status === "rejected") throw end.reason;
} finally {
  rmSync(build, { recursive: true });
}
