/** Formats the dates that pages show. */

interface Started {
  /** ISO 8601, in UTC. */
  readonly startedAt: string;
}

const DAYS = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];
export const MONTHS: readonly string[] = [
  "Jan",
  "Feb",
  "Mar",
  "Apr",
  "May",
  "Jun",
  "Jul",
  "Aug",
  "Sep",
  "Oct",
  "Nov",
  "Dec",
];

/** The start date in UTC: "Fri 18 Dec". */
export function dayOf({ startedAt }: Started): string {
  const date = new Date(startedAt);
  return `${DAYS[date.getUTCDay()]} ${date.getUTCDate()} ${MONTHS[date.getUTCMonth()]}`;
}

/** The start time: "Fri 18 Dec 2026, 02:00 UTC". */
export function startTimeOf(started: Started): string {
  return `${dayOf(started)} ${started.startedAt.slice(0, 4)}, ${started.startedAt.slice(11, 16)} UTC`;
}
