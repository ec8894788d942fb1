/** Replays, traces or shrinks one seed, with this package's simulator or with that of another build. */
import { extendedCommand } from "../../harness/invocation.ts";
import { plural } from "../../harness/model/format.ts";
import type { ResultDocument } from "../../harness/report/document/result.ts";
import type { SeriesContext } from "../../harness/run/series/series.ts";
import { type Edit, NO_EDIT, parseEdit } from "../../sim/edit.ts";
import { scenarioOf } from "../../sim/scenario.ts";
import type { Printout } from "../shared/command.ts";
import { CommandError } from "../shared/exit.ts";
import { print } from "../shared/print.ts";
import { seedResult, shrinkStep } from "./result.ts";
import { withThread } from "./thread.ts";
import type { OneSeed, SeedTask, ShrunkSeed } from "./work.ts";

interface SeedSimulator {
  simulateOne(task: SeedTask, isTraced: boolean): Promise<OneSeed>;
  /** Resolves with null if the seed does not fail. */
  shrink(task: SeedTask): Promise<ShrunkSeed | null>;
}

/** Returns the command that replays the seed with this schedule, or else with all of its own. */
type Repeat = (schedule?: string) => string;

/** Both methods reject with `NoResult` if the seed hangs or crashes, or after an interrupt. */
export function ownSimulator({ progress, interruption: { signal } }: SeriesContext): SeedSimulator {
  return {
    simulateOne({ seed, schedule, mutant }, isTraced) {
      const request = { kind: "simulate", seed, edit: editOf(seed, schedule), mutant, isTraced } as const;
      return withThread(signal, (thread) => thread.run(request));
    },
    shrink: ({ seed, mutant }) =>
      withThread(signal, (thread) => thread.run({ kind: "shrink", seed, mutant }, (text) => progress.status(text))),
  };
}

export async function replaySeed(
  simulator: SeedSimulator,
  task: SeedTask,
  isTraced: boolean,
  repeat: Repeat,
): Promise<ResultDocument> {
  const { result, trace } = await simulator.simulateOne(task, isTraced);
  if (trace !== "") await print(trace);
  const readTrace = { text: "Read the events that `--trace` prints, backwards from the line FAILURE." };
  return seedResult(result, task.schedule === null ? shrinkStep(repeat()) : readTrace);
}

export async function shrinkSeed(
  simulator: SeedSimulator,
  task: SeedTask,
  repeat: Repeat,
): Promise<ResultDocument | Printout> {
  const { seed } = task;
  const shrunk = await simulator.shrink(task);
  if (shrunk === null) return { text: `seed ${seed} does not fail`, json: { seed, shrunk: null } };
  const { schedule, result, runs } = shrunk;
  const command = repeat(schedule);
  const text = `Trace the smallest schedule with this failure, found in ${plural(runs, "run")}:`;
  const json = { seed, schedule, runs, repeat: command, result };
  return { ...seedResult(result, { text, command: extendedCommand(command, ["--trace"]) }), json };
}

/** Only the simulator that has printed a schedule can read it, so the option's parser leaves it as text. */
function editOf(seed: number, schedule: string | null): Edit {
  if (schedule === null) return NO_EDIT;
  const edit = parseEdit(schedule);
  if (edit === null) throw new CommandError("faultline sim: --schedule: expected a schedule as printed by --shrink");
  // Without the fault the seed would probably pass, which looks like a fix.
  const planned = new Set(scenarioOf(seed).faults.map(({ number }) => number));
  const missing = edit.faults?.find((number) => !planned.has(number));
  if (missing !== undefined)
    throw new CommandError(
      `faultline sim: --schedule: seed ${seed} has no fault ${missing}, so the schedule is of another seed or build`,
    );
  return edit;
}
