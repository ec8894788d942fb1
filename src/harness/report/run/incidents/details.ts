/** Gathers what the report shows beside each incident from the run's history and logs. */

import type { AppRecord } from "../../../apps/model/checks.ts";
import { stepOf } from "../../../checks/steps.ts";
import type { RunEvent } from "../../../model/events.ts";
import { isSystemError } from "../../../model/exit.ts";
import { FINAL_PHASE, type OperationRecord } from "../../../model/history.ts";
import type { Samples } from "../../../model/samples.ts";
import type { Counterexample, CounterexampleStep, Finding, Verdict } from "../../../model/verdict.ts";
import { isInEpochs } from "../../../stored/epochs/files.ts";
import { HistoryError } from "../../../stored/reader.ts";
import { logOf } from "../../../stored/run-files.ts";
import { readLastLines } from "../member-log.ts";
import type { DrawnStep } from "../step-records.ts";
import { readStorageLogs, type StorageLogs } from "../storage-log.ts";
import { type Incident, incidentsOf } from "./incidents.ts";
import { type LogExcerpt, outputExcerpt, readExcerpts } from "./logs.ts";
import { type IncidentScope, readOperations, readSurroundings, type Surroundings } from "./surroundings.ts";

/** Later incidents are only listed. */
const DETAILED_MAX = 8;
const STEPS_MAX = 12;
const KEYS_MAX = 8;

/** The steps that a timeline shows. */
export interface Proof extends IncidentScope {
  /** Null for a finding without a counterexample, whose operations are drawn instead. */
  readonly conflict: Counterexample["conflict"] | null;
  /** The number of steps over the limit. */
  readonly omitted: number;
}

export interface IncidentDetails {
  readonly proof: Proof;
  /** Null if the history could not be read. */
  readonly surroundings: Surroundings | null;
  /** Null if the incident has no time. */
  readonly logs: LogExcerpt | null;
  /** For a crash: the end of the member's log. */
  readonly lastLines?: readonly string[] | undefined;
}

export interface Incidents {
  readonly all: readonly Incident[];
  /** The details of the first few. */
  readonly details: readonly IncidentDetails[];
  /** The logs at the start of the first liveness failure. Absent without one. */
  readonly liveness?: { readonly atNs: number; readonly logs: LogExcerpt } | undefined;
  /** Absent unless members have diverged. */
  readonly storageLogs?: StorageLogs;
  /** The run folder, as commands name it. */
  readonly folder: string;
  /** Whether the history is stored in epochs. Default: false. */
  readonly isInEpochs?: boolean;
  /** Why the history or the logs could not be read. */
  readonly problems: readonly string[];
}

