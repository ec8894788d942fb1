import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { StopSignal } from "../../../../src/harness/model/events.ts";
import { type Evidence, kindOfExitCode } from "../../../../src/harness/model/outcome.ts";
import type { Shard } from "../../../../src/harness/model/suite-run.ts";
import { checkSubject, RUN_SUBJECT, thresholdSubject } from "../../../../src/harness/model/verdict.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import type { Attempt } from "../../../../src/harness/series/suite/attempt.ts";
import type { ProbeTimes } from "../../../../src/harness/series/suite/host-probes.ts";
import type { DecidedNight } from "../../../../src/harness/series/suite/outcome.ts";
import { parseSuite } from "../../../../src/harness/series/suite/parse.ts";
import type { RunWanted } from "../../../../src/harness/series/suite/run-once.ts";
import { UNSHARDED } from "../../../../src/harness/series/suite/shard.ts";
import type { Suite } from "../../../../src/harness/series/suite/suite.ts";
import { runNight } from "../../../../src/harness/series/suite/suite-run.ts";
import { findShipped } from "./find.ts";

/** What became of a run, for a test to say; the rest is that of a run that passed. */
export type Fate = Partial<Attempt>;

/** Asked with "plan on target" and the run's number, from 1; may stop the night. */
export type FateOf = (run: string, count: number, stop: (by: StopSignal) => void) => Fate;

interface Asked {
  readonly anew?: boolean;
  readonly version?: string;
  readonly seed?: number | null;
  readonly shard?: Shard;
}

const DAY_MS = 86_400_000;

/** The evidence that a real run would give for the other fields. */
function evidenceImplied({ broken, crashes, missed, exitCode, headline: summary }: Attempt): readonly Evidence[] {
  const evidence: Evidence[] = [
    ...broken.map((check) => ({ subject: checkSubject(check), kind: "violation", summary }) as const),
    ...(crashes.length > 0 ? [{ subject: RUN_SUBJECT, kind: "crash", summary: "n1 crashed" } as const] : []),
    ...missed.map((text) => ({ subject: thresholdSubject(text), kind: "threshold", summary }) as const),
  ];
  return exitCode > 2 ? [...evidence, { subject: RUN_SUBJECT, kind: kindOfExitCode(exitCode), summary }] : evidence;
}

/** Nights whose runs end as a test says, in a folder of its own. */
export class PuppetNights {
  readonly reports: string = mkdtempSync(join(tmpdir(), "faultline-nights-"));
  /** "plan target seed" of each run so far. */
  readonly ran: string[] = [];
  readonly said: string[] = [];
  /** When the next suite run starts; each is a day after the one before. */
  startMs: number = Date.UTC(2026, 0, 1, 2);
  /** What its probes say. */
  machine: ProbeTimes = { cpu: 1_000_000 };

  async night(
    suite: Suite,
    fateOf: FateOf,
    { anew = false, version = "1", seed = null, shard = UNSHARDED }: Asked = {},
  ): Promise<DecidedNight> {
    const now = new Date(this.startMs);
    this.startMs += DAY_MS;
    const controller = new AbortController();
    let by: StopSignal | null = null;
    const stop = (signal: StopSignal): void => {
      by = signal;
      controller.abort();
    };
    return await runNight({
      suite,
      reportsDir: this.reports,
      seed,
      shard,
      drawSeed: () => 5,
      now: () => now,
      anew,
      version,
      program: "faultline",
      environment: {},
      progress: { say: (text) => void this.said.push(text), show: () => undefined, end: () => undefined },
      interruption: {
        signal: controller.signal,
        get by() {
          return by;
        },
        again: new Promise(() => undefined),
      },
      run: async (wanted) => {
        const { pair } = wanted;
        const run = `${pair.entry.name} on ${pair.target}`;
        this.ran.push(`${run} ${wanted.seed}`);
        const fate = fateOf(run, this.ran.length, stop);
        const attempt = { ...this.#passed(wanted), ...fate };
        return { ...attempt, evidence: fate.evidence ?? evidenceImplied(attempt) };
      },
      probe: () => this.machine,
    });
  }

  remove(): void {
    rmSync(this.reports, { recursive: true, force: true });
  }

  #passed({ pair, seed, command, folder }: RunWanted): Attempt {
    const name = `run-${this.ran.length}`;
    mkdirSync(join(folder, name, "data"), { recursive: true });
    writeFileSync(join(folder, name, "report.html"), "a page");
    writeFileSync(join(folder, name, "data", "wal"), Buffer.alloc(50_000));
    return {
      ...{ part: pair.part, plan: pair.entry.name, target: pair.target, seed, command, tookMs: 1, exitCode: 0 },
      ...{ headline: "All checks passed", version: `${pair.target} 1.0`, folder: name },
      ...{ build: null, evidence: [], broken: [], rules: {}, crashes: [], missed: [], figures: [] },
    };
  }
}

/** Removed after the test. */
export function nights(t: TestContext): PuppetNights {
  const made = new PuppetNights();
  t.after(() => made.remove());
  return made;
}

export function suiteOf(text: string): Promise<Suite> {
  return parseSuite(text, "suite.yaml", findShipped, { targets: null, against: null }, BUILT_IN.targets);
}
