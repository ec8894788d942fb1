/** Divides the requests about a lease id among its lifetimes: an id can be granted again after its end. */
import { partitionPoint } from "../../base/partition-point.ts";
import type { LeaseRecord } from "../model/history.ts";

export interface Lifetime {
  /**
   * Its grant and the requests that certainly fell between that and the next one. A revocation that may have is among
   * them with an unknown outcome.
   */
  readonly records: readonly LeaseRecord[];
  /** The next acknowledged grant of the id. */
  readonly next?: LeaseRecord | undefined;
  /** From when a concurrent grant, or one of unknown outcome, may have begun another lifetime. May be infinite. */
  readonly restartNs: number;
}

/** `own` are all records of one id. `mayBeOlder` says that a lifetime may have begun before the history. */
export function lifetimesOf(own: readonly LeaseRecord[], mayBeOlder = false): readonly Lifetime[] {
  const grantsThatEnded = (kind: "ok" | "unknown"): LeaseRecord[] =>
    own.filter(({ action, outcome }) => action === "grant" && outcome.kind === kind).sort((a, b) => a.endNs - b.endNs);
  const [grants, uncertain] = [grantsThatEnded("ok"), grantsThatEnded("unknown")];
  if (grants.length + uncertain.length + Number(mayBeOlder) <= 1)
    return [{ records: own, restartNs: Number.POSITIVE_INFINITY }];
  // Group 0 has the requests before the first acknowledged grant, and group i + 1 those after grant i.
  const groups = [uncertain, ...grants.map((grant) => [grant])];
  const untilNs = [...grants.map(({ startNs }) => startNs), Number.POSITIVE_INFINITY];
  for (let i = grants.length - 1; i >= 0; i--) untilNs[i] = Math.min(untilNs[i] as number, untilNs[i + 1] as number);
  const uncertainFromNs = uncertain.reduce((min, { startNs }) => Math.min(min, startNs), Number.POSITIVE_INFINITY);
  const unplaced: LeaseRecord[] = [];
  for (const record of own.filter(({ action }) => action !== "grant")) {
    const group = partitionPoint(grants, ({ endNs }) => endNs < record.startNs);
    if (lastEffectNs(record) < (untilNs[group] as number)) groups[group]?.push(record);
    else if (record.action === "revoke" && record.outcome.kind !== "failed") unplaced.push(record);
  }
  const revocationAfter = firstLasting(unplaced);
  return groups.map((records, i) => {
    const [previous, grant, next] = [grants[i - 2], grants[i - 1], grants[i]];
    const revocation = revocationAfter(Math.min(grant?.startNs ?? 0, untilNs[i] as number));
    if (revocation !== undefined) records.push({ ...revocation, outcome: { kind: "unknown", reason: "" } });
    const isConcurrent = previous !== undefined && previous.endNs >= (grant as LeaseRecord).startNs;
    return { records, next, restartNs: isConcurrent ? Number.NEGATIVE_INFINITY : uncertainFromNs };
  });
}

function lastEffectNs({ outcome, endNs }: LeaseRecord): number {
  return outcome.kind === "unknown" ? Number.POSITIVE_INFINITY : endNs;
}

/** Returns a function that finds the earliest of the requests that may take effect at or after a time. */
function firstLasting(requests: readonly LeaseRecord[]): (ns: number) => LeaseRecord | undefined {
  const lasting: LeaseRecord[] = [];
  for (const request of requests.toSorted((a, b) => a.startNs - b.startNs))
    if (lasting.length === 0 || lastEffectNs(request) > lastEffectNs(lasting.at(-1) as LeaseRecord))
      lasting.push(request);
  return (ns) => lasting[partitionPoint(lasting, (request) => lastEffectNs(request) < ns)];
}
