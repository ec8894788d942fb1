/** Names what was stuck when requests failed, which is the identity of a liveness failure. */
import { sum } from "../../../base/sum.ts";
import { demandsOf } from "../../model/account.ts";
import { ALL_WRITES, stuckOfShape } from "../../model/failure.ts";
import { type Outage, withLaterMembers } from "../../model/outcome.ts";

/** The requests of one shape in one period. */
interface ShapeRate {
  readonly shape: string;
  /** Null for all members together. */
  readonly member: string | null;
  readonly requests: number;
  readonly errors: number;
}

/** The failed writes that show an outage of all writes. */
const FAILED_WRITES_MIN = 10;

/** What was stuck if `rate` is above its limit. `rates` are those of all shapes in the same period. */
export function stuckIn(rate: ShapeRate, rates: readonly ShapeRate[]): readonly string[] {
  const own = stuckOfShape(rate.shape);
  const ofCluster = rates.filter(({ member }) => member === null);
  const writes = ofCluster.filter(isWrite);
  const hasWritten = writes.some(({ requests, errors }) => errors < requests);
  if (!needsQuorum(rate) || writes.length === 0 || hasWritten) return [own];
  // A stray write that failed beside many reads says nothing about writes.
  if (sum(writes.map(({ errors }) => errors)) < FAILED_WRITES_MIN) return [own];
  // A cluster that commits nothing serves none of these requests, so a shape that it serves in part has its own defect.
  if (ofCluster.some(({ shape, requests, errors }) => shape === rate.shape && errors < requests)) return [own];
  const unserved = ofCluster.filter((other) => needsQuorum(other) && other.errors === other.requests);
  // A run with one failing shape cannot tell a defect of that shape from a cluster that commits nothing.
  const isOnlyShape = unserved.every(({ shape }) => shape === rate.shape);
  return isOnlyShape ? [ALL_WRITES, own] : [ALL_WRITES];
}

function isWrite({ shape }: ShapeRate): boolean {
  return demandsOf(shape).changesKeys;
}

/** A member serves the other shapes on its own, so an outage of all writes does not explain their errors. */
function needsQuorum({ shape }: ShapeRate): boolean {
  return demandsOf(shape).waitsFor !== "member";
}

/** The earliest outage of each thing, in the order in which they are first listed. */
export function earliestOfEach(outages: readonly Outage[]): Outage[] {
  return [...Map.groupBy(outages, ({ what }) => what).values()].flatMap((same) => {
    const [first, ...later] = same.toSorted(byTime);
    return first === undefined ? [] : withLaterMembers(first, later);
  });
}

export function byTime(a: Outage, b: Outage): number {
  return a.sinceNs - b.sinceNs || a.untilNs - b.untilNs || a.what.localeCompare(b.what, "en");
}
