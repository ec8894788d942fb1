/** Checks that the members' health endpoints agreed with their linearizable reads after the load. */
import type { HealthMismatch, RunEvent } from "../../model/events.ts";
import { HEALTH_ENDPOINT } from "../../model/failure.ts";
import type { Evidence } from "../../model/outcome.ts";
import type { Stalls } from "./stalls.ts";
import { failure, seconds } from "./texts.ts";

/** Returns a failure, or a doubt if a stalled host can explain it. A run without the probe has neither. */
export function checkHealth(events: readonly RunEvent[], stalls: Stalls): readonly Evidence[] {
  const probe = events.find((event) => event.kind === "health-probed");
  if (probe === undefined || probe.mismatches.length === 0) return [];
  const wait = { startNs: probe.startNs, endNs: probe.atNs };
  const symptoms = probe.mismatches.map((mismatch) => symptomOf(mismatch, seconds(wait.endNs - wait.startNs)));
  const isStalled = probe.mismatches.every(({ hasTimedOut }) => hasTimedOut) && stalls.explainsWait(wait);
  const stuck = [{ what: HEALTH_ENDPOINT, sinceNs: wait.startNs }];
  return [failure(stuck, symptoms, isStalled ? stalls.excuse : null, wait)];
}

function symptomOf({ member, isHealthy, reason }: HealthMismatch, duration: string): string {
  return isHealthy
    ? `${member}'s health endpoint succeeded for ${duration} after the load, although its reads failed: ${reason}`
    : `${member}'s health endpoint failed for ${duration} after the load, although it served reads: ${reason}`;
}
