/** Warns of round trips that differ, or may differ, from the plan's, with advice that fits the proxy. */
import {
  BUSY_HOST,
  isFarOff,
  isShortRoundTrip,
  lacksMeasurement,
  type MeasuredRoundTrip,
  WHOLE_MILLISECONDS,
} from "./delays.ts";
import type { NetworkPath } from "./proxies.ts";

/** A warning about the round trips that are far off or lack a measurement, or null if there are none. */
export function roundTripWarning(trips: readonly MeasuredRoundTrip[], path: NetworkPath | undefined): string | null {
  const sentences = [
    ...farOffSentences(trips.filter(isFarOff), path),
    ...unmeasuredSentences(trips.filter(lacksMeasurement)),
  ];
  return sentences.length === 0 ? null : sentences.join(". ");
}

function farOffSentences(trips: readonly MeasuredRoundTrip[], path: NetworkPath | undefined): readonly string[] {
  if (trips.length === 0) return [];
  const values = trips.map(({ requestedMs, measuredMs }) => `${measuredMs} ms instead of ${requestedMs} ms`);
  const isProxyTooCoarse = path === "toxiproxy" && trips.some(({ requestedMs }) => isShortRoundTrip(requestedMs));
  const advice = isProxyTooCoarse ? WHOLE_MILLISECONDS : BUSY_HOST;
  return [`Before the load, round trips between sites took ${values.join(", and ")}; ${advice}`];
}

function unmeasuredSentences(trips: readonly MeasuredRoundTrip[]): readonly string[] {
  if (trips.length === 0) return [];
  const values = trips.map(({ requestedMs }) => `${requestedMs} ms`).join(" and ");
  return [
    `Round trips of ${values} could not be measured before the load, and may have been far off; repeat the run before you quote its latencies`,
  ];
}
