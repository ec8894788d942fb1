/** A suite run as the history stores it. Optional fields are absent in lines of earlier releases, too. */
import { type BuildIdentity, buildText } from "./build.ts";
import type { FigureUnit } from "./metric.ts";
import type { Evidence, Outcome } from "./outcome.ts";
import type { Threshold } from "./threshold.ts";

/** A suite from its start to its end: a line of `history.jsonl`, format 1. Later lines may gain fields, never lose or rename them. */
export interface Night {
  readonly format: 1;
  /** Unique, and the name of the folder beside history.jsonl that holds its runs: "20261218-020000-nightly". */
  readonly night: string;
  /** The suite's own name. */
  readonly suite: string;
  /** Of which the seeds of its runs are drawn. */
  readonly seed?: number;
  /** ISO 8601 in UTC. */
  readonly startedAt: string;
  readonly tookMs: number;
  readonly faultlineVersion: string;
  readonly machine: NightMachine;
  readonly exitCode: number;
  /** One sentence for people. */
  readonly headline: string;
  readonly runs: readonly NightRun[];
  /** `exitCode` and `headline` follow from it. */
  readonly outcome?: Outcome;
  /** ISO 8601 in UTC. Later than `startedAt` plus `tookMs` where the suite run was resumed. */
  readonly endedAt?: string;
  /** 1/1 without `--shard`; absent in the result of a merge. */
  readonly shard?: Shard;
  /** A hash of the suite's plans, targets, thresholds and lists: equal in all shards of one suite run. */
  readonly digest?: string;
  /** From `--label`. */
  readonly label?: string;
  /** Recorded because a merge, which judges its shards against the history, does not read the suite file. */
  readonly gate?: HistoryGate;
}

/** One of several machines that search together, counted from 1. */
export interface Shard {
  readonly index: number;
  readonly of: number;
}

/** What a suite asks of its metrics against their history. */
export interface HistoryGate {
  /** Otherwise a regression is a warning. */
  readonly failsOnRegression: boolean;
  readonly accepted: readonly Acceptance[];
  readonly thresholds: readonly BaselineThreshold[];
}

/** From `since` on, the matching metrics have a new baseline. An absent field matches all. */
export interface Acceptance {
  /** An ISO 8601 date, or a time with its zone. */
  readonly since: string;
  readonly plan?: string | undefined;
  readonly target?: string | undefined;
  readonly metric?: string | undefined;
}

/** `put.steady.p99 < baseline + 10%`, of one plan on each of its targets. */
export interface BaselineThreshold extends Pick<Threshold, "text" | "comparison"> {
  readonly plan: string;
  readonly metric: string;
  /** The limit is the baseline times this. */
  readonly factor: number;
}

/** What of the machine decides about figures, and whether it was itself. A change of the first four breaks a series. */
export interface NightMachine {
  readonly cpu: string;
  readonly cores: number;
  readonly node: string;
  readonly filesystem: string;
  /** Each measured before and after the night: a fixed CPU loop, synced writes, a short run of one fixed build. Absent: not measured. */
  readonly probes: readonly MachineProbe[];
}

export interface MachineProbe {
  /** "cpu", "sync" or "reference". */
  readonly name: string;
  readonly beforeNs: number;
  readonly afterNs: number;
  /** Against the median of earlier nights on this machine, 1.12 for 12 % slower; null while there are too few. */
  readonly ratio: number | null;
}

export interface NightRun {
  /** The plan as the suite names it. */
  readonly plan: string;
  /** As on the command line: "etcd@3.7.3". */
  readonly target: string;
  /** By its own word: "etcd 3.7.3 (go1.26.8)". Null: it was not found. */
  readonly version: string | null;
  readonly seed: number;
  /** `known`: failed as the suite's list says that it does. `skipped`: the time was over. */
  readonly outcome: "passed" | "failed" | "known" | "inconclusive" | "skipped";
  readonly exitCode: number;
  readonly headline: string;
  /** Repeats this run. */
  readonly command: string;
  /** The page, as a path from history.jsonl; null when it was not kept. */
  readonly report: string | null;
  /** How many runs this line stands for: of a plan that was measured again, or of a search that ended alike. Absent: one. */
  readonly times?: number;
  /** Names of the checks that found a broken promise. */
  readonly broken: readonly string[];
  /** The figures that the suite names, at most 30. */
  readonly figures: readonly NightFigure[];
  /** Metrics that the suite names, but for which the run had too few samples. */
  readonly unmeasured?: readonly string[];
  /** The suite's list that the plan is in: "plans", "search", "mustFail". */
  readonly part?: string;
  /** Absent where the run did not start, or had two builds. */
  readonly build?: BuildIdentity;
  /** Of all runs that the line stands for. */
  readonly tookMs?: number;
  /** All evidence but passes, with known failures applied and thresholds measured again. Absent in a skipped line. */
  readonly evidence?: readonly Evidence[];
  /** An inconclusive run of a search, which enough conclusive runs of the same search make up for. */
  readonly isTolerable?: true;
}

/** The build that a line tested: its version and commit where they were recorded, and the suite run's label. */
export function testedBuild({ build, version }: NightRun, { label }: Pick<Night, "label">): string | null {
  const text = build === undefined ? version : buildText(build);
  return text === null || label === undefined ? text : `${text} [${label}]`;
}

/** "reads on ts": the subject of a line's evidence. */
export function runSubject({ plan, target }: Pick<NightRun, "plan" | "target">): string {
  return `${plan} on ${target}`;
}

export interface NightFigure {
  /** `Figure.name`. */
  readonly name: string;
  readonly value: number;
  readonly unit: FigureUnit;
  readonly better: "lower" | "higher";
}
