/** The precision of link delays: which ones need the proxy's precise timers, and what a run measured of them. */

/** An ordinary timer is up to a millisecond late, which distorts a one-way delay below this. */
const PRECISE_BELOW_MS = 5;
/** A round trip may be off by the sum of these: a time, and a share of the requested one. */
const TOLERANCE = { ms: 0.4, share: 0.25 } as const;
/** Two ordinary timers add this much to a round trip even on an idle host, so it is no sign of a busy one. */
const ORDINARY_TIMERS_MS = 2;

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

/** Whether the delay needs precise timers. Others keep the ordinary ones, so their results stay comparable. */
export function isPreciseDelay({ delayMs, jitterMs }: Delay): boolean {
  return (delayMs > 0 && delayMs < PRECISE_BELOW_MS) || !Number.isInteger(delayMs) || !Number.isInteger(jitterMs);
}

/** Whether an error of a millisecond each way distorts the round trip. */
export function isShortRoundTrip(rttMs: number): boolean {
  return rttMs > 0 && rttMs < 2 * PRECISE_BELOW_MS;
}

/** Whether the two directions of a round trip need precise timers. */
export function isPreciseRoundTrip(rttMs: number): boolean {
  return isShortRoundTrip(rttMs) || !Number.isInteger(rttMs);
}

/**
 * Whether the results describe another network than the plan's. The tolerance exceeds a very short round trip, so a
 * measurement below half of the requested time is also far off.
 */
export function isFarOff({ requestedMs, measuredMs }: MeasuredRoundTrip): boolean {
  if (measuredMs === null) return false;
  const timersMs =
    measuredMs > requestedMs && requestedMs > 0 && !isPreciseRoundTrip(requestedMs) ? ORDINARY_TIMERS_MS : 0;
  const toleranceMs = TOLERANCE.ms + TOLERANCE.share * requestedMs + timersMs;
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

/** Such as "1.2 ms (measured 1.41 ms)". */
export function roundTripText(rttMs: number, measured: readonly MeasuredRoundTrip[] = []): string {
  const trip = measured.find(({ requestedMs }) => requestedMs === rttMs);
  if (trip === undefined) return `${rttMs} ms`;
  return `${rttMs} ms (${trip.measuredMs === null ? "not measured" : `measured ${trip.measuredMs} ms`})`;
}
