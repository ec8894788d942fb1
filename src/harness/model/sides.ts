/** The two sides of a fault that hits only some members. In metrics they are places, as in `put@others.cut.p99`. */

export const SIDES = ["hit", "others"] as const;
export type Side = (typeof SIDES)[number];

/** The members on each side. Neither list is empty. */
export interface Split extends Readonly<Record<Side, readonly string[]>> {
  /** When the members that changed sides had arrived: once the fault was in place, or some time after the heal. */
  readonly arrivedNs: Readonly<Record<string, number>>;
}

/** A heal is recorded when its last link is back, so a request may owe its success to it this much earlier. */
export const HEALING_NS = 200e6;

export function isSide(place: string | undefined): place is Side {
  return SIDES.some((side) => side === place);
}

/** A member that joined during the fault is among the others. */
export function sideOf({ hit }: Split, member: string): Side {
  return hit.includes(member) ? "hit" : "others";
}

/** Whether the member has arrived on its side. Until then, its service says nothing about that side. */
export function hasArrived({ arrivedNs }: Split, member: string, atNs: number): boolean {
  return atNs >= (arrivedNs[member] ?? -Infinity);
}
