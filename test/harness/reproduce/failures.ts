/** Failures for scripted runs. */
import type { Anomaly, Failure } from "../../../src/harness/reproduce/trials/failure.ts";

export const EXPIRY: Failure = { kind: "violation", check: "lease", rule: "Expiry" };
export const WRONG_TTL: Failure = { kind: "violation", check: "lease", rule: "TTL" };
export const UNORDERED: Failure = { kind: "violation", check: "watch", rule: "Ordered" };
export const CRASH: Failure = { kind: "crash", site: "no room" };
export const UNDECIDED: Anomaly = { kind: "inconclusive", cause: "undecided", check: "watch" };
export const UNRESPONSIVE: Anomaly = { kind: "inconclusive", cause: "unresponsive" };
