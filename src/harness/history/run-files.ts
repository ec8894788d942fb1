/** Reads and writes the files of a run folder. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readText } from "../../base/text.ts";
import type { RunEvent } from "../model/events.ts";
import { withNames } from "../model/fault-names.ts";
import { decideOutcome, kindOfExitCode, type Outcome } from "../model/outcome.ts";
import type { Plan } from "../model/plan.ts";
import type { Samples } from "../model/samples.ts";
import type { ServerSamples } from "../model/server.ts";
import { RUN_SUBJECT, type Verdict } from "../model/verdict.ts";

/** The names of the files in a run folder, from which every stage after the load can be repeated. */
export const RUN_FILES = {
  plan: "plan.json",
  /** The same plan in the YAML form that users write. */
  planText: "plan.yaml",
  events: "events.jsonl",
  history: "history.jsonl.gz",
  samples: "samples.json",
  server: "server.json",
  verdict: "verdict.json",
  report: "report.html",
  logs: "logs",
  profiles: "profiles",
  data: "data",
} as const;

/** The path of a run's history: the gzip file, or the plain file if the user has decompressed it. */
export function historyOf(folder: string): string {
  const packed = join(folder, RUN_FILES.history);
  const unpacked = packed.replace(/\.gz$/, "");
  return !existsSync(packed) && existsSync(unpacked) ? unpacked : packed;
}

export function writePlan(folder: string, plan: Plan): void {
  writeJson(folder, RUN_FILES.plan, plan);
}

export function writePlanText(folder: string, text: string): void {
  writeFileSync(join(folder, RUN_FILES.planText), text);
}

export function writeEvents(folder: string, events: readonly RunEvent[]): void {
  writeFileSync(join(folder, RUN_FILES.events), events.map((event) => `${JSON.stringify(event)}\n`).join(""));
}

export function writeSamples(folder: string, samples: Samples): void {
  writeJson(folder, RUN_FILES.samples, samples);
}

/** Written without indentation, which would triple its size. */
export function writeServer(folder: string, server: ServerSamples): void {
  writeFileSync(join(folder, RUN_FILES.server), `${JSON.stringify(server)}\n`);
}

export function writeVerdict(folder: string, verdict: Verdict): void {
  writeJson(folder, RUN_FILES.verdict, verdict);
}

// faultline wrote these files, so they are read without validation. Each reader throws a system error if the file is
// missing, and a SyntaxError naming the file if it is not JSON.

export function readPlan(folder: string): Plan {
  const plan = readJson<Plan>(folder, RUN_FILES.plan);
  // Release f09421d did not store fault names.
  return { ...plan, faults: withNames(plan.faults, plan.phases) };
}

export function readEvents(folder: string): readonly RunEvent[] {
  const lines = readText(readFileSync(join(folder, RUN_FILES.events))).split("\n");
  return lines.flatMap((line, i) => (line === "" ? [] : [parse<RunEvent>(line, `${RUN_FILES.events}:${i + 1}`)]));
}

export function readSamples(folder: string): Samples {
  return readJson<Samples>(folder, RUN_FILES.samples);
}

/** Returns null for a run of release 2d1094b or earlier, which did not sample the server. */
export function readServer(folder: string): ServerSamples | null {
  return existsSync(join(folder, RUN_FILES.server)) ? readJson<ServerSamples>(folder, RUN_FILES.server) : null;
}

export function readVerdict(folder: string): Verdict {
  const verdict = readJson<StoredVerdict>(folder, RUN_FILES.verdict);
  return { ...verdict, outcome: verdict.outcome ?? outcomeOfExitCode(verdict) };
}

/** Releases up to 2d1094b stored no outcome. */
type StoredVerdict = Omit<Verdict, "outcome"> & Partial<Pick<Verdict, "outcome">>;

function outcomeOfExitCode({ exitCode, headline, crashed = [] }: StoredVerdict): Outcome {
  const kind = kindOfExitCode(exitCode);
  const isThreshold = kind === "crash" && crashed.length === 0;
  return decideOutcome(
    [RUN_SUBJECT],
    [{ subject: RUN_SUBJECT, kind: isThreshold ? "threshold" : kind, summary: headline }],
  );
}

function writeJson(folder: string, name: string, value: unknown): void {
  writeFileSync(join(folder, name), `${JSON.stringify(value, null, 1)}\n`);
}

function readJson<Value>(folder: string, name: string): Value {
  return parse<Value>(readText(readFileSync(join(folder, name))), name);
}

function parse<Value>(text: string, where: string): Value {
  try {
    return JSON.parse(text) as Value;
  } catch (error) {
    throw new SyntaxError(`${where}: ${(error as Error).message}`);
  }
}
