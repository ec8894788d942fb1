/** The delays of links, and how far what a run measured of them may be from what its plan requested. */

/** An error of a millisecond each way, as Shopify's proxy or a busy host adds it, distorts a round trip below this. */
const SHORT_BELOW_MS = 10;
/** A round trip may be off by the sum of these: a time, and a share of the requested one. */
const TOLERANCE = { ms: 0.4, share: 0.25 } as const;

export const WHOLE_MILLISECONDS = "Shopify's Toxiproxy is only exact to a millisecond, so use --proxy embedded";
export const BUSY_HOST = "a busy host can cause that, so repeat the run on an idle one";

/** A one-way delay. */
export interface Delay {
  readonly delayMs: number;
  readonly jitterMs: number;
}

/** One of a topology's distinct round-trip times. */
export interface MeasuredRoundTrip {
  readonly requestedMs: number;
  /** The median time that it added to a request before the load, beyond an undelayed proxy. Null if not measured. */
  readonly measuredMs: number | null;
}

/** Whether an error of a millisecond each way distorts the round trip. */
export function isShortRoundTrip(rttMs: number): boolean {
  return rttMs > 0 && rttMs < SHORT_BELOW_MS;
}

/**
 * Whether the results describe another network than the plan's. The tolerance exceeds a very short round trip, so a
 * measurement below half of the requested time is also far off.
 */
export function isFarOff({ requestedMs, measuredMs }: MeasuredRoundTrip): boolean {
  if (measuredMs === null) return false;
  const toleranceMs = TOLERANCE.ms + TOLERANCE.share * requestedMs;
  return Math.abs(measuredMs - requestedMs) > toleranceMs || measuredMs < requestedMs / 2;
}

/** Whether a round trip has no measurement, although it is short enough for late timers to put it far off. */
export function lacksMeasurement({ requestedMs, measuredMs }: MeasuredRoundTrip): boolean {
  return measuredMs === null && isShortRoundTrip(requestedMs);
}

/** Like `isFarOff`, for a one-way delay. */
export function isDelayFarOff(requestedMs: number, actualMs: number): boolean {
  return isFarOff({ requestedMs: 2 * requestedMs, measuredMs: 2 * actualMs });
}

/** Such as "1.2 ms (measured 1.41 ms before the load)". */
export function roundTripText(rttMs: number, measured: readonly MeasuredRoundTrip[] = []): string {
  const trip = measured.find(({ requestedMs }) => requestedMs === rttMs);
  if (trip === undefined) return `${rttMs} ms`;
  return `${rttMs} ms (${trip.measuredMs === null ? "not measured" : `measured ${trip.measuredMs} ms before the load`})`;
}