/** A run without incidents costs no read. A missing or damaged history or log is noted in `problems`, not thrown. */
export async function readIncidents(
  folder: string,
  run: {
    readonly verdict: Verdict;
    readonly events: readonly RunEvent[];
    readonly samples: Samples;
    readonly appRecords?: readonly AppRecord[];
  },
): Promise<Incidents> {
  const all = incidentsOf(run.verdict, run.events);
  const detailed = all.slice(0, DETAILED_MAX);
  const problems = new Set<string>();
  const attempt = <Result>(what: string, reading: Promise<Result>): Promise<Result | null> =>
    reading.catch((error: NodeJS.ErrnoException) => {
      if (!(error instanceof HistoryError) && !isSystemError(error)) throw error;
      problems.add(
        `Cannot read ${what}: ${isSystemError(error) && error.code === "ENOENT" ? "the file is missing" : error.message}`,
      );
      return null;
    });
  const ids = new Set(detailed.flatMap(({ finding }) => idsToRead(finding)));
  const operations = await attempt("the history", readOperations(folder, ids));
  const proofs = detailed.map(({ finding }) => proofOf(finding, operations ?? new Map()));
  const surroundings = await attempt("the history", readSurroundings(folder, proofs));
  const members = new Set(run.events.flatMap((event) => (event.kind === "member-started" ? [event.member] : [])));
  const moments = detailed.flatMap(({ atNs }) => atNs ?? []);
  const end = run.events.find((event) => event.kind === "phase-ended" && event.phase === FINAL_PHASE);
  const loadNs = run.events.find(({ kind }) => kind === "phase-started" || kind === "fault-injected")?.atNs ?? Infinity;
  const times = {
    startedMs: Date.parse(run.samples.startedAt),
    loadNs,
    shutdownNs: end?.atNs ?? Number.POSITIVE_INFINITY,
  };
  const logs = await attempt("the logs", readExcerpts(folder, [...members], times, moments));
  const ends = await attempt(
    "the logs",
    Promise.all(
      detailed.map(({ crash }) => crash && readLastLines(logOf(folder, crash.member), times.startedMs, crash.atNs)),
    ),
  );
  const window = run.verdict.outcome.reasons.find(({ kind }) => kind === "liveness")?.window;
  const inWindow =
    window && (await attempt("the logs", readExcerpts(folder, [...members], times, [window.startNs])))?.[0];
  const liveness = window && inWindow && { atNs: window.startNs, logs: inWindow };
  const { divergence } = run.verdict;
  const storageLogs = divergence && (await attempt("the logs", readStorageLogs(folder, divergence, times.startedMs)));
  const details = proofs.map((proof, i) => {
    const { check, atNs } = detailed[i] as Incident;
    // The load's requests and the members' logs say nothing about an application.
    if (check?.subject === "application" && atNs !== null && run.appRecords?.length)
      return { proof, surroundings: null, logs: outputExcerpt(run.appRecords, atNs) };
    const excerpt = atNs === null ? undefined : logs?.[moments.indexOf(atNs)];
    return { proof, surroundings: surroundings?.[i] ?? null, logs: excerpt ?? null, lastLines: ends?.[i] };
  });
  return {
    all,
    details,
    liveness,
    ...(storageLogs && { storageLogs }),
    folder,
    isInEpochs: isInEpochs(folder),
    problems: [...problems],
  };
}

/** The incidents as far as the verdict describes them, without the history and the logs. */
export function incidentsSoFar(folder: string, verdict: Verdict, events: readonly RunEvent[]): Incidents {
  const all = incidentsOf(verdict, events);
  const details = all
    .slice(0, DETAILED_MAX)
    .map(({ finding }) => ({ proof: proofOf(finding, new Map()), surroundings: null, logs: null }));
  return { all, details, folder, problems: [] };
}

/** With `sources`, the numbers are lines of another tool's file and not ids. */
function idsToRead({ counterexample, sources, operations }: Finding): readonly number[] {
  return counterexample !== undefined || sources !== undefined ? [] : operations.slice(0, STEPS_MAX);
}

function proofOf(finding: Finding, operations: ReadonlyMap<number, OperationRecord>): Proof {
  const { counterexample } = finding;
  if (counterexample === undefined) {
    const records = [...new Set(idsToRead(finding))].flatMap((id) => operations.get(id) ?? []);
    return {
      steps: records.map((record) => stepOf(record)).sort((a, b) => a.startNs - b.startNs),
      keys: [...new Set(records.map(({ request }) => request.key))].slice(0, KEYS_MAX),
      conflict: null,
      omitted: Math.max(0, finding.operations.length - STEPS_MAX),
    };
  }
  return proofOfCounterexample(counterexample);
}

/** Keeps the steps that conflict, and as many others as a timeline has room for. */
export function proofOfCounterexample({ steps: all, conflict }: Counterexample): Proof {
  const [wrong, against] = [all[conflict.wrong], all[conflict.against ?? -1]];
  const kept = new Set([...new Set([wrong, against, ...all])].filter((step) => step !== undefined).slice(0, STEPS_MAX));
  const steps: readonly DrawnStep[] = all.filter((step) => kept.has(step));
  return {
    steps,
    keys: [...new Set([...kept].flatMap(keysOf))].slice(0, KEYS_MAX),
    conflict:
      wrong === undefined
        ? null
        : { ...conflict, wrong: steps.indexOf(wrong), against: against === undefined ? null : steps.indexOf(against) },
    omitted: all.length - steps.length,
  };
}

function keysOf({ actor, entries }: CounterexampleStep): readonly string[] {
  return [...entries.map(({ key }) => key), ...(actor.startsWith("lease ") ? [actor] : [])];
}
