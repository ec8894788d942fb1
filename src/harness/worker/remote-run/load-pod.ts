/** The work of the load pod: it receives a plan as a task, and runs it. */

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { EXIT } from "../../model/exit.ts";
import { loadPlugins } from "../../plugins/load.ts";
import { BUILT_IN } from "../../registry.ts";
import { exitCodeOfError, RunError } from "../../run/error.ts";
import { runLocally } from "../../run/run.ts";
import { installInputs } from "../inputs.ts";
import type { Task, TaskContext } from "../protocol.ts";
import { Worker } from "../worker.ts";
import { type Finished, PLAN_TASK, POD_REPORTS, RESULTS_KEPT_HOURS, type RunRequest } from "./plan-task.ts";
import { podRuntime } from "./pod-runtime.ts";

/** Ends the run early without an interrupt: after a lost pod, or an error that nothing caught. */
const broken = new AbortController();

/** An error is a result too, because the user's side must still fetch the folder, with the members' logs. */
const task: Task<RunRequest, Finished> = {
  name: PLAN_TASK,
  async run(request, context) {
    const fail = (error: unknown): void => {
      context.report(failureOf(error));
      broken.abort();
    };
    process.on("uncaughtException", fail);
    await run(request, context).then(context.report, fail);
  },
};

async function run(
  request: RunRequest,
  { folder, interruption, ...context }: TaskContext<Finished>,
): Promise<Finished> {
  const reportsDir = join(folder, POD_REPORTS);
  mkdirSync(join(reportsDir, request.run), { recursive: true });
  installInputs(request.inputs, folder);
  const { verdict } = await runLocally({
    ...request,
    ...context,
    registry: await loadPlugins(BUILT_IN, request.plugins),
    command: () => request.command,
    reportsDir,
    // The user's side writes the report, whose commands must name the folder there.
    noPage: true,
    inPod: { run: request.run, findRuntime: (options) => podRuntime(request, options, (lost) => broken.abort(lost)) },
    interruption: {
      signal: AbortSignal.any([interruption.signal, broken.signal]),
      get by() {
        return interruption.by;
      },
      again: interruption.again,
    },
  });
  const { outcome, headline, exitCode } = verdict;
  return { verdict: `${outcome.status}, ${headline}`, isViolation: exitCode === EXIT.safety };
}

function failureOf(error: unknown): Finished {
  const known = exitCodeOfError(error);
  const { message, stack = String(error) } = Object(error) as Error;
  if (known === null)
    return { error: { message: `faultline failed in the load pod, which is a bug: ${stack}`, kind: "bug" } };
  const other = known === EXIT.usage ? "usage" : "environment";
  return { error: { message, kind: error instanceof RunError ? error.kind : other } };
}

/** Waits `waitMs` for the plan, and runs it. It then stays for a day, so that the run folder can be fetched. */
export async function serveLoadPod(folder: string, waitMs: number): Promise<void> {
  await new Worker({
    folder,
    tasks: [task],
    terminated: new AbortController().signal,
    environment: process.env,
    write: (line) => process.stdout.write(`${line}\n`),
    detached: { waitMs, keptMs: RESULTS_KEPT_HOURS * 3_600_000 },
  }).run();
}
