/** The two sides of a fault that hits only some members. In metrics they are places, as in `put@others.cut.p99`. */

export const SIDES = ["hit", "others"] as const;
export type Side = (typeof SIDES)[number];

/** The members on each side. Neither list is empty. */
export type Split = Readonly<Record<Side, readonly string[]>>;

/** A heal is recorded when its last link is back, so a request may owe its success to it this much earlier. */
export const HEALING_NS = 200e6;

export function isSide(place: string | undefined): place is Side {
  return SIDES.some((side) => side === place);
}

/** A member that joined during the fault is among the others. */
export function sideOf({ hit }: Split, member: string): Side {
  return hit.includes(member) ? "hit" : "others";
}
