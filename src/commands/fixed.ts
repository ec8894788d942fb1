import { existsSync } from "node:fs";
import { join } from "node:path";
import { type Command, InvalidArgumentError } from "commander";
import { RUN_FILES, readVerdict } from "../harness/history/run-files.ts";
import { EXIT } from "../harness/model/exit.ts";
import type { Target } from "../harness/model/plan.ts";
import { parseTarget, TARGET_FORMS } from "../harness/plan/target.ts";
import { loadPlanFile } from "../harness/run/plan-file.ts";
import { failuresOf } from "../harness/series/trials/failure.ts";
import { askWhetherFixed, type FixedAnswer } from "../harness/series/trials/fixed.ts";
import type { Trial } from "../harness/series/trials/trial.ts";
import type { Rate } from "../harness/stats/binomial.ts";
import { CommandError } from "./shared/exit.ts";
import { Interrupt, stoppedBy } from "./shared/interrupt.ts";
import { checkLaunched } from "./shared/option-values.ts";
import { print } from "./shared/print.ts";
import { Progress } from "./shared/progress.ts";
import { TrialRuns } from "./shared/trial-runs.ts";

interface FixedCommandOptions {
  readonly old: string;
  readonly new: string;
  readonly was?: Rate;
  readonly out: string;
  readonly json?: true;
}

const EXITS: Readonly<Record<FixedAnswer["kind"], number>> = {
  fixed: EXIT.pass,
  broken: EXIT.safety,
  unknown: EXIT.inconclusive,
};

/** `faultline fixed <plan> --old A --new B`: whether B no longer breaks what A does. */
export function addFixed(program: Command, exit: (code: number) => void): void {
  program
    .command("fixed")
    .argument("<plan>", "a plan that breaks a promise of the old build, or the folder of such a run")
    .requiredOption("--old <target>", `the build that has the bug: ${TARGET_FORMS}`, checkLaunched)
    .requiredOption("--new <target>", "the build that should not", checkLaunched)
    .option("--was <k/n>", "it failed in k of n runs elsewhere: here it has to fail only once", parseRate)
    .option("--out <dir>", "where the folders of runs that fail go", "reports")
    .option("--json", "print the answer as JSON")
    .action(async (plan: string, options: FixedCommandOptions) => exit(await fixed(plan, options)));
}

async function fixed(argument: string, options: FixedCommandOptions): Promise<number> {
  const [old, next] = [parseTarget(options.old) as Target, parseTarget(options.new) as Target];
  const { plan } = await loadPlanFile(argument, { target: old, seed: null });
  const verdict = existsSync(join(argument, RUN_FILES.verdict)) ? readVerdict(argument) : null;
  const progress = new Progress();
  const interrupt = new Interrupt((signal) => progress.say(`${signal}: this run is the last`));
  const runs = new TrialRuns({ reportsDir: options.out, progress, interrupt, firstSeed: plan.seed });
  const runOn = async (target: Target): Promise<Trial> => {
    const trial = await runs.run({ ...plan, target });
    if (interrupt.by !== null)
      throw new CommandError("interrupted before there was an answer", stoppedBy(interrupt.by));
    return trial;
  };
  try {
    const answer = await askWhetherFixed({
      old: () => runOn(old),
      new: () => runOn(next),
      failure: verdict === null ? null : (failuresOf(verdict)[0] ?? null),
      was: options.was ?? null,
      say: (text) => progress.say(text),
    });
    progress.end();
    await print(options.json ? JSON.stringify(answer, null, 2) : answer.text);
    return EXITS[answer.kind];
  } finally {
    interrupt.close();
  }
}

function parseRate(text: string): Rate {
  const [, failed = 0, runs = 0] = (/^(\d{1,4})\/(\d{1,4})$/.exec(text) ?? []).map(Number);
  if (failed < 1 || failed > runs)
    throw new InvalidArgumentError("write how often it failed, and of how many runs: 8/15.");
  return { failed, runs };
}
