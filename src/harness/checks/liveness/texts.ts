/** The evidence of the liveness check, and the phrases that its parts share. */

import type { DoubtCause } from "../../model/doubts.ts";
import type { Evidence, WaiverName } from "../../model/outcome.ts";
import type { Starvation } from "../../model/samples.ts";
import { waive } from "../../model/waivers.ts";

const DETAILS_MAX = 20;

export function evidence(kind: "liveness" | "warning" | "pass", summary: string): Evidence {
  return { subject: "liveness", kind, summary };
}

export function doubt(cause: DoubtCause, summary: string): Evidence {
  return { subject: "liveness", kind: "inconclusive", cause, summary };
}

/** A waiver of a liveness failure, with the observed fact that it needs. */
export interface Excuse {
  readonly waiver: WaiverName;
  readonly fact: string;
}

/** Reports the first of `symptoms`, with the rest as details: a failure, or inconclusive if there is an `excuse`. */
export function failure([main, ...details]: readonly string[], excuse: Excuse | null): Evidence {
  const cause = excuse === null ? "Liveness failure" : `${excuse.fact}, so liveness is inconclusive`;
  const found = { ...evidence("liveness", `${cause}: ${main}`), details: details.slice(0, DETAILS_MAX) };
  return excuse === null ? found : waive(excuse.waiver, found);
}

/** The excuse of a starved host. */
export function starvationExcuse(starvation: readonly Starvation[]): Excuse {
  const parts = (["cpu", "disk"] as const).flatMap((resource) => {
    const ns = starvation.reduce((sum, one) => sum + (one.resource === resource ? one.endNs - one.startNs : 0), 0);
    return ns === 0 ? [] : [`${resource === "cpu" ? "short of CPU" : "disk stalled"} for ${seconds(ns)}`];
  });
  return { waiver: "stalled-host", fact: `The host starved the run (${parts.join(", ")})` };
}

/** A store's error as part of a line. */
export function oneLine(reason: string): string {
  return reason.replaceAll(/\s+/g, " ").slice(0, 200);
}

export function seconds(ns: number): string {
  return `${(ns / 1e9).toFixed(1)} s`;
}

export function percent(share: number): string {
  return `${Number((share * 100).toPrecision(3))} %`;
}
