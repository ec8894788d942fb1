/** Checks that the members' health endpoints agreed with their linearizable reads after the load. */

import { classifyError } from "../../model/etcd-errors.ts";
import type { HealthExcuse, HealthMismatch, RunEvent } from "../../model/events.ts";
import { HEALTH_ENDPOINT } from "../../model/failure.ts";
import type { Evidence } from "../../model/outcome.ts";
import type { Disruptions } from "./disruptions.ts";
import { unhealedExcuse } from "./recovery.ts";
import type { Stalls } from "./stalls.ts";
import { doubt, failure, seconds, tolerated } from "./texts.ts";

const EXCUSES: Readonly<Record<HealthExcuse["excuse"], string>> = {
  alarm: "failed after the load, which an active alarm explains",
  login: "was not checked, because the login for a read was refused",
};

/**
 * Returns a failure, or a doubt if a stalled host, an unhealed fault or an alarm may explain it. A run without the
 * probe has neither.
 */
export function checkHealth(
  events: readonly RunEvent[],
  disruptions: Pick<Disruptions, "unhealed">,
  stalls: Stalls,
): readonly Evidence[] {
  const probe = events.find((event) => event.kind === "health-probed");
  if (probe === undefined || probe.mismatches.length === 0) return [];
  const wait = { startNs: probe.startNs, endNs: probe.atNs };
  const mismatches = probe.mismatches.filter(({ isAlarmUnknown }) => isAlarmUnknown !== true);
  const [first] = mismatches;
  if (first === undefined) {
    const members = probe.mismatches.map(({ member }) => member).join(", ");
    const fact = `the health endpoint of ${members} failed, and the alarms that may explain it could not be listed`;
    return [doubt("missing-data", `Liveness is inconclusive: ${fact}`)];
  }
  const symptoms = mismatches.map((mismatch) => symptomOf(mismatch, seconds(wait.endNs - wait.startNs)));
  const isStalled = mismatches.every(({ hasTimedOut }) => hasTimedOut) && stalls.explainsWait(wait);
  const excuse = unhealedExcuse(disruptions) ?? (isStalled ? stalls.excuse : null);
  const members = [...new Set(mismatches.map(({ member }) => member))];
  const stuck = { what: HEALTH_ENDPOINT, sinceNs: wait.startNs, members, errorClass: classifyError(first.reason) };
  return [failure([stuck], symptoms, excuse, wait)];
}

/** A note on the members whose endpoint was not held to their reads. */
export function excusedHealth(events: readonly RunEvent[]): readonly Evidence[] {
  const { excused = [] } = events.find((event) => event.kind === "health-probed") ?? {};
  const texts = Object.entries(EXCUSES).flatMap(([name, text]) => {
    const members = excused.filter(({ excuse }) => excuse === name).map(({ member }) => member);
    return members.length === 0 ? [] : `The health endpoint of ${members.join(", ")} ${text}`;
  });
  return tolerated("explained-health", texts, excused.length);
}

function symptomOf({ member, path, isHealthy, reason }: HealthMismatch, duration: string): string {
  const endpoint = `${member}'s health endpoint${path === undefined ? "" : ` ${path}`}`;
  return isHealthy
    ? `${endpoint} succeeded for ${duration} after the load, although its reads failed: ${reason}`
    : `${endpoint} failed for ${duration} after the load, although it served reads: ${reason}`;
}
