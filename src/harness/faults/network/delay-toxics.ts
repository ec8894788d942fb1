/** Turns delays into toxics. Shopify's server has only `latency`, which takes whole milliseconds. */
import type { ToxicSettings } from "../../../toxiproxy/client.ts";
import type { Delay } from "../../model/delays.ts";
import type { DirectedLink } from "./links.ts";

/** For Shopify's server, the delay must be in whole milliseconds. */
export function delayToxic({ delayMs, jitterMs }: Delay, isEmbedded: boolean): ToxicSettings {
  if (!isEmbedded) return { type: "latency", attributes: { latency: delayMs, jitter: jitterMs } };
  const attributes = { latency_us: Math.round(delayMs * 1000), jitter_us: Math.round(jitterMs * 1000) };
  return { type: "precise_latency", attributes };
}

/** The toxic for this direction's half of a round trip, or null if that half is 0. */
export function halfTripToxic(rttMs: number, { from, to }: DirectedLink, isEmbedded: boolean): ToxicSettings | null {
  if (isEmbedded && rttMs > 0) return delayToxic({ delayMs: rttMs / 2, jitterMs: 0 }, true);
  // With an odd number of milliseconds, one direction gets a millisecond more than the other.
  const halfMs = Math.round(rttMs) / 2;
  const delayMs = from < to ? Math.ceil(halfMs) : Math.floor(halfMs);
  return delayMs === 0 ? null : delayToxic({ delayMs, jitterMs: 0 }, false);
}

/** The shortest time for which the toxic may hold data. */
export function minDelayMs({ type, attributes }: ToxicSettings): number {
  if (type === "precise_latency") return (attributes.latency_us - attributes.jitter_us) / 1000;
  return type === "latency" ? attributes.latency - attributes.jitter : 0;
}
