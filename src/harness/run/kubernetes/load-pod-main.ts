/**
 * The load pod's program. It waits for its request, for as many seconds as its argument says, and runs the plan. It
 * then stays for a day, or until the pod is deleted, so that the run folder can be fetched.
 */
import { existsSync, mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { PACKAGE_FOLDER } from "../../host/package.ts";
import type { StopSignal } from "../../model/events.ts";
import { EXIT } from "../../model/exit.ts";
import { loadPlugins } from "../../plugins/load.ts";
import { BUILT_IN } from "../../registry.ts";
import { exitCodeOfError, RunError } from "../error.ts";
import type { Progress } from "../hooks.ts";
import { runPlan } from "../run.ts";
import {
  formatMessage,
  POD_REPORTS_DIR,
  type PodMessage,
  REQUEST_FILE,
  RESULTS_KEPT_HOURS,
  type RunRequest,
  STOP_FILE,
  WORK_DIR,
} from "./messages.ts";
import { podRuntime } from "./pod-runtime.ts";

const POLL_INTERVAL_MS = 100;
/** Every status is a line in the pod's log, which the kubelet stores. */
const STATUS_INTERVAL_MS = 500;

const emit = (message: PodMessage): void => console.log(formatMessage(message));
/** Ends the run early: after an interrupt, a lost pod, or an error that nothing caught. */
const stopping = new AbortController();

let statusMs = Number.NEGATIVE_INFINITY;
const progress: Progress = {
  log: (text) => emit({ kind: "log", text }),
  status(text) {
    if (performance.now() - statusMs < STATUS_INTERVAL_MS) return;
    statusMs = performance.now();
    emit({ kind: "status", text });
  },
  end: () => emit({ kind: "end" }),
};

async function run(request: RunRequest): Promise<void> {
  mkdirSync(join(POD_REPORTS_DIR, request.run), { recursive: true });
  // Plugins import the package by its name.
  mkdirSync(join(WORK_DIR, "node_modules"));
  symlinkSync(PACKAGE_FOLDER, join(WORK_DIR, "node_modules", "faultline"));
  const again = new Promise<never>(() => undefined);
  const interruption = { signal: stopping.signal, by: null as StopSignal | null, again };
  const stopFile = join(WORK_DIR, STOP_FILE);
  setInterval(() => {
    if (interruption.by !== null || !existsSync(stopFile)) return;
    interruption.by = readFileSync(stopFile, "utf8") as StopSignal;
    stopping.abort();
  }, POLL_INTERVAL_MS).unref();
  const { verdict } = await runPlan({
    ...request,
    registry: await loadPlugins(BUILT_IN, request.plugins),
    command: () => request.command,
    reportsDir: POD_REPORTS_DIR,
    // The user's side writes the report, whose commands must name the folder there.
    noPage: true,
    inPod: { run: request.run, findRuntime: (options) => podRuntime(request, options, (lost) => stopping.abort(lost)) },
    environment: process.env,
    progress,
    interruption,
  });
  const { outcome, headline, exitCode } = verdict;
  emit({ kind: "finished", verdict: `${outcome.status}, ${headline}`, isViolation: exitCode === EXIT.safety });
}

function fail(error: unknown): void {
  const known = exitCodeOfError(error);
  const { message, stack = String(error) } = Object(error) as Error;
  const other = known === EXIT.usage ? "usage" : "environment";
  emit({
    kind: "finished",
    error:
      known === null
        ? { message: `faultline failed in the load pod, which is a bug: ${stack}`, kind: "bug" }
        : { message, kind: error instanceof RunError ? error.kind : other },
  });
  stopping.abort();
}

// As a container's first process, this one would ignore SIGTERM. Nothing can be saved once the pod is going away.
process.on("SIGTERM", () => process.exit(0));
process.on("uncaughtException", fail);
const requestFile = join(WORK_DIR, REQUEST_FILE);
const polling = { clock: nodeClock, intervalMs: POLL_INTERVAL_MS, timeoutMs: Number(process.argv[2]) * 1000 };
if (await pollUntil(() => existsSync(requestFile), polling)) {
  await run(JSON.parse(readFileSync(requestFile, "utf8")) as RunRequest).catch(fail);
  setTimeout(() => process.exit(0), RESULTS_KEPT_HOURS * 3_600_000);
}
