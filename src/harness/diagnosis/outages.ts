/** The rules for liveness failures: which of them have one cause, and what that is called. */
import type { RunEvent } from "../model/events.ts";
import { DUTIES, type Failure, failureText, SERVICES, stuckOf, unavailable } from "../model/failure.ts";

/** `wait` is a fault that waited in vain for the cluster. */
type OutageKind = "service" | "shape" | "method" | "duty" | "wait";

function kindOf(failure: Failure): OutageKind | null {
  if (failure.kind !== "liveness") return null;
  const { cause, stuck } = failure;
  if (cause !== "unavailable") return "wait";
  if (stuck === undefined || SERVICES.includes(stuck)) return "service";
  if (DUTIES.includes(stuck)) return "duty";
  // gRPC's methods are capitalized, and shapes are not.
  return /^[A-Z]/.test(stuck) ? "method" : "shape";
}

/** Whether clients' requests failed. One defect fails many shapes, and which of them a plan sends is chance. */
export function isOfRequests(failure: Failure): boolean {
  return kindOf(failure) === "service" || kindOf(failure) === "shape";
}

/** Whether the liveness failure `effect` can follow from the earlier one `cause`. `all` are the run's failures. */
export function explainsOutage(cause: Failure, effect: Failure, all: readonly Failure[]): boolean {
  // A member that did not come back or join serves nothing.
  if (kindOf(cause) === "wait") return true;
  // Faults wait for requests, but for no duty.
  if (kindOf(effect) === "wait") return kindOf(cause) !== "duty";
  // A duty needs a cluster that serves, but no particular shape.
  if (kindOf(effect) === "duty") return isOfRequests(cause) && all.some((other) => kindOf(other) === "service");
  // A method counts as stuck only while its member serves writes, and no request waits for a method or a duty.
  return false;
}

/**
 * Names the cause of `root` and the `symptoms` that follow from it. Which shape fails first differs from run to run, so
 * the name is that of the widest outage, or else of the simplest shape that failed the recovery probe.
 */
export function outageName(root: Failure, symptoms: readonly Failure[], events: readonly RunEvent[]): string {
  if (!isOfRequests(root)) return failureText(root);
  const stuck = symptoms.filter(isOfRequests).flatMap((symptom) => stuckOf(symptom) ?? []);
  const { shapes = [], failures = [] } = events.find((event) => event.kind === "recovery-probed") ?? {};
  const unrecovered = shapes.filter((name) => failures.some(({ shape }) => shape === name));
  const main = [...SERVICES, ...unrecovered, ...stuck.toSorted()].find((name) => stuck.includes(name));
  return failureText(main === undefined ? root : unavailable(main));
}
