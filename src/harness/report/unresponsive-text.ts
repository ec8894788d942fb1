import type { UnresponsivePhase } from "../model/verdict.ts";
import { formatCount } from "./format.ts";

/** 'Nearly nothing was answered in phase "steady": 3 of 900 requests; most others: deadline exceeded'. */
export function silenceText({ phase, requests, answered, reason }: UnresponsivePhase): string {
  // A history that others wrote may know no phases.
  const where = phase === "" ? "" : ` in phase "${phase}"`;
  if (requests === 0) return `Nothing was asked${where}`;
  const [what, others] = answered === 0 ? ["Nothing", "most"] : ["Nearly nothing", "most others"];
  return `${what} was answered${where}: ${formatCount(answered)} of ${formatCount(requests)} requests; ${others}: ${reason}`;
}
