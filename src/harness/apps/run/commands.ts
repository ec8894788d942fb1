/** Runs the commands with which a plan examines an application's instances: `ready`, `probe` and `verify`. */
import { withTimeout } from "../../../base/with-timeout.ts";
import { pause } from "../../../env/poll.ts";
import { formatRoughDuration } from "../../model/format.ts";
import { redactOutput } from "../../secrets/known.ts";
import { startError } from "../cluster/start-error.ts";
import { type CommandResult, displayText, failureText } from "../history/recorder.ts";
import { instanceNames } from "../model/app.ts";
import { type Probe, type Ready, recordsOfKind, type Verify } from "../model/checks.ts";
import type { AppContext } from "./context.ts";
import { pollRecords } from "./poll.ts";

const RETRY_MS = 250;
const VERIFY_TIMEOUT_MS = 60_000;
const VERIFY_OUTPUT_LENGTH = 4096;

interface Invocation {
  readonly instance: string;
  readonly command: readonly string[];
  readonly timeoutMs: number;
  /** Names the log, which keeps the output of the latest run. */
  readonly purpose: "ready" | "probe" | "verify";
  readonly environment?: Readonly<Record<string, string>>;
}

/** Never rejects: a command that cannot be started has no exit code. */
async function runCommand(
  { app, apps, journal, signal }: AppContext,
  { command, timeoutMs, ...options }: Invocation,
): Promise<CommandResult> {
  const startNs = journal.nowNs();
  const stop = withTimeout(signal, timeoutMs);
  try {
    const { code, signal: killedBy, output } = await apps.run(app.name, command, stop, options);
    if (stop.aborted) return { startNs, code: null, output: signal.aborted ? "interrupted" : "timed out" };
    return { startNs, code, output: code === null ? `terminated by ${killedBy}` : output };
  } catch (error) {
    return { startNs, code: null, output: (error as Error).message };
  }
}

/** Repeats a command until it exits with 0 or a run that began after `withinMs` has failed. Resolves with the last. */
async function runUntilSuccess(context: AppContext, invocation: Invocation, withinMs: number): Promise<CommandResult> {
  const { clock, journal, signal } = context;
  const deadlineNs = journal.nowNs() + withinMs * 1e6;
  for (;;) {
    const result = await runCommand(context, invocation);
    if (result.code === 0 || result.startNs >= deadlineNs || signal.aborted) return result;
    await pause(clock, RETRY_MS, signal);
  }
}

/** Resolves when every instance is ready or the run has to end. Rejects with `LaunchError` after `withinMs`. */
export async function awaitReady(context: AppContext, ready: Ready): Promise<void> {
  const instances = instanceNames(context.app);
  const reasons = await Promise.all(instances.map((instance) => whyNeverReady(context, ready, instance)));
  const late = reasons.findIndex((reason) => reason !== null);
  if (late < 0 || context.signal.aborted) return;
  const limit = formatRoughDuration(ready.withinMs * 1e6);
  throw startError(`${instances[late]} was not ready within ${limit}: ${reasons[late]}`);
}

async function whyNeverReady(context: AppContext, ready: Ready, instance: string): Promise<string | null> {
  const { recorder, journal, clock, signal } = context;
  const { command, withinMs: timeoutMs } = ready;
  if (command !== undefined) {
    const result = await runUntilSuccess(context, { instance, command, timeoutMs, purpose: "ready" }, timeoutMs);
    return result.code === 0 ? null : `\`ready.command\` ${redactOutput(failureText(result))}`;
  }
  const isOver = (): boolean => recorder.isReady(instance) || recorder.hasTimedOut("ready");
  if (await pollRecords(recorder, isOver, { clock, intervalMs: RETRY_MS, timeoutMs, signal })) {
    // The load, the faults and `verify` would blame an instance that is still starting.
    if (!recorder.isReady(instance)) journal.endEarly("pattern", `it is unknown whether ${instance} is ready`);
    return null;
  }
  const last = recordsOfKind(recorder.records, "line").findLast((line) => line.instance === instance);
  return `no line matched \`ready.line\`${last === undefined ? "" : `; the last was "${redactOutput(last.text)}"`}`;
}

/** Probes each instance, one probe at a time, until `stopped` aborts, and then once more to see its final state. */
export async function probeUntil(context: AppContext, probe: Probe, stopped: AbortSignal): Promise<void> {
  const { app, recorder, clock, signal } = context;
  const { command, everyMs, timeoutMs } = probe;
  const ended = AbortSignal.any([stopped, signal]);
  const probeOnce = async (instance: string): Promise<void> => {
    await recorder.caughtUp();
    if (signal.aborted || !recorder.isActive(instance)) return;
    const result = await runCommand(context, { instance, command, timeoutMs, purpose: "probe" });
    if (!signal.aborted) recorder.probed(instance, result);
  };
  const probing = instanceNames(app).map(async (instance) => {
    while (!ended.aborted) {
      await probeOnce(instance);
      if (!ended.aborted) await pause(clock, everyMs, ended);
    }
    await probeOnce(instance);
  });
  await Promise.all(probing);
}

/** Runs `verify`, and records how it ended. It may have side effects, so it is repeated only if the plan says so. */
export async function runVerify(context: AppContext, { command, each, withinMs = 0 }: Verify): Promise<void> {
  const { app, recorder, journal } = context;
  const startNs = journal.nowNs();
  const instances = instanceNames(app).slice(0, each ? undefined : 1);
  const restored = journal.events.find((event) => event.kind === "cluster-restored");
  const loss = restored && { environment: { FAULTLINE_LOST_REVISIONS: String(restored.lostRevisions) } };
  // The waits for a holder and for the views give the application its time to recover, and a timeout cuts them short.
  const blind = (["leads", "view"] as const).find((setting) => recorder.hasTimedOut(setting));
  const skipped = blind && { code: null, output: `it was not started, because a pattern of \`${blind}\` timed out` };
  const verifying = instances.map(async (instance) => {
    const invocation = { instance, command, timeoutMs: VERIFY_TIMEOUT_MS, purpose: "verify", ...loss } as const;
    const { code, output: whole } = skipped ?? (await runUntilSuccess(context, invocation, withinMs));
    const output = whole.slice(-VERIFY_OUTPUT_LENGTH).split("\n").map(displayText).join("\n");
    recorder.add({ kind: "verified", startNs, code, output, ...(each && { of: instance }) });
  });
  await Promise.all(verifying);
}
