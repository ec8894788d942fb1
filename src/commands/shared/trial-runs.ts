import { rmSync } from "node:fs";
import { dirname } from "node:path";
import { readEvents } from "../../harness/history/run-files.ts";
import { EXIT } from "../../harness/model/exit.ts";
import type { Plan } from "../../harness/model/plan.ts";
import { BUILT_IN } from "../../harness/registry.ts";
import { RunError } from "../../harness/run/error.ts";
import { runPlan } from "../../harness/run/run.ts";
import type { Catch } from "../../harness/series/hunt/hunt.ts";
import { failuresOf, idleChecksOf, odditiesOf } from "../../harness/series/trials/failure.ts";
import type { Interrupt } from "./interrupt.ts";
import type { Progress } from "./progress.ts";

export interface TrialRunsOptions {
  readonly reportsDir: string;
  readonly progress: Progress;
  readonly interrupt: Interrupt;
  /** Each run's is one more than the one before. */
  readonly firstSeed: number;
  /** How far they are, before what the current run shows. Default: its number. */
  readonly howFar?: () => string;
}

/** Runs plans one after the other for commands that ask how often something fails. Their files stay only where something broke or is odd. */
export class TrialRuns {
  readonly #options: TrialRunsOptions;
  #made = 0;

  constructor(options: TrialRunsOptions) {
    this.#options = options;
  }

  /** Rejects with `RunError` when the very first cannot begin, or when whoever interrupted insists. Later ones say nothing instead. */
  async run(planned: Plan): Promise<Catch> {
    const { reportsDir, progress, interrupt, firstSeed } = this.#options;
    const seed = (firstSeed + this.#made++) % Number.MAX_SAFE_INTEGER;
    const plan = { ...planned, seed };
    const { howFar = () => `run ${this.#made}` } = this.#options;
    const show = (text: string): void => progress.show(`${howFar()}: ${text}`);
    try {
      const { verdict, reportPath } = await runPlan({
        plan,
        registry: BUILT_IN,
        command: (folder) => `faultline run ${folder}`,
        reportsDir,
        keep: false,
        noPageOfPass: true,
        environment: process.env,
        progress: { say: show, show, end: () => progress.end() },
        interruption: interrupt,
      });
      const broken = failuresOf(verdict);
      const folder = dirname(reportPath);
      const unproven = readEvents(folder).flatMap((event) =>
        event.kind === "fault-unproven" ? [`fault ${event.fault} is not proven: ${event.reason}`] : [],
      );
      const odd = interrupt.by === null ? odditiesOf(verdict, unproven) : [];
      if (broken.length + odd.length === 0) rmSync(folder, { recursive: true, force: true });
      return {
        plan,
        folder,
        broken,
        odd,
        unproven,
        idle: idleChecksOf(verdict),
        passed: verdict.exitCode === EXIT.pass,
      };
    } catch (error) {
      if (!(error instanceof RunError) || this.#made === 1 || interrupt.insisted) throw error;
      // Whoever interrupted wants what the runs before have shown.
      const odd = interrupt.by === null ? ["no verdict"] : [];
      progress.say(`a run without a verdict: ${error.message}`);
      return { plan, folder: "", broken: [], odd, unproven: [], idle: [], passed: false };
    }
  }
}
