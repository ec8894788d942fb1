import type { Plan, Target } from "../../model/plan.ts";
import { RunError } from "../../run/error.ts";
import { CLEAN_RUNS_MAX, cleanRunsNeeded, mayStillHide, type Rate, runsToSee } from "../../stats/binomial.ts";
import type { Failure } from "./failure.ts";
import type { TrialRunner } from "./runner.ts";
import { SILENT_MAX, type Trial } from "./trial.ts";

export interface FixedOptions {
  /** A fresh run of the plan on each build. */
  readonly old: () => Promise<Trial>;
  readonly new: () => Promise<Trial>;
  /** What has to break; null: whatever the old build breaks first. */
  readonly failure: Failure | null;
  /** How often the old build failed elsewhere: here it then has to fail only once. Null: that is counted here. */
  readonly was: Rate | null;
  readonly say: (text: string) => void;
}

export interface FixedAnswer {
  /** `unknown`: the old build did not fail here, or too seldom, so that nothing follows from a new one that does not. */
  readonly kind: "fixed" | "broken" | "unknown";
  /** One sentence. */
  readonly text: string;
  readonly failure: Failure | null;
  readonly old: Rate;
  readonly new: Rate;
  /** The rate at which it may still fail unseen, from 0 to 1; null unless it is fixed. */
  readonly hidden: number | null;
}

/** How often each conclusion may be wrong: one time in a hundred. */
const ERROR = 0.01;
const OLD_RUNS = 15;

/** Runs `askWhetherFixed` on real clusters. Rejects with `RunError`, also when it is interrupted. */
export function verifyFix(
  plan: Plan,
  targets: { readonly old: Target; readonly new: Target },
  known: Pick<FixedOptions, "failure" | "was">,
  trials: TrialRunner,
): Promise<FixedAnswer> {
  const { progress, interruption } = trials.series.context;
  const runOn = (target: Target) => async (): Promise<Trial> => {
    const trial = await trials.run({ ...plan, target });
    if (interruption.by !== null) throw new RunError("interrupted before there was an answer", interruption.by);
    return trial;
  };
  return askWhetherFixed({
    ...known,
    old: runOn(targets.old),
    new: runOn(targets.new),
    say: (text) => progress.say(text),
  });
}

/**
 * Whether a new build no longer breaks what an old one does. The old one has to break it here, too; how often it does says how many clean
 * runs the new one needs. The first failure of the new one, this or another, ends it. Rejects as the runs do.
 */
export async function askWhetherFixed(options: FixedOptions): Promise<FixedAnswer> {
  const { was, say } = options;
  const none: Rate = { failed: 0, runs: 0 };
  const { failure, rate: old } = await runOld(options);
  const answer = (
    kind: FixedAnswer["kind"],
    text: string,
    clean: Rate = none,
    hidden: number | null = null,
  ): FixedAnswer => ({
    kind,
    text,
    failure,
    old,
    new: clean,
    hidden,
  });
  if (failure === null || old.failed === 0)
    return answer("unknown", `the old build did not fail in ${old.runs} runs here: nothing can be said of the new one`);
  const needed = cleanRunsNeeded(was ?? old, ERROR);
  if (needed === null)
    return answer("unknown", `the old build fails too seldom: ${CLEAN_RUNS_MAX} clean runs would not tell`);
  say(
    `${old.failed} of ${old.runs} runs of the old build failed (${failure}): ${needed} clean ones of the new build will do`,
  );
  let clean = 0;
  for (let silent = 0; clean < needed; ) {
    const { broken, passed } = await options.new();
    const [first] = broken;
    if (first !== undefined) {
      const what = broken.includes(failure) ? `still fails (${failure})` : `fails in another way (${first})`;
      return answer("broken", `the new build ${what}, in run ${clean + 1}`, { failed: 1, runs: clean + 1 });
    }
    silent = passed ? 0 : silent + 1;
    if (passed) say(`run ${++clean} of ${needed} of the new build is clean`);
    if (silent === SILENT_MAX)
      return answer("unknown", `${silent} runs of the new build decided nothing`, { failed: 0, runs: clean });
  }
  const hidden = mayStillHide(clean);
  const text = `fixed: 0 of ${clean} runs of the new build failed (${failure}); a rate below ${Math.ceil(hidden * 100)} % may still hide`;
  return answer("fixed", text, { failed: 0, runs: clean }, hidden);
}

async function runOld(options: FixedOptions): Promise<{ readonly failure: Failure | null; readonly rate: Rate }> {
  const { was, say } = options;
  const most = was === null ? OLD_RUNS : runsToSee(was, ERROR);
  let { failure } = options;
  let [failed, runs, silent] = [0, 0, 0];
  while (runs < most && silent < SILENT_MAX && (was === null || failed === 0)) {
    const { broken, passed } = await options.old();
    failure ??= broken[0] ?? null;
    const fails = failure !== null && broken.includes(failure);
    if (fails) failed++;
    silent = fails || passed ? 0 : silent + 1;
    if (silent === 0) runs++;
    say(`the old build: ${failed} of ${runs} runs failed, at most ${most}`);
  }
  return { failure, rate: { failed, runs } };
}
