/** Keeps a cluster running for a caller whose use of it is not one function. */
import { once } from "node:events";
import { shellLine } from "../base/shell-word.ts";
import { type LoggedFailure, loggedFailures, type RunEvent } from "../harness/model/events.ts";
import { withManagedCluster } from "../harness/run/managed-cluster.ts";
import type { Session } from "../harness/run/observe/load.ts";
import type { LoadedPlan } from "../harness/run/plan-file.ts";
import { runPlan } from "../harness/run-plan.ts";
import type { OutputOptions } from "./options.ts";
import { interruptionOf, type RunResult, runResultOf } from "./run.ts";

export interface HeldCluster {
  readonly session: Session & { readonly folder: string };
  stop(): Promise<StoppedCluster>;
}

interface StoppedCluster {
  readonly crashed: readonly string[];
  /** The failures that members have logged. Absent if `result` has them. */
  readonly logged?: readonly LoggedFailure[];
  /** Null without a report. */
  readonly result: RunResult | null;
}

interface HoldOptions extends OutputOptions {
  readonly log: (line: string) => void;
  /** Makes the cluster's life a run, which has a verdict and a report. */
  readonly report?: boolean | undefined;
}

/** Resolves when the plan's cluster is up. Rejects as `runPlan` does. */
export function holdCluster(loaded: LoadedPlan, { out, keep, log, report }: HoldOptions): Promise<HeldCluster> {
  const interruption = interruptionOf(new AbortController().signal);
  const options = {
    ...loaded,
    reportsDir: out ?? "reports",
    keep: keep === true,
    environment: process.env,
    interruption,
  };
  const logEvents: RunEvent[] = [];
  const released = new AbortController();
  return new Promise((resolve, reject) => {
    const hold = async (session: HeldCluster["session"]): Promise<void> => {
      const stop = (): ReturnType<HeldCluster["stop"]> => {
        released.abort();
        return stopped;
      };
      resolve({ session, stop });
      await once(released.signal, "abort");
    };
    const stopped: ReturnType<HeldCluster["stop"]> = report
      ? runPlan({
          ...options,
          session: hold,
          command: () => shellLine("node", process.argv.slice(1)),
          progress: { log: (text) => log(text), status: () => undefined, end: () => undefined },
        }).then((run) => ({ crashed: run.verdict.crashed ?? [], result: runResultOf(run) }))
      : withManagedCluster({ ...options, log, onLogEvent: (event) => logEvents.push(event) }, async (managed) => {
          await hold(managed);
          return managed.crashed;
        }).then((crashed) => ({ crashed, logged: loggedFailures(logEvents), result: null }));
    stopped.catch(reject);
  });
}
