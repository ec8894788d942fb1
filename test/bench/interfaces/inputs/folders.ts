/** Draws what faultline stores: the folders of runs, and the history of a suite. */
import assert from "node:assert/strict";
import { appendFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { RunRecords } from "../../../../src/harness/history/run-history.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { RUN_FILES, writeEvents, writePlan, writePlanText } from "../../../../src/harness/stored/run-files.ts";
import { SUITE_HISTORY_FILE } from "../../../../src/harness/stored/suite-history.ts";
import { markFinished, markUnfinished } from "../../../../src/harness/stored/unfinished.ts";
import { generatedHistory } from "../../../harness/report/dashboard/generated.ts";
import { exampleRun } from "../../../harness/report/example.ts";
import { faultline } from "../../../support/faultline.ts";
import { between, type Place, times, word } from "../case.ts";
import { drawHistory, writeOwn } from "./histories.ts";

const S = 1e9;
const DAY_MS = 86_400_000;
const MEMBERS = ["n1", "n2", "n3"];
const { environment, startedAt } = exampleRun().samples;

export interface RunShape {
  readonly operations?: number;
  /** With failovers, the run is a soak with a light load. */
  readonly failovers?: number;
  /** The lines in each member's log. */
  readonly logLines?: number;
}

/** The folder of a run whose last read has lost a write. `check` derives its samples and verdict, as after a kill. */
export function failedRun(place: Place, shape: RunShape): Promise<string> {
  return place.copy(`failed-${Object.entries(shape).flat().join("-")}`, async (folder) => {
    const events = await writeKilledRun(place, folder, shape);
    const { code, stderr } = await faultline("check", folder);
    assert.equal(code, 2, stderr);
    writeEvents(folder, events);
    markFinished(folder);
  });
}

async function writeKilledRun(place: Place, folder: string, shape: RunShape): Promise<readonly RunEvent[]> {
  const { failovers = 0, operations = 1000 + 10 * failovers, logLines = 0 } = shape;
  const prng = place.prng("run");
  const everyNs = between(prng, 15, 30) * S;
  const drawn = drawHistory(place, operations, { violation: "lost write", ...(failovers > 0 && { clients: 1 }) });
  const history = onMembers(drawn, failovers > 0 ? ((failovers + 1) * everyNs) / operations : null);
  const endNs = history.operations.at(-1)!.endNs;
  const fault = { name: "failover", partition: { isolate: "leader" }, at: "5s", duration: "3s" };
  const text = JSON.stringify({
    name: "stored",
    seed: place.seed,
    phases: [{ name: "load", open: { ratePerSecond: 1 }, duration: `${Math.ceil(endNs / S)}s`, mix: { put: 1 } }],
    faults: failovers > 0 ? [{ ...fault, every: `${everyNs / S}s` }] : [],
    checks: ["linearizable", "serializable"],
    thresholds: ["put.run.outage < 1h"],
  });
  const events: RunEvent[] = [
    ...MEMBERS.map((member, i) => ({ atNs: 0, kind: "member-started", member, pid: 100 + i })),
    { atNs: 0, kind: "leader", member: "n1", term: 2 },
    { atNs: 0, kind: "phase-started", phase: "load" },
    ...times(failovers, (i) => {
      const [atNs, member] = [5 * S + i * everyNs, MEMBERS[i % 3]];
      return [
        { atNs, kind: "fault-injected", fault: fault.name, members: [member], description: `${member} is cut off` },
        { atNs: atNs + between(prng, 1000, 2000) * 1e6, kind: "leader", member: MEMBERS[(i + 1) % 3], term: 3 + i },
        { atNs: atNs + 3 * S, kind: "fault-healed", fault: fault.name },
      ];
    }).flat(),
    { atNs: endNs, kind: "phase-ended", phase: "load" },
  ];
  mkdirSync(join(folder, RUN_FILES.logs), { recursive: true });
  writePlanText(folder, text);
  writePlan(
    folder,
    parsePlan(text, "stored", () => place.seed, BUILT_IN),
  );
  const harness = { pid: 1, start: "an earlier boot" };
  const header = { format: 1, run: "stored", command: "faultline run", startedAt, environment, harness } as const;
  markUnfinished(folder, { header, events });
  await writeOwn(join(folder, RUN_FILES.history), history);
  const messages = times(between(prng, 5, 50), () => times(5, () => word(prng, between(prng, 2, 9))).join(" "));
  for (const member of MEMBERS) {
    const lines = times(logLines, (i) => {
      const ts = new Date(Date.parse(startedAt) + (i * endNs) / logLines / 1e6).toISOString();
      const level = prng.pick(["info", "info", "info", "warn"]);
      return `${JSON.stringify({ level, ts, msg: prng.pick(messages), member, index: prng.uint32() })}\n`;
    });
    writeFileSync(join(folder, RUN_FILES.logs, `${member}.log`), lines.join(""));
  }
  return events;
}

/** Spreads the clients over the members. `spacingNs` moves the operations of a single client apart. */
function onMembers(history: RunRecords, spacingNs: number | null): RunRecords {
  const operations = history.operations.map((one) => {
    const member = MEMBERS[(spacingNs === null ? one.client : one.id) % MEMBERS.length];
    const startNs = spacingNs === null ? one.startNs : Math.round(one.id * spacingNs);
    return { ...one, member, intendedNs: startNs, startNs, endNs: startNs + one.endNs - one.startNs };
  });
  return { ...history, header: { ...history.header, members: MEMBERS }, operations };
}

/** A reports folder with one suite run a day, each of 30 entries with about 20 metrics. */
export function suiteHistory(place: Place, length: number): Promise<string> {
  return place.copy(`suite-runs-${length}`, (folder) => {
    const prng = place.prng("suite history");
    const shape = { plans: 10, metrics: between(prng, 18, 22), seed: place.seed, failures: 0.02 * prng.float() };
    // The years repeat, because ten thousand different suite runs would not fit into this process's heap.
    const year = generatedHistory({ ...shape, length: Math.min(length, 365) });
    mkdirSync(folder);
    for (let ago = length - 1; ago >= 0; ago--) {
      const suiteRun = year.at(-1 - (ago % year.length))!;
      const start = new Date(Date.parse(year.at(-1)!.startedAt) - ago * DAY_MS).toISOString();
      const line = JSON.stringify({ ...suiteRun, startedAt: start });
      const dated = line.replaceAll(`${suiteRun.night.slice(0, 8)}-`, `${start.slice(0, 10).replaceAll("-", "")}-`);
      appendFileSync(join(folder, SUITE_HISTORY_FILE), `${dated}\n`);
    }
  });
}
