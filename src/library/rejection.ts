/** Decides whether the end of a cluster fails its test, which would otherwise pass whatever the report says. */

import { loggedText } from "../harness/model/exit-texts.ts";
import { type Evidence, isFailure } from "../harness/model/outcome.ts";
import type { HostStall } from "../harness/model/samples.ts";
import { RunError } from "../harness/run/error.ts";
import type { RunResult } from "../harness/run/options.ts";
import type { StoppedCluster } from "./hold.ts";

/** The error of `stop` for a cluster with a report, or null. `withoutEffect` has the names of such faults. */
export function rejectionOf(
  { verdict, samples, reportPath }: RunResult,
  withoutEffect: ReadonlySet<string>,
): RunError | null {
  const failing = verdict.outcome.reasons.filter((reason) =>
    failsTest(reason, withoutEffect, samples.starvation ?? []),
  );
  if (failing.length === 0) return null;
  const lines = failing.flatMap(({ summary, details = [] }) => [summary, ...details.map((line) => `  ${line}`)]);
  const kind = failing.some((reason) => isFailure(reason.kind)) ? "gate" : "inconclusive";
  return new RunError([...lines, `The report is ${reportPath}`].join("\n"), kind);
}

function failsTest(reason: Evidence, withoutEffect: ReadonlySet<string>, stalls: readonly HostStall[]): boolean {
  const { kind, cause, source, fault, window } = reason;
  // The runner knows that failure already.
  if (kind === "test") return false;
  if (kind !== "inconclusive" || cause !== "host-stall") return true;
  // A stall would make the test flaky, but it is no substitute for a limit or a fault that the test has asked for.
  if (source?.type === "threshold" || (fault !== undefined && withoutEffect.has(fault))) return true;
  // A member that is still stopped by a signal when the wait for it ends has hung. A slow host does not do that.
  return stalls.some(
    (stall) =>
      stall.cause === "stop" && window !== undefined && stall.startNs < window.endNs && stall.endNs >= window.endNs,
  );
}

/** The error of `stop` for a cluster without a report, or null. */
export function memberFailureOf({ crashed, logged: [logged] = [] }: StoppedCluster, folder: string): RunError | null {
  const failure = crashed.length > 0 ? `${crashed.join(", ")} crashed` : logged && loggedText(logged);
  return failure === undefined ? null : new RunError(`${failure}; the logs are in ${folder}`, "gate");
}
