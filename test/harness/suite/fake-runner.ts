/** Runs suites with scripted results instead of real clusters. */

import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { StopSignal } from "../../../src/harness/model/events.ts";
import { ABOUT_RUN, about, classified, type Evidence, kindOfExitCode } from "../../../src/harness/model/outcome.ts";
import type { Shard } from "../../../src/harness/model/suite-run.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { incrementalReader } from "../../../src/harness/stored/suite-history.ts";
import type { Attempt } from "../../../src/harness/suite/attempt.ts";
import { parseSuite } from "../../../src/harness/suite/file/parse.ts";
import { withFittedEntries } from "../../../src/harness/suite/fit/fitted-entries.ts";
import type { Repositories } from "../../../src/harness/suite/onset/repositories.ts";
import type { DecidedSuiteRun } from "../../../src/harness/suite/result/outcome.ts";
import type { ProbeTimes } from "../../../src/harness/suite/run/host-probes.ts";
import type { RunRequest } from "../../../src/harness/suite/run/run-once.ts";
import { UNSHARDED } from "../../../src/harness/suite/start/shard.ts";
import type { Suite, SuiteOverrides } from "../../../src/harness/suite/suite.ts";
import { runSuite } from "../../../src/harness/suite/suite-run.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { findShipped } from "./find.ts";

/** The fields in which a scripted run differs from one that passed. */
export type ScriptedResult = Partial<Attempt>;

/** Called with "PLAN on TARGET" and the run's number, from 1. `stop` interrupts the suite run. */
export type Script = (run: string, count: number, stop: (by: StopSignal) => void) => ScriptedResult;

interface RunOptions {
  readonly startOver?: boolean;
  readonly version?: string;
  readonly seed?: number | null;
  readonly shard?: Shard;
}

const DAY_MS = 86_400_000;

/**
 * Derives the evidence that a real run would report from a scripted run's violations, crashes, thresholds and exit
 * code.
 */
function evidenceImplied({ broken, crashes, missed, exitCode, headline: summary }: Attempt): readonly Evidence[] {
  const evidence: Evidence[] = [
    ...broken.map((check) => ({ ...about("check", check), kind: "violation", summary }) as const),
    ...(crashes.length > 0 ? [{ ...ABOUT_RUN, kind: "crash", summary: "n1 crashed" } as const] : []),
    ...missed.map((text) => ({ ...about("threshold", text), kind: "threshold", summary }) as const),
  ];
  return exitCode > 2
    ? [...evidence, { ...ABOUT_RUN, ...classified(kindOfExitCode(exitCode), "no-result"), summary }]
    : evidence;
}

/** Runs suites in a temporary reports directory of its own. */
export class FakeSuiteRunner {
  readonly reports: string = temporaryFolder();
  /** "PLAN on TARGET SEED" for each run so far. */
  readonly ran: string[] = [];
  readonly logged: string[] = [];
  /** The status lines. Each run writes one when it starts, and one when it ends. */
  readonly statuses: string[] = [];
  /** When the next suite run starts. Each starts a day after the previous one. */
  startMs: number = Date.UTC(2026, 0, 1, 2);
  /** The times that the host probes report. */
  machine: ProbeTimes = { cpu: 1_000_000 };
  /** How much of the budget each probe of the host takes. */
  probeMs = 0;
  /** Whether each run's `tookMs` is taken from the budget. */
  spendsBudget = false;
  /** Reads the commits of targets. Default: nothing does. */
  repositories: Repositories | undefined;

  async run(
    suite: Suite,
    script: Script,
    { startOver = false, version = "1", seed = null, shard = UNSHARDED }: RunOptions = {},
  ): Promise<DecidedSuiteRun> {
    const now = new Date(this.startMs);
    this.startMs += DAY_MS;
    const controller = new AbortController();
    let by: StopSignal | null = null;
    const stop = (signal: StopSignal): void => {
      by = signal;
      controller.abort();
    };
    let spentMs = 0;
    return await runSuite({
      suite,
      reportsDir: this.reports,
      seed,
      shard,
      randomSeed: () => 5,
      now: () => now,
      nowMs: () => (this.spendsBudget ? 0 : performance.now()) + spentMs,
      startOver,
      version,
      program: "faultline",
      readHistory: incrementalReader(),
      environment: {},
      repositories: this.repositories,
      progress: {
        log: (text) => void this.logged.push(text),
        status: (text) => void this.statuses.push(text),
        end: () => undefined,
      },
      interruption: {
        signal: controller.signal,
        get by() {
          return by;
        },
        again: new Promise(() => undefined),
      },
      run: async (request) => {
        const { job } = request;
        const run = `${job.entry.name} on ${job.target}`;
        this.ran.push(`${run} ${request.seed}`);
        const result = script(run, this.ran.length, stop);
        const attempt = { ...this.#passed(request), ...result };
        request.status("started");
        if (this.spendsBudget) spentMs += attempt.tookMs;
        request.status("ended");
        return { ...attempt, evidence: result.evidence ?? evidenceImplied(attempt) };
      },
      probe: () => {
        spentMs += this.probeMs;
        return this.machine;
      },
    });
  }

  remove(): void {
    rmSync(this.reports, { recursive: true, force: true });
  }

  #passed({ job, seed, command, folder }: RunRequest): Attempt {
    const name = `run-${this.ran.length}`;
    mkdirSync(join(folder, name, "data"), { recursive: true });
    writeFileSync(join(folder, name, "report.html"), "a page");
    writeFileSync(join(folder, name, "data", "wal"), Buffer.alloc(50_000));
    return {
      part: job.part,
      plan: job.entry.name,
      target: job.target,
      seed,
      command,
      tookMs: 1,
      exitCode: 0,
      headline: "All checks passed",
      version: `${job.target} 1.0`,
      folder: name,
      build: null,
      evidence: [],
      broken: [],
      rules: {},
      crashes: [],
      missed: [],
      figures: [],
      ...(job.isPrevious && { isPrevious: true }),
    };
  }
}

/** A run with an outage of this many seconds in each interval. */
export function withOutages(seconds: Readonly<Record<string, number>>): ScriptedResult {
  const interval = { samples: 1000, durationNs: 20e9, isFaulted: true };
  const serviceLevels = Object.entries(seconds).flatMap(([name, outage]) => [
    { name: `put@others.${name}.outage`, value: outage * 1e9, ...interval },
    { name: `put@others.${name}.errors`, value: 0, ...interval },
  ]);
  return { serviceLevels };
}

/** A `FakeSuiteRunner` whose directory is removed after the test. */
export function fakeSuiteRunner(t: TestContext): FakeSuiteRunner {
  const made = new FakeSuiteRunner();
  t.after(() => made.remove());
  return made;
}

/** Parses a suite whose plans are shipped, and loads those without any overrides. */
export async function suiteOf(
  text: string,
  overrides: SuiteOverrides = { targets: null, against: null },
): Promise<Suite> {
  return withFittedEntries(await parseSuite(text, "suite.yaml", findShipped, overrides, BUILT_IN.targets));
}
