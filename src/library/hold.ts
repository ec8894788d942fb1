/** Keeps a cluster running for a caller whose use of it is not one function. */
import { once } from "node:events";
import { shellLine } from "../base/shell-word.ts";
import { type LoggedFailure, loggedFailures, type RunEvent } from "../harness/model/events.ts";
import type { EndedTest } from "../harness/model/tests.ts";
import { withLateTestEvents } from "../harness/run/late-test-events.ts";
import { withManagedCluster } from "../harness/run/managed-cluster.ts";
import type { Session } from "../harness/run/observe/load.ts";
import type { RunResult } from "../harness/run/options.ts";
import type { LoadedPlan } from "../harness/run/plan-file.ts";
import { runPlan } from "../harness/run-plan.ts";
import type { OutputOptions } from "./options.ts";
import { interruptionOf } from "./run.ts";
import { guardSignals } from "./signals.ts";

type HeldSession = Session & { readonly folder: string };

export interface HeldCluster {
  readonly session: HeldSession;
  /** Aborted by the first `stop`. */
  readonly released: AbortSignal;
  /** Adds an event to the run. After `stop`, it is dated no later than that, and the report is written again. */
  record(event: RunEvent): void;
  /** Like `record`, for a test's result. `earlier` is one that has been recorded, and no longer holds. */
  replaceTest(earlier: EndedTest | null, ended: EndedTest | null): void;
  /** May be called repeatedly. Its result has all events that were recorded before the call. */
  stop(): Promise<StoppedCluster>;
}

export interface StoppedCluster {
  readonly crashed: readonly string[];
  /** The failures that members have logged. Absent if `run` has them. */
  readonly logged?: readonly LoggedFailure[];
  /** Null without a report. */
  readonly run: RunResult | null;
}

interface HoldOptions extends OutputOptions {
  readonly log: (line: string) => void;
  /** Makes the cluster's life a run, which has a verdict and a report. */
  readonly report: boolean;
  /** Interrupts the launch, but nothing later. */
  readonly signal?: AbortSignal | undefined;
}

/** Resolves when the plan's cluster is up. Rejects as `runPlan` does, or with the reason of the signal. */
export async function holdCluster(loaded: LoadedPlan, options: HoldOptions): Promise<HeldCluster> {
  const { signal } = options;
  signal?.throwIfAborted();
  const [interrupted, released] = [new AbortController(), new AbortController()];
  const interrupt = (): void => interrupted.abort();
  signal?.addEventListener("abort", interrupt);
  const up = Promise.withResolvers<HeldSession>();
  const stopped = live(loaded, options, interrupted.signal, async (session) => {
    if (interrupted.signal.aborted) return;
    up.resolve(session);
    await once(released.signal, "abort");
  }).finally(guardSignals());
  // Unless the cluster is up already, an end without an error is that of an interrupted launch.
  stopped.then(
    () => up.reject(signal?.reason),
    (error) => up.reject(signal?.aborted ? signal.reason : error),
  );
  const session = await up.promise.finally(() => signal?.removeEventListener("abort", interrupt));
  return held(session, released, stopped);
}

/** Launches the cluster, and stops it when `hold` resolves. */
async function live(
  loaded: LoadedPlan,
  { out, keep, log, report }: HoldOptions,
  interrupted: AbortSignal,
  hold: (session: HeldSession) => Promise<void>,
): Promise<StoppedCluster> {
  const options = {
    ...loaded,
    reportsDir: out ?? "reports",
    keep: keep === true,
    environment: process.env,
    interruption: interruptionOf(interrupted),
  };
  if (report) {
    const run = await runPlan({
      ...options,
      session: hold,
      command: () => shellLine("node", process.argv.slice(1)),
      progress: { log: (text) => log(text), status: () => undefined, end: () => undefined },
    });
    return { crashed: run.verdict.crashed ?? [], run };
  }
  const logEvents: RunEvent[] = [];
  const onLogEvent = (event: RunEvent): void => void logEvents.push(event);
  const crashed = await withManagedCluster({ ...options, log, onLogEvent }, async (managed) => {
    await hold(managed);
    return managed.crashed;
  });
  return { crashed, logged: loggedFailures(logEvents), run: null };
}

function held(session: HeldSession, released: AbortController, stopped: Promise<StoppedCluster>): HeldCluster {
  const { journal } = session;
  const late: RunEvent[] = [];
  const tests = new Set<EndedTest>();
  let latest = stopped;
  let stopNs: number | null = null;
  let isOutdated = false;
  const untilStop = (ns: number): number => Math.min(ns, stopNs ?? ns);
  const writeAgain = (): void => {
    // Changes that arrive while the first one waits share its write.
    if (isOutdated) return;
    isOutdated = true;
    latest = latest.then(async (before) => {
      isOutdated = false;
      const ended = [...tests].map((test) => ({ ...test, atNs: untilStop(test.atNs) }));
      return { ...before, run: before.run && (await withLateTestEvents(before.run, late.splice(0), ended)) };
    });
    // The next `stop` rejects with the error.
    latest.catch(() => undefined);
  };
  return {
    session,
    released: released.signal,
    record(event) {
      if (stopNs === null) return journal.record(event);
      late.push({ ...event, atNs: untilStop(event.atNs), ...("endNs" in event && { endNs: untilStop(event.endNs) }) });
      writeAgain();
    },
    replaceTest(earlier, ended) {
      if (earlier !== null) tests.delete(earlier);
      if (ended !== null) tests.add(ended);
      if (ended !== null && stopNs === null) journal.record(ended);
      if (earlier !== null || stopNs !== null) writeAgain();
    },
    stop() {
      stopNs ??= journal.nowNs();
      released.abort();
      return latest;
    },
  };
}
